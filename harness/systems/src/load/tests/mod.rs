//! Tests of what a workload may say, and of the messages. Each puts an error into a valid workload.

mod drawn;
mod examples;
mod faults;
mod maelstrom;
mod sections;
mod sequences;
mod short_forms;
mod suites;
mod syntax;

use std::path::Path;

use faultline_spec::objects::ObjectFile;
use faultline_spec::yaml::Diagnostics;

use super::{Workload, check_text, load};

/// A valid workload, into which the tests put errors.
const GOOD: &str = "\
name: good
system: { kind: raft, nodes: 5 }
clients:
  count: 10
  rate: 500/s
  routing: pinned
workload:
  kind: register
  keys: 8
  mix: { read: 5, write: 4, cas: 1 }
duration: 30s
faults:
  - every: 5s
    for: 2s
    one_of:
      - partition: { isolate: leader, direction: out }
      - kill: { node: any }
      - packets: { loss: 10%, delay: 40ms, jitter: 20ms }
checks: [linearizable]
expect:
  ok: { read: 100 }
  recovers_within: 10s
";

fn read(text: &str) -> Result<Workload, Diagnostics> {
    check_text(Path::new("w.yaml"), text)
}

/// Replaces `old` by `new` in the valid workload, and expects an error whose first line is
/// `expected`, which begins with `line:column: `. It leaves out the list after a suggestion, and
/// the example, which `examples.rs` tests.
fn check(old: &str, new: &str, expected: &str) {
    assert!(GOOD.contains(old), "{old}");
    let error = read(&GOOD.replacen(old, new, 1)).expect_err(new);
    let first = error.to_string().lines().next().unwrap_or_default().to_string();
    assert_eq!(without_hints(&first), format!("w.yaml:{expected}"), "{new}");
}

fn without_hints(message: &str) -> &str {
    let ends = [" Expected one of ", " (example: "].into_iter().filter_map(|it| message.find(it));
    &message[..ends.min().unwrap_or(message.len())]
}

#[test]
fn valid_workload_loads() {
    read(GOOD).unwrap();
}

#[test]
fn every_shipped_workload_loads_and_states_its_expected_verdict() {
    let mut directories = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("../../workloads")];
    let mut loaded = 0;
    while let Some(directory) = directories.pop() {
        for entry in std::fs::read_dir(directory).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                directories.push(path);
                continue;
            }
            let name = path.file_name().unwrap().to_string_lossy();
            if !name.ends_with(".yaml") || name.contains("system") || name == "audit.yaml" {
                continue; // A system file, a file beside one, or the list of an audit.
            }
            if path.parent().unwrap().ends_with("guarantees") {
                continue; // They have a test of their own.
            }
            if path.parent().unwrap().ends_with("objects") {
                ObjectFile::load(&path).unwrap_or_else(|error| panic!("{error}"));
                continue;
            }
            let workload = load(&path).unwrap_or_else(|error| panic!("{error}"));
            assert_eq!(Some(workload.name.as_ref()), path.file_stem(), "the name is the file's");
            let text = std::fs::read_to_string(&path).unwrap();
            let comment: Vec<_> = text.lines().map_while(|line| line.strip_prefix('#')).collect();
            let comment = comment.concat();
            assert!(
                comment.contains("xpected verdict"),
                "{}: no verdict is promised",
                path.display()
            );
            loaded += 1;
        }
    }
    assert!(loaded >= 25, "only {loaded} workloads were found");
}
