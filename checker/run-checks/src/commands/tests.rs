use checker_base::history::Event;
use serde_json::{Value, json};

use super::*;
use crate::warnings;

fn report(outline: Value, steps: Value) -> CheckReport {
    check(&history(outline, steps))
}

/// Builds a run of steps: `fault`, `heal`, a line as `[f, value, node]`, or how an execution
/// differs from a successful driver.
fn history(outline: Value, steps: Value) -> History {
    let line =
        |f: &str, value| json!({ "process": "nemesis", "type": "info", "f": f, "value": value });
    let with = |mut base: Value, more: &Value| {
        base.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        base
    };
    let mut lines = vec![line("suite", with(json!({ "has_drivers": true }), &outline))];
    for step in steps.as_array().unwrap() {
        let id = lines.len();
        if step == "fault" {
            lines.push(with(line("kill", json!({})), &json!({ "stage": "done", "fault": "f1" })));
        } else if step == "heal" {
            lines.push(line("phase", json!({ "phase": "heal" })));
        } else if let Some(f) = step[0].as_str() {
            lines.push(with(line(f, step[1].clone()), &json!({ "node": step[2] })));
        } else {
            let ok = json!({
                "id": id, "f": "driver", "command": "d", "began": id, "ended": id, "end": "ok",
            });
            let operation =
                |kind| json!({ "process": id, "type": kind, "f": "driver", "value": id });
            lines.extend([operation("invoke"), operation("ok"), line("command", with(ok, step))]);
        }
    }
    let event =
        |(at, line)| serde_json::from_value(with(line, &json!({ "index": at, "time": at })));
    let events: Result<Vec<Event>, _> = lines.into_iter().enumerate().map(event).collect();
    History::pair(events.unwrap()).unwrap()
}

#[track_caller]
fn passes(outline: Value, steps: Value) {
    let report = report(outline, steps);
    assert_eq!(report.verdict, Verdict::Valid, "{}", report.detail);
}

#[track_caller]
fn is_unknown(outline: Value, steps: Value, why: &str) {
    let CheckReport { verdict, detail, .. } = report(outline, steps);
    assert!(verdict == Verdict::Unknown && detail.contains(why), "{verdict:?}: {detail}");
}

#[track_caller]
fn fails(outline: Value, steps: Value) {
    let report = report(outline, steps);
    assert_eq!(report.verdict, Verdict::Invalid, "{}", report.detail);
}

#[test]
fn pass_needs_a_successful_driver_after_the_heal_and_the_final_command() {
    passes(json!({}), json!(["fault", { "end": "killed" }, { "end": "timed-out" }, "heal", {}]));
    is_unknown(json!({}), json!([{}, "heal", { "end": "excused" }]), "no driver succeeded");
    is_unknown(json!({ "has_ok_output": true }), json!(["heal", {}]), "`ok_output`");
    is_unknown(json!({ "has_final": true }), json!(["heal", {}]), "final command did not run");
    let hangs = json!({ "f": "eventually", "end": "timed-out" });
    is_unknown(json!({ "has_final": true }), json!(["heal", {}, hangs]), "has no result");
}

#[test]
fn successes_do_not_make_up_for_a_command_without_a_result() {
    is_unknown(json!({}), json!([{ "end": "disturbed" }, "heal", {}]), "has no result");
    let hangs = json!({ "command": "check", "end": "timed-out" });
    is_unknown(
        json!({}),
        json!([{ "command": "check" }, "heal", hangs, {}]),
        "never succeeded: `check`",
    );
    is_unknown(json!({}), json!([[DOUBT, "a torn record"], "heal", {}]), "a torn record");
}

#[test]
fn command_must_succeed_on_each_node_that_should_serve() {
    let on = |node, end| json!({ "target": node, "end": end });
    let run = |before, nodes: &[&str], has_leader| {
        let serving = json!(["serving", { "nodes": nodes, "has_leader": has_leader }]);
        json!([on("n1", before), "fault", "heal", serving, on("n1", "excused"), on("n2", "ok")])
    };
    is_unknown(json!({}), run("ok", &["n1", "n2"], true), "never succeeded on n1");
    is_unknown(json!({}), run("excused", &["n1", "n2"], false), "never succeeded on n1");
    passes(json!({}), run("excused", &["n1", "n2"], true));
    passes(json!({}), run("ok", &["n2"], false));
}

#[test]
fn ok_output_applies_to_each_driver_that_has_matched_and_to_the_final_command() {
    let outline = json!({ "has_ok_output": true });
    let other = |matches| json!({ "command": "incr", "has_ok_output": matches });
    let run = |before, after| json!([other(before), "fault", "heal", outline, other(after)]);
    is_unknown(outline.clone(), run(true, false), "never succeeded: `incr`");
    passes(outline.clone(), run(true, true));
    passes(outline.clone(), run(false, false));
    let run = |output| json!(["heal", outline, { "f": "eventually", "output": output }]);
    is_unknown(outline.clone(), run("1 skipped"), "does not match `ok_output`");
    passes(outline.clone(), run(""));
}

#[test]
fn cluster_that_stays_down_neither_passes_nor_fails() {
    let down = json!(["conditions", {
        "voters": [["n1"]], "down": ["n1"], "impaired": [], "clients_impaired": [],
    }]);
    for end in ["ok", "failed"] {
        is_unknown(
            json!({}),
            json!([{}, ["kill", { "forever": true }], down, "heal", { "end": end }]),
            "majority",
        );
    }
}

#[test]
fn singleton_must_work_until_the_last_fault_has_ended() {
    let once = json!({ "is_singleton": true });
    let last = json!({ "f": "eventually" });
    passes(once.clone(), json!(["fault", {}, "heal"]));
    is_unknown(once.clone(), json!([{}, "fault", "heal", last]), "before the last fault");
    is_unknown(once, json!(["fault", { "end": "killed" }, "heal", last]), "showed no work");
}

#[test]
fn unreached_assertion_counts_only_if_it_is_required() {
    let seen = |message, state| json!(["assertion", { "message": message, "state": state }]);
    let run = json!([seen("a", "declared"), seen("b", "missed"), seen("a", "reached"), "heal", {}]);
    assert_eq!(report(json!({}), run.clone()).figures["reached"], json!({ "a": true, "b": false }));
    passes(json!({ "required": ["a"] }), run.clone());
    is_unknown(json!({ "required": ["c"] }), run.clone(), "not reached: `c`");
    is_unknown(json!({ "requires_all": true }), run, "not reached: `b`");
}

#[test]
fn failure_is_shown_as_a_claim_with_its_output_and_earlier_kills() {
    let failed = json!({ "end": "failed", "status": "exit code 1", "output": "lost \u{1b}7\n" });
    let killed = |name| json!({ "command": name, "end": "killed" });
    let report = report(json!({}), json!([{}, "fault", killed("early"), failed, killed("late")]));
    let [violation] = &report.violations[..] else { panic!("{report:?}") };
    assert!(violation.summary.starts_with("`d` failed with exit code 1 at"));
    let text = violation.explanation.join("\n");
    assert!(text.contains("> lost \\u001b7") && text.contains("not a proof"), "{text}");
    assert!(text.contains("`early`") && !text.contains("`late`"), "{text}");
}

#[test]
fn lost_shared_disk_exempts_only_the_processes_that_saw_it() {
    let lost = json!(["shared-disk-lost", { "owner": "db", "since": 4 }, "n1"]);
    let failed = |node, began| json!({ "end": "failed", "node": node, "began": began });
    let violated = |source| json!(["assertion", { "state": "violated", "source": source }]);
    for step in [failed("n1", 3), violated("n1 (sidecar)"), violated(UNKNOWN_SOURCE)] {
        is_unknown(json!({}), json!([{}, lost, step]), "n1 shares the data of db");
    }
    for step in [failed("n1", 5), failed("n2", 3), violated("n2")] {
        fails(json!({}), json!([{}, lost, step]));
    }
    let of_command = json!(["assertion", { "state": "violated", "execution": 1 }]);
    is_unknown(json!({}), json!([{ "node": "n1" }, lost, of_command]), "shares the data");
    fails(json!({}), json!([violated("n1"), {}, lost]));
    let first = json!({ "f": "first", "command": "monitor", "node": "n1" });
    let left = json!([LEFTOVERS, "monitor"]);
    is_unknown(json!({}), json!([first, lost, {}, failed("n2", 9), left]), "shares the data");
    fails(json!({}), json!([first, lost, {}, failed("n2", 9)]));
}

#[test]
fn only_an_unattributed_failure_is_a_possible_violation() {
    let is_possible = |steps| report(json!({}), steps).has_possible_violation;
    assert!(is_possible(json!(["fault", { "end": "failed" }])));
    assert!(is_possible(json!(["heal", {}, { "f": "finally", "end": "disturbed" }])));
    assert!(!is_possible(json!(["fault", { "end": "killed" }])));
}

#[test]
fn failure_of_a_suite_that_never_worked_is_unknown() {
    let failed = |f| json!({ "f": f, "command": f, "end": "failed" });
    let driver = failed("driver");
    let last = failed("eventually");
    is_unknown(json!({}), json!([failed("first")]), "`first` never worked");
    is_unknown(json!({}), json!([{}, driver, "fault", "heal", last]), "fix the command");
    is_unknown(json!({}), json!(["fault", driver]), "delay the first fault");
    is_unknown(json!({ "is_singleton": true }), json!([driver, "fault"]), "never worked");
    fails(json!({ "is_singleton": true }), json!(["fault", driver]));
    fails(json!({}), json!([driver, { "command": "driver" }]));
    fails(json!({}), json!(["fault", driver, "heal", last]));
}

#[test]
fn success_counts_only_if_the_control_differs() {
    let run = |end, reached| {
        let control = json!({
            "f": CONTROL, "command": "d", "end": end, "reached": ["error"],
        });
        json!(["fault", "heal", { "reached": [reached] }, [CONTROL, control]])
    };
    for outline in [json!({}), json!({ "is_singleton": true })] {
        is_unknown(outline.clone(), run("ok", "error"), "while the cluster is down");
        is_unknown(outline.clone(), run("timed-out", "error"), "while the cluster is down");
        passes(outline.clone(), run("ok", "put"));
        passes(outline, run("failed", "error"));
    }
}

#[test]
fn only_a_running_command_that_does_not_fail_leaves_recovery_open() {
    let run = |end| history(json!({}), json!([{ "ended": 9, "end": end }]));
    assert!(is_busy_at(&run("ok"), 5) && is_busy_at(&run("killed"), 5));
    assert!(!is_busy_at(&run("ok"), 9) && !is_busy_at(&run("excused"), 5));
}

#[test]
fn unfinished_control_of_a_singleton_shows_nothing() {
    let control = json!({ "f": CONTROL, "command": "d", "end": "timed-out" });
    let run = json!(["fault", "heal", {}, [CONTROL, control]]);
    is_unknown(json!({ "is_singleton": true }), run.clone(), "does not fail");
    passes(json!({}), run);
}

#[test]
fn report_says_that_it_saw_no_assertion() {
    assert!(report(json!({}), json!(["heal", {}])).detail.contains("no SDK assertion was seen"));
}

#[test]
fn control_tests_ok_output_unless_it_cannot_run_or_the_run_has_no_faults() {
    let matches = json!({ "has_ok_output": true });
    let control = |does| json!([CONTROL, { "command": "d", "end": "ok", "has_ok_output": does }]);
    let run = |last| json!(["fault", "heal", matches, last]);
    let none = json!([NO_CONTROL, "why"]);
    is_unknown(matches.clone(), run(control(true)), "also succeeds");
    is_unknown(json!({}), run(none.clone()), "no control shows that drivers work (why)");
    assert_eq!(warnings_of_pass(&matches, run(control(false))), "");
    assert_eq!(warnings_of_pass(&matches, run(none)), "no-control");
    assert_eq!(warnings_of_pass(&matches, json!(["heal", matches, control(true)])), "no-control");
}

#[track_caller]
fn warnings_of_pass(outline: &Value, steps: Value) -> String {
    passes(outline.clone(), steps.clone());
    let degradation = crate::degradation::Degradation {
        history: &history(outline.clone(), steps),
        demands: &Default::default(),
        host: &Default::default(),
        calms: &[],
        limit: Default::default(),
    };
    let found = warnings::find(degradation, &[], Default::default());
    found.warnings.into_iter().chain(found.notes).map(|it| it.kind.name()).collect()
}

#[test]
fn tolerated_failure_outside_an_incident_is_a_warning() {
    let run = |inside| json!([{ "end": "excused", "in_incident": inside }, "heal", {}]);
    assert_eq!(warnings_of_pass(&json!({}), run(false)), "failure-outside-incident");
    assert_eq!(warnings_of_pass(&json!({}), run(true)), "");
}

#[test]
fn pass_warns_if_it_has_seen_only_exit_codes() {
    for (driver, readable, expected) in [
        (json!({}), false, "exit-code-only"),
        (json!({}), true, ""),
        (json!({ "output": "done" }), false, ""),
        (json!({ "held": ["sum"] }), false, ""),
    ] {
        let run = json!(["heal", driver, [RESPONSES, { "readable": readable }]]);
        assert_eq!(warnings_of_pass(&json!({}), run), expected);
    }
}

#[test]
fn failures_are_counted_by_error_and_those_in_incidents_can_be_allowed() {
    let explained = |inside: bool| {
        let failed = |error| json!({ "end": "failed", "error": error, "in_incident": inside });
        let run = json!([{}, "fault", failed("reset"), failed("n1 refused"), failed("n2 refused")]);
        report(json!({}), run).violations[0].explanation.join("\n")
    };
    assert!(explained(true).contains("  2 × n1 refused\n  1 × reset\n"));
    assert!(explained(true).contains("drivers_may_fail"));
    assert!(!explained(false).contains("drivers_may_fail"));
}

#[test]
fn only_driver_that_requests_faults_must_succeed_in_its_last_execution() {
    let [ok, tolerated] =
        ["ok", "excused"].map(|end| json!({ "requested_fault": true, "end": end }));
    passes(json!({}), json!([tolerated, ok, "heal"]));
    is_unknown(json!({}), json!([ok, tolerated, "heal"]), "no driver succeeded");
}

#[test]
fn rare_allowed_error_is_listed_beside_the_common_ones() {
    let errors = ["refused", "refused", "reset", "reset", "closed", "closed", "went back"];
    let mut run = Vec::from(errors.map(|error| json!({ "end": "excused", "error": error })));
    run.extend([json!("heal"), json!({})]);
    let allowed = report(json!({}), run.into()).attachments.allowed_errors;
    assert_eq!(allowed, ["2 × closed", "2 × refused", "2 × reset", "1 × went back"]);
}

#[test]
fn application_that_did_not_recover_fails_only_if_another_node_leads() {
    let run = |is_required: bool, since: Value| {
        let unrecovered = json!({
            "kind": "INCR", "is_required": is_required, "node": "n1", "since": since, "stayed": 1,
            "requests": 20, "error": "READONLY",
        });
        json!([{}, "fault", "heal", {}, [Unrecovered::F, unrecovered]])
    };
    fails(json!({}), run(true, json!(1)));
    is_unknown(json!({}), run(true, json!(null)), "20 to n1 got the code READONLY");
    passes(json!({}), run(false, json!(1)));
}

#[test]
fn application_that_only_dials_a_former_leader_is_unknown() {
    let unrecovered = json!({
        "kind": "connect", "is_required": true, "node": "n1", "since": 1, "opened": 9,
        "requests": 9, "failure": "no-write",
    });
    let run = json!([{}, "fault", "heal", {}, [Unrecovered::F, unrecovered]]);
    is_unknown(json!({}), run, "it never wrote again");
}

#[test]
fn failure_with_unreadable_requests_is_unknown_and_shows_what_allows_it() {
    let failed = json!({ "end": "disturbed", "needs_info_output": "can't read" });
    let run = json!([{}, "fault", failed, "heal", {}]);
    is_unknown(json!({}), run.clone(), "`info_output: 'can''t read'`");
    assert!(report(json!({}), run).has_possible_violation);
}
