//! Reports problems with a valid workload, each with its position in the file.

use std::path::Path;

use faultline_spec::workload::{Fault, Workload, WorkloadSyntax};
use faultline_spec::yaml::{self, Diagnostic, Diagnostics};
use serde::de::IgnoredAny;

use super::validate::step_path;

/// Collects the problems with single faults, with their positions, and with the workload as a
/// whole. Returns None if there are none.
pub fn object(
    path: &Path,
    workload: &Workload,
    whole: Option<String>,
    against: impl Fn(&Fault) -> Option<String>,
) -> Option<Diagnostics> {
    let text = yaml::read(path, "workload").unwrap_or_default();
    let parsed = yaml::parse_as::<IgnoredAny>(&WorkloadSyntax::FILE, path, &text);
    let map = parsed.ok().map(|(_, map)| map);
    let mut problems: Vec<_> =
        whole.map(|message| Diagnostic { place: None, message }).into_iter().collect();
    for (number, rule) in workload.faults.iter().enumerate() {
        for (place, step) in rule.steps.iter().enumerate() {
            let path = step_path(number, rule, place);
            for (index, weighted) in step.faults.iter().enumerate() {
                let Some(message) = against(&weighted.fault) else { continue };
                let within = [path.as_slice(), &[step.faults_key().into(), index.into()]].concat();
                let place = map.as_ref().and_then(|map| map.at(&within).key(weighted.fault.kind()));
                problems.push(Diagnostic { place, message });
            }
        }
    }
    if problems.is_empty() {
        return None;
    }
    Some(Diagnostics::new(path, &text, problems))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_problem_has_the_position_of_its_fault() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("w.yaml");
        let yaml = "\
system: { kind: raft, nodes: 3 }
clients: { count: 2, rate: 50/s }
workload: { kind: register, keys: 1 }
duration: 9s
faults:
  - { at: 1s, for: 1s, all_of: [kill: { node: n1 }, pause: { node: n2 }] }
  - at: 3s
    sequence:
      - { for: 1s, one_of: [kill: { node: n1 }] }
      - { for: 1s, one_of: [pause: { node: n1 }] }
  - { at: 6s, for: 1s, pause: n1 }
";
        std::fs::write(&path, yaml).unwrap();
        let workload = super::super::load(&path).unwrap();
        let problems = |whole: Option<&str>, kind: &str| -> Vec<String> {
            let against = |fault: &Fault| (fault.kind() == kind).then(|| "no".to_string());
            let diagnostics = object(&path, &workload, whole.map(str::to_string), against);
            let description =
                diagnostics.map(|diagnostics| diagnostics.to_string()).unwrap_or_default();
            let places = description.lines().filter_map(|line| line.split_once("w.yaml:"));
            places.map(|(_, place)| place.to_string()).collect()
        };
        assert_eq!(problems(None, "pause"), ["6:53: no", "10:29: no", "11:24: no"]);
        assert_eq!(problems(Some("never"), "kill"), [" never", "6:33: no", "9:29: no"]);
        assert!(problems(None, "wipe").is_empty());
    }
}
