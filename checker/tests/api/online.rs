//! Compares the online checker with the offline checker. Both must report the same violations in
//! the same words.

use checker::history::{Event, History};
use checker::models::Model;
use checker::online::{Checker, Registers};
use checker::report::Violation;
use checker::verdict::Verdict;
use serde_json::json;

/// Builds events from lines of `process type f value`, 10 ms apart.
fn events(lines: &str) -> Vec<Event> {
    let lines = lines.lines().map(str::trim).filter(|line| !line.is_empty());
    let event = |(index, line): (usize, &str)| {
        let words: Vec<_> = line.splitn(4, ' ').collect();
        let value = words.get(3).map_or("null", |value| *value);
        let value: serde_json::Value = serde_json::from_str(value).unwrap();
        let process: u64 = words[0].parse().unwrap();
        let event = json!({
            "index": index, "time": index * 10_000_000, "process": process, "type": words[1], "f": words[2], "key": "k1",
            "value": value, "node": format!("n{}", 1 + process % 3),
        });
        serde_json::from_value(event).unwrap()
    };
    lines.enumerate().map(event).collect()
}

/// Returns the first violation and the index of its event.
fn follow(events: &[Event]) -> Option<(usize, Violation)> {
    let mut checker = Checker::new(&[Model::CasRegister], &Default::default());
    let found = events.iter().enumerate().find_map(|(place, event)| {
        let violation = checker.push(event).unwrap()?.violations.remove(0);
        Some((place, violation))
    });
    assert_eq!(checker.followed().left, []);
    found
}

fn whole(events: &[Event]) -> Option<Violation> {
    let history = History::pair(events.to_vec()).unwrap();
    let report = checker::check(&history, Model::CasRegister);
    assert_eq!(report.verdict == Verdict::Invalid, !report.violations.is_empty());
    report.violations.into_iter().next()
}

/// Expects a violation at the last line, which both checkers explain alike.
fn check(lines: &str, summary: &str) {
    let events = events(lines);
    let (place, online) = follow(&events).expect("a violation");
    assert_eq!(place, events.len() - 1, "{online:?}");
    assert_eq!(whole(&events[..place]), None);
    assert_eq!(online.summary, summary);
    assert_eq!(Some(online), whole(&events));
}

#[test]
fn both_checkers_explain_a_stale_read_alike() {
    check(
        "0 invoke write 1\n0 ok write 1\n0 invoke write 2\n0 ok write 2\n1 invoke read\n1 ok read 2\n2 invoke read\n2 ok read 1",
        "key k1: stale read at 0.070 s: process 2 on n3 got ok for read -> 1",
    );
    // The outcome of the second write is unknown.
    check(
        "0 invoke write 1\n0 ok write 1\n3 invoke write 2\n3 info write 2\n1 invoke read\n1 ok read 2\n2 invoke read\n2 ok read 1",
        "key k1: stale read at 0.070 s: process 2 on n3 got ok for read -> 1",
    );
}

#[test]
fn both_checks_explain_a_read_of_the_initial_value_alike() {
    check(
        "0 invoke write 1\n0 ok write 1\n1 invoke read\n1 ok read",
        "key k1: stale read at 0.030 s: process 1 on n2 got ok for read -> null",
    );
}

#[test]
fn both_checks_explain_unwritten_values_alike() {
    check(
        "0 invoke write 1\n0 fail write 1\n1 invoke read\n1 ok read 1",
        "key k1: aborted read at 0.030 s: process 1 on n2 got ok for read -> 1",
    );
    check(
        "1 invoke read\n1 ok read 7",
        "key k1: value never written at 0.010 s: process 1 on n2 got ok for read -> 7",
    );
    // The write fails after the read, which makes the violation certain.
    check(
        "0 invoke write 1\n1 invoke read\n1 ok read 1\n0 fail write 1",
        "key k1: aborted read at 0.020 s: process 1 on n2 got ok for read -> 1",
    );
}

#[test]
fn both_checks_explain_replacement_by_cas_alike() {
    check(
        "0 invoke write 1\n0 ok write 1\n1 invoke cas [1,2]\n1 ok cas [1,2]\n2 invoke read\n2 ok read 2\n0 invoke read\n0 ok read 1",
        "key k1: stale read at 0.070 s: process 0 on n1 got ok for read -> 1",
    );
    // Two cas replaced the same value.
    let twice = "0 invoke write 1\n0 ok write 1\n1 invoke cas [1,2]\n2 invoke cas [1,3]\n1 ok cas [1,2]\n2 ok cas [1,3]";
    let events = events(twice);
    let (place, violation) = follow(&events).unwrap();
    assert_eq!(place, 5);
    assert!(whole(&events[..place]).is_none() && whole(&events).is_some());
    assert_eq!(
        violation.summary,
        "key k1: stale read at 0.050 s: process 2 on n3 got ok for cas 1 -> 3"
    );
}

#[test]
fn each_key_is_reported_once() {
    let of_key = |key: &str, lines: &str| {
        let mut events = events(lines);
        events.iter_mut().for_each(|event| event.key = Some(key.into()));
        events
    };
    let mut checker = Registers::default();
    let mut all = of_key("a", "0 invoke write 1\n0 ok write 1");
    all.extend(of_key("b", "1 invoke read\n1 ok read 1\n1 invoke read\n1 ok read 2"));
    all.extend(of_key("a", "2 invoke read\n2 ok read 1"));
    for (place, event) in all.iter_mut().enumerate() {
        event.time = place as u64;
    }
    let violations: Vec<_> =
        all.iter().filter_map(|event| checker.push(event).unwrap()).map(|v| v.key).collect();
    assert_eq!(violations, ["b"]);
}

#[test]
fn response_that_may_be_truncated_is_no_violation() {
    let read = "0 invoke read\n0 ok read 1\n";
    let mut events = events(&format!("0 invoke write 12\n0 ok write 12\n{read}{read}"));
    events[3].error = Some("unframed: ".into());
    assert_eq!(follow(&events).unwrap().0, 5);
}
