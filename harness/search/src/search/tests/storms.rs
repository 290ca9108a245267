//! The storms of a search.

use std::collections::BTreeSet;
use std::time::Duration;

use faultline_spec::plan::derive_schedule;
use faultline_spec::yaml::Setting;
use serde_json::Value;

use super::catalog::{jobs, points};
use super::{record, subject, timing};
use crate::search::job::Job;
use crate::search::needs::Needs;
use crate::search::scenarios::catalog::scenarios;
use crate::search::scenarios::scenario::{Family, Scenario};
use crate::search::state::State;
use crate::search::state::record::{Line, Purpose};
use crate::search::state::smaller::smaller;
use crate::search::subject::Subject;
use crate::search::timing::Timing;

const STORM: Purpose = Purpose::Explore(Family::Storm);

fn storms(subject: &Subject, timing: &Timing) -> Vec<Scenario> {
    let mut all = scenarios(subject, timing, Some(&points()), &Default::default());
    all.retain(|scenario| scenario.family.is_storm());
    all
}

fn job(subject: &Subject, storm: Scenario) -> Job {
    let state = State { timing: timing(), ..State::default() };
    jobs(subject, &state).of_scenarios(STORM, storm.setup.clone(), vec![storm])
}

fn kinds(subject: &Subject) -> String {
    let all = storms(subject, &timing());
    Vec::from_iter(BTreeSet::from_iter(all.iter().flat_map(|it| it.needs.kinds()))).join(" ")
}

#[test]
fn storms_have_every_fault_that_is_supported() {
    let mut subject = subject("etcd");
    assert_eq!(
        kinds(&subject),
        "clock connections disk hook kill messages packets partition pause power_loss restart \
         starve terminate transfer"
    );
    subject
        .omitted
        .extend(["kill", "pause", "disk", "defragment"].map(|it| (it.into(), it.into())));
    assert_eq!(
        kinds(&subject),
        "clock connections messages packets partition power_loss terminate transfer"
    );
}

#[test]
fn first_storm_loses_no_data_and_is_the_only_one_that_needs_no_failover_time() {
    let all = storms(&subject("etcd"), &timing());
    let early = Vec::from_iter(all.iter().filter(|it| it.needs_no_timing()));
    assert_eq!(early.len(), 1);
    assert_eq!(
        early[0].needs.to_string(),
        "connections + kill + messages + packets + partition + pause + restart"
    );
}

#[test]
fn storm_is_slowed_down_by_a_measured_failover_and_not_by_a_slow_start() {
    let subject = subject("etcd");
    let length = |timing| storms(&subject, &timing)[0].storm.length().as_secs();
    let unmeasured = Timing { start: 9.0, rate: 400.0, ..Timing::default() };
    assert_eq!([unmeasured, timing()].map(length), [10, 30]);
}

#[test]
fn single_server_has_storms_without_network_faults_or_pauses() {
    let one_node = [Setting::parse("system.nodes=1").unwrap()];
    let subject = Subject::load("etcd".as_ref(), &one_node, Default::default(), Default::default());
    let subject = subject.unwrap();
    assert_eq!(storms(&subject, &timing())[0].name, "storm");
    let kinds = kinds(&subject);
    assert!(kinds.contains("clock") && kinds.contains("kill"), "{kinds}");
    assert!(!["partition", "packets", "pause"].iter().any(|it| kinds.contains(it)), "{kinds}");
}

#[test]
fn each_rule_fires_however_slow_the_system_and_however_long_the_storm() {
    let subject = subject("raft");
    for (failover, length) in [(0.1, 0), (1.2, 25), (3.3, 7), (41.0, 100)] {
        let timing = Timing { failover: [("kill".into(), Some(failover))].into(), ..timing() };
        for mut storm in storms(&subject, &timing) {
            storm.storm.lengthen(Duration::from_secs(length));
            assert!(storm.storm.length().as_secs_f64() >= failover.max(length as f64));
            let workload = subject.validate(&job(&subject, storm).workload).unwrap();
            let schedule = derive_schedule(&workload, 1).0;
            let fired = BTreeSet::from_iter(schedule.occurrences.iter().map(|it| it.rule));
            assert_eq!(fired.len(), workload.faults.len());
        }
    }
}

#[test]
fn storm_and_its_ending_are_one_scenario() {
    let subject = subject("etcd");
    let job = job(&subject, storms(&subject, &timing()).remove(0));
    let rules = job.workload["faults"].as_array().unwrap();
    assert!(rules.len() > 2 && rules.last().unwrap()["every"].is_null());
    assert!((0..rules.len()).all(|rule| job.scenario_of(rule) == Some(0)));
    assert_eq!(job.history(1, 7)["faults"], job.workload["faults"]);
}

#[test]
fn storms_stay_valid_when_shrunk() {
    let subject = subject("etcd");
    for storm in storms(&subject, &timing()) {
        let name = storm.name.clone();
        let workload = job(&subject, storm).workload;
        for smaller in smaller(&workload, 9.0).iter().step_by(3) {
            subject.validate(smaller).unwrap_or_else(|error| panic!("{name}: {error}"));
        }
    }
}

#[test]
fn finding_of_a_storm_is_reduced_to_the_kinds_of_fault_that_it_needs() {
    let subject = subject("etcd");
    let run = |purpose, workload: &Value| {
        let needs = Needs::of(workload);
        let is_lost = needs.has("partition") && needs.has("kill");
        Line::Run(Box::new(record(purpose, workload, is_lost.then_some("lost").as_slice())))
    };
    let mut state = State::default();
    state.add(&run(STORM, &job(&subject, storms(&subject, &timing()).remove(0)).workload));
    while let Some((_, next)) = state.findings.groups()[0].next.clone() {
        state.add(&run(Purpose::Confirm, &next));
    }
    assert_eq!(state.findings.groups()[0].needs.to_string(), "kill + partition");
}
