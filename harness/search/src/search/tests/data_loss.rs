//! Lost values of registers, and stale reads that are none.

use checker::history::History;
use serde_json::json;

use crate::search::state::data_loss::first_loss;

/// Each operation is a node, a name, a key and a value, and takes a second. A fault begins and ends
/// after the second one.
fn loss(operations: &[(&str, &str, &str, i64)], has_fault: bool) -> Option<String> {
    let lines = operations.iter().zip(0_u64..).flat_map(|((node, f, key, value), second)| {
        [("invoke", 9), ("ok", 1_000_000_000)].map(|(kind, time)| {
            let time = second * 1_000_000_000 + time;
            format!("{}\n", json!({ "process": 0, "type": kind, "time": time, "node": node, "f": f, "key": key, "value": value }))
        })
    });
    let file = tempfile::NamedTempFile::with_suffix(".jsonl").unwrap();
    std::fs::write(&file, String::from_iter(lines)).unwrap();
    let fault = json!({ "id": "f1", "kind": "kill", "action": "", "began": 2_000_000_001, "effective": true, "effect": "" });
    let faults = has_fault.then(|| serde_json::from_value(fault).unwrap());
    first_loss(&History::read(file.path()).unwrap(), faults.as_slice()).map(|it| it.summary)
}

#[test]
fn write_is_lost_if_a_node_that_takes_writes_permanently_lacks_it_after_a_fault() {
    let writes = [("n1", "write", "x", 1), ("n1", "write", "x", 2), ("n2", "write", "y", 3)];
    let with = |reads: &[_], has_fault| loss(&[&writes, reads].concat(), has_fault);
    let stale = ("n2", "read", "x", 1);
    assert_eq!(
        with(&[stale, stale], true).unwrap(),
        "key x: the write of 2 was acknowledged at 2.000 s, but n2 lacks it at 5.000 s, and no later read returns it"
    );
    assert_eq!(with(&[stale, stale], false), None);
    assert_eq!(with(&[stale], true), None);
    assert_eq!(with(&[stale, stale, ("n2", "read", "x", 2)], true), None, "it came back");
    assert_eq!(with(&[("n3", "read", "x", 1); 2], true), None, "a replica lags");
    assert_eq!(with(&[stale, stale, ("n1", "read", "y", 3)], true), None, "n2 may forward writes");
    assert_eq!(with(&[("n2", "read", "x", 2)], true), None);
}
