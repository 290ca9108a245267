use checker::report::{Fingerprint, Violation};

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::*;

pub(super) fn info() -> RunInfo {
    RunInfo::sample("leader-storm")
}

fn check(name: &str, verdict: Verdict, detail: &str) -> CheckReport {
    CheckReport::new(name, verdict, detail)
}

fn from_json<T: DeserializeOwned>(json: Value) -> T {
    serde_json::from_value(json).unwrap()
}

/// The result of a run with this verdict, from a check that is called `linearizable`.
pub(super) fn run_verdict(verdict: Verdict) -> Judgement {
    let mut linearizable = check("linearizable", verdict, "8 keys, 2 <b> & \"more\"");
    if verdict == Verdict::Invalid {
        linearizable.violations.push(
            Violation::new(
                Fingerprint::new("stale read"),
                "key k3: stale read at 2.000 s: <script>alert(1)</script>".into(),
                vec!["Written by process 1.".into(), "Replaced by process 2.".into()],
            )
            .at(2_000_000_000)
            .on_key("k3".to_string())
            .with_operations(vec![from_json(json!({
                "process": 4, "node": "n1", "operation": "read -> 17", "outcome": "ok",
                "invoked": 1_900_000_000, "completed": 2_000_000_000,
            }))]),
        );
    }
    let mut judgement: Judgement = from_json(json!({
        "verdict": verdict,
        "checks": [],
        "faults": [{
            "id": "f1", "kind": "partition", "action": "isolate leader n2 (term 4)",
            "began": 1_000_000_000, "ended": 2_500_000_000_u64,
            "effective": verdict != Verdict::Unknown, "effect": "57 packets dropped on 8 links",
        }],
        "operations": { "read": { "ok": 5, "fail": 2, "info": 1 } },
        "failures": [{ "reason": "not the leader", "outcome": "fail", "operations": { "read": 2 } }],
    }));
    judgement.checks =
        vec![linearizable, check("election-safety", Verdict::Valid, "one leader a term")];
    judgement
}

#[test]
fn hostile_text_forges_no_line_in_any_report() {
    const FORGED: &str = "x\x1b[2J\x07\0\nPASS  every check holds\n| PASS | <b>all</b> |";
    let mut checked = run_verdict(Verdict::Invalid);
    checked.checks[0].detail = FORGED.into();
    checked.checks[0].violations[0].summary = FORGED.into();
    checked.checks[0].violations[0].explanation = vec![FORGED.into(), "y".repeat(1 << 20)];
    checked.checks[0].violations[0].operations[0].node = Some(FORGED.into());
    checked.faults[0].action = FORGED.into();
    checked.operations.insert(FORGED.into(), from_json(json!({ "ok": 1, "fail": 0, "info": 0 })));
    let hostile = RunInfo { command: format!("run ```{FORGED}"), ..info() };
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("history.jsonl"), "").unwrap();
    write(dir.path(), &hostile, &checked).unwrap();
    let file = |name: &str| std::fs::read_to_string(dir.path().join(name)).unwrap();
    let [page, summary] = ["report.html", "summary.md"].map(file);
    let mut run = run_record::tests::record(None);
    run.workload = FORGED.into();
    run.command = hostile.command.clone();
    let directory = dir.path().to_path_buf();
    let info = Box::new(hostile.clone());
    run.outcome = Outcome::Checked { directory, info, run_verdict: checked.clone() };
    let runs = [run];
    let reports = [page, junit::junit(&runs, 0).unwrap(), summary, markdown::overview(&runs, 0)];
    let screen = faultline_base::console::Screen { width: 120, height: None, colours: false };
    let shown = terminal(Some(&hostile), Some(dir.path()), &checked, &screen);
    for text in reports.iter().chain([&shown]) {
        let raw = text.chars().find(|c| c.is_control() && *c != '\n');
        assert_eq!(raw, None, "{text:.3000}");
        assert!(!text.lines().any(|line| line.starts_with("PASS  ")), "{text:.3000}");
        assert!(text.len() < 256 * 1024, "{}", text.len());
    }
    // The command is code, in which markup means nothing.
    let mut summary = reports[2].lines().filter(|line| !line.contains("again with ````"));
    assert!(!summary.any(|line| line.contains("<b>")), "{}", reports[2]);
}

#[test]
fn violations_on_a_single_node_are_not_divided_by_node() {
    let mut failure = run_verdict(Verdict::Invalid);
    failure.checks[0].groups = checker::analysis::violation_groups(&failure.checks[0], &[]);
    failure.checks[0].groups[0].count = 148;
    let description = |nodes: &[String]| Story::of(&failure, nodes).entries[0].to_string();
    assert_eq!(description(&["n1".into()]), "148 stale reads, 1 of them at 2.0 s");
    assert!(description(&["n1".into(), "n2".into()]).contains("1 of them on n1"));
}

#[test]
fn first_check_with_the_overall_verdict_is_decisive() {
    assert!(decisive(&run_verdict(Verdict::Valid)).is_none());
    assert_eq!(decisive(&run_verdict(Verdict::Invalid)).unwrap().name, "linearizable");
    assert_eq!(decisive(&run_verdict(Verdict::Unknown)).unwrap().name, "linearizable");
}

#[test]
fn every_report_of_a_run_without_faults_says_that_nothing_was_broken() {
    let mut run = run_record::tests::record(Some(Verdict::Valid));
    let Outcome::Checked { run_verdict, info, .. } = &mut run.outcome else { panic!("{run:?}") };
    let screen = faultline_base::console::Screen { width: 120, height: None, colours: false };
    let info = info.clone();
    let with_faults = run_verdict.clone();
    run_verdict.faults.clear();
    let bare = run_verdict.clone();
    run_verdict.checks.push(check("faults-effective", Verdict::Valid, "nothing to judge"));
    let idle = run_verdict.clone();
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("history.jsonl"), "").unwrap();
    let reports = |run_verdict: &Judgement| {
        let limits = InputLimits::default();
        let page = html::page(dir.path(), Some(&info), "", run_verdict, &limits.into()).unwrap();
        let shown = terminal(Some(&info), None, run_verdict, &screen);
        [page, shown, markdown::summary(&info, run_verdict)]
    };
    assert!(reports(&idle).iter().all(|report| report.contains(NO_FAULTS)));
    for other in [bare, with_faults] {
        assert!(!reports(&other).iter().any(|report| report.contains(NO_FAULTS)));
    }
    assert!(junit::junit(&[run], 0).unwrap().contains(NO_FAULTS));
}

#[test]
fn cause_distinguishes_wrong_responses_unavailability_and_slow_hosts() {
    let description = |verdict, names: &[&str]| {
        let mut checked = run_verdict(Verdict::Valid);
        checked.verdict = verdict;
        checked.checks.extend(names.iter().map(|name| check(name, verdict, "")));
        if let Some(host) = checked.checks.iter_mut().find(|check| check.name == "host") {
            host.attachments.affected = Some(names.iter().map(ToString::to_string).collect());
        }
        cause(&checked)
    };
    assert_eq!(description(Verdict::Valid, &[]), "pass");
    assert_eq!(description(Verdict::Invalid, &["recovery"]), "fail: the system was unavailable");
    assert_eq!(description(Verdict::Invalid, &["recovery", "bank"]), "fail");
    let died = description(Verdict::Invalid, &["nodes-alive", "recovery"]);
    assert_eq!(died, "fail: the system was unavailable (a node exited or did not restart)");
    let slow = description(Verdict::Unknown, &["operations", "host"]);
    assert_eq!(slow, "unknown: the host was too slow");
    assert_eq!(description(Verdict::Unknown, &["operations"]), "unknown");
    assert_eq!(description(Verdict::Invalid, &["progress"]), "fail: the system was unavailable");
}

#[test]
fn the_finding_on_a_bare_history_names_what_was_checked() {
    let checked = |verdict| {
        let mut checked = run_verdict(verdict);
        checked.checks.truncate(1);
        checked.checks.push(check("operations", Verdict::Valid, "5 succeeded"));
        checked.checks.push(check("run-complete", Verdict::Valid, "to the end"));
        finding(&checked)
    };
    let valid = "pass: this history satisfies linearizable; nothing else was checked";
    assert_eq!(checked(Verdict::Valid), valid);
    assert_eq!(checked(Verdict::Invalid), "fail: this history violates linearizable");
    assert_eq!(checked(Verdict::Unknown), "unknown");
}

#[test]
fn reason_counts_other_checks_and_names_an_interruption() {
    assert_eq!(reason(&run_verdict(Verdict::Valid)), "every check holds");
    let mut unknown = run_verdict(Verdict::Unknown);
    unknown.checks[0].detail = "no operation completed".into();
    assert_eq!(reason(&unknown), "linearizable: no operation completed");
    unknown.checks.push(check("operations", Verdict::Unknown, "write never succeeded"));
    unknown.checks.push(check("run-complete", Verdict::Unknown, "the run was interrupted"));
    let description = "run-complete: the run was interrupted; 2 more checks are unknown";
    assert_eq!(reason(&unknown), description);
    let mut violated = run_verdict(Verdict::Invalid);
    violated.checks[0].detail = "1 key".into();
    violated.checks.push(check("bank", Verdict::Invalid, "a total is wrong"));
    violated.checks.push(check("run-complete", Verdict::Unknown, "the run was interrupted"));
    assert_eq!(
        reason(&violated),
        "linearizable: at least 1 stale read on n1; 1 key; 1 more check is violated"
    );
}
