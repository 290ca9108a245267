//! `faultline shrink`: a failing run becomes small, and one that does not reproduce is unknown.

use std::path::Path;

use test_support::{Place, check, text};

/// A workload that is much larger than the bug `ack-before-commit` needs.
const LARGE: &str = "\
system: { kind: raft, nodes: 5 }
clients: { count: 12, rate: 100/s }
workload: { kind: register, keys: 6, mix: { read: 2, write: 2, cas: 1 } }
duration: 12s
faults:
  - every: 4s
    for: 1500ms
    one_of: [partition: { isolate: leader }, kill: { node: follower }, pause: { node: any }]
expect: { recovers_within: 10s }
";

#[test]
fn a_large_run_becomes_a_small_workload_that_shows_the_same_violation() {
    let place = Place::new();
    place.simulate_violation("large.yaml", LARGE);
    let output = place.output(&["shrink", "runs/latest", "--json"]);
    assert_eq!(output.status.code(), Some(1), "{}", text(&output));
    let result: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(result["after"].as_str().unwrap().starts_with("1 fault in "), "{result}");
    assert!(result["came_back"].as_u64().unwrap() >= 5, "{result}");
    let run_files = place.path().join(result["recording"].as_str().unwrap());
    assert!(run_files.join("verdict.json").exists(), "{result}");

    // The command in the result is all that it takes.
    let command = shlex::split(result["command"].as_str().unwrap()).unwrap();
    let arguments: Vec<_> = command.iter().skip(1).map(String::as_str).collect();
    let violation = result["violations"][0].as_str().unwrap();
    let name = violation.split(':').next().unwrap();
    check(&place, &arguments, 1, &[name, "found the same violation"]);
    check(&place, &["shrink", "runs/latest"], 4, &["shrunk/large.yaml exists"]);
}

#[test]
fn a_violation_that_does_not_reproduce_is_unknown() {
    let place = Place::new();
    place.simulate_violation("large.yaml", LARGE);
    // The same run, but of a node without the bug.
    let info = std::fs::canonicalize(place.path().join("runs/latest/run.json")).unwrap();
    let recorded = std::fs::read_to_string(&info).unwrap();
    let sound = recorded.replace("\"planted\": \"ack-before-commit\"", "\"planted\": null");
    assert_ne!(sound, recorded);
    std::fs::write(&info, sound).unwrap();
    check(&place, &["shrink", "runs/latest", "--times", "3"], 3, &["did not reproduce"]);
    assert!(!place.path().join("shrunk/large.yaml").exists());
}

#[test]
fn a_run_without_a_violation_has_nothing_to_shrink() {
    let place = Place::new();
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples/run-v1");
    let [pass, violation] = ["pass", "violation"].map(|name| samples.join(name));
    let [pass, violation] = [&pass, &violation].map(|path| path.to_str().unwrap());
    check(&place, &["shrink", pass], 2, &["the run has no violation"]);
    check(
        &place,
        &["shrink", violation, "--violation", "recovery"],
        2,
        &["no violation `recovery`"],
    );
}
