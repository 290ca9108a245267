//! Final reads: after the heal clients read every object again. An acknowledged write that is lost
//! permanently shows up there at the latest. The phase names the nodes if each must be read.

use std::borrow::Cow;
use std::collections::HashSet;

use checker_base::history::{History, Outcome, View};
use checker_base::report::CheckReport;
use checker_base::verdict::Verdict;
use serde_json::Value;

/// Name of the check.
pub const NAME: &str = "final-reads";

/// The most missing keys that the report names.
const NAMED_MAX: usize = 10;

/// Checks that each of `keys` was read after the heal.
pub fn check(history: &History, keys: &[String]) -> CheckReport {
    check_by(history, keys, revealed)
}

/// Checks that each custom object of `keys` was read after the heal. Any operation on it counts,
/// because clients then send only those that reveal its state.
pub fn check_custom(history: &History, keys: &[String]) -> CheckReport {
    check_by(history, keys, |view| Vec::from_iter(view.key()))
}

/// `revealed` returns the keys whose state an operation shows.
fn check_by<'a>(
    history: &'a History,
    keys: &[String],
    revealed: impl Fn(View<'a>) -> Vec<Cow<'a, str>>,
) -> CheckReport {
    let Some(phase) = history.phase("final-reads") else {
        return CheckReport::new(NAME, Verdict::Unknown, "the run ended before its final reads");
    };

    // Eventually consistent objects are read on every node. For others, no node counts.
    let named = phase.value["nodes"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let mut nodes = Vec::from_iter(named.map(Some));
    let is_by_node = !nodes.is_empty();
    if !is_by_node {
        nodes.push(None);
    }

    let mut read = HashSet::new();
    for view in history.views() {
        if view.outcome() == Outcome::Ok && view.invoked_time() >= phase.time {
            let node = if is_by_node { view.node() } else { None };
            read.extend(revealed(view).into_iter().map(|key| (key, node)));
        }
    }
    let wanted = keys.iter().flat_map(|key| nodes.iter().map(move |node| (Cow::from(key), *node)));
    let missing = Vec::from_iter(wanted.filter(|wanted| !read.contains(wanted)));
    if !missing.is_empty() {
        return CheckReport::new(NAME, Verdict::Unknown, describe_missing(&missing));
    }

    let detail = match keys.len() {
        1 => "the key was read after the heal".to_string(),
        count => format!("all {count} keys were read after the heal"),
    };
    CheckReport::new(NAME, Verdict::Valid, detail)
}

/// Names the first keys that were not read, each with its node if that matters.
fn describe_missing(missing: &[(Cow<'_, str>, Option<&str>)]) -> String {
    let named = Vec::from_iter(missing.iter().take(NAMED_MAX).map(|(key, node)| match node {
        Some(node) => format!("{key} on {node}"),
        None => key.to_string(),
    }));
    let more = match missing.len() - named.len() {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    format!("not read after the heal: {}{more}", named.join(", "))
}

/// Returns the keys whose state an operation reveals. For a queue that takes a dequeue that found
/// it empty, for a stream a poll that found its end, for a lock that it was acquired.
fn revealed(view: View<'_>) -> Vec<Cow<'_, str>> {
    let reveals_own_key = match view.f() {
        "txn" => return keys_read(&view.value()),
        "read" | "contains" | "acquire" | "generate" | "echo" => true,
        "dequeue" | "receive" => view.value() == Value::Null,
        "poll" => view.value().as_array().is_some_and(Vec::is_empty),
        _ => false,
    };
    Vec::from_iter(view.key().filter(|_| reveals_own_key))
}

fn keys_read(transaction: &Value) -> Vec<Cow<'static, str>> {
    let steps = transaction.as_array().into_iter().flatten();
    let reads = steps.filter(|step| matches!(step[0].as_str(), Some("r" | "read")));
    reads.filter_map(|read| Some(read[1].as_str()?.to_string().into())).collect()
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
    fn report_names_only_the_first_of_many_keys() {
        let phase = json!({ "index": 0, "time": 0, "process": "nemesis", "type": "info", "f": "phase", "value": { "phase": "final-reads" } });
        let history = History::pair(vec![serde_json::from_value(phase).unwrap()]).unwrap();
        let keys = Vec::from_iter((0..5_000).map(|number| format!("k{number}")));
        let detail = check(&history, &keys).detail;
        assert!(
            detail.ends_with(": k0, k1, k2, k3, k4, k5, k6, k7, k8, k9 and 4990 more"),
            "{detail}"
        );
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
