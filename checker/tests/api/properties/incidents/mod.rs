//! Incidents, the exemptions that belong to them, and warnings.

mod aftermath;
mod script;
mod waits;

use checker::analysis::Unknown as Reason;
use checker::nemesis::dropped::PROXIED_UDP;
use checker::verdict::Verdict::{self, Invalid, Unknown, Valid};
use serde_json::json;

use self::script::Run;

const MS: u64 = 1_000_000;
const EXIT: &str = "exit status: 1";

fn disk_error() -> Run {
    Run::new().fault(["start-disk", "stop-disk"], &json!({ "node": "n1" }), 1.0..2.0)
}

fn exit(run: Run, time: f64, status: &str) -> Verdict {
    run.note(time, "node-died", "n1", json!({ "incarnation": 1, "status": status }))
        .verdict_of("nodes-alive")
}

/// A run that must recover within 2 s, and refuses some operations from before the heal on.
fn never_recovering(f: &'static str) -> Run {
    let mut run = Run::new().refusing("", f, 19.0..31.0);
    run.expect = json!({ "recovers_within": 2_000 * MS });
    run
}

#[test]
fn incident_lasts_until_writes_return_and_includes_the_faults_before_that() {
    let mut run = Run::new().kill("n1", 1.0..2.0).kill("n2", 3.0..4.0).kill("n3", 10.0..11.0);
    run.has_transactions = true;
    let run = run.refusing("", "write", 1.0..6.0).leader(6.5, "n2");
    let verdict = run.note(5.0, "node-died", "n3", json!({})).check();
    let first = json!({
        "faults": ["f1", "f3"], "began": 1_000 * MS, "healed": 4_000 * MS, "recovered": 6_010 * MS,
        "leader_before": "n1", "leader_after": "n2", "exited": ["n3"],
        "write_gap_ns": 5_010 * MS, "read_gap_ns": 10 * MS,
    });
    assert_eq!(json!(verdict)["incidents"][0], first);
    let [_, second] = &verdict.incidents[..] else { panic!("{:?}", verdict.incidents) };
    assert_eq!((second.recovered, second.exited.len()), (Some(11_010 * MS), 0));
}

#[test]
fn reads_that_stay_away_beyond_the_next_incident_count_until_they_return() {
    let first_incident = |until: f64| {
        let run = Run::new().kill("n1", 1.0..2.0).kill("n2", 10.0..11.0);
        run.refusing("", "read", 1.0..until).check().incidents.remove(0)
    };
    let late = first_incident(15.0);
    assert!(late.read_gap_ns > Some(13_000 * MS) && !late.reads_never_resumed, "{late:?}");
    assert!(first_incident(60.0).reads_never_resumed);
}

#[test]
fn neither_a_read_only_transaction_nor_the_text_of_an_error_is_a_recovery() {
    let mut run = never_recovering("write").kill("n1", 19.0..20.0);
    run.has_transactions = true;
    let verdict = run.check();
    assert_eq!((verdict.verdict, verdict.incidents[0].recovered), (Invalid, None));
    let mut run = never_recovering("write");
    run.cause = "state";
    assert_eq!(run.verdict_of("recovery"), Valid);
}

#[test]
fn disk_error_exempts_an_exit_until_the_node_writes_or_another_incident_begins() {
    let follower = || disk_error().refusing("n1", "write", 0.0..31.0);
    assert_eq!(exit(disk_error(), 1.5, EXIT), Valid);
    assert_eq!(exit(disk_error(), 5.0, EXIT), Unknown);
    assert_eq!(exit(follower(), 5.0, "signal 6"), Valid);
    assert_eq!(exit(follower().kill("n2", 4.0..6.0), 5.0, "signal 6"), Unknown);
}

#[test]
fn nothing_exempts_a_segmentation_fault() {
    for status in ["signal 11", "exit status: 139"] {
        assert_eq!(exit(disk_error(), 1.5, status), Invalid);
    }
    let start = |status| {
        let node =
            json!({ "node": "n1", "damaged": [1], "refused_damaged_data": { "status": status } });
        Run::new().fault(["damage-files", "restart"], &node, 1.0..2.0).verdict_of("nodes-alive")
    };
    assert_eq!([start(EXIT), start("signal 11")], [Valid, Invalid]);
}

#[test]
fn damage_exempts_a_node_until_it_writes_again() {
    for f in ["node-died", "not-ready"] {
        let node = json!({ "node": "n1", "damaged": [1] });
        let damaged = || Run::new().fault(["damage-files", "restart"], &node, 1.0..2.0);
        let verdict = |run: Run| {
            run.note(9.0, f, "n1", json!({ "incarnation": 2 })).verdict_of("nodes-alive")
        };
        assert_eq!(verdict(damaged().refusing("n1", "", 1.0..31.0)), Valid);
        assert_eq!(verdict(damaged()), Unknown);
    }
}

#[test]
fn refused_call_exempts_a_node_only_until_it_serves() {
    let refuse =
        |run: Run, time, what| run.note(time, "unsupported", "n1", json!({ "what": what }));
    let refused = || refuse(Run::new(), 3.0, "io_setup");
    assert_eq!(exit(refused(), 2.0, EXIT), Invalid);
    assert_eq!(exit(refused(), 5.0, EXIT), Invalid);
    assert_eq!(exit(refused().refusing("n1", "", 3.0..31.0), 5.0, EXIT), Unknown);
    let outage = |time, what| refuse(never_recovering("write"), time, what).verdict_of("recovery");
    assert_eq!([outage(3.0, "io_setup"), outage(19.0, "io_setup")], [Invalid, Unknown]);
    assert_eq!(outage(3.0, PROXIED_UDP), Unknown, "the packets are dropped for the whole run");
}

#[test]
fn only_other_programs_stretch_a_deadline_and_only_for_nodes_that_were_slow() {
    let verdict = |cause, ran, others| {
        let mut run = never_recovering("").loaded(ran, others);
        run.cause = cause;
        run.check()
    };
    assert_eq!(verdict("timeout", 1.0, 0.0).verdict, Invalid, "its own load");
    assert_eq!(verdict("timeout", 0.5, 0.5).verdict, Invalid, "10 s are more than twice 2 s");
    assert_eq!(verdict("error", 0.1, 0.9).verdict, Invalid, "it refuses at once");
    let starved = verdict("timeout", 0.1, 0.9);
    let reason = Reason::of(&starved).unwrap();
    assert!(reason.check.name == "recovery" && reason.is_due_to_host());
    assert!(!reason.only_lacks_evidence());
}

#[test]
fn slow_host_is_blamed_for_timeouts_and_not_for_a_wrong_password() {
    for (cause, is_due_to_host) in [("error", false), ("not-sent", false), ("timeout", true)] {
        let mut run = never_recovering("").refusing("", "", 0.0..31.0).loaded(0.1, 0.9);
        run.cause = cause;
        let verdict = run.check();
        let reason = Reason::of(&verdict).unwrap();
        assert_eq!(
            (reason.check.name.as_str(), reason.is_due_to_host()),
            ("operations", is_due_to_host)
        );
    }
}

#[test]
fn leader_that_no_node_replaces_is_a_note() {
    let verdict = Run::new().kill("n1", 1.0..2.0).leader(2.5, "n1").check();
    assert_eq!((verdict.verdict, verdict.notes[0].kind.name()), (Valid, "no-failover"));
    assert!(Run::new().kill("n1", 1.0..2.0).leader(1.5, "n2").check().notes.is_empty());
    assert!(Run::new().kill("n2", 1.0..2.0).check().notes.is_empty());
}

#[test]
fn step_that_waits_in_vain_for_writes_is_unknown() {
    let verdict = |event| {
        let wait = json!({ "rule": 1, "event": event, "waited_ns": 500 * MS, "missed": "waited" });
        Run::new().kill("n2", 1.0..2.0).note(1.9, "waited", "", wait).check().verdict
    };
    assert_eq!(verdict(json!({ "served": { "writes": 20 } })), Unknown);
    assert_eq!(verdict(json!({ "leaders": 1 })), Valid);
}

#[test]
fn long_outage_of_writes_is_a_warning_unless_a_limit_decides() {
    let outage = |of: &str, seconds: Option<u64>| {
        let mut run = Run::new().kill("n2", 1.0..13.0).refusing("", "write", 1.0..13.0);
        run.expect =
            json!({ "progress": seconds.map(|it| json!({ "within_ns": it * 1_000 * MS })) });
        let verdict = run.note(0.0, "workload", "", json!({ "progress": of })).check();
        (verdict.verdict, verdict.warnings.iter().any(|it| it.message.contains("for 12.010 s")))
    };
    assert_eq!(outage("operations", None), (Unknown, true));
    assert_eq!(outage("operations", Some(3)), (Unknown, true), "reads meet that limit");
    assert_eq!(outage("writes", Some(3)), (Invalid, false));
    assert_eq!(outage("writes", Some(13)), (Valid, false));
    assert_eq!(outage("off", None), (Valid, false));
}

#[test]
fn faults_without_data_and_a_low_rate_are_warnings() {
    let late = Run::new().refusing("", "write", 0.0..3.0).kill("n2", 2.0..3.0);
    assert_eq!(late.warnings(), ["no-write-before-faults"]);
    let asking = |every, rate: u64| {
        let mut run = Run::new().note(0.0, "workload", "", json!({ "rate": rate }));
        run.every = every;
        run.warnings()
    };
    // Every seventh operation leaves 8.6 per second, and every fifth 12.
    assert_eq!([asking(7, 85), asking(7, 90)], [vec![], vec!["low-rate"]]);
    assert!(asking(5, 100_000).is_empty());
}

#[test]
fn exempt_exit_does_not_hide_an_assertion_from_before_its_fault() {
    let verdict = |logged| {
        let line =
            json!({ "incarnation": 1, "what": "a failed assertion", "line": "AssertionError" });
        let died = json!({ "incarnation": 1, "status": EXIT, "end_cause": "panic" });
        disk_error()
            .note(logged, "log-match", "n1", line)
            .note(1.5, "node-died", "n1", died)
            .check()
    };
    assert_eq!(verdict(0.5).check("node-logs").unwrap().verdict, Invalid);
    assert_eq!(verdict(1.4).verdict, Valid);
}
