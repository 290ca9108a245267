use checker_base::fixtures::{nemesis, of_nemesis};
use checker_timeline::faults::until_healed;

use super::*;

fn stage(stage: Stage, value: &str) -> Event {
    let fault = Some("f1".to_string());
    Event { fault, stage: Some(stage), ..nemesis("start-partition", value) }
}

fn check_end(end: &str) -> CheckReport {
    let plan = stage(Stage::Plan, r#"{"partition":{"isolate":"leader"}}"#);
    let done = stage(Stage::Done, r#"{"action":"isolate leader n2"}"#);
    let nemesis = vec![plan, done, stage(Stage::End, end)];
    check(&of_nemesis(nemesis), &[])
}

#[test]
fn a_fault_must_bite_stop_what_it_should_and_heal() {
    let good = r#"{"effective":true,"healed":true,"effect":"57 packets dropped","links":{"n1->n2":{"leaked":0}}}"#;
    assert_eq!(check_end(good).verdict, Verdict::Valid);
    for (bad, words) in [
        (
            r#"{"effective":false,"healed":true,"effect":"0 packets dropped"}"#,
            "f1 (isolate leader n2): 0 packets",
        ),
        (r#"{"effective":true,"healed":false}"#, "not healed"),
        (
            r#"{"effective":true,"healed":true,"links":{"n1->n2":{"leaked":3}}}"#,
            "let 3 packets through",
        ),
    ] {
        let report = check_end(bad);
        assert_eq!(report.verdict, Verdict::Unknown);
        assert!(report.detail.contains(words), "{}", report.detail);
    }
}

#[test]
fn cut_between_silent_nodes_counts_only_if_they_stay_silent() {
    for (messages, verdict) in [(0, Verdict::Valid), (1, Verdict::Unknown)] {
        let events = vec![
            stage(Stage::Plan, r#"{"partition":{"isolate":"n1"}}"#),
            stage(Stage::End, r#"{"effective":true,"healed":true,"protocol":"silence"}"#),
            nemesis("messages", &format!(r#"{{"nodes":{messages}}}"#)),
        ];
        assert_eq!(check(&of_nemesis(events), &[]).verdict, verdict);
    }
}

fn rule(times: u64, at_least: u64) -> RuleExpectation {
    RuleExpectation {
        rule: 1,
        what: "every 5s: kill".into(),
        times: Some(times),
        at_least,
        in_storm: false,
    }
}

/// A kill that was injected as this occurrence of rule 1, and healed.
fn kill(id: &str, occurrence: u64, effective: bool) -> Vec<Event> {
    let done = format!(r#"{{"action":"kill n2","rule":1,"occurrence":{occurrence}}}"#);
    let end = format!(r#"{{"effective":{effective},"healed":true}}"#);
    let stages =
        [(Stage::Plan, r#"{"kill":{"node":"leader"}}"#), (Stage::Done, &done), (Stage::End, &end)];
    let of = |(each, value): (Stage, &str)| Event { fault: Some(id.into()), ..stage(each, value) };
    stages.map(of).into()
}

#[test]
fn rule_that_fired_too_seldom_proves_nothing() {
    let twice = [kill("f1", 1, true), kill("f2", 1, true), kill("f3", 4, true)].concat();
    let history = of_nemesis(twice);
    let report = check(&history, &[rule(6, 2)]);
    assert_eq!(report.verdict, Verdict::Valid, "{}", report.detail);
    assert!(report.detail.contains("fired 2 of 6 times"), "{}", report.detail);
    let report = check(&history, &[rule(6, 3)]);
    assert_eq!(report.verdict, Verdict::Unknown);
    assert!(report.detail.contains("expected at least 3"), "{}", report.detail);
    assert_eq!(check(&History::default(), &[rule(6, 1)]).verdict, Verdict::Unknown);
    assert_eq!(check(&History::default(), &[rule(6, 0)]).verdict, Verdict::Valid);
}

#[test]
fn faults_of_a_rule_that_need_not_fire_may_be_without_effect() {
    let history = [kill("f1", 1, true), kill("f2", 2, false)].concat();
    assert_eq!(check(&of_nemesis(history.clone()), &[rule(6, 1)]).verdict, Verdict::Unknown);
    let report = check(&of_nemesis(history), &[rule(6, 0)]);
    assert_eq!(report.verdict, Verdict::Valid, "{}", report.detail);
    assert!(report.detail.starts_with("1 fault with effect, all healed"), "{}", report.detail);
    assert!(report.detail.contains("without effect: f2 (kill n2)"), "{}", report.detail);
    let report = check(&of_nemesis(kill("f1", 1, false)), &[rule(6, 0)]);
    assert_eq!(report.verdict, Verdict::Unknown, "{}", report.detail);
}

#[test]
fn rule_that_the_swarm_left_out_need_not_fire() {
    let swarm = nemesis("swarm", r#"{"left_out":["rule 1","pause of rule 2"]}"#);
    assert_eq!(check(&of_nemesis(vec![swarm]), &[rule(6, 1)]).verdict, Verdict::Valid);
    let swarm = nemesis("swarm", r#"{"left_out":["kill of rule 1"]}"#);
    assert_eq!(check(&of_nemesis(vec![swarm]), &[rule(6, 1)]).verdict, Verdict::Unknown);
}

#[test]
fn skipped_events_and_withheld_and_late_faults_are_reported() {
    let withheld = nemesis("withheld", r#"{"why":"1 of 3 nodes would run","rule":1}"#);
    let skipped = nemesis("events-skipped", r#"{"rule":1,"events":5}"#);
    let mut history = kill("f1", 1, true);
    history[1].value["beyond_budget"] = "1 of 3".into();
    history[2].value["late_ns"] = 2_900_000_000_u64.into();
    history.extend([withheld.clone(), skipped]);
    let report = check(&of_nemesis(history), &[rule(6, 1)]);
    assert_eq!(report.verdict, Verdict::Valid);
    for words in [
        "5 skipped while its own faults",
        "1 withheld",
        "1 fault exceeded the fault budget",
        "f1 ended 2.9 s late",
    ] {
        assert!(report.detail.contains(words), "{}", report.detail);
    }
    assert_eq!(check(&of_nemesis(vec![withheld]), &[rule(6, 1)]).verdict, Verdict::Unknown);
}

#[test]
fn fault_whose_nodes_restarted_early_ends_then_except_for_time_limits() {
    for (over, ended) in [(5, 5), (1, 2), (10, 9)] {
        let mut history = kill("f1", 1, true);
        (history[1].time, history[2].time) = (2, 9);
        history[2].value["over_ns"] = over.into();
        let history = of_nemesis(history);
        assert_eq!(faults(&history)[0].ended, Some(ended));
        assert_eq!(until_healed(&history)[0].ended, Some(9));
    }
}

#[test]
fn fault_that_stays_active_is_not_called_healed() {
    let mut history = [kill("f1", 1, true), kill("f2", 2, true)].concat();
    assert!(check(&of_nemesis(history.clone()), &[]).detail.contains("all healed"));
    history[1].value["forever"] = true.into();
    let detail = check(&of_nemesis(history), &[]).detail;
    assert!(detail.contains("1 healed, 1 active until the end"), "{detail}");
}

#[test]
fn a_fault_that_was_not_applied_or_never_ended_is_without_effect() {
    let plan = stage(Stage::Plan, r#"{"kill":{"node":"leader"}}"#);
    let mut end = stage(Stage::End, r#"{"effective":false,"healed":true}"#);
    end.error = Some("no leader was found".into());
    let nemesis = vec![plan.clone(), end];
    let report = check(&of_nemesis(nemesis), &[]);
    assert!(report.detail.contains("not applied: no leader was found"), "{}", report.detail);
    let cut_off = of_nemesis(vec![plan]);
    assert_eq!(check(&cut_off, &[]).verdict, Verdict::Unknown);
    assert_eq!(faults(&cut_off)[0].kind, "kill");
}

#[test]
fn hook_of_unknown_outcome_is_active_since_it_was_sent_and_proves_nothing() {
    let plan = stage(Stage::Plan, r#"{"hook":{"name":"erase"}}"#);
    let mut done = stage(Stage::Done, r#"{"action":"erase n1","began_ns":2}"#);
    done.time = 12;
    let mut end = stage(Stage::End, r#"{"effective":false,"healed":true,"outcome_unknown":true}"#);
    end.time = 12;
    end.error = Some("timed out".into());
    let history = of_nemesis(vec![plan, done, end]);

    let report = check(&history, &[]);
    assert_eq!(report.verdict, Verdict::Unknown);
    assert!(report.detail.contains("(erase n1): outcome unknown: timed out"), "{}", report.detail);
    assert!(report.attachments.unknown_outcomes.contains("f1"));
    assert_eq!(faults(&history)[0].began, Some(2));
}

#[test]
fn a_run_without_faults_has_nothing_to_prove_here() {
    assert_eq!(check(&History::default(), &[]).verdict, Verdict::Valid);
}

#[test]
fn report_has_the_files_that_a_power_loss_damaged() {
    let end = r#"{"nodes":[{"node":"n1"},{"node":"n2","damaged_files":"vote is empty"}]}"#;
    assert_eq!(check_end(end).attachments.damaged_files["f1"], "on n2, vote is empty");
}

#[test]
fn failed_hook_is_named() {
    let hook = r#"{"node":"db-3","what":"`ssh db-3 heal`","error":"exit status: 255"}"#;
    let report = check_end(&format!(r#"{{"effective":true,"healed":false,"failed_hook":{hook}}}"#));
    assert_eq!(report.verdict, Verdict::Unknown);
    let detail = "`ssh db-3 heal` failed for db-3 (exit status: 255); ";
    assert!(report.detail.starts_with(detail), "{}", report.detail);
    assert_eq!(report.attachments.failed_hook.as_deref(), Some("`ssh db-3 heal`"));
}
