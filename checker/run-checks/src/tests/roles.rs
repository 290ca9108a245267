//! The checks of a cluster with nodes that do not vote.

use std::time::Duration;

use checker_base::history::History;
use checker_base::verdict::Verdict;
use checker_timeline::conditions::Premise;
use checker_timeline::demands::Demands;
use checker_timeline::host::Host;
use serde_json::{Value, json};

use crate::{durable_copies, progress, recovery, state_digests};
use checker_timeline::plan::ProgressLimit;

const SECOND: u64 = 1_000_000_000;

/// The voters a, b and c, the proxies p and q, and the coordinator z, with what faults touch.
fn conditions(mut touched: Value) -> Value {
    touched["voters"] = json!([["a", "b", "c"]]);
    touched["roles"] = json!({ "non_voters": ["p", "q", "z"], "serving": ["p", "q"] });
    nemesis("conditions", Value::Null, touched)
}

fn nemesis(f: &str, node: Value, value: Value) -> Value {
    json!({ "process": "nemesis", "type": "info", "f": f, "node": node, "value": value })
}

/// Returns a history with one line in each second.
fn history(lines: Vec<Value>) -> History {
    let event = |(index, mut line): (u64, Value)| {
        (line["index"], line["time"]) = (json!(index), json!(index * SECOND));
        serde_json::from_value(line).unwrap()
    };
    History::pair((0..).zip(lines).map(event).collect()).unwrap()
}

/// Returns a run in which a fault stays active, and all requests to the proxies fail.
fn outage(touched: &Value) -> History {
    let phase = |name| nemesis("phase", Value::Null, json!({ "phase": name }));
    let mut fault = nemesis("kill", Value::Null, json!({}));
    (fault["fault"], fault["stage"]) = (json!("f1"), json!("done"));
    let read = |node, kind| json!({ "process": 0, "type": kind, "f": "read", "node": node });
    let reads = ["p", "q"].repeat(5).into_iter();
    let reads = reads.flat_map(|node| [read(node, "invoke"), read(node, "fail")]);
    let begin = [conditions(touched.clone()), fault, phase("heal")];
    history(begin.into_iter().chain(reads).chain([phase("end")]).collect())
}

#[test]
fn system_must_serve_exactly_while_clients_have_a_path_to_a_majority() {
    for (touched, must_serve) in [
        (json!({}), true),
        (json!({ "down": ["p"] }), true),
        (json!({ "impaired": [["p", "a"], ["p", "q"]] }), true),
        (json!({ "down": ["p", "q"] }), false),
        (json!({ "down": ["p"], "clients_impaired": ["q"] }), false),
        (json!({ "down": ["p"], "impaired": [["a", "q"]] }), false),
        (json!({ "down": ["z"] }), false),
        (json!({ "impaired": [["b", "z"]] }), false),
        (json!({ "down": ["a", "b"] }), false),
    ] {
        let history = outage(&touched);
        let host = Host::of(&history, None);
        let limit = ProgressLimit { within_ns: 5 * SECOND, premise: Premise::Majority };
        let progress = progress::check(&history, limit, &Default::default(), &host)
            .map(|report| report.verdict);
        assert_eq!(progress.ok(), must_serve.then_some(Verdict::Invalid), "{touched}");
        let recovery =
            recovery::check(&history, Duration::from_secs(5), &Demands::default(), &host).verdict;
        let wanted = if must_serve { Verdict::Invalid } else { Verdict::Unknown };
        assert_eq!(recovery, wanted, "{touched}");
    }
}

#[test]
fn replica_without_a_vote_may_differ_only_while_a_fault_touches_it() {
    let verdict = |touched| {
        let digest = |(node, digest): (&str, u8)| {
            nemesis("state-digest", json!(node), json!({ "digest": digest }))
        };
        let digests = [("a", 1), ("b", 1), ("c", 1), ("p", 2)].map(digest);
        let lines = [conditions(touched)].into_iter().chain(digests);
        let history = history(lines.collect());
        state_digests::check(&history, &[], &Host::of(&history, None)).verdict
    };
    assert_eq!(verdict(json!({ "down": ["q"] })), Verdict::Invalid);
    assert_eq!(verdict(json!({ "impaired": [["a", "p"]] })), Verdict::Valid);
    assert_eq!(verdict(json!({ "down": ["z"] })), Verdict::Unknown, "all may need z");
}

#[test]
fn disk_of_a_node_without_a_vote_is_no_copy() {
    let number = durable_copies::MARKED.start;
    let write = |kind| json!({ "process": 0, "type": kind, "f": "write", "value": number });
    let durable = |node: &str| nemesis("durable", json!(node), json!([number]));
    let before = [conditions(json!({})), write("invoke"), durable("a"), durable("p")];
    let lines = before.into_iter().chain([write("ok"), durable("b"), durable("c")]);
    assert_eq!(durable_copies::check(&history(lines.collect()), 2).verdict, Verdict::Invalid);
}
