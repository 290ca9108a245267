//! Finds the faults of `one_of` that a run never injected.
//!
//! The schedule alone cannot say which these are: a rule with `on` plans more rounds than most runs
//! reach, and a sequence may end early.

use serde_json::{Value, json};

use super::schedule::PlannedFault;
use super::swarm::selected_rules;
use crate::workload::{Choice, Fault, FaultRule, Workload};
use crate::yaml::in_line;

/// A rule that fired, but not with all of its faults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Omission {
    /// The number of the rule.
    pub rule: usize,
    /// The rule in words, without the faults that it never injected.
    pub what: String,
    /// The names of those faults. One that a swarm or a weight of 0 excludes is not among them.
    pub faults: Vec<String>,
}

/// Compares the rules of a run with the faults that it has injected.
pub fn omissions(workload: &Workload, seed: u64, injected: &[&PlannedFault]) -> Vec<Omission> {
    let mut omissions = Vec::new();
    // A storm is meant to be a random sample of its faults.
    for selected in selected_rules(workload, seed).into_iter().filter(|it| !it.when.is_storm()) {
        // A replay has read its faults from JSON, so only their JSON is certainly the same.
        let own = injected.iter().filter(|planned| planned.rule.rule == selected.number);
        let own = Vec::from_iter(own.map(|planned| json!(planned.fault)));
        let written = workload.faults.iter().find(|rule| rule.number == selected.number);
        omissions.extend(written.and_then(|written| omission(written, selected, &own)));
    }
    omissions
}

/// Compares one rule with its faults. `selected` is what a swarm has made of the `written` rule.
fn omission(written: &FaultRule, selected: FaultRule, injected: &[Value]) -> Option<Omission> {
    // The report says already that such a rule never fired.
    if injected.is_empty() {
        return None;
    }

    let mut narrowed = FaultRule { when: written.when.clone(), ..selected };
    let mut faults = Vec::new();
    for step in narrowed.steps.iter_mut().filter(|step| step.choice == Choice::OneOf) {
        for missing in step.faults.extract_if(.., |it| !injected.contains(&json!(it.fault))) {
            let name = name(&missing.fault, written);
            if missing.weight > 0 && !faults.contains(&name) {
                faults.push(name);
            }
        }
    }

    let what = narrowed.describe();
    if faults.is_empty() && what == written.describe() {
        return None;
    }
    Some(Omission { rule: written.number, what, faults })
}

/// Names a fault by its kind, or with its settings if the rule has several of that kind.
fn name(fault: &Fault, rule: &FaultRule) -> String {
    let kind = fault.kind();
    if rule.faults().filter(|other| other.kind() == kind).count() == 1 {
        return kind.into();
    }
    format!("{kind}: {}", in_line(&json!(fault)[kind]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{Schedule, derive_schedule};
    use crate::workload::examples::with_faults;

    /// Returns the omissions of a run that injects only so many of its planned faults.
    fn after(count: usize, workload: &Workload, seed: u64) -> Vec<Omission> {
        let (schedule, _) = derive_schedule(workload, seed);
        omissions(workload, seed, &Vec::from_iter(schedule.faults().take(count)))
    }

    #[test]
    fn rounds_that_no_event_triggered_do_not_count() {
        let workload = with_faults(
            "\n  - { on: { leader: elected }, times: 50, for: 1s, \
             one_of: [kill: { node: n1 }, pause: { node: n1 }] }",
        );
        assert_eq!(after(0, &workload, 1), []);
        assert_eq!(after(50, &workload, 1), []);

        let first = Schedule::new(&workload, 1).faults().next().unwrap().fault.kind();
        let other = if first == "kill" { "pause" } else { "kill" };
        let omission = after(1, &workload, 1).remove(0);
        assert_eq!(omission.faults, [other]);
        assert!(omission.what.ends_with(&format!(": {first}")), "{omission:?}");
    }

    #[test]
    fn faults_of_one_kind_differ_by_their_settings() {
        let workload = with_faults(
            "\n  - at: 1s\n    sequence:\n      - { for: 1s, all_of: [kill: { node: n1 }] }\n      \
             - { for: 1s, one_of: [kill: { node: n1 }, kill: { node: n2 }] }",
        );
        let omissions = (0..20).flat_map(|seed| after(2, &workload, seed));
        let mut names = Vec::from_iter(omissions.flat_map(|omission| omission.faults));
        names.dedup();
        assert_eq!(names, ["kill: { node: n2 }"]);
    }

    #[test]
    fn fault_that_a_swarm_leaves_out_is_neither_missed_nor_claimed() {
        let mut workload = with_faults(
            "\n  - { every: 200ms, for: 10ms, one_of: [kill: { node: n1 }, pause: { node: n1 }] }",
        );
        workload.swarm = true;
        for seed in 0..20 {
            let (_, left_out) = derive_schedule(&workload, seed);
            let omissions = after(usize::MAX, &workload, seed);
            assert_eq!(omissions.len(), left_out.len(), "seed {seed}");
            for Omission { what, faults, .. } in omissions {
                assert!(["every 200ms: kill", "every 200ms: pause"].contains(&&*what), "{what}");
                assert!(faults.is_empty(), "{faults:?}");
            }
        }
    }
}
