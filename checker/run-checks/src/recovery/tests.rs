use checker_base::fixtures::nemesis;
use checker_base::fixtures::noise;
use checker_base::fixtures::{history as recorded, of_nemesis};
use checker_base::history::Event;

use super::*;

/// Checked on a host that was never slow.
fn check(history: &History, within: Duration) -> CheckReport {
    super::check(history, within, &Demands::default(), &Host::of(history, None))
}

/// A history with a read that begins at the heal and ends so much later. The phase `end` may be
/// missing.
fn history(end_ms: u64, reads: bool, ended: bool) -> History {
    let heal = 1_000_000_000;
    let mut events = vec![(heal, "nemesis info phase {\"phase\":\"heal\"}")];
    if reads {
        events.push((heal, "0 invoke read null"));
        events.push((heal + end_ms * 1_000_000, "0 ok read 1"));
    }
    if ended {
        let end = "nemesis info phase {\"phase\":\"end\",\"interrupted\":false}";
        events.push((heal + end_ms * 1_000_000, end));
    }
    recorded(&events)
}

#[test]
fn late_or_missing_recovery_is_a_violation() {
    let within = Duration::from_secs(2);
    assert_eq!(check(&history(1_999, true, true), within).verdict, Verdict::Valid);
    assert_eq!(check(&history(2_001, true, true), within).verdict, Verdict::Invalid);
    assert_eq!(check(&history(2_001, false, true), within).verdict, Verdict::Invalid);
    // Too early to decide, or not recorded to the end.
    assert_eq!(check(&history(1_999, false, true), within).verdict, Verdict::Unknown);
    assert_eq!(check(&history(2_001, false, false), within).verdict, Verdict::Unknown);
    assert_eq!(check(&History::default(), within).verdict, Verdict::Unknown);
    // What began before the heal shows nothing of the time after it.
    let early = recorded(&[
        (0, "0 invoke read null"),
        (1, "nemesis info phase {\"phase\":\"heal\"}"),
        (2, "0 ok read 1"),
        (3_000_000_000, "nemesis info phase {\"phase\":\"end\",\"interrupted\":false}"),
    ]);
    assert_eq!(check(&early, within).verdict, Verdict::Invalid);
    // Who waited all the time had asked; and what began before the heal is no sign of life.
    let waiting = recorded(&[
        (0, "0 invoke read null"),
        (1, "nemesis info phase {\"phase\":\"heal\"}"),
        (5_000_000_000, "0 ok read 1"),
        (5_000_000_001, "1 invoke read null"),
        (5_000_000_002, "1 ok read 1"),
        (6_000_000_000, "nemesis info phase {\"phase\":\"end\",\"interrupted\":false}"),
    ]);
    assert_eq!(check(&waiting, within).verdict, Verdict::Invalid);
    // No client asked for a while.
    let late = recorded(&[
        (1, "nemesis info phase {\"phase\":\"heal\"}"),
        (5_000_000_000, "0 invoke read null"),
        (5_000_000_002, "0 ok read 1"),
        (6_000_000_000, "nemesis info phase {\"phase\":\"end\",\"interrupted\":false}"),
    ]);
    assert_eq!(check(&late, within).verdict, Verdict::Valid);
}

#[test]
fn every_kind_of_operation_must_be_served_again() {
    let second = 1_000_000_000;
    let checked = |after: &[(u64, &str)]| {
        let mut events = vec![
            (0, "0 invoke write 1"),
            (1, "0 ok write 1"),
            (2, "0 invoke cas [1,2]"),
            (3, "0 ok cas [1,2]"),
            (second, "nemesis info phase {\"phase\":\"heal\"}"),
            (second, "1 invoke read null"),
            (second + 1, "1 ok read 2"),
        ];
        events.extend(after);
        events.push((5 * second, "nemesis info phase {\"phase\":\"end\",\"interrupted\":false}"));
        check(&recorded(&events), Duration::from_secs(2))
    };
    // Reads are served, and writes hang.
    let hangs = checked(&[(second + 2, "0 invoke write 3"), (4 * second, "0 info write 3")]);
    assert_eq!(hangs.verdict, Verdict::Invalid);
    assert!(hangs.detail.contains("never served a write again"), "{}", hangs.detail);
    let served = [
        (second + 2, "0 invoke write 3"),
        (second + 3, "0 ok write 3"),
        (second + 4, "0 invoke cas [1,2]"),
    ];
    let refused = |error: &str| {
        let mut history = served.to_vec();
        let line = format!("0 fail cas [1,2] {error}");
        history.push((second + 5, &line));
        checked(&history).verdict
    };
    assert_eq!(refused("mismatch"), Verdict::Valid, "the register answered");
    assert_eq!(refused("unreachable"), Verdict::Invalid);
    let not_asked = checked(&served[..2]);
    assert_eq!(not_asked.verdict, Verdict::Valid);
    assert!(not_asked.detail.ends_with("no client attempted cas"), "{}", not_asked.detail);
}

#[test]
fn run_that_stopped_early_is_checked_by_what_it_awaited() {
    let second = 1_000_000_000;
    let checked = |stop: u64, read: &str, interrupted: bool| {
        let end = format!("nemesis info phase {{\"phase\":\"end\",\"interrupted\":{interrupted}}}");
        let history = recorded(&[
            (0, "0 invoke read null"),
            (1, "0 ok read null"),
            (2, "0 invoke cas [1,2]"),
            (3, "0 ok cas [1,2]"),
            (second, "nemesis info phase {\"phase\":\"heal\"}"),
            (second, "0 invoke cas [1,2]"),
            (second, "1 invoke read null"),
            (second + 1, "0 fail cas [1,2] unreachable"),
            (second + 1, read),
            (second + stop, "nemesis info phase {\"phase\":\"final-reads\"}"),
            (second + stop + 3 * second, &end),
        ]);
        check(&history, Duration::from_secs(2))
    };
    let early = checked(second / 5, "1 ok read 2", false);
    assert_eq!(early.verdict, Verdict::Valid, "{}", early.detail);
    assert!(early.detail.ends_with("the run did not wait for cas"), "{}", early.detail);
    // It awaited the cas, nothing was served at all, or the run was interrupted.
    assert_eq!(checked(2 * second, "1 ok read 2", false).verdict, Verdict::Invalid);
    let nothing = checked(second / 5, "1 fail read null unreachable", false);
    assert_eq!(nothing.verdict, Verdict::Invalid);
    assert_eq!(checked(second / 5, "1 ok read 2", true).verdict, Verdict::Unknown);
}

#[test]
fn membership_change_that_needs_a_dead_node_exempts_the_recovery() {
    let kill = |stage, value| {
        let fault = Some("f1".to_string());
        Event { fault, stage: Some(stage), ..nemesis("kill", value) }
    };
    let checked = |voters: &str| {
        let conditions = format!(r#"{{"voters":{voters},"down":["n1"]}}"#);
        let events = vec![
            kill(Stage::Plan, r#"{"kill":{"node":"n1"}}"#),
            kill(Stage::Done, r#"{"nodes":[{"node":"n1"}]}"#),
            nemesis("conditions", &conditions),
            Event { time: 1, ..nemesis("phase", r#"{"phase":"heal"}"#) },
            Event { time: 3_000_000_000, ..nemesis("phase", r#"{"phase":"end"}"#) },
        ];
        check(&of_nemesis(events), Duration::from_secs(2)).verdict
    };
    assert_eq!(checked(r#"[["n1","n3"],["n1","n2","n3"]]"#), Verdict::Unknown);
    assert_eq!(checked(r#"[["n1","n2","n3"]]"#), Verdict::Invalid);
}

#[test]
fn recovery_is_not_required_over_links_that_stay_lossy() {
    let packets = |stage, value| {
        let fault = Some("f1".to_string());
        Event { fault, stage: Some(stage), ..nemesis("start-packets", value) }
    };
    let checked = |impaired: &str, healed: bool| {
        let conditions = format!(r#"{{"voters":[["n1","n2","n3"]],"impaired":{impaired}}}"#);
        let mut events = vec![
            packets(Stage::Done, r#"{"forever":true}"#),
            nemesis("conditions", &conditions),
            Event { time: 1, ..nemesis("phase", r#"{"phase":"heal"}"#) },
            Event { time: 3_000_000_000, ..nemesis("phase", r#"{"phase":"end"}"#) },
        ];
        if healed {
            events.insert(2, packets(Stage::End, "{}"));
        }
        check(&of_nemesis(events), Duration::from_secs(2)).verdict
    };
    let all = r#"[["n1","n2"],["n2","n3"],["n3","n1"]]"#;
    assert_eq!((checked(all, false), checked(all, true)), (Verdict::Unknown, Verdict::Invalid));
    assert_eq!(checked("[]", false), Verdict::Invalid);
}

#[test]
fn recovery_without_a_majority_is_unknown() {
    let at = |time, event| Event { time, ..event };
    let phases = || {
        [
            at(1, nemesis("phase", r#"{"phase":"heal"}"#)),
            at(3_000_000_000, nemesis("phase", r#"{"phase":"end","interrupted":false}"#)),
        ]
    };
    let of_fault = |stage, value| {
        let fault = Some("f1".to_string());
        Event { fault, stage: Some(stage), ..nemesis("kill", value) }
    };
    let done = of_fault(Stage::Done, r#"{"action":"kill n1, n2","beyond_budget":"1 of 3"}"#);
    let checked = |faults: Vec<Event>| {
        let events = faults.into_iter().chain(phases()).collect();
        check(&of_nemesis(events), Duration::from_secs(2)).verdict
    };
    assert_eq!(checked(vec![]), Verdict::Invalid);
    assert_eq!(checked(vec![done.clone()]), Verdict::Unknown);
    assert_eq!(checked(vec![done, of_fault(Stage::End, "{}")]), Verdict::Invalid);
}

#[test]
fn fault_beyond_the_budget_exempts_nothing_once_a_majority_is_whole_again() {
    let kill = r#"{"action":"kill n2","beyond_budget":"1 of 3","nodes":[{"node":"n2"}]}"#;
    let fault = Some("f1".to_string());
    let kill = Event { fault, stage: Some(Stage::Done), ..nemesis("kill", kill) };
    let checked = |down: &str| {
        let conditions = format!(r#"{{"voters":[["n1","n2","n3"]],"down":{down}}}"#);
        let events = vec![
            kill.clone(),
            nemesis("conditions", &conditions),
            Event { time: 1, ..nemesis("phase", r#"{"phase":"heal"}"#) },
            Event { time: 3_000_000_000, ..nemesis("phase", r#"{"phase":"end"}"#) },
        ];
        check(&of_nemesis(events), Duration::from_secs(2)).verdict
    };
    assert_eq!(checked(r#"["n1","n2"]"#), Verdict::Unknown);
    assert_eq!(checked(r#"["n2"]"#), Verdict::Invalid, "n1 and n3 are a majority");
}

#[test]
fn slow_host_makes_a_late_recovery_unknown() {
    // The heal at 1 s; the first success at 4 s, of which 2 to 3 s were slow.
    let checked = |success: &str, slow: u64, within: u64| {
        let noises = [noise(1, 1, 1), noise(2, slow, 1), noise(3, 1, 1)];
        let mut events = vec![
            (1_000_000_000, "nemesis info phase {\"phase\":\"heal\"}"),
            (1_000_000_000, "0 invoke read null"),
        ];
        events.extend(noises.iter().map(|(time, line)| (*time, line.as_str())));
        events.push((4_000_000_000, success));
        events
            .push((4_000_000_000, "nemesis info phase {\"phase\":\"end\",\"interrupted\":false}"));
        let history = recorded(&events);
        let within = Duration::from_millis(within);
        super::check(&history, within, &Demands::default(), &Host::of(&history, Some(75_000_000)))
    };
    for success in ["0 ok read 1", "0 info read null"] {
        let exempt = checked(success, 900, 2_100);
        assert_eq!(exempt.verdict, Verdict::Unknown, "{exempt:?}");
        assert!(exempt.detail.contains("the host was slow, which cost 900"), "{}", exempt.detail);
        // Too late even for the stretched limit, or no slow second at all.
        assert_eq!(checked(success, 900, 2_099).verdict, Verdict::Invalid);
        assert_eq!(checked(success, 70, 2_100).verdict, Verdict::Invalid);
    }
    assert_eq!(checked("0 ok read 1", 80, 3_000).verdict, Verdict::Valid);
}

#[test]
fn key_that_cannot_be_read_after_the_limit_is_a_violation() {
    // Each read has its second, its key and its outcome.
    let report = |reads: &[(u64, &str, &str)]| {
        let phase = |second: u64, name| {
            let time = second * 1_000_000_000;
            let value = serde_json::json!({ "phase": name });
            serde_json::json!({
                "time": time, "process": "nemesis", "type": "info", "f": "phase", "value": value,
            })
        };
        let mut events = vec![phase(1, "heal"), phase(10, "end")];
        for (second, key, outcome) in reads {
            events.extend(["invoke", outcome].map(|kind| {
                let time = second * 1_000_000_000;
                serde_json::json!({
                    "time": time, "process": 0, "type": kind, "f": "read", "key": key, "value": null,
                })
            }));
        }
        events.sort_by_key(|event| event["time"].as_u64());
        let events = events.into_iter().zip(0..).map(|(mut event, index)| {
            event["index"] = index.into();
            serde_json::from_value::<Event>(event).unwrap()
        });
        check(&History::pair(events.collect()).unwrap(), Duration::from_secs(5))
    };
    let destroyed =
        [(0, "b", "ok"), (2, "a", "ok"), (3, "b", "fail"), (7, "b", "fail"), (8, "b", "fail")];
    let detail = report(&destroyed).detail;
    assert!(detail.contains("never served a read of b again"), "{detail}");
    // It may never have existed, or have been asked only too late, or only once.
    for place in [0, 2, 3] {
        let mut reads = destroyed.to_vec();
        reads.remove(place);
        assert_eq!(report(&reads).verdict, Verdict::Valid, "{reads:?}");
    }
    assert_eq!(report(&[&destroyed[..], &[(9, "b", "ok")]].concat()).verdict, Verdict::Valid);
    // Another client may read its keys later.
    assert_eq!(report(&[&destroyed[..], &[(9, "a", "ok")]].concat()).verdict, Verdict::Invalid);
}

const SECOND: u64 = 1_000_000_000;

/// A run in which a write succeeds before the heal, and a second one ends as given.
fn healed(second_write: &str, final_requests: &str, end: u64) -> History {
    recorded(&[
        (0, r#"nemesis info phase {"phase":"drive"}"#),
        (1, "0 invoke write 1"),
        (2, "0 ok write 1"),
        (3, r#"nemesis info phase {"phase":"heal"}"#),
        (4, "0 invoke write 2"),
        (5, second_write),
        (end, r#"nemesis info phase {"phase":"final-reads"}"#),
        (end, &format!("nemesis info final-requests {final_requests}")),
        (end, r#"nemesis info phase {"phase":"end"}"#),
    ])
}

fn check_without_limit(history: &History) -> Option<CheckReport> {
    without_limit(history, &Demands::default(), &Host::of(history, None))
}

#[test]
fn kind_that_is_only_refused_after_the_heal_is_unknown_without_a_limit() {
    let history = healed("0 fail write 2 read-only", r#"{"served":0}"#, 11 * SECOND);
    let report = check_without_limit(&history).unwrap();
    assert_eq!(report.verdict, Verdict::Unknown);
    assert!(report.detail.ends_with("`recovers_within` (the last error: read-only)"), "{report:?}");
    let history = healed("0 ok write 2", r#"{"served":2}"#, 11 * SECOND);
    assert!(check_without_limit(&history).is_none());
}

#[test]
fn final_request_that_is_never_served_fails_only_a_stated_limit() {
    let places = [
        (r#""place":"anywhere""#, "the system never served a write again"),
        (r#""place":"key","key":"k7""#, "never served a write of k7 again"),
        (r#""place":"node","node":"n2","incarnation":1"#, "n2 never served a write again"),
    ];
    for (place, text) in places {
        let times = format!(r#""from":{SECOND},"to":{}"#, 12 * SECOND);
        let request = format!(r#"{{"kind":"write",{place},{times},"attempts":9,"error":"no"}}"#);
        let line = format!(r#"{{"served":3,"unserved":[{request}]}}"#);
        let history = healed("0 ok write 2", &line, 12 * SECOND);

        let stated = check(&history, Duration::from_secs(5));
        assert_eq!(stated.verdict, Verdict::Invalid, "{stated:?}");
        assert!(stated.detail.contains(text), "{stated:?}");
        assert_eq!(check(&history, Duration::from_secs(20)).verdict, Verdict::Unknown);
        assert_eq!(check_without_limit(&history).unwrap().verdict, Verdict::Unknown);

        let cut_short = line.replace(&(12 * SECOND).to_string(), &(2 * SECOND).to_string());
        let history = healed("0 ok write 2", &cut_short, 12 * SECOND);
        assert_eq!(check_without_limit(&history).unwrap().verdict, Verdict::Unknown);
    }
}
