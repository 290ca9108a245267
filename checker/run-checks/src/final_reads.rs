//! Final reads: after the heal clients read every object again. An acknowledged write that is lost
//! permanently shows up there at the latest. The phase names the nodes if each must be read.

use checker_base::history::{History, Outcome, View};
use checker_base::report::CheckReport;
use checker_base::verdict::Verdict;
use serde_json::Value;

/// Name of the check.
pub const NAME: &str = "final-reads";

/// Checks that each of `keys` was read after the heal.
pub fn check(history: &History, keys: &[String]) -> CheckReport {
    check_by(history, keys, reveals)
}

/// Checks that each custom object of `keys` was read after the heal. Any operation on it counts,
/// because clients then send only those that reveal its state.
pub fn check_custom(history: &History, keys: &[String]) -> CheckReport {
    check_by(history, keys, |view, key| view.key().is_some_and(|name| name == key))
}

fn check_by(
    history: &History,
    keys: &[String],
    reveals: impl Fn(View<'_>, &str) -> bool,
) -> CheckReport {
    let Some(phase) = history.phase("final-reads") else {
        return CheckReport::new(NAME, Verdict::Unknown, "the run ended before its final reads");
    };
    let reads: Vec<_> = history
        .views()
        .filter(|view| view.outcome() == Outcome::Ok && view.invoked_time() >= phase.time)
        .collect();
    let read_back = |key: &str, node: Option<&str>| {
        let is_on_node = |view: &View<'_>| node.is_none() || view.node() == node;
        reads.iter().any(|view| is_on_node(view) && reveals(*view, key))
    };

    // Eventually consistent objects are read on every node.
    let nodes: Vec<_> =
        phase.value["nodes"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    let mut missing = Vec::new();
    for key in keys {
        if nodes.is_empty() && !read_back(key, None) {
            missing.push(key.clone());
        }
        for &node in &nodes {
            if !read_back(key, Some(node)) {
                missing.push(format!("{key} on {node}"));
            }
        }
    }
    if !missing.is_empty() {
        let detail = format!("not read after the heal: {}", missing.join(", "));
        return CheckReport::new(NAME, Verdict::Unknown, detail);
    }

    let detail = match keys.len() {
        1 => "the key was read after the heal".to_string(),
        count => format!("all {count} keys were read after the heal"),
    };
    CheckReport::new(NAME, Verdict::Valid, detail)
}

/// Whether an operation reveals the state of an object. For a queue that is a dequeue that found it
/// empty, for a stream a poll that found its end, for a lock that it was acquired.
fn reveals(view: View<'_>, key: &str) -> bool {
    if view.f() == "txn" {
        let reads_key =
            |step: &Value| matches!(step[0].as_str(), Some("r" | "read")) && step[1] == *key;
        return view.value().as_array().is_some_and(|steps| steps.iter().any(reads_key));
    }
    if view.key().is_none_or(|name| name != key) {
        return false;
    }
    match view.f() {
        "read" | "contains" | "acquire" | "generate" | "echo" => true,
        "dequeue" | "receive" => view.value() == Value::Null,
        "poll" => view.value().as_array().is_some_and(Vec::is_empty),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Checks a history with one operation, in which the final reads of `k` begin at 5.
    fn evaluate(begin: u64, key: Option<&str>, f: &str, outcome: &str, result: Value) -> Verdict {
        let event = |index: u64, time: u64, process: Value, event_type: &str, f: &str| json!({ "index": index, "time": time, "process": process, "type": event_type, "f": f, "value": null });
        let mut phase = event(1, 5, "nemesis".into(), "info", "phase");
        phase["value"] = json!({ "phase": "final-reads" });
        let mut events = vec![event(2 * begin / 5, begin, 0.into(), "invoke", f), phase];
        events.push(event(3, 10, 0.into(), outcome, f));
        events[2]["value"] = result;
        for place in [0, 2] {
            if let Some(key) = key {
                events[place]["key"] = key.into();
            }
        }
        events.sort_by_key(|event| event["index"].as_u64());
        let events = events.into_iter().map(|event| serde_json::from_value(event).unwrap());
        let history = History::pair(events.collect()).unwrap();
        check(&history, &["k".to_string()]).verdict
    }

    #[test]
    fn every_key_must_be_read_successfully_after_the_heal() {
        let evaluate = |begin, key, outcome| evaluate(begin, Some(key), "read", outcome, json!(1));
        assert_eq!(evaluate(5, "k", "ok"), Verdict::Valid);
        assert_eq!(evaluate(0, "k", "ok"), Verdict::Unknown);
        assert_eq!(evaluate(5, "k", "fail"), Verdict::Unknown);
        assert_eq!(evaluate(5, "other", "ok"), Verdict::Unknown);
        assert_eq!(check(&History::default(), &[]).verdict, Verdict::Unknown);
    }

    #[test]
    fn each_node_that_the_phase_names_must_be_read() {
        let evaluate = |nodes: Value| {
            let phase = json!({ "phase": "final-reads", "nodes": nodes });
            let event = |index: u64, process: Value, event_type: &str, f: &str, value: Value| json!({ "index": index, "time": index, "process": process, "type": event_type, "f": f, "value": value, "key": "k", "node": "n1" });
            let events = [
                event(0, "nemesis".into(), "info", "phase", phase),
                event(1, 0.into(), "invoke", "read", Value::Null),
                event(2, 0.into(), "ok", "read", json!(1)),
            ];
            let events = events.into_iter().map(|event| serde_json::from_value(event).unwrap());
            check(&History::pair(events.collect()).unwrap(), &["k".to_string()])
        };
        assert_eq!(evaluate(json!(["n1"])).verdict, Verdict::Valid);
        assert_eq!(evaluate(json!(["n1", "n2"])).detail, "not read after the heal: k on n2");
    }

    #[test]
    fn each_kind_of_object_has_its_own_final_read() {
        let evaluate = |key, f, result| evaluate(5, key, f, "ok", result);
        let k = Some("k");
        assert_eq!(evaluate(k, "contains", json!([1, true])), Verdict::Valid);
        assert_eq!(evaluate(k, "acquire", json!(7)), Verdict::Valid);
        assert_eq!(evaluate(k, "write", json!(7)), Verdict::Unknown);
        assert_eq!(evaluate(k, "dequeue", json!(7)), Verdict::Unknown, "there may be more");
        assert_eq!(evaluate(k, "dequeue", Value::Null), Verdict::Valid);
        assert_eq!(evaluate(k, "poll", json!([[0, 7]])), Verdict::Unknown, "there may be more");
        assert_eq!(evaluate(k, "poll", json!([])), Verdict::Valid);
        assert_eq!(evaluate(None, "txn", json!([["r", "k", [1]]])), Verdict::Valid);
        assert_eq!(evaluate(None, "txn", json!([["append", "k", 1]])), Verdict::Unknown);
        assert_eq!(evaluate(None, "txn", json!([["r", "j", [1]]])), Verdict::Unknown);
    }
}
