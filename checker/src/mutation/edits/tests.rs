use checker_algorithms::transactions::Consistency;
use checker_base::fixtures::history;
use serde_json::json;

use super::super::{Budget, Subject, measure};
use super::*;
use crate::checks::{self, Input};
use crate::settings::Settings;

/// Builds a history of operations that follow one another: `process type f argument response`.
fn sequential(lines: &[&str]) -> History {
    let events = lines.iter().flat_map(|line| {
        let [process, end, f, argument, response] = line.split(' ').collect::<Vec<_>>()[..] else {
            panic!("{line}");
        };
        [format!("{process} invoke {f} {argument}"), format!("{process} {end} {f} {response}")]
    });
    let events: Vec<_> = events.collect();
    history(&(0..).zip(events.iter().map(String::as_str)).collect::<Vec<_>>())
}

/// Returns `kind detected/tried` for each kind.
fn scores(history: &History, model: Model, options: &str) -> Vec<String> {
    let settings = Settings { options: options.parse().unwrap(), ..Settings::default() };
    let consistency = Consistency::default();
    let task = checks::of_model(model, consistency);
    let detects = &|mutant: &History| task.detects(&Input::new(mutant, mutant, &settings));
    assert!(!detects(history));
    let history = Some(history);
    let subject = Subject {
        history,
        model,
        consistency,
        traces: &[],
        detects,
        detects_in_traces: &|_| false,
    };
    let scores = measure(&subject, &Budget::full(&settings.limits)).by_kind.into_iter();
    scores
        .map(|(kind, score)| format!("{} {}/{}", kind.name(), score.noticed, score.told))
        .collect()
}

#[test]
fn stream_shows_what_a_consumer_got_past() {
    let plain = [
        "0 ok send 7 [0,7]",
        "0 ok send 8 [1,8]",
        "0 ok send 9 [2,9]",
        "1 ok poll 0 [[0,7],[1,8],[2,9]]",
    ];
    let found = scores(&sequential(&plain), Model::Stream, "{}");
    let expected = [
        "lost_entry 2/3",
        "skipped_entry 2/3",
        "duplicated_entry 3/3",
        "reordered_entries 2/2",
        "invented_entry 3/3",
    ];
    assert_eq!(found, expected);
}

#[test]
fn lost_entry_leaves_every_poll_of_its_log() {
    let polled = |five: Value| json!([["poll", {"5": five, "6": [[0, 7]]}]]);
    let line = |process| format!(r#"{process} ok poll [["poll"]] {}"#, polled(json!([[0, 7]])));
    let history = sequential(&[&line(0), &line(1)]);
    let without = [responds(0, polled(json!([]))), responds(1, polled(json!([])))].concat();
    assert_eq!(mutants(&history, Model::Stream, 10)[0], ("lost_entry", without));
}

#[test]
fn broker_shows_what_its_guarantee_forbids() {
    let history = sequential(&[
        "0 ok publish 7 7",
        "1 ok receive null [1,7]",
        "1 ok ack 1 1",
        "1 ok receive null null",
        "1 ok receive null null",
    ]);
    let found = scores(&history, Model::Delivery, "{}");
    assert_eq!(found, ["lost_message 1/1", "duplicated_message 0/2", "invented_message 2/2"]);
    let found = scores(&history, Model::Delivery, r#"{"delivery":"at-most-once"}"#);
    assert_eq!(found, ["lost_message 0/1", "duplicated_message 2/2", "invented_message 2/2"]);
}

#[test]
fn lease_shows_a_second_grant_only_within_its_time_to_live() {
    let history = sequential(&[
        r#"0 ok acquire "a" 1"#,
        r#"1 fail acquire "b" "b""#,
        r#"1 ok release "b" "b""#,
        r#"0 ok release "a" "a""#,
        r#"2 ok acquire "c" 2"#,
    ]);
    let found = scores(&history, Model::Lease, r#"{"ttl":1000}"#);
    assert_eq!(found, ["grant_while_held 1/1", "reused_token 1/1"]);
    let found = scores(&history, Model::Lease, r#"{"ttl":2}"#);
    assert_eq!(found, ["grant_while_held 0/1", "reused_token 1/1"]);
}

#[test]
fn user_defined_model_gets_stale_and_changed_responses() {
    let history = sequential(&["0 ok count null 0", "0 ok add 5 5", "0 ok count null 5"]);
    let expected = [
        ("stale_response", responds(2, 0.into())),
        ("changed_response", responds(0, 1.into())),
        ("changed_response", responds(2, 6.into())),
    ];
    assert_eq!(mutants(&history, Model::Described, 10), expected);
    let mutant = apply(&history, Model::Described, &expected[0].1);
    assert_eq!(mutant.views().map(|view| view.value()).collect::<Vec<_>>(), [0, 5, 0]);
}
