//! What the system file, `--set` and the machine change about a search.

use std::collections::BTreeMap;
use std::path::Path;

use checker::analysis::Judgement;
use checker::report::CheckReport;
use faultline_spec::yaml::Setting;
use serde_json::json;

use super::catalog::{explore, jobs};
use super::{subject, timing};
use crate::runner::Variant;
use crate::search::job::Job;
use crate::search::observing::sightings::sightings;
use crate::search::reporting::gaps::gaps;
use crate::search::scenarios::catalog::scenarios;
use crate::search::state::State;
use crate::search::subject::Subject;

/// Returns a single server with a register, whose system file ends with these lines.
fn server(lines: &str) -> Subject {
    let place = tempfile::tempdir().unwrap();
    let text = "name: one
node: { program: sleep }
ready: { tcp: { port: 80 } }
clients:
  register:
    read: { exec: [cat], ok: 'true', value: output }
    write: { exec: [cat], ok: 'true' }
";
    let file = place.path().join("system.yaml");
    std::fs::write(&file, format!("{text}{lines}")).unwrap();
    subject(file.to_str().unwrap())
}

fn with_setting(name: &str, setting: &str) -> Subject {
    let settings = [Setting::parse(setting).unwrap()];
    Subject::load(Path::new(name), &settings, Variant::default(), BTreeMap::new()).unwrap()
}

#[test]
fn faults_that_the_machine_lacks_and_values_that_the_user_sets_are_not_chosen() {
    let settings = ["system.version=3.5.1", "system.nodes=5"].map(|it| Setting::parse(it).unwrap());
    let unavailable = BTreeMap::from([("power_loss".to_string(), "no FUSE".to_string())]);
    let subject =
        Subject::load(Path::new("etcd"), &settings, Variant::default(), unavailable).unwrap();
    for Job { workload, .. } in explore(&subject, 20, |_| false) {
        assert!(!workload.to_string().contains("power_loss"), "{workload}");
        assert_eq!(
            [&workload["system"]["version"], &workload["system"]["nodes"]],
            [&json!("3.5.1"), &json!(5)]
        );
    }
}

#[test]
fn version_whose_program_is_missing_is_omitted_and_named() {
    let text = "name: one
with: { program: sleep }
versions: { here: { program: cat }, gone: { program: no-such-program } }
node: { program: '{{ with.program }}' }
ready: { tcp: { port: 80 } }
search: { upgrades: [here, gone] }
clients: { register: { redis: { port: 80 } } }
";
    let place = tempfile::tempdir().unwrap();
    let file = place.path().join("system.yaml");
    std::fs::write(&file, text).unwrap();
    let subject = subject(file.to_str().unwrap());

    let all = explore(&subject, 40, |_| false);
    let uses = |version| all.iter().any(|job| job.workload["system"].to_string().contains(version));
    assert_eq!([r#""here""#, r#""gone""#].map(uses), [true, false]);
    assert!(gaps(&subject).iter().any(|gap| gap.starts_with("`gone` is omitted")));
}

#[test]
fn servers_that_know_no_peers_are_not_searched_as_a_cluster() {
    let sizes = |name| Vec::from_iter(subject(name).sizes.iter().map(|(nodes, _)| *nodes));
    assert_eq!([sizes("postgres"), sizes("zookeeper")], [vec![1], vec![3, 5]]);
}

#[test]
fn comment_does_not_turn_a_server_into_a_cluster() {
    assert_eq!(server("leader: none # unlike n1 of {{ peers }}").sizes[0].0, 1);
}

#[test]
fn power_is_lost_even_if_disk_faults_are_skipped() {
    let kinds = |subject: &Subject| {
        let all = scenarios(subject, &timing(), None, &Default::default());
        let has = |wanted| all.iter().any(|it| it.needs.kinds().any(|kind| kind == wanted));
        ["power_loss", "disk"].map(has)
    };
    assert_eq!(kinds(&server("search: { skip: [disk] }")), [true, false]);
    assert_eq!(kinds(&server("")), [true, true]);
}

#[test]
fn keys_of_the_system_file_are_kept() {
    let jobs = explore(&server("search: { workloads: { register: { keys: 1 } } }"), 30, |_| false);
    assert!(jobs.iter().all(|job| job.workload["workload"]["keys"] == 1));
}

#[test]
fn limit_for_brokers_leaves_the_other_clients_alone() {
    let limited = with_setting("nats", "expect.redelivers_within=2m");
    assert_eq!(limited.clients.len(), subject("nats").clients.len());
    let jobs = explore(&limited, 30, |_| false);
    let broker = jobs.iter().find(|job| job.workload["workload"]["kind"] == "broker").unwrap();
    assert_eq!(broker.workload["expect"]["redelivers_within"], "2m");
}

#[test]
fn only_a_progress_limit_of_the_search_is_a_guess() {
    let is_guess = |subject: &Subject| {
        let checks = vec![CheckReport::invalid("progress", "stalled", Vec::new())];
        let run = Judgement::of_checks(checks);
        sightings(
            &jobs(subject, &State::default()).baseline(),
            &run,
            &checker::history::Recorder::new().history(),
            &[],
        )[0]
        .is_timeout
    };
    assert!(is_guess(&subject("raft")));
    assert!(!is_guess(&with_setting("raft", "expect.progress.within=5s")));
}

#[test]
fn commands_of_the_system_file_are_a_client_with_their_own_timeout() {
    let subject = server("commands: { on: n1, drivers: [[cat]], eventually: [[cat]] }");
    let jobs = explore(&subject, 30, |_| false);
    let job = jobs.iter().find(|job| job.workload["workload"]["kind"] == "commands").unwrap();
    assert!(job.workload["clients"]["timeout"].is_null());
    assert_eq!(subject.sizes[0].0, 1);
}

#[test]
fn timeout_of_the_system_file_replaces_the_measured_one_unless_the_user_sets_it() {
    let timeouts = |subject: &Subject| {
        let setup = subject.default_setup();
        let with_faults = subject.with_rules(&setup, vec![], &timing(), timing().t(9.0), 0);
        [subject.without_faults(&setup), with_faults].map(|mut it| it["clients"]["timeout"].take())
    };
    assert_eq!(timeouts(&server("")), ["5s", "1s"]);
    assert_eq!(timeouts(&server("search: { timeout: 20s }")), ["20s", "20s"]);
    assert_eq!(timeouts(&with_setting("seaweedfs", "clients.timeout=2s")), ["2s", "2s"]);
}

#[test]
fn client_that_waits_for_its_long_timeout_is_no_outage() {
    let limits = |subject: Subject| {
        [subject.usual_wait(&timing()), subject.recovery(&timing())].map(|it| it.as_secs())
    };
    assert_eq!(limits(server("search: { timeout: 1s }")), limits(server("")));
    assert_eq!(limits(server("search: { timeout: 45s }")), [90, 180]);
    assert_eq!(limits(with_setting("etcd", "clients.timeout=45s")), [90, 180]);
}
