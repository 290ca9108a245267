//! Message brokers: runs against one that is correct, or has a bug.

use crate::installed::installed;
use crate::support::{Place, check, repository};

/// Runs a workload of the toy broker on a correct server under faults, and on one with a bug.
fn run_workload(workload: &str, mistake: &str, words: &str) {
    if !installed("python3") {
        return;
    }
    let place = Place::new();
    let workload = repository(&format!("workloads/systems/toy-broker/{workload}"));
    let run = ["run", &workload, "--seed", "1"];
    check(&place, &run, 0, &["PASS  every check holds"]);
    let mistake = format!("system.with.mistake={mistake}");
    let set = ["--set", &mistake, "--set", "faults=none"];
    check(&place, &[&run[..], &set].concat(), 1, &["FAIL  delivery", words]);
}

#[test]
fn broker_fails_if_it_forgets_what_no_consumer_acknowledged() {
    run_workload("at-least-once.yaml", "forgetful", "was not delivered again");
}

#[test]
fn broker_fails_if_it_repeats_what_was_acknowledged() {
    run_workload("exactly-once.yaml", "repeating", "was delivered again after its ack");
}

#[test]
fn drain_that_was_too_short_names_the_limit() {
    if !installed("python3") {
        return;
    }
    let place = Place::new();
    let workload = repository("workloads/systems/toy-broker/at-least-once.yaml");
    let run = ["run", &workload, "--seed", "1", "--set", "faults=none"];
    let publishes =
        ["--set", "workload.mix={publish: 20, receive: 1}", "--set", "clients.rate=900/s"];
    let short = ["--set", "expect={redelivers_within: 2s, drains_within: 2100ms}"];
    let words = ["the drain timed out after 2100ms, before k0", "`drains_within` in `expect`"];
    check(&place, &[&run[..], &publishes, &short].concat(), 3, &words);
}
