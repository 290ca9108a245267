//! What differs between the inputs of two runs: their builds, their hosts and their files.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use faultline_base::bounded_file::read_text;
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize::secrets::{MASK, masked, without_literals};
use faultline_os::processes::sha256;
use faultline_spec::workload::WorkloadSyntax;
use faultline_spec::{objects, yaml};
use serde_json::{Value, json};

use super::{WORKLOAD_MIB_MAX, escape};
use crate::old_runs::OldRun;

/// The inputs of a run, by name.
type Inputs = BTreeMap<String, String>;

/// Returns a row for each input that differs, with its name and its two values.
pub(super) fn rows(runs: [&OldRun; 2]) -> Vec<Vec<String>> {
    let mut rows = differing(runs.map(|run| of_description(&run.info)));
    for file in ["workload.yaml", "system.yaml", objects::COPY] {
        rows.extend(differing(runs.map(|run| of_file(&run.path, file))));
    }
    rows
}

fn differing([base, newer]: [Inputs; 2]) -> Vec<Vec<String>> {
    let names = BTreeSet::from_iter(base.keys().chain(newer.keys()));
    let names = names.into_iter().filter(|name| base.get(*name) != newer.get(*name));
    names.map(|name| vec![escape(name), cell(base.get(name)), cell(newer.get(name))]).collect()
}

fn cell(value: Option<&String>) -> String {
    value.map_or_else(|| "not set".into(), |value| format!("<code>{}</code>", escape(value)))
}

fn of_description(info: &RunInfo) -> Inputs {
    let description = json!({
        "workload": info.workload,
        "system": info.system,
        "seed": info.seed,
        "planted bug": info.planted,
        "simulated": info.plan.simulated,
        "Faultline": { "version": info.faultline, "commit": info.commit },
        "host": info.host,
        "binary": info.node_binary,
        "binaries": info.node_binaries,
        "next binary": info.next_binary,
        "images": info.images,
    });
    let mut inputs = Inputs::new();
    flatten("", &description, &mut inputs);
    inputs
}

/// Reads the keys of a file of the run, with its secrets masked as on the page of the run.
fn of_file(run: &Path, file: &str) -> Inputs {
    let Ok(text) = read_text(&run.join(file), WORKLOAD_MIB_MAX) else { return Inputs::new() };
    // YAML would take the usual mask for an alias.
    let text = masked(&without_literals(&text)).replace(MASK, "(secret)");
    // One run may have the short form of a fault, and the other its long form.
    let parsed = match file {
        "workload.yaml" => yaml::parse_as(&WorkloadSyntax::FILE, Path::new(file), &text),
        _ => yaml::parse(Path::new(file), &text),
    };
    let value = match parsed {
        Ok((value, _)) => value,
        Err(_) => json!({ "SHA-256 of the file": sha256(text.as_bytes()) }),
    };
    let mut inputs = Inputs::new();
    flatten("", &value, &mut inputs);
    inputs.into_iter().map(|(key, value)| (format!("{file}: {key}"), value)).collect()
}

/// Adds each value under its path, as `--set` would name it: `faults.0.for`.
fn flatten(path: &str, value: &Value, inputs: &mut Inputs) {
    let prefix = if path.is_empty() { String::new() } else { format!("{path}.") };
    match value {
        Value::Null => {}
        Value::Object(fields) => {
            for (key, value) in fields {
                flatten(&format!("{prefix}{key}"), value, inputs);
            }
        }
        Value::Array(items) if items.iter().any(Value::is_object) => {
            for (index, item) in items.iter().enumerate() {
                flatten(&format!("{prefix}{index}"), item, inputs);
            }
        }
        _ => drop(inputs.insert(path.into(), yaml::in_line(value))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn inputs(file: &str, text: &str) -> Inputs {
        let run = tempfile::tempdir().unwrap();
        std::fs::write(run.path().join(file), text).unwrap();
        of_file(run.path(), file)
    }

    #[test]
    fn only_keys_with_other_values_differ() {
        let base = "# A comment.\nduration: 2s\nfaults: [{ at: 1s, for: 1s, all_of: [kill: n1] }]";
        let newer = "faults:\n- { for: 2s, at: 1s, all_of: [kill: { node: n1 }] }\nduration: 2s";
        assert_eq!(
            differing([base, newer].map(|text| inputs("workload.yaml", text))),
            [["workload.yaml: faults.0.for", "<code>1s</code>", "<code>2s</code>"]]
        );
    }

    #[test]
    fn password_in_a_file_is_not_shown() {
        let shown = inputs("system.yaml", "node: { arguments: [--password, hunter2x], port: 1 }");
        assert_eq!(shown["system.yaml: node.arguments"], "[--password, (secret)]");
    }
}
