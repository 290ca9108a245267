//! What a search spends its time on.

use serde_json::{Value, json};

use super::catalog::jobs;
use super::{record, subject, timing, workload};
use crate::search::Archive;
use crate::search::Summary;
use crate::search::choosing::confirming::before_exploring;
use crate::search::choosing::order::Chooser;
use crate::search::choosing::settings;
use crate::search::job::Jobs;
use crate::search::needs::Needs;
use crate::search::reporting::verdict::no_failover;
use crate::search::scenarios::catalog::scenarios;
use crate::search::scenarios::scenario::{Family, Scenario, Writer};
use crate::search::state::State;
use crate::search::state::record::{Line, Played, Purpose, Record};
use crate::search::state::stalls::Stall;
use crate::search::subject::Subject;
use crate::search::timing::{MissedFailover, Timing};

const EXPLORE: Purpose = Purpose::Explore(Family::Return);

fn line(record: Record) -> Line {
    Line::Run(Box::new(record))
}

fn without_storms(subject: &Subject) -> impl Iterator<Item = Scenario> {
    let all = scenarios(subject, &timing(), None, &Default::default());
    all.into_iter().filter(|it| !it.family.is_storm())
}

#[test]
fn only_a_run_that_decides_a_finding_gets_more_than_an_eighth() {
    let subject = subject("etcd");
    let confirms = |fingerprint: &str, fault: &str, took: f64| {
        let mut state = State { timing: timing(), ..State::default() };
        let kill = workload(&[&["kill"]]);
        state.add(&line(record(EXPLORE, &kill, &["lost write"])));
        let seen = record(EXPLORE, &workload(&[&[fault]]), &[fingerprint]);
        state.add(&line(Record { took: 1_500.0 - took, ended: 1_500.0, ..seen }));
        let other = Record { took: took / 10.0, ..record(Purpose::Confirm, &Value::Null, &[]) };
        (0..10).for_each(|_| state.add(&line(other.clone())));
        before_exploring(&jobs(&subject, &state)).is_some()
    };
    let outage = Stall::Outage.fingerprint();
    assert_eq!([350.0, 450.0].map(|took| confirms(outage, "pause", took)), [true, false]);
    assert!(!confirms("stale read", "pause", 250.0));
}

#[test]
fn slow_system_gets_fewer_registers_to_read_at_the_end() {
    let subject = subject("etcd");
    let most = |rate| {
        let timing = Timing { rate, ..timing() };
        let setup = subject.default_setup();
        let of = |seed| subject.with_rules(&setup, vec![json!({})], &timing, timing.t(9.0), seed);
        (0..9).filter_map(|seed| of(seed)["workload"]["keys"].as_u64()).max()
    };
    assert_eq!([6.0, 60.0, 600.0].map(most), [5, 10, 40].map(Some));
}

#[test]
fn failover_after_a_partition_bounds_the_other_measurements() {
    let subject = subject("etcd");
    let mut state = State { timing: timing(), ..State::default() };
    state.timing.failover.remove("kill");
    state.spent.entry(Purpose::Files).or_default().runs = 2;
    assert_eq!(jobs(&subject, &state).learning().unwrap().scenarios[0].steps[2]["within"], "10s");
}

#[test]
fn repeats_on_a_slow_host_are_accounted() {
    let place = tempfile::tempdir().unwrap();
    let mut archive = Archive::open(place.path(), false).unwrap();
    archive.append(&line(Record { discarded: 7.0, ..record(EXPLORE, &Value::Null, &[]) })).unwrap();
    assert_eq!(Summary::of(&archive, &Default::default()).time["repeats on a slow host"], 7.0);
}

#[test]
fn clients_send_more_where_followers_refuse() {
    let subject = subject("etcd");
    let timing = Timing { writes: Some(200.0), accepting: Some(0.25), ..timing() };
    let step = json!({ "on": { "file": { "on": "fsync", "files": "*" } }, "kill": "n1" });
    let crash_point = Needs::of_steps([&step]);
    let rate = |routing: &str| {
        let setup = subject.default_setup().with("clients.routing", routing);
        subject.load_of(&setup, &timing, 0, &crash_point)["rate"].take()
    };
    assert_eq!(["leader", "pinned"].map(rate), ["80/s", "200/s"]);
}

#[test]
fn files_are_observed_first_and_one_failover_decides_whether_others_are_measured() {
    let subject = subject("etcd");
    let learning = |after_kill: Option<Option<f64>>| {
        let mut state = State { timing: timing(), ..State::default() };
        state.timing.failover = after_kill.map(|it| ("kill".into(), it)).into_iter().collect();
        let mut started = Vec::new();
        while let Some(job) =
            (Jobs { running: started.iter().collect(), ..jobs(&subject, &state) }).learning()
        {
            started.push(job);
        }
        Vec::from_iter(started.iter().map(|job| job.purpose.label())).join(" ")
    };
    assert_eq!(learning(None), "files failover");
    assert_eq!(learning(Some(Some(1.0))), "files failover failover");
    assert_eq!(learning(Some(None)), "files");
}

#[test]
fn phases_that_a_stalled_run_did_not_reach_are_observed_by_another() {
    let subject = subject("etcd");
    let mut state = State { timing: timing(), ..State::default() };
    let scenarios = vec![Played { name: "recovery".into(), seconds: 9.0, ..Played::default() }];
    state.add(&line(Record { scenarios, ..record(Purpose::Files, &Value::Null, &[]) }));
    let again = jobs(&subject, &state).learning().unwrap();
    let phases = Vec::from_iter(again.scenarios.iter().map(|it| it.name.as_str()));
    assert_eq!(phases, ["catch-up", "an election", "hook defragment"]);
}

#[test]
fn client_programs_are_never_a_crowd() {
    let subject = subject("etcd");
    let timing = Timing { writes: Some(10.0), accepting: Some(0.3), ..timing() };
    let most = |client: &str| {
        let setup = subject.default_setup().with("client", client);
        let count =
            |seed| subject.load_of(&setup, &timing, seed, &Needs::default())["count"].take();
        (0..30).filter_map(|seed| count(seed).as_u64()).max()
    };
    assert_eq!(["stream", "register"].map(most), [Some(6), Some(30)]);
}

#[test]
fn scenario_and_setting_that_only_repeat_a_reproduced_finding_are_avoided() {
    let subject = subject("etcd");
    let mut state = State { timing: timing(), ..State::default() };
    let partition = workload(&[&["partition"]]);
    for (purpose, fingerprints) in [(EXPLORE, &["crash"][..]), (Purpose::Confirm, &["crash"])] {
        state.add(&line(record(purpose, &partition, fingerprints)));
    }
    for (pre_vote, fingerprints) in [(true, &["crash"][..]), (false, &[])] {
        let setup = subject.default_setup().with("system.with.pre_vote", pre_vote);
        state.add(&line(Record { setup, ..record(EXPLORE, &partition, fingerprints) }));
    }

    let mut all = scenarios(&subject, &timing(), None, &Default::default());
    all.retain(|it| it.family == Family::CatchUp);
    let catalog = Vec::from_iter(all.into_iter().zip(0..));
    for seed in 0..5 {
        let jobs = Jobs { seed, ..jobs(&subject, &state) };
        let chooser = Chooser { jobs: &jobs, catalog: &catalog };
        let chosen = chooser.choose().unwrap();
        assert!(chosen.iter().all(|it| it.family == Family::CatchUp && !it.needs.has("partition")));
        assert_eq!(settings::choose(&jobs, &chosen).0["system.with.pre_vote"], false);
    }
}

#[test]
fn failover_that_failed_after_only_one_fault_is_measured_again() {
    let subject = subject("etcd");
    let mut state = State { timing: timing(), ..State::default() };
    let mut run = record(Purpose::Failover, &Value::Null, &[]);
    run.timing.failover = [("pause".into(), None)].into();
    state.spent.entry(Purpose::Files).or_default().runs = 2;
    for next in [Some(Purpose::Failover), None] {
        state.add(&line(run.clone()));
        assert!(jobs(&subject, &state).knows_timing());
        assert_eq!(jobs(&subject, &state).learning().map(|job| job.purpose), next);
    }
}

#[test]
fn first_failover_is_measured_after_the_first_scenario_however_long_the_files_took() {
    let subject = subject("etcd");
    let mut state = State { timing: timing(), ..State::default() };
    state.timing.failover.clear();
    let turns = [(Purpose::Files, 60.0), (EXPLORE, 5.0)].map(|(purpose, took)| {
        state.add(&line(Record { took, ..record(purpose, &Value::Null, &[]) }));
        jobs(&subject, &state).is_turn_to_learn()
    });
    assert_eq!(turns, [false, true]);
    assert_eq!(jobs(&subject, &state).learning().unwrap().purpose, Purpose::Failover);
}

#[test]
fn learning_gets_a_third_of_the_time() {
    let subject = subject("etcd");
    let mut state = State { timing: timing(), ..State::default() };
    let turns = [Purpose::Failover, EXPLORE, EXPLORE].map(|purpose| {
        state.add(&line(record(purpose, &Value::Null, &[])));
        jobs(&subject, &state).is_turn_to_learn()
    });
    assert_eq!(turns, [false, false, true]);
}

#[test]
fn new_leader_without_a_write_is_a_failover_time_and_no_warning() {
    let mut state = State::default();
    let mut run = record(Purpose::Failover, &Value::Null, &[]);
    run.timing.failover = [("pause".into(), None)].into();
    run.timing.missed =
        [("pause".into(), MissedFailover { waited: 60.0, election: Some(3.0) })].into();
    state.add(&line(run));
    let learned = state.timing.to_string();
    assert!(learned.ends_with("a new leader in 3.0 s but no write within 60 s after pause"));
    assert_eq!((state.timing.t(1.0).as_secs(), no_failover(&state)), (3, None));
}

#[test]
fn last_cluster_ends_its_faults_before_the_search_ends_and_is_still_valid() {
    let subject = subject("etcd");
    let state = State { timing: timing(), ..State::default() };
    let duration = |left| {
        let returns = without_storms(&subject).take(9).collect();
        let jobs = Jobs { left, ..jobs(&subject, &state) };
        let workload = jobs.of_scenarios(EXPLORE, subject.default_setup(), returns).workload;
        subject.validate(&workload).unwrap().duration.as_secs()
    };
    assert_eq!(duration(25.0), 22);
    assert!(duration(0.0) < 22);
}

#[test]
fn slow_start_stretches_only_the_waits_for_a_restart() {
    let subject = subject("etcd");
    let waits = |start| {
        let timing = Timing { start, rate: 400.0, ..Timing::default() };
        let writer = Writer::all(&subject, &timing)[0];
        let routed = subject.default_setup().with("clients.routing", "leader");
        let load = subject.load_of(&routed, &timing, 0, &Needs::default());
        let others = json!([writer.wait(2.0), writer.fall_behind("leader", "kill"), load]);
        (subject.wait_limit(&timing).as_secs(), others)
    };
    assert_eq!((waits(2.0).0, waits(16.0).0), (10, 48));
    assert_eq!(waits(2.0).1, waits(16.0).1);
}

#[test]
fn cluster_with_long_final_checks_gets_more_scenarios() {
    let subject = subject("etcd");
    let returns = without_storms(&subject).take(40);
    let catalog = Vec::from_iter(returns.zip(0..));
    let count = |final_checks: f64| {
        let mut state = State { timing: timing(), ..State::default() };
        let scenarios = vec![Played { seconds: 6.0, ..Played::default() }];
        let run = record(Purpose::Explore(Family::Disk), &Value::Null, &[]);
        state.add(&line(Record { took: 6.0 + final_checks, scenarios, ..run }));
        let jobs = jobs(&subject, &state);
        Chooser { jobs: &jobs, catalog: &catalog }.choose().unwrap().len()
    };
    assert!(count(50.0) >= 2 * count(1.0));
}

#[test]
fn scenarios_that_wait_for_a_failover_that_was_not_seen_are_postponed() {
    let mut timing = timing();
    timing.failover.insert("partition".into(), None);
    let all = scenarios(&subject("etcd"), &timing, None, &Default::default());
    for family in [Family::CatchUp, Family::Rest] {
        let rank = |start: &str| {
            all.iter().find(|it| it.family == family && it.name.starts_with(start)).unwrap().rank
        };
        assert!(rank("partition leader") > rank("partition follower"), "{family:?}");
        assert!(rank("partition leader") > rank("kill leader"), "{family:?}");
    }
}

#[test]
fn no_repetition_starts_while_they_have_more_than_a_quarter_of_the_clusters() {
    let subject = subject("etcd");
    let mut state = State { timing: timing(), ..State::default() };
    let seen = record(EXPLORE, &workload(&[&["kill"]]), &["lost write"]);
    state.add(&line(Record { took: 1_000.0, ..seen }));
    let idle = jobs(&subject, &state);
    let repeating = idle.of_workload(Purpose::Confirm, Value::Null);
    let exploring = idle.of_workload(EXPLORE, Value::Null);
    let starts = |others: usize| {
        let running = [vec![&repeating], vec![&exploring; others]].concat();
        before_exploring(&Jobs { running, ..jobs(&subject, &state) }).is_some()
    };
    assert_eq!([0, 2, 3].map(starts), [false, false, true]);
}

#[test]
fn repetition_ends_after_a_violation_unless_it_repeats_a_stall() {
    let subject = subject("etcd");
    let ends_early = |fingerprint: &str| {
        let mut state = State { timing: timing(), ..State::default() };
        let seen = record(EXPLORE, &workload(&[&["kill"]]), &[fingerprint]);
        state.add(&line(Record { took: 1_000.0, ..seen }));
        let jobs = jobs(&subject, &state);
        jobs.may_end_early(&before_exploring(&jobs).unwrap())
    };
    assert_eq!(["lost write", Stall::Outage.fingerprint()].map(ends_early), [true, false]);
}
