//! The scenarios of the built-in systems, and the order in which they are chosen.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use faultline_spec::workload::{RequestKind, RequestPurpose};
use serde_json::{Value, json};

use super::{record, subject, timing};
use crate::search::choosing::order::Chooser;
use crate::search::choosing::settings;
use crate::search::job::{Job, Jobs, injects_status};
use crate::search::reporting::gaps;
use crate::search::scenarios::catalog::{Requests, scenarios};
use crate::search::scenarios::crash_points::CrashPoint;
use crate::search::scenarios::scenario::{Family, Scenario};
use crate::search::state::State;
use crate::search::state::record::{Line, Outcome, Played, Purpose};
use crate::search::state::smaller::smaller;
use crate::search::subject::Subject;
use crate::search::timing::Timing;

fn catalog(subject: &Subject) -> Vec<Scenario> {
    let requests = if subject.file.is_some() { requests() } else { Requests::new() };
    scenarios(subject, &timing(), Some(&points()), &requests)
}

fn requests() -> Requests {
    let kind = |name: &str, purpose, of_clients| RequestKind {
        name: name.into(),
        pattern: (name != "unreadable").then(|| name.into()),
        purpose,
        is_http: name != "unreadable",
        of_clients,
    };
    let of_nodes = [kind("PUT", RequestPurpose::Commit, false)];
    ["POST", "unreadable"]
        .map(|it| kind(it, RequestPurpose::Write, true))
        .into_iter()
        .chain(of_nodes)
        .map(|kind| ("register".into(), kind))
        .collect()
}

#[test]
fn each_kind_of_request_loses_its_response_in_each_way_that_can_show_a_bug() {
    let all = catalog(&subject("etcd"));
    let count = |family, words: &str| {
        all.iter().filter(|it| it.family == family && it.name.contains(words)).count()
    };
    assert_eq!((count(Family::Commit, "PUT of nodes"), count(Family::Commit, "500")), (6, 2));
    // The client for registers is built in.
    assert_eq!(
        (count(Family::Response, "POST of clients"), count(Family::Response, "500")),
        (4, 0)
    );
    for scenario in &all {
        let has_status = scenario.rules().iter().any(injects_status);
        assert_eq!(has_status, scenario.name.contains("500 instead"));
    }
    let unreadable = all.iter().find(|it| it.name.contains("unreadable")).unwrap();
    assert_eq!(unreadable.steps[7]["all_of"][0]["responses"]["nth"], 8);
}

pub(super) fn points() -> Vec<CrashPoint> {
    let phases = ["recovery", "catch-up", "an election", "hook defragment", "load"];
    let point =
        |phase| json!({ "phase": phase, "on": "fsync", "files": "*.wal", "count": 3, "total": 9 });
    serde_json::from_value(phases.map(point).into()).unwrap()
}

pub(super) fn jobs<'a>(subject: &'a Subject, state: &'a State) -> Jobs<'a> {
    let time = Duration::from_secs(1_800);
    let number = state.next_number;
    let known = Box::leak(Box::default());
    let running = Vec::new();
    let clusters_max = 1;
    Jobs { subject, known, state, running, number, seed: number, time, clusters_max, left: 1_800.0 }
}

/// Chooses clusters, each of which takes half a minute. `fails` says which ones do not start.
pub(super) fn explore(
    subject: &Subject,
    clusters: usize,
    fails: impl Fn(&Job) -> bool,
) -> Vec<Job> {
    let catalog: Vec<_> = catalog(subject).into_iter().zip(0..).collect();
    let mut state = State::default();
    let mut baseline = record(Purpose::Baseline, &Value::Null, &[]);
    baseline.setup = subject.default_setup();
    state.add(&Line::Run(Box::new(baseline)));
    state.timing = timing();
    state.add(&Line::Scenarios(
        catalog.iter().map(|(it, _)| (it.family, it.name.clone())).collect(),
    ));
    let next = |_| {
        let jobs = jobs(subject, &state);
        let chosen = Chooser { jobs: &jobs, catalog: &catalog }.choose().unwrap();
        let setup = settings::choose(&jobs, &chosen);
        let job = jobs.of_scenarios(Purpose::Explore(chosen[0].family), setup, chosen);
        let mut run = record(job.purpose, &job.workload, &[]);
        run.number = job.number;
        run.setup = job.setup.clone();
        run.took = 30.0;
        let played = |it: &Scenario| Played {
            name: it.name.clone(),
            needs: it.needs.clone(),
            seconds: 6.0,
            ..Played::default()
        };
        run.scenarios = job.scenarios.iter().map(played).collect();
        run.outcome = if fails(&job) { Outcome::Failed("no start".into()) } else { run.outcome };
        state.add(&Line::Run(Box::new(run)));
        job
    };
    (0..clusters).map(next).collect()
}

fn etcd_with_all_versions() -> Subject {
    let mut subject = subject("etcd");
    subject.uninstalled.clear();
    subject
}

#[test]
fn every_scenario_has_its_own_name_and_is_a_valid_workload() {
    for name in ["raft", "etcd", "consul", "galera", "postgres"] {
        let subject = subject(name);
        let state = State { timing: timing(), ..State::default() };
        let mut by_setup = BTreeMap::<_, Vec<_>>::new();
        let mut names = BTreeSet::new();
        for scenario in catalog(&subject) {
            assert!(names.insert(scenario.name.clone()), "{name}: {}", scenario.name);
            by_setup.entry(Vec::from_iter(scenario.setup.choices())).or_default().push(scenario);
        }
        for scenarios in by_setup.into_values() {
            let setup = scenarios[0].setup.clone();
            let job = jobs(&subject, &state).of_scenarios(Purpose::Confirm, setup, scenarios);
            subject.validate(&job.workload).unwrap_or_else(|error| panic!("{name}: {error}"));
        }
    }
}

#[test]
fn shrinking_keeps_every_scenario_valid() {
    let subject = subject("etcd");
    let state = State { timing: timing(), ..State::default() };
    let mut rules = BTreeMap::new();
    let mut workload = Value::Null;
    for scenario in catalog(&subject).into_iter().filter(|it| !it.family.is_storm()) {
        let setup = scenario.setup.clone();
        workload =
            jobs(&subject, &state).of_scenarios(Purpose::Confirm, setup, vec![scenario]).workload;
        let smaller = smaller(&workload, 9.0).into_iter().map(|mut it| it["faults"].take());
        rules.extend(smaller.filter_map(|it| Some((it.get(0)?.to_string(), it[0].clone()))));
    }
    subject.validate(&smaller(&workload, 9.0)[0]).unwrap();
    workload["faults"] = rules.into_values().collect();
    subject.validate(&workload).unwrap();
}

#[test]
fn scenarios_are_not_repeated_before_their_family_is_played() {
    let subject = etcd_with_all_versions();
    let jobs = explore(&subject, 90, |_| false);
    let played = || jobs.iter().flat_map(|job| &job.scenarios);
    let all = catalog(&subject);
    for family in BTreeSet::from_iter(all.iter().map(|it| it.family)) {
        let size = all.iter().filter(|it| it.family == family).count();
        let first: Vec<_> =
            played().filter(|it| it.family == family).take(size).map(|it| &it.name).collect();
        assert!(!first.is_empty() && BTreeSet::from_iter(&first).len() == first.len(), "{first:?}");
    }
    let choices: BTreeSet<_> = jobs.iter().flat_map(|job| job.setup.choices()).collect();
    let clients = subject.clients.iter().map(|client| format!("client={}", client.name));
    let others = ["system.version=3.5.1", "system.with.pre_vote=false", "system.nodes=5"];
    for choice in clients.chain(others.map(String::from)) {
        assert!(choices.contains(&choice), "no {choice} in {choices:?}");
    }
}

#[test]
fn only_the_choice_that_fails_is_given_up() {
    let has = |job: &Job, wanted: &str| job.setup.choices().any(|choice| choice == wanted);
    let jobs = explore(&etcd_with_all_versions(), 120, |job| has(job, "system.version=3.5.1"));
    assert_eq!(jobs.iter().filter(|job| has(job, "system.version=3.5.1")).count(), 2);
    assert!(jobs.iter().any(|job| has(job, "client=lease")));
}

#[test]
fn registers_use_cas_unless_their_adapter_refuses_it() {
    let uses_cas = |name: &str, state: &State| {
        let subject = subject(name);
        let setup = subject.default_setup();
        let scenarios = catalog(&subject).into_iter().take(1).collect();
        let job = jobs(&subject, state).of_scenarios(Purpose::Failover, setup, scenarios);
        job.workload["workload"]["mix"]["cas"].is_u64()
    };
    let mut state = State { timing: timing(), ..State::default() };
    assert!(["raft", "etcd", "consul", "zookeeper"].iter().all(|name| uses_cas(name, &state)));
    state.unsupported.insert(("cas".into(), "register".into()));
    assert!(!uses_cas("zookeeper", &state));
}

#[test]
fn lock_clients_never_wait_for_writes() {
    let jobs = explore(&subject("consul"), 60, |_| false);
    let locking: Vec<_> =
        jobs.iter().filter(|it| it.workload["workload"]["kind"] == "lock").collect();
    assert!(!locking.is_empty());
    assert!(locking.iter().all(|job| !job.workload.to_string().contains(r#""on":{"served""#)));
}

#[test]
fn storms_come_first_and_get_a_third_of_the_clusters_and_cheap_families_half() {
    use Family::{CatchUp, CrashPoint, CrashStorm, Disk, Hook, NewCluster, Storm};
    let cheap = [NewCluster, Disk, CrashPoint, Hook, CatchUp, CrashStorm];
    let jobs = explore(&subject("etcd"), 42, |_| false);
    let families = Vec::from_iter(jobs.iter().map(|job| job.scenarios[0].family));
    assert_eq!((families[0], &families[1..7]), (Storm, &cheap[..]));
    let of_cheap = families.iter().filter(|it| cheap.contains(it)).count();
    assert_eq!((of_cheap, families.iter().filter(|it| **it == Storm).count()), (21, 14));
}

#[test]
fn crash_points_begin_after_renames_and_then_take_each_operation_once_the_rarest_first() {
    let point = |phase, files, count, total| json!({ "phase": phase, "on": "rename", "files": files, "count": count, "total": total });
    let points = json!([
        point("load", "log", 50, 90),
        point("catch-up", "snapshot", 1, 3),
        point("recovery", "snapshot", 2, 3),
    ]);
    let points: Vec<CrashPoint> = serde_json::from_value(points).unwrap();
    let mut all = scenarios(&subject("etcd"), &timing(), Some(&points), &Requests::new());
    all.retain(|it| it.family == Family::CrashPoint);
    all.sort_by_key(|it| it.rank);
    let mut targets = Vec::from_iter(all.iter().map(|it| it.name.split_once(" of ").unwrap().1));
    targets.dedup();
    let with_third = "log during load; partition a third node";
    assert_eq!(targets[..3], [with_third, "snapshot during recovery", "log during load"]);
}

#[test]
fn crash_point_ends_without_a_second_kill_if_digests_can_be_compared() {
    let kills_other = |name| {
        let all = catalog(&subject(name));
        let name = "kill at the first fsync of *.wal during load";
        all.iter().find(|it| it.name == name).unwrap().rules()[0].to_string().contains("$other")
    };
    assert_eq!(["etcd", "raft"].map(kills_other), [false, true]);
}

#[test]
fn node_is_away_before_its_operation_is_held_across_a_catch_up() {
    let mut holds = catalog(&subject("etcd"));
    holds.retain(|it| it.family == Family::Hold && it.name.ends_with("across a catch-up"));
    assert_eq!(holds.len(), 3);
    for hold in holds {
        let rule = hold.rules()[0].to_string();
        let away = rule.find(r#""writes":100"#).unwrap();
        assert!(away < rule.find("stall").unwrap(), "{}", hold.name);
    }
}

#[test]
fn node_is_cut_off_only_while_it_awaits_an_operation_of_the_hook_itself() {
    let mut points = points();
    let own = CrashPoint { files: "db.tmp".into(), ..points[3].clone() };
    points.push(own);
    let mut holds = scenarios(&subject("etcd"), &timing(), Some(&points), &Requests::new());
    holds.retain(|it| it.family == Family::Hold);
    holds.retain(|it| it.steps.iter().any(|step| step["inject"][0]["partition"].is_object()));
    let names = Vec::from_iter(holds.iter().map(|it| &it.name));
    assert_eq!(names, ["hold the first fsync of db.tmp during hook defragment, across a catch-up"]);
}

#[test]
fn catch_up_in_which_a_majority_needs_the_victim_kills_first_and_ends_its_cluster() {
    let jobs = explore(&subject("etcd"), 60, |_| false);
    let is_needed = |it: &&Scenario| it.name.ends_with("returns as another node is killed");
    let mut played = BTreeSet::new();
    for job in &jobs {
        for scenario in job.scenarios.iter().filter(is_needed) {
            assert_eq!(job.scenarios.last().unwrap().name, scenario.name);
            let kill =
                scenario.steps.iter().position(|it| it["inject"][0]["kill"]["node"] == "$other");
            let heal = scenario.steps.iter().position(|it| it["heal"] == "$victim");
            assert_eq!(kill.map(|place| place + 1), heal, "{}", scenario.name);
            played.insert(&scenario.name);
        }
    }
    assert_eq!(played.len(), 4);
    let first = jobs.iter().find(|job| job.purpose == Purpose::Explore(Family::CatchUp)).unwrap();
    assert!(first.scenarios[1..].iter().any(|it| is_needed(&it)));
}

#[test]
fn victim_misses_the_writes_of_others_and_returns_before_the_kill_if_there_is_an_operator() {
    let all = catalog(&subject("galera"));
    let needed = all.iter().find(|it| it.name.ends_with("as another node is killed")).unwrap();
    assert_eq!(needed.steps[2]["until"]["served"]["without"], "$victim");
    assert_eq!(needed.steps[3]["heal"], "$victim");
    assert_eq!(needed.steps[5]["inject"][0]["kill"]["node"], "$other");
}

#[test]
fn victim_is_restarted_unless_its_cluster_ends() {
    let has_victim = |it: &&Scenario| {
        !it.needs.has("responses") && !it.family.runs_alone() && it.name != "clients rest"
    };
    for scenario in catalog(&subject("etcd")).iter().filter(has_victim).filter(|it| !it.is_last) {
        let stops = |step: &Value| {
            let nodes =
                ["kill", "terminate", "power_loss"].map(|kind| &step["inject"][0][kind]["node"]);
            nodes.iter().any(|node| *node == "$victim" || *node == "all")
        };
        assert!(scenario.steps.iter().any(stops), "{}", scenario.name);
    }
}

#[test]
fn learning_changes_the_order_of_scenarios_and_removes_only_crash_points() {
    let subject = subject("etcd");
    let point = json!({ "phase": "load", "on": "write", "files": "log", "count": 3, "total": 9 });
    let no_syncs = [serde_json::from_value(point).unwrap()];
    let failover = timing().failover.into_keys().map(|fault| (fault, None)).collect();
    let no_failover = Timing { failover, ..timing() };
    let names = |all: Vec<Scenario>| {
        let at_points = [Family::CrashPoint, Family::CrashStorm, Family::Hold];
        let others = all.into_iter().filter(|it| !at_points.contains(&it.family));
        BTreeSet::from_iter(others.map(|it| it.name))
    };
    for (timing, points) in [(timing(), None), (timing(), Some(&no_syncs[..])), (no_failover, None)]
    {
        assert_eq!(
            names(scenarios(&subject, &timing, points, &requests())),
            names(catalog(&subject))
        );
    }
}

#[test]
fn power_loss_is_given_up_only_after_its_clusters_have_failed() {
    let cuts_power = |job: &Job| job.setup.choices().any(|it| it == "faults.power_loss=on");
    let jobs = explore(&subject("etcd"), 60, cuts_power);
    assert!((2..=4).contains(&jobs.iter().filter(|job| cuts_power(job)).count()));
    assert!(jobs[30..].iter().any(|job| job.scenarios.iter().any(|it| it.needs.has("disk"))));
}

/// Loads a system file whose one client is the user's program, on a built-in store.
fn library(directory: &Path, client: &str) -> Subject {
    let path = directory.join("library.yaml");
    let text =
        format!("extends: postgres\nclients: {{ {client}: {{ stdio: {{ program: cat }} }} }}\n");
    std::fs::write(&path, text + "search: { nodes: [1] }\n").unwrap();
    subject(path.to_str().unwrap())
}

#[test]
fn lock_library_loses_the_responses_to_any_request_and_to_each_kind() {
    let directory = tempfile::tempdir().unwrap();
    let subject = library(directory.path(), "lock");
    let of_lock = |(_, kind): (String, RequestKind)| ("lock".to_string(), kind);
    let all = scenarios(&subject, &timing(), None, &requests().into_iter().map(of_lock).collect());
    let count = |words: &str| all.iter().filter(|it| it.name.ends_with(words)).count();
    assert_eq!((count("any request of clients"), count("POST of clients")), (4, 6));
}

#[test]
fn client_that_has_not_run_yet_loses_the_responses_to_any_request() {
    let directory = tempfile::tempdir().unwrap();
    let subject = library(directory.path(), "lock");
    let count = |requests| {
        let all = scenarios(&subject, &timing(), None, &requests);
        all.iter().filter(|it| it.needs.has("responses")).count()
    };
    // These requests are those of another client.
    assert_eq!([count(requests()), count(Default::default())], [4, 0]);
}

#[test]
fn search_of_a_library_spends_most_clusters_on_its_responses() {
    let directory = tempfile::tempdir().unwrap();
    let jobs = explore(&library(directory.path(), "register"), 10, |_| false);
    let on_store = jobs.iter().filter(|job| job.scenarios[0].family != Family::Commit).count();
    assert!((1..5).contains(&on_store), "{on_store}");
    assert_eq!(jobs[0].purpose, Purpose::Explore(Family::Commit));
}

#[test]
fn report_names_the_rare_requests_that_no_scenario_aims_at() {
    let rare_requests = ["HELLO", "POST"].map(String::from).into();
    let state = State { requests: requests(), rare_requests, ..State::default() };
    let line = gaps::rare_requests(&state).unwrap();
    assert!(line.ends_with("a rare request: HELLO"), "{line}");
}
