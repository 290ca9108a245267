//! CI names the test targets, because those with clusters run in a job of their own.

use crate::workspace;

#[test]
fn ci_runs_every_test_target() {
    let script = std::fs::read_to_string(workspace().join(".ci/run")).unwrap();
    let words: Vec<_> = script.split([' ', ')', '\n']).collect();
    for name in test_targets() {
        assert!(words.windows(2).any(|two| two == ["--test", &name]), ".ci/run lacks {name}");
    }
}

fn test_targets() -> Vec<String> {
    let mut cargo = std::process::Command::new(env!("CARGO"));
    let output = cargo.args(["metadata", "--no-deps", "--format-version=1"]).output().unwrap();
    let metadata: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    let packages = metadata["packages"].as_array().unwrap();
    let targets = packages.iter().flat_map(|package| package["targets"].as_array().unwrap());
    let tests = targets.filter(|target| target["kind"][0] == "test");
    tests.map(|target| target["name"].as_str().unwrap().to_string()).collect()
}
