//! What faults leave behind: a lower rate, later outages and elections, and diverged replicas.

use checker::verdict::Verdict::{Invalid, Unknown, Valid};
use serde_json::{Value, json};

use super::script::Run;
use super::{EXIT, MS};

/// A run whose harness has compared the rates, with what its workload demands.
fn compared(throughput: Value, demands: Value) -> Run {
    let mut run = Run::new().kill("n2", 2.0..3.0).note(0.0, "workload", "", demands);
    run.expect = json!({ "recovers_within": 5_000 * MS });
    run.note(29.0, "throughput", "", throughput)
}

fn below() -> Value {
    json!({ "result": "below", "baseline": 60.0, "successes": 180, "waited_ns": 9_000 * MS })
}

#[test]
fn incident_lasts_until_the_rate_is_back() {
    let incidents = |run: Run| run.kill("n2", 2.0..3.0).check().incidents;
    let [late] = &incidents(Run::new().slow(3.0..9.0))[..] else { panic!() };
    assert!((7_000 * MS..9_100 * MS).contains(&late.recovered.unwrap()), "{late:?}");
    assert!(late.slow_ns > Some(4_000 * MS), "{late:?}");
    let few_writes =
        ["n2", "n3"].iter().fold(Run::new(), |run, it| run.refusing(it, "write", 3.0..31.0));
    assert!(incidents(few_writes)[0].degraded, "two thirds of all operations succeed");
    let [never] = &incidents(Run::new().slow(3.0..31.0))[..] else { panic!() };
    assert_eq!((never.recovered, never.degraded), (None, true));
    let [early] = &Run::new().kill("n2", 0.05..3.0).slow(3.0..31.0).check().incidents[..] else {
        panic!()
    };
    assert_eq!(early.recovered, Some(3_010 * MS), "it has no baseline");
}

#[test]
fn lower_rate_is_a_warning_unless_the_workload_forbids_or_allows_it() {
    let verdict = compared(below(), json!({})).check();
    let [warning] = &verdict.warnings[..] else { panic!("{:?}", verdict.warnings) };
    assert_eq!((verdict.verdict, warning.kind.name()), (Unknown, "degraded"));
    assert!(warning.message.contains("20.0") && warning.message.contains("60.0"), "{warning}");
    let forbidden = compared(below(), json!({ "recovers_to": 0.5 })).check();
    assert_eq!((forbidden.verdict, forbidden.warnings.len()), (Invalid, 0));
    let allowed = compared(below(), json!({ "allowed_warnings": ["degraded"] })).check();
    assert_eq!((allowed.verdict, allowed.allowed_warnings.len()), (Valid, 1));
}

#[test]
fn system_is_not_blamed_for_a_slow_host_or_a_missing_baseline() {
    let starved = |demands| {
        let mut run = compared(below(), demands).slow(3.0..31.0).loaded(0.1, 0.9);
        run.cause = "timeout";
        run
    };
    let warnings = starved(json!({})).check().warnings;
    assert!(matches!(&warnings[..], [only] if only.slow_host), "{warnings:?}");
    assert_eq!(starved(json!({ "recovers_to": 0.5 })).verdict_of("recovery"), Unknown);
    let without = |demands| compared(json!({ "result": "no-baseline" }), demands);
    let verdict = without(json!({})).check();
    assert!(verdict.check("recovery").unwrap().detail.contains("no baseline"));
    assert_eq!((verdict.verdict, verdict.warnings.len()), (Valid, 0));
    assert_eq!(without(json!({ "recovers_to": 0.5 })).verdict_of("recovery"), Unknown);
}

#[test]
fn incident_that_the_next_fault_cures_is_degraded_and_says_what_was_missing() {
    let run = |demands| {
        let mut run =
            Run::new().note(0.0, "workload", "", demands).refusing("n2", "write", 3.0..15.0);
        run.expect = json!({ "recovers_within": 5_000 * MS });
        run.kill("n2", 2.0..3.0).kill("n3", 15.0..16.0)
    };
    let verdict = run(json!({})).check();
    let [warning] = &verdict.warnings[..] else { panic!("{:?}", verdict.warnings) };
    assert!(
        warning.message.contains("writes: 240 of 360 succeeded; before, 60 of 60"),
        "{warning}"
    );
    assert!(verdict.incidents[0].shortfall.as_ref().unwrap().starts_with("writes: "));
    assert!(warning.message.starts_with("degraded since f2 "), "{warning}");

    let reached = json!({ "result": "reached", "baseline": 60.0 });
    let ends_well =
        run(json!({ "recovers_to": 0.8 })).note(29.0, "throughput", "", reached).check();
    assert_eq!((ends_well.verdict, ends_well.warnings.len()), (Unknown, 1));
}

#[test]
fn shortfall_that_outlasts_a_shortened_wait_is_not_a_pass() {
    let reached = json!({ "result": "reached", "baseline": 60.0, "shortfall": true });
    let mut run =
        compared(reached, json!({ "recovers_to": 0.8 })).refusing("n2", "write", 3.0..31.0);
    run.expect = json!({ "recovers_within": 60_000 * MS });
    assert_eq!(run.verdict_of("recovery"), Unknown);
}

#[test]
fn incident_says_why_it_was_not_compared() {
    let reason = |run: Run| json!(run.check().incidents[0].not_compared);
    assert_eq!(reason(Run::new().kill("n2", 2.0..3.0)), Value::Null);
    assert_eq!(reason(Run::new().kill("n2", 0.05..3.0)), "no-baseline");
    let down = json!({ "down": ["n3"] });
    assert_eq!(
        reason(Run::new().kill("n2", 2.0..3.0).note(3.0, "conditions", "", down)),
        "node-down"
    );
}

#[test]
fn healthy_replica_must_move_on_while_another_is_ahead() {
    let warnings = |run: Run, n2: [u64; 2], n3: [u64; 2]| {
        let samples =
            [(4.0, "n2", n2[0]), (4.0, "n3", n3[0]), (25.0, "n2", n2[1]), (26.0, "n3", n3[1])];
        let add = |run: Run, (time, node, index)| {
            run.note(time, "applied-index", node, json!({ "applied": index }))
        };
        samples.into_iter().fold(run, add).warnings()
    };
    assert_eq!(warnings(Run::new(), [9, 90], [5, 5]), ["stuck-replica"]);
    assert!(warnings(Run::new(), [9, 90], [5, 6]).is_empty());
    assert!(warnings(Run::new(), [9, 5], [5, 5]).is_empty(), "its entries were taken back");
    assert!(warnings(Run::new().kill("n3", 5.0..19.0), [9, 90], [5, 5]).is_empty());
}

#[test]
fn outage_and_elections_without_a_fault_are_incidents() {
    let run = Run::new().kill("n2", 2.0..3.0).refusing("", "write", 14.0..16.0);
    let run = run.refusing("", "write", 17.0..17.2).leader(14.2, "n3");
    let verdict = run.leader(21.0, "n1").leader(22.0, "n2").leader(23.0, "n1").check();
    let [_, outage, elections] = &verdict.incidents[..] else { panic!("{:?}", verdict.incidents) };
    assert_eq!((outage.faults.len(), outage.write_gap_ns), (0, Some(2_010 * MS)));
    assert_eq!(elections.leader_before.as_deref(), Some("n3"));
    assert_eq!(elections.leaders_between, ["n1", "n2"]);
}

#[test]
fn highest_term_leads_although_a_lower_one_is_seen_later() {
    let seen = |run: Run, time, node, term| run.note(time, "leader", node, json!({ "term": term }));
    let run = seen(seen(Run::new(), 1.0, "n1", 4), 1.1, "n2", 3).kill("n3", 2.0..3.0);
    assert_eq!(run.check().incidents[0].leader_before.as_deref(), Some("n1"));
}

#[test]
fn writes_that_are_held_back_are_no_outage() {
    let run = || Run::new().kill("n2", 2.0..3.0).refusing("", "write", 2.9..15.0);
    assert_eq!(run().warnings(), ["degraded", "write-outage"]);
    let held = run().note(15.0, "writes-held", "", json!({ "from": 3_000 * MS }));
    assert!(!held.warnings().contains(&"write-outage"));
}

#[test]
fn warning_says_whether_a_slow_host_may_explain_its_outage() {
    let is_due_to_host = |cause| {
        let mut run = Run::new().kill("n2", 2.0..3.0).refusing("", "", 2.9..15.0).loaded(0.1, 0.9);
        run.cause = cause;
        let warnings = run.check().warnings;
        warnings.iter().find(|it| it.kind.name() == "write-outage").unwrap().slow_host
    };
    assert!(is_due_to_host("timeout"));
    assert!(!is_due_to_host("error"), "the nodes refuse at once");
}

#[test]
fn limit_that_held_writes_keep_from_being_tested_is_a_warning() {
    let mut run = Run::new().note(24.0, "writes-held", "", json!({ "from": 19_000 * MS }));
    run.expect = json!({ "recovers_within": 2_000 * MS });
    assert_eq!(run.warnings(), ["write-outage"]);
}

#[test]
fn fault_that_meets_no_request_is_weak() {
    let idle = |from: u64, to| {
        let run = Run::new().note(0.0, "suite", "", json!({})).kill("n2", 5.0..6.0);
        run.note(to, "clients-idle", "", json!({ "from": from * MS })).warnings()
    };
    assert_eq!(idle(0, 7.0), ["weak-fault"]);
    assert!(idle(4_500, 7.0).is_empty() && idle(0, 5.5).is_empty());
}

#[test]
fn nodes_that_still_start_are_not_healthy() {
    let verdict = |starting: Value| {
        let conditions = |starting| json!({ "voters": [["n1", "n2", "n3"]], "starting": starting });
        let mut run = Run::new().refusing("", "", 20.0..26.0);
        run.expect = json!({ "progress": { "within_ns": 2_000 * MS } });
        let run = run.note(20.0, "conditions", "", conditions(starting));
        run.note(26.0, "conditions", "", conditions(json!([]))).verdict_of("progress")
    };
    assert_eq!([verdict(json!(["n1", "n2"])), verdict(json!([]))], [Valid, Invalid]);
}

#[test]
fn wipe_exempts_an_exit_until_the_first_fault_after_the_node_was_ready() {
    let exit = |run: Run| {
        let node =
            json!({ "node": "n1", "aside": "old", "pid": 7, "new_pid": 8, "incarnation": 2 });
        let run =
            run.fault(["wipe", "restart"], &node, 1.0..2.0).refusing("n1", "write", 0.0..31.0);
        let run = run.note(1.0, "conditions", "", json!({ "down": ["n1"] }));
        let run = run.note(3.0, "conditions", "", json!({ "down": [] }));
        let exit = json!({ "incarnation": 2, "status": EXIT });
        run.note(9.0, "node-died", "n1", exit).verdict_of("nodes-alive")
    };
    let other = |time| Run::new().fault(["pause", "resume"], &json!({ "node": "n2" }), time);
    assert_eq!([exit(other(2.5..2.6)), exit(other(4.0..5.0))], [Valid, Unknown]);
}

#[test]
fn degradation_is_blamed_on_the_fault_since_which_it_lasts() {
    let blamed = |from: f64| {
        let run = Run::new().kill("n2", 2.0..3.0).kill("n3", 6.0..7.0);
        run.refusing("n2", "write", from..31.0).check().warnings.remove(0).message
    };
    assert!(blamed(3.0).starts_with("degraded since f2 "), "{}", blamed(3.0));
    assert!(blamed(7.0).starts_with("degraded since f6 "), "{}", blamed(7.0));
}
