//! The programs in `workloads/maelstrom/`: they pass, and with their bugs they do not.

use std::process::Command;

use test_support::scheduler::concurrently;
use test_support::{Place, check, installed, repository};

/// Runs a program for six seconds, which must pass, and with the argument that enables a bug.
fn run_workload(program: &str, options: &str, mistake: &str, words: &str) {
    let fixed =
        ["maelstrom", "--time-limit", "6", "--rate", "100", "--seed", "1", "--bin", program];
    let sound: Vec<_> = fixed.into_iter().chain(options.split_whitespace()).collect();
    check(&Place::new(), &sound, 0, &["PASS  every check holds"]);
    check(&Place::new(), &[&sound[..], &["--", mistake]].concat(), 1, &[words]);
}

fn shipped(program: &str) -> String {
    repository(&format!("workloads/maelstrom/{program}"))
}

/// The counter only grows, because lost additions and subtractions could cancel each other.
const KILLS: &str = "-w g-counter --node-count 3 --nemesis kill --nemesis-interval 0.5";
/// An early kill leaves a slow host the time to start the node again.
const IDS: &str = "-w unique-ids --nemesis kill --nemesis-interval 0.5";
const ONE_LOG: &str = "-w kafka --node-count 2 --concurrency 2n --key-count 1 --latency 10";

#[test]
fn python_programs_pass_without_their_bugs() {
    if !installed("python3") {
        return;
    }
    let cases = [
        ("unique_ids", IDS, "--without-start", "duplicate identifier"),
        ("broadcast", "-w broadcast --nemesis partition", "--without-retries", "is lost on n"),
        ("counter", "-w g-counter --node-count 3 --latency 10", "--without-cas", "wrong sum"),
        // Each kill loses what the node has not sent to others yet.
        ("gossip_counter", KILLS, "--in-memory", "wrong sum"),
        ("kafka", ONE_LOG, "--without-cas", "FAIL  stream"),
    ];
    concurrently(cases, |(program, options, mistake, words)| {
        run_workload(&shipped(&format!("python/{program}.py")), options, mistake, words);
    });
}

#[test]
fn lock_and_transactions_that_overwrite_each_other_fail() {
    if !installed("python3") {
        return;
    }
    let cases = [
        ("mutex", "lin-mutex", "FAIL  linearizable"),
        ("list_append", "txn-list-append", "FAIL  strict-serializable"),
    ];
    concurrently(cases, |(program, workload, words)| {
        let options = format!("-w {workload} --node-count 2 --concurrency 2n --latency 10");
        run_workload(&shipped(&format!("python/{program}.py")), &options, "--without-cas", words);
    });
}

#[test]
fn raft_that_serves_reads_locally_fails() {
    if installed("python3") {
        let options = "-w lin-kv --node-count 3 --concurrency 2n --key-count 1 --latency 20";
        run_workload(&shipped("python/raft.py"), options, "--local-reads", "FAIL  linearizable");
    }
}

#[test]
fn javascript_programs_pass_without_their_bugs() {
    if !installed("node") {
        return;
    }
    let slow_links = "-w lin-kv --node-count 3 --concurrency 2n --latency 100";
    let cases = [
        ("broadcast", "-w broadcast", "--twice", "appears twice"),
        ("primary", slow_links, "--local-reads", "stale read"),
    ];
    concurrently(cases, |(program, options, bug, words)| {
        run_workload(&shipped(&format!("javascript/{program}.js")), options, bug, words);
    });
}

#[test]
fn rust_program_passes_without_its_bug() {
    let directory = Place::new();
    let program = directory.path().join("g_set");
    let mut rustc = Command::new("rustc");
    rustc.args(["--edition", "2024", "-o"]).arg(&program).arg(shipped("rust/g_set.rs"));
    assert!(rustc.status().unwrap().success());
    run_workload(program.to_str().unwrap(), "-w g-set --nemesis loss", "--once", "is lost on n");
}
