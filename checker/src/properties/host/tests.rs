use super::super::Options;
use super::*;
use crate::history::tests::history;
use crate::properties::runs::availability;

/// A `host-noise` line for one second: how late a thread woke and how long a sync took, in
/// milliseconds.
pub(in crate::properties) fn noise(second: u64, late: u64, sync: u64) -> (u64, String) {
    let spread = |ms: u64| json!({ "p50_ns": 0, "p99_ns": ms * 1_000_000, "max_ns": ms * 1_000_000, "samples": 9 });
    let (from, to) = (second * 1_000_000_000, (second + 1) * 1_000_000_000);
    let value = json!({ "from": from, "to": to, "phase": "heal", "scheduling": spread(late), "fsync": spread(sync) });
    (to, format!("nemesis info host-noise {value}"))
}

fn host(noises: &[(u64, String)], bound: Option<u64>) -> Host {
    let lines: Vec<_> = noises.iter().map(|(time, line)| (*time, line.as_str())).collect();
    Host::of(&history(&lines), bound)
}

const SECOND: u64 = 1_000_000_000;

#[test]
fn stall_stretches_a_deadline_and_only_a_standstill_stops_it() {
    let noises = [noise(0, 3, 2), noise(1, 80, 2), noise(2, 3, 90), noise(3, 3, 1_500)];
    let lost = |bound, second| {
        host(&noises, bound).slow(second * SECOND, (second + 1) * SECOND) / 1_000_000
    };
    assert_eq!([0, 1, 2, 3].map(|second| lost(Some(75_000_000), second)), [0, 900, 900, 1_000]);
    assert_eq!([lost(Some(85_000_000), 1), lost(None, 3)], [0, 0]);
    let is_excused = |limit| host(&noises, Some(75_000_000)).excuse(0, 4 * SECOND, limit).is_some();
    assert!(is_excused(1_200_000_000) && !is_excused(1_199_999_999));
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
fn waits(processors: impl IntoIterator<Item = Value>) -> Vec<(u64, String)> {
    let line = |(processors, second)| {
        let (time, line) = noise(second, 3, 2);
        (time, line.replacen('{', &format!(r#"{{"processors":{processors},"#), 1))
    };
    processors.into_iter().zip(0..).map(line).collect()
}

/// A host on which the harness was idle, and a node waited for these fractions of each second.
fn overloaded(longest: &[f64]) -> Host {
    let processors = longest.iter().map(|wait| json!({ "waited": 0.0, "longest": wait }));
    host(&waits(processors), Some(75_000_000))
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
        let processors = waited.iter().map(|wait| json!({ "waited": wait }));
        slow_seconds(&host(&waits(processors), Some(75_000_000)))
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
fn few_early_failures_do_not_count_for_more_because_the_clients_starved_later() {
    let verdict = |late: u64, failures: usize| {
        let noises = [noise(0, 3, 2), noise(1, late, 2), noise(2, late, 2)];
        let ends = [vec!["0 fail read null unsupported"; failures], vec!["0 ok read 1"; 10]];
        let lines = ends.concat().into_iter().flat_map(|end| ["0 invoke read", end]);
        let noises = noises.iter().map(|(time, line)| (*time, line.as_str()));
        let lines: Vec<_> = (0..).zip(lines).chain(noises).collect();
        let (slow_host, success_share_min) = (Some(75_000_000), Some(0.9));
        let options = Options { slow_host, success_share_min, ..Options::default() };
        availability::check(&history(&lines), &options).verdict
    };
    let verdicts = [verdict(3, 2), verdict(80, 2), verdict(80, 10)];
    assert_eq!(verdicts, [Verdict::Invalid, Verdict::Unknown, Verdict::Invalid]);
}

#[test]
fn timeout_just_after_slow_time_is_excused() {
    let verdict = |invoked_ms: u64| {
        let (end, noise) = noise(0, 80, 2);
        let at = invoked_ms * 1_000_000;
        let lines = [
            (0, "0 invoke read"),
            (1, "0 ok read 1"),
            (end, &noise),
            (at, "0 invoke read"),
            (at, "0 info read"),
        ];
        let (slow_host, success_share_min) = (Some(75_000_000), Some(1.0));
        let options = Options { slow_host, success_share_min, ..Options::default() };
        availability::check(&history(&lines), &options).verdict
    };
    assert_eq!([verdict(1_200), verdict(2_200)], [Verdict::Unknown, Verdict::Invalid]);
}

#[test]
fn wait_of_several_seconds_makes_each_of_them_slow_once() {
    let host = overloaded(&[0.0, 0.0, 0.9, 0.0, 4.0, 0.0]);
    assert_eq!(slow_seconds(&host), [1, 2, 3, 4]);
    assert_eq!(host.slow(0, u64::MAX), 4_000_000_000);
}

#[test]
fn slow_host_excuses_timeouts_in_the_share_of_successes_and_no_refusal() {
    let verdict = |late: u64, completion: &str| {
        let (end, noise) = noise(0, late, 2);
        let lines = ["0 invoke read", "0 ok read 1", "0 invoke read", completion];
        let mut lines: Vec<_> = (0..).zip(lines).collect();
        lines.push((end, &noise));
        let (slow_host, success_share_min) = (Some(75_000_000), Some(1.0));
        let options = Options { slow_host, success_share_min, ..Options::default() };
        availability::check(&history(&lines), &options).verdict
    };
    assert_eq!(verdict(80, "0 info read"), Verdict::Unknown);
    assert_eq!(verdict(3, "0 info read"), Verdict::Invalid);
    assert_eq!(verdict(80, "0 fail read null unsupported"), Verdict::Invalid);
}

#[test]
fn share_of_successes_that_is_met_exactly_but_for_a_timeout_is_unknown() {
    let ends = [["0 ok read 1"; 8].as_slice(), &["0 fail read null unsupported", "0 info read"]];
    let (end, noise) = noise(0, 80, 2);
    let lines = ends.concat().into_iter().flat_map(|end| ["0 invoke read", end]);
    let lines: Vec<_> = (0..).zip(lines).chain([(end, noise.as_str())]).collect();
    let (slow_host, success_share_min) = (Some(75_000_000), Some(0.9));
    let options = Options { slow_host, success_share_min, ..Options::default() };
    assert_eq!(availability::check(&history(&lines), &options).verdict, Verdict::Unknown);
}
