//! Random combinations of faults.

use std::collections::{BTreeMap, BTreeSet};

use faultline_base::random::stream;

use super::catalog::{jobs, points};
use super::{subject, timing};
use crate::search::scenarios::random::{Pool, combination};
use crate::search::scenarios::scenario::{Family, Scenario, Writer};
use crate::search::state::State;
use crate::search::state::record::Purpose;
use crate::search::state::smaller::smaller;
use crate::search::subject::Subject;

const RANDOM: Purpose = Purpose::Explore(Family::Random);

fn generated(subject: &Subject) -> Vec<Scenario> {
    let pool = Pool::of(subject);
    let timing = timing();
    let writers = Writer::all(subject, &timing);
    let points = points();
    (0..250)
        .filter_map(|seed| combination(&writers, &points, &pool, &mut stream(seed, "test")))
        .collect()
}

fn kinds(subject: &Subject) -> String {
    let all = generated(subject);
    Vec::from_iter(BTreeSet::from_iter(all.iter().flat_map(|it| it.needs.kinds()))).join(" ")
}

#[test]
fn combinations_are_valid_workloads_and_stay_so_when_shrunk() {
    for name in ["raft", "etcd", "galera", "postgres"] {
        let subject = subject(name);
        let state = State { timing: timing(), ..State::default() };
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for scenario in generated(&subject) {
            let key = (Vec::from_iter(scenario.setup.choices()), scenario.needs.losses());
            groups.entry(key).or_default().push(scenario);
        }
        for group in groups.into_values() {
            let workload = |all: &[Scenario]| {
                jobs(&subject, &state)
                    .of_scenarios(RANDOM, all[0].setup.clone(), all.into())
                    .workload
            };
            let mut shrunk = smaller(&workload(&group[..1]), 9.0);
            shrunk.retain(|it| it["system"]["nodes"] == group[0].setup.0["system.nodes"]);
            for workload in shrunk.into_iter().chain([workload(&group)]) {
                subject.validate(&workload).unwrap_or_else(|error| panic!("{name}: {error}"));
            }
        }
    }
}

#[test]
fn combinations_have_every_fault_that_is_supported() {
    let mut subject = subject("etcd");
    assert_eq!(
        kinds(&subject),
        "clock connections damage disk hook kill limit messages packets partition pause \
         power_loss replace responses rest restart starve terminate transfer"
    );
    subject
        .omitted
        .extend(["kill", "pause", "disk", "defragment"].map(|it| (it.into(), it.into())));
    assert_eq!(
        kinds(&subject),
        "clock connections damage messages packets partition power_loss replace responses rest \
         terminate transfer"
    );
}

#[test]
fn fault_that_corrupts_a_node_is_the_only_one_that_loses_data() {
    for Scenario { name, .. } in generated(&subject("etcd")) {
        let corrupting =
            ["error:", "damage", "replace", "open_files"].map(|it| name.matches(it).count());
        assert!(
            corrupting.iter().sum::<usize>() + usize::from(name.contains("power_loss")) <= 1,
            "{name}"
        );
    }
}

#[test]
fn node_may_restart_before_or_after_the_last_kill_when_all_faults_have_ended() {
    let all = generated(&subject("raft"));
    let endings = all.iter().map(|it| Vec::from_iter(it.name.rsplit("; ").take(3)));
    let restarts = Vec::from_iter(endings.filter(|ending| ending[2].starts_with("kill $")));
    let before = restarts.iter().filter(|ending| ending[1] == "heal all").count();
    let after = restarts.iter().filter(|ending| ending[0] == "heal the others").count();
    assert!(before >= 10 && after >= 10, "{before}, {after}");

    // No node is killed while it is down, and every kill in a name is a step.
    assert!(restarts.iter().all(|ending| ending[1] != ending[2]));
    for scenario in &all {
        let kills = scenario.rule().to_string().matches(r#""kill""#).count();
        assert!(kills >= scenario.name.matches("kill ").count(), "{}", scenario.name);
    }
}
