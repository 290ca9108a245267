//! What becomes of an outage that a cluster has waited out.

use checker::verdict::ExitCode;
use serde_json::{Value, json};

use super::catalog::jobs;
use super::findings::exit_code;
use super::{record, subject, timing, workload};
use crate::known::Known;
use crate::search::needs::Needs;
use crate::search::reporting::causes::grouped;
use crate::search::scenarios::catalog::scenarios;
use crate::search::scenarios::scenario::Family;
use crate::search::state::State;
use crate::search::state::record::{Line, Purpose};
use crate::search::state::stalls::{Certainty, Observation, Stall};
use crate::search::timing::Timing;

/// Returns the history of a cluster whose last scenario kills a node.
fn history() -> Value {
    let mut history = workload(&[&["pause"], &["terminate"], &["kill"]]);
    history["seed"] = 7.into();
    history
}

fn observe(state: &mut State, stall: Stall, certainty: Certainty, is_leaderless: bool) {
    let mut run = record(Purpose::Explore(Family::Return), &history(), &[stall.fingerprint()]);
    run.violations[0].observation = Observation { certainty, is_leaderless };
    run.violations[0].rules = vec![2];
    run.directory = Some("trials/a/b".into());
    state.add(&Line::Run(Box::new(run)));
}

/// Runs all repetitions, and returns them.
fn repeat(state: &mut State, stall: Stall, recurs: impl Fn(&Value) -> bool) -> Vec<Value> {
    let mut all = Vec::new();
    while let Some((_, next)) = state.findings.groups().iter().find_map(|it| it.next.clone()) {
        let seen = recurs(&next).then_some(stall.fingerprint());
        state.add(&Line::Run(Box::new(record(Purpose::Confirm, &next, seen.as_slice()))));
        all.push(next);
    }
    all
}

#[test]
fn outage_that_was_waited_out_counts_although_it_never_recurs() {
    let code = |certainty| {
        let mut state = State::default();
        observe(&mut state, Stall::Majority, certainty, false);
        repeat(&mut state, Stall::Majority, |_| false);
        exit_code(&state, "")
    };
    let all = [Certainty::Violation, Certainty::Unexplained, Certainty::Suspected];
    assert_eq!(all.map(code), [ExitCode::Violation, ExitCode::Undecided, ExitCode::Valid]);
}

#[test]
fn outage_is_repeated_with_the_whole_history_and_then_reduced() {
    let mut state = State::default();
    observe(&mut state, Stall::Majority, Certainty::Violation, false);
    let runs = repeat(&mut state, Stall::Majority, |workload| {
        ["pause", "kill"].iter().all(|fault| workload.to_string().contains(fault))
    });
    assert_eq!(runs[0], history());
    let group = &state.findings.groups()[0];
    assert_eq!((group.needs.to_string(), group.is_shrunk), ("kill + pause".into(), true));
}

#[test]
fn outage_without_a_leader_is_not_merged_with_one_that_has_a_leader() {
    let mut state = State::default();
    observe(&mut state, Stall::Majority, Certainty::Violation, false);
    repeat(&mut state, Stall::Majority, |workload| workload.to_string().contains("kill"));
    observe(&mut state, Stall::Majority, Certainty::Violation, true);
    assert_eq!(grouped(&state.findings, &Known::default()).len(), 2);
}

/// Adds a run in whose outage the healthy nodes repeated these lines.
fn add_outage(state: &mut State, purpose: Purpose, workload: &Value, lines: &[&str]) {
    let mut run = record(purpose, workload, &[Stall::Majority.fingerprint()]);
    let last_rule = workload["faults"].as_array().unwrap().len() - 1;
    let sighting = &mut run.violations[0];
    sighting.observation.certainty = Certainty::Violation;
    sighting.signature.lines = lines.iter().map(ToString::to_string).collect();
    sighting.rules = vec![last_rule];
    sighting.needs = Needs::of_rules(workload, [&workload["faults"][last_rule]]);
    run.directory = Some(format!("trials/{}/run", state.kept.len()).into());
    state.kept.extend(run.directory.clone());
    state.add(&Line::Run(Box::new(run)));
}

fn titles(state: &State) -> Vec<String> {
    grouped(&state.findings, &Known::default()).into_iter().map(|it| it.title).collect()
}

#[test]
fn outages_are_one_finding_only_if_their_signatures_agree() {
    let mut state = State::default();
    let explore = Purpose::Explore(Family::Return);
    add_outage(&mut state, explore, &workload(&[&["kill"]]), &["no lease"]);
    add_outage(&mut state, explore, &workload(&[&["kill"]]), &["no peers"]);
    add_outage(&mut state, explore, &workload(&[&["pause"]]), &["no lease", "peer is down"]);
    let title = |line: &str| format!("{} -- {line}", Stall::Majority.fingerprint());
    assert_eq!(titles(&state), ["no lease", "no peers", "no lease"].map(title));
}

#[test]
fn known_outage_does_not_absorb_one_that_has_only_its_other_lines() {
    let mut state = State::default();
    let explore = Purpose::Explore(Family::Return);
    let known = format!("{} -- no lease", Stall::Majority.fingerprint());
    add_outage(&mut state, explore, &history(), &["no lease", "peer is down"]);
    assert_eq!(exit_code(&state, &known), ExitCode::Valid);
    add_outage(&mut state, explore, &history(), &["peer is down"]);
    assert_eq!(exit_code(&state, &known), ExitCode::Violation);
}

#[test]
fn another_outage_is_no_repetition() {
    let mut state = State::default();
    add_outage(&mut state, Purpose::Explore(Family::Return), &history(), &["no lease"]);
    add_outage(&mut state, Purpose::Confirm, &history(), &["no peers"]);
    let groups = state.findings.groups();
    assert_eq!(Vec::from_iter(groups.iter().map(|it| it.rate.hits)), [0, 1]);
}

#[test]
fn repetition_is_no_variant_of_the_finding_that_it_repeats() {
    let mut state = State::default();
    add_outage(&mut state, Purpose::Explore(Family::Return), &history(), &["no lease"]);
    add_outage(&mut state, Purpose::Confirm, &history(), &["no lease", "peer is down"]);
    assert_eq!(titles(&state).len(), 1);
}

#[test]
fn degradation_is_a_finding_if_it_recurs() {
    let code = |recurs: bool| {
        let mut state = State::default();
        observe(&mut state, Stall::Degraded, Certainty::Suspected, false);
        repeat(&mut state, Stall::Degraded, |it| recurs && it["expect"]["recovers_to"] == "50%");
        exit_code(&state, "")
    };
    assert_eq!([true, false].map(code), [ExitCode::Violation, ExitCode::Valid]);
}

#[test]
fn every_cluster_waits_out_the_full_limit() {
    let subject = subject("etcd");
    let state = State { timing: timing(), ..State::default() };
    let returns =
        scenarios(&subject, &timing(), None, &Default::default()).into_iter().take(1).collect();
    let purpose = Purpose::Explore(Family::Return);
    let job = jobs(&subject, &state).of_scenarios(purpose, subject.default_setup(), returns);
    let expected = json!({
        "faults": 0,
        "progress": { "within": "30s", "of": "writes" },
        "recovers_between_rules": true,
        "recovers_within": "1m",
        "stall_limit": "1m",
    });
    assert_eq!(job.workload["expect"], expected);
    assert!(!job.workload["faults"].to_string().contains(r#""within":"10s""#));
}

#[test]
fn baseline_that_stalls_counts_as_time_lost_to_stalls() {
    for has_stalled in [false, true] {
        let mut state = State::default();
        let mut baseline = record(Purpose::Baseline, &history(), &[]);
        baseline.has_stalled = has_stalled;
        state.add(&Line::Run(Box::new(baseline)));
        assert_eq!(state.mostly_stalls(), has_stalled);
    }
}

#[test]
fn search_that_mostly_stalls_can_shorten_the_wait_but_not_the_limit_of_a_finding() {
    let mut state = State::default();
    observe(&mut state, Stall::Outage, Certainty::Violation, false);
    assert!(state.mostly_stalls());
    let subject = subject("etcd");
    let timing = Timing { shortens_waits: true, longest_wait: 30.0, ..timing() };
    let limits = [subject.stall_limit(&timing), subject.recovery(&timing)];
    assert_eq!(limits.map(|limit| limit.as_secs()), [10, 90]);
}
