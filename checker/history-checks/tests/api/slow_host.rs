//! A slow host at the end of a run exempts a missed deadline, and nothing else.

use checker::Options;
use checker::models::Model;
use checker::verdict::Verdict::{self, Invalid, Unknown};

use super::support::history;

/// Checks a history on a fast host, and on one where a node starved for the last ten seconds.
fn verdicts(model: Model, text: &str) -> [Verdict; 2] {
    [0.1, 0.9].map(|longest| {
        let spread = r#"{"p50_ns":0,"p99_ns":0,"max_ns":0}"#;
        let text = format!(
            r#"nemesis info phase {{"phase":"drive"}}; nemesis info phase {{"phase":"final-reads"}};
            {text} later;
            nemesis info host-noise {{"from":0,"to":10000000000,"phase":"final-reads","scheduling":{spread},"fsync":{spread},"processors":{{"waited":0,"longest":{longest}}}}}"#
        );
        let slow_host = Some(125_000_000);
let redelivers_within = Some(5_000_000);
        let latency_max = [("read".into(), [("max".into(), 1)].into())].into();
let mut options = Options::default();
options.slow_host = slow_host;
options.redelivers_within = redelivers_within;
options.latency_max = latency_max;
        checker::check_with(&history(&text), model, &options).verdict
    })
}

#[test]
fn last_digests_may_differ_and_those_of_one_index_may_not() {
    let digests = |applied: &str| {
        let line = |node| {
            format!(r#"nemesis x state-digest {{"applied":{applied},"digest":"{node}"}} {node};"#)
        };
        verdicts(Model::StateDigests, &(line("n1") + &line("n2")))
    };
    assert_eq!(digests("null"), [Invalid, Unknown]);
    assert_eq!(digests("7"), [Invalid, Invalid]);
}

#[test]
fn redelivery_may_be_late_and_a_message_that_no_consumer_holds_is_lost() {
    let published = "1 invoke publish 7; 1 ok publish 7;";
    let empty = "3 invoke receive null; 3 ok receive null;".repeat(4);
    let held = format!("{published} 2 invoke receive null; 2 ok receive [1,7]; {empty}");
    assert_eq!(verdicts(Model::Delivery, &held), [Invalid, Unknown]);
    assert_eq!(verdicts(Model::Delivery, &format!("{published} {empty}")), [Invalid, Invalid]);
}

#[test]
fn latency_may_exceed_its_limit() {
    assert_eq!(verdicts(Model::Latency, "1 invoke read; 1 ok read 1;"), [Invalid, Unknown]);
}
