//! What a run shows if the search ends during it.

use std::time::Duration;

use checker::analysis::Judgement;
use checker::verdict::ExitCode;
use serde_json::{Value, json};

use super::catalog::jobs;
use super::{record, subject, timing, workload};
use crate::runner::{Run, RunPlan, RunResult};
use crate::search::observing::observe;
use crate::search::reporting::verdict::conclude;
use crate::search::scenarios::scenario::Family;
use crate::search::state::State;
use crate::search::state::record::{Line, Outcome, Purpose, Record};
use crate::search::state::stalls::Stall;
use crate::search::subject::setup::merge;

const SECOND: u64 = 1_000_000_000;
const EXPLORE: Purpose = Purpose::Explore(Family::Crash);

/// Returns a history in which writes succeed for 100 s, until a wait ends with this line.
fn history(f: &str, node: Option<&str>, value: &Value) -> String {
    let started = json!({ "f": "rule-started", "value": { "rule": 1, "waited_ns": 0 } });
    let mut lines = vec![started];
    for write in 0..100 {
        let line = |stage| json!({ "process": 0, "type": stage, "f": "write", "value": write });
        lines.extend(["invoke", "ok"].map(line));
    }
    lines.push(json!({ "f": f, "node": node, "value": value }));
    lines.push(json!({ "f": "phase", "value": { "phase": "end", "interrupted": true } }));

    let mut text = String::new();
    for (index, line) in (0..).zip(lines) {
        let time = index * SECOND / 2;
        let mut event =
            json!({ "index": index, "time": time, "process": "nemesis", "type": "info" });
        merge(&mut event, &line);
        text += &format!("{event}\n");
    }
    text
}

/// Returns the record of a run that the end of the search has interrupted.
fn interrupted(purpose: Purpose, history: &str) -> Record {
    let place = tempfile::tempdir().unwrap();
    std::fs::write(place.path().join("history.jsonl"), history).unwrap();
    let run_verdict = Judgement::of_checks(Vec::new());
    let run = Run {
        plan: RunPlan { workload: "w.yaml".into(), seed: 1, variant: Default::default() },
        exit_code: ExitCode::Undecided,
        took: Duration::from_secs(200),
        earlier: Vec::new(),
        directory: place.path().into(),
        result: Some(RunResult { directory: place.path().into(), run_verdict }),
        error: None,
        was_interrupted: true,
    };

    let subject = subject("etcd");
    let state = State { timing: timing(), ..State::default() };
    let mut workload = workload(&[&["kill"], &["pause"]]);
    workload["expect"] = json!({ "stall_limit": "60s", "recovers_within": "60s" });
    let job = jobs(&subject, &state).of_workload(purpose, workload);
    observe(&job, &run, 200.0)
}

fn stalls(record: &Record) -> Vec<Stall> {
    record.violations.iter().filter_map(|it| Stall::of(&it.fingerprint)).collect()
}

fn wait_for_node(seconds: u64, is_cut_short: bool) -> String {
    let wait = json!({
        "event": { "ready": "n3" }, "missed": "n3 is away", "rule": 1,
        "waited_ns": seconds * SECOND, "cut_short": is_cut_short.then_some(true),
    });
    history("waited", None, &wait)
}

#[test]
fn node_that_has_used_up_its_time_keeps_the_search_from_passing() {
    let after_rule = json!({ "missed": "n3 is away", "rule": 2, "waited_ns": 60 * SECOND });
    let silent = json!({ "what": "n3 does not serve", "rule": 2, "waited_ns": 60 * SECOND });
    for (history, reason) in [
        (history("no-recovery", None, &silent), "resume with more --time"),
        (wait_for_node(60, false), "resume with more --time"),
        (history("no-recovery", None, &after_rule), "resume with more --time"),
        (history("no-recovery", Some("n3"), &after_rule), "unexplained: n3 is away"),
    ] {
        let record = interrupted(EXPLORE, &history);
        assert_eq!(stalls(&record), [Stall::Node]);
        let mut state = State::default();
        state.add(&Line::Run(Box::new(record)));
        let (code, why) = conclude(&state, state.findings.groups(), &Default::default());
        assert_eq!(code, ExitCode::Undecided);
        assert!(why.contains(reason), "{why}");
    }
}

#[test]
fn node_that_still_had_time_is_at_most_a_suspicion() {
    assert_eq!(stalls(&interrupted(EXPLORE, &wait_for_node(1, true))), []);
    assert_eq!(stalls(&interrupted(EXPLORE, &wait_for_node(30, true))), [Stall::Other]);
    let brief = json!({ "what": "replicas differ", "rule": 2, "waited_ns": 10 * SECOND });
    let record = interrupted(EXPLORE, &history("no-recovery", None, &brief));
    assert_eq!(stalls(&record), [Stall::Other]);
}

#[test]
fn repetition_that_was_still_waiting_shows_nothing() {
    assert_eq!(stalls(&interrupted(Purpose::Confirm, &wait_for_node(60, false))), []);
}

#[test]
fn stall_is_repeated_again_if_its_repetition_showed_only_an_old_violation() {
    let mut state = State::default();
    let seen = record(EXPLORE, &workload(&[&["kill"]]), &[Stall::Outage.fingerprint(), "stale"]);
    state.add(&Line::Run(Box::new(seen)));
    let next = |state: &State| state.findings.groups()[0].next.clone();
    let before = next(&state);

    let shown = record(Purpose::Confirm, &before.as_ref().unwrap().1, &["stale"]);
    let mut cut = Record { outcome: Outcome::Interrupted, ..shown };
    state.findings.drop_old_violations(&mut cut);
    state.add(&Line::Run(Box::new(cut)));
    assert_eq!(next(&state), before);
}
