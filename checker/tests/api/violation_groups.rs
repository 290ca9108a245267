//! Violations of one kind are counted, and the first is proven.

use checker::report::{Violation, ViolationGroup};
use checker::{History, Model};
use serde_json::{Value, json};

/// Checks operations `(f, key, value, node, outcome)`, of which the nth completes at time 10 n + 1.
fn groups(
    model: Model,
    steps: &[(&str, &str, Value, &str, &str)],
) -> Vec<(ViolationGroup, Violation)> {
    let mut text = String::new();
    for (number, (f, key, value, node, outcome)) in (0..).zip(steps) {
        let argument = if *f == "read" { &Value::Null } else { value };
        for (end, kind, value) in [(0, "invoke", argument), (1, outcome, value)] {
            let event = json!({
                "index": 2 * number + end, "time": 10 * number + end, "process": number,
                "type": kind, "f": f, "key": key, "value": value, "node": node,
            });
            text += &format!("{event}\n");
        }
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    let history = History::read(file.path()).unwrap();
    let check = match model {
        Model::SetFull => {
            checker::check_with(&history, model, &r#"{"linearizable":true}"#.parse().unwrap())
        }
        _ => checker::linearizability::check(&history, model, &Default::default()),
    };
    let with_proof = |group: ViolationGroup| (group.clone(), check.violations[group.proof].clone());
    checker::analysis::violation_groups(&check, &[]).into_iter().map(with_proof).collect()
}

#[test]
fn stale_reads_of_all_keys_are_counted_and_the_first_is_proven() {
    // Old values that are unique, initial and repeated.
    for (written, old) in [([1, 2, 3], json!(2)), ([1, 2, 3], Value::Null), ([1, 1, 3], json!(1))] {
        let mut steps = Vec::new();
        for key in ["a", "b"] {
            steps.extend(written.map(|value| ("write", key, json!(value), "n1", "ok")));
        }
        for key in ["b", "a"].repeat(20) {
            steps.extend([
                ("read", key, json!(3), "n1", "ok"),
                ("read", key, old.clone(), "n2", "ok"),
            ]);
        }
        let [(group, proof)] = &groups(Model::Register, &steps)[..] else { panic!("{old}") };
        assert_eq!((group.kind.as_str(), group.count), ("stale read", 40), "{old}");
        assert_eq!((group.from, proof.time, group.to), (Some(71), Some(71), Some(851)), "{old}");
        assert!(group.nodes.iter().eq(["n2"]));
    }
}

#[test]
fn acknowledged_losses_are_counted_apart_from_those_that_only_a_read_saw() {
    let mut steps =
        vec![("add", "a", json!(0), "n1", "info"), ("read", "a", json!([0]), "n1", "ok")];
    // The earliest is on the key that is checked last.
    steps.push(("add", "b", json!(99), "n3", "ok"));
    steps.extend((1..30).map(|element| ("add", "a", json!(element), "n1", "ok")));
    steps.extend(["a", "b"].map(|key| ("read", key, json!([]), "n2", "ok")));
    let [(seen, _), (acknowledged, proof)] = &groups(Model::SetFull, &steps)[..] else { panic!() };
    assert_eq!((seen.kind.as_str(), seen.count), ("lost unacknowledged write", 1));
    assert_eq!((acknowledged.count, acknowledged.from, acknowledged.to), (30, Some(21), Some(311)));
    assert!(proof.summary.contains("element 99"), "{proof:?}");
}

#[test]
fn later_anomaly_does_not_hide_the_stale_reads_before_it() {
    let mut steps = Vec::from([1, 2].map(|value| ("write", "a", json!(value), "n1", "ok")));
    steps.extend([1, 1, 1, 7].map(|value| ("read", "a", json!(value), "n2", "ok")));
    let found = groups(Model::Register, &steps);
    let found = Vec::from_iter(found.iter().map(|(it, proof)| (&*it.kind, it.count, proof.time)));
    assert_eq!(found, [("stale read", 3, Some(21)), ("value never written", 1, Some(51))]);
}

#[test]
fn stale_element_is_proven_by_the_first_read_that_lacks_it() {
    let mut steps = vec![("add", "a", json!(1), "n1", "ok")];
    let reads = [(json!([1]), "n1"), (json!([]), "n2"), (json!([]), "n3"), (json!([1]), "n1")];
    steps.extend(reads.map(|(value, node)| ("read", "a", value, node, "ok")));
    let [(group, proof)] = &groups(Model::SetFull, &steps)[..] else { panic!() };
    assert!(group.nodes.iter().eq(["n2"]) && proof.time == Some(21), "{group:?}");
}
