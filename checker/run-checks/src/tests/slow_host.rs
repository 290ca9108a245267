//! What a slow host exempts in the fraction of successes.

use checker_base::fixtures::{history, noise};
use checker_base::options::Options;
use checker_base::verdict::Verdict;

use crate::availability;

#[test]
fn few_early_failures_do_not_count_for_more_because_the_clients_starved_later() {
    let verdict = |late: u64, failures: usize| {
        let noises = [noise(0, 3, 2), noise(1, late, 2), noise(2, late, 2)];
        let ends = [vec!["0 fail read null unsupported"; failures], vec!["0 ok read 1"; 10]];
        let lines = ends.concat().into_iter().flat_map(|end| ["0 invoke read", end]);
        let noises = noises.iter().map(|(time, line)| (*time, line.as_str()));
        let lines: Vec<_> = (0..).zip(lines).chain(noises).collect();
        let slow_host = Some(75_000_000);
        let success_share_min = Some(0.9);
        let mut options = Options::default();
        options.slow_host = slow_host;
        options.success_share_min = success_share_min;
        availability::check(&history(&lines), &options).verdict
    };
    let verdicts = [verdict(3, 2), verdict(900, 2), verdict(900, 10)];
    assert_eq!(verdicts, [Verdict::Invalid, Verdict::Unknown, Verdict::Invalid]);
}

#[test]
fn timeout_just_after_slow_time_is_exempt() {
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
        let slow_host = Some(75_000_000);
        let success_share_min = Some(1.0);
        let mut options = Options::default();
        options.slow_host = slow_host;
        options.success_share_min = success_share_min;
        availability::check(&history(&lines), &options).verdict
    };
    assert_eq!([verdict(1_200), verdict(2_200)], [Verdict::Unknown, Verdict::Invalid]);
}

#[test]
fn slow_host_exempts_timeouts_in_the_fraction_of_successes_and_no_refusal() {
    let verdict = |late: u64, completion: &str| {
        let (end, noise) = noise(0, late, 2);
        let lines = ["0 invoke read", "0 ok read 1", "0 invoke read", completion];
        let mut lines: Vec<_> = (0..).zip(lines).collect();
        lines.push((end, &noise));
        let slow_host = Some(75_000_000);
        let success_share_min = Some(1.0);
        let mut options = Options::default();
        options.slow_host = slow_host;
        options.success_share_min = success_share_min;
        availability::check(&history(&lines), &options).verdict
    };
    assert_eq!(verdict(80, "0 info read"), Verdict::Unknown);
    assert_eq!(verdict(3, "0 info read"), Verdict::Invalid);
    assert_eq!(verdict(80, "0 fail read null unsupported"), Verdict::Invalid);
}

#[test]
fn fraction_of_successes_that_is_met_exactly_but_for_a_timeout_is_unknown() {
    let ends = [["0 ok read 1"; 8].as_slice(), &["0 fail read null unsupported", "0 info read"]];
    let (end, noise) = noise(0, 80, 2);
    let lines = ends.concat().into_iter().flat_map(|end| ["0 invoke read", end]);
    let lines: Vec<_> = (0..).zip(lines).chain([(end, noise.as_str())]).collect();
    let slow_host = Some(75_000_000);
    let success_share_min = Some(0.9);
    let mut options = Options::default();
    options.slow_host = slow_host;
    options.success_share_min = success_share_min;
    assert_eq!(availability::check(&history(&lines), &options).verdict, Verdict::Unknown);
}
