//! What a run shows if the search ends during it.

use std::time::Duration;

use checker::analysis::Judgement;
use checker::verdict::ExitCode;
use serde_json::{Value, json};

use super::catalog::jobs;
use super::{subject, timing, workload};
use crate::runner::{Run, RunPlan, RunResult};
use crate::search::observing::observe;
use crate::search::reporting::verdict::conclude;
use crate::search::scenarios::scenario::Family;
use crate::search::state::State;
use crate::search::state::record::{Line, Purpose};
use crate::search::state::stalls::Stall;

const SECOND: u64 = 1_000_000_000;

fn nemesis(index: u64, f: &str, node: Option<&str>, value: &Value) -> String {
    let line = json!({
        "index": index, "time": index * 100 * SECOND, "process": "nemesis", "type": "info",
        "f": f, "node": node, "value": value,
    });
    format!("{line}\n")
}

/// Returns a search whose only run was interrupted after this line.
fn interrupted_after(f: &str, node: Option<&str>, value: &Value) -> State {
    let place = tempfile::tempdir().unwrap();
    let history = nemesis(0, "rule-started", None, &json!({ "rule": 1, "waited_ns": 0 }))
        + &nemesis(1, f, node, value)
        + &nemesis(2, "phase", None, &json!({ "phase": "end", "interrupted": true }));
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
    let mut state = State { timing: timing(), ..State::default() };
    let purpose = Purpose::Explore(Family::Crash);
    let job = jobs(&subject, &state).of_workload(purpose, workload(&[&["kill"], &["pause"]]));
    state.add(&Line::Run(Box::new(observe(&job, &run, 200.0))));
    state
}

fn stalls(state: &State) -> Vec<Stall> {
    state.findings.groups().iter().filter_map(|group| group.stall()).collect()
}

#[test]
fn node_that_is_away_for_longer_than_usual_keeps_the_search_from_passing() {
    let of_step = json!({
        "event": { "ready": "n3" }, "missed": "waited in vain", "rule": 1, "waited_ns": 60 * SECOND,
    });
    let between_rules = json!({ "missed": "did not rejoin", "rule": 2, "waited_ns": 60 * SECOND });
    for state in [
        interrupted_after("waited", None, &of_step),
        interrupted_after("no-recovery", Some("n3"), &between_rules),
    ] {
        assert_eq!(stalls(&state), [Stall::Node]);
        let (code, why) = conclude(&state, state.findings.groups(), &Default::default());
        assert_eq!(code, ExitCode::Undecided);
        assert!(why.contains("resume with more --time"), "{why}");
    }
}

#[test]
fn node_that_has_only_just_restarted_is_no_stall() {
    let wait = json!({
        "event": { "ready": "n3" }, "missed": "was still waiting", "cut_short": true, "rule": 1,
        "waited_ns": SECOND,
    });
    assert_eq!(stalls(&interrupted_after("waited", None, &wait)), []);
}

#[test]
fn replicas_that_did_not_agree_in_time_are_a_suspicion() {
    let wait = json!({ "what": "slow to agree", "rule": 2, "waited_ns": 10 * SECOND });
    assert_eq!(stalls(&interrupted_after("no-recovery", None, &wait)), [Stall::Other]);
}
