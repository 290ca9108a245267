use checker_base::fixtures::{history, noise};

use super::*;

fn host(noises: &[(u64, String)], bound: Option<u64>) -> Host {
    let lines: Vec<_> = noises.iter().map(|(time, line)| (*time, line.as_str())).collect();
    Host::of(&history(&lines), bound)
}

const SECOND: u64 = 1_000_000_000;

#[test]
fn stall_costs_as_long_as_a_thread_waited() {
    let noises = [noise(0, 3, 2), noise(1, 80, 2), noise(2, 3, 90), noise(3, 3, 1_500)];
    let lost = |bound, second| {
        host(&noises, bound).slow(second * SECOND, (second + 1) * SECOND) / 1_000_000
    };
    assert_eq!([0, 1, 2, 3].map(|second| lost(Some(75_000_000), second)), [0, 80, 90, 1_000]);
    assert_eq!([lost(Some(85_000_000), 1), lost(None, 3)], [0, 0]);
    let is_exempt =
        |limit| host(&noises, Some(75_000_000)).exemption(0, 4 * SECOND, limit).is_some();
    assert!(is_exempt(2_830_000_000) && !is_exempt(2_829_999_999));
}

#[test]
fn busy_nodes_lose_only_the_cpu_time_that_other_programs_took() {
    let lost = |ran: f64, others: f64| {
        let nodes = json!({ "ran": ran, "waited": 3.0 - ran });
        let second = json!({ "waited": 0.0, "longest": 0.7, "nodes": nodes, "others": others });
        host(&waits([second]), Some(75_000_000)).slow(0, SECOND) / 1_000_000
    };
    assert_eq!([lost(1.0, 0.0), lost(0.5, 0.5), lost(0.3, 0.7)], [0, 500, 900]);
}

/// The lines of a host with these `processors` in each second.
fn waits(cpus: impl IntoIterator<Item = Value>) -> Vec<(u64, String)> {
    let line = |(cpus, second)| {
        let (time, line) = noise(second, 3, 2);
        (time, line.replacen('{', &format!(r#"{{"processors":{cpus},"#), 1))
    };
    cpus.into_iter().zip(0..).map(line).collect()
}

/// A host on which the harness was idle, and a node waited for these fractions of each second.
fn overloaded(longest: &[f64]) -> Host {
    let cpus = longest.iter().map(|wait| json!({ "waited": 0.0, "longest": wait }));
    host(&waits(cpus), Some(75_000_000))
}

/// The seconds that are slow.
fn slow_seconds(host: &Host) -> Vec<u64> {
    let second = 1_000_000_000;
    (0..20).filter(|at| host.slow(at * second, (at + 1) * second) > 0).collect()
}

#[test]
fn second_in_which_a_node_mostly_waited_for_a_cpu_is_slow() {
    assert_eq!(slow_seconds(&overloaded(&[0.9, 0.2, 0.6, 0.5, 1.0, 0.1])), [0, 2, 4]);
}

#[test]
fn older_history_is_slow_where_the_harness_waited() {
    let slow = |waited: &[f64]| {
        let cpus = waited.iter().map(|wait| json!({ "waited": wait }));
        slow_seconds(&host(&waits(cpus), Some(75_000_000)))
    };
    assert_eq!(slow(&[0.1, 0.6, 0.9, 0.9, 0.2, 0.1]), [1, 2, 3]);
}

#[test]
fn second_in_which_the_nodes_waited_far_longer_than_they_ran_is_slow() {
    let seconds = [(0.02, 0.9), (0.1, 0.9), (0.0001, 0.01)].map(|(ran, waited)| {
        json!({ "waited": 0.0, "longest": 0.2, "nodes": { "ran": ran, "waited": waited } })
    });
    assert_eq!(slow_seconds(&host(&waits(seconds), Some(75_000_000))), [0]);
}

#[test]
fn wait_of_several_seconds_makes_each_of_them_slow_once() {
    let host = overloaded(&[0.0, 0.0, 0.9, 0.0, 4.0, 0.0]);
    assert_eq!(slow_seconds(&host), [1, 2, 3, 4]);
    assert_eq!(host.slow(0, u64::MAX), 4_000_000_000);
}
