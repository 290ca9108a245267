//! Objects that a file describes: runs against a server that is correct, or has a bug.

use test_support::{Place, check, installed, repository};

/// Runs the workload of an object on a correct server under faults, and on one that lets two
/// requests act on the same old state.
fn run_workload(object: &str) {
    if !installed("python3") {
        return;
    }
    let place = Place::new();
    let workload = repository(&format!("workloads/systems/toy-objects/{object}.yaml"));
    let run = ["run", &workload, "--seed", "1"];
    check(&place, &run, 0, &["PASS  every check holds"]);
    let hasty = ["--set", "system.with.mistake=hasty", "--set", "faults=none"];
    check(&place, &[&run[..], &hasty].concat(), 1, &["FAIL  linearizable", "just before: "]);
}

#[test]
fn account_is_overdrawn_only_by_the_bug() {
    run_workload("account");
}

#[test]
fn job_is_taken_twice_only_by_the_bug() {
    run_workload("priority-queue");
}

#[test]
fn revision_is_replaced_twice_only_by_the_bug() {
    run_workload("versioned-key");
}

#[test]
fn limit_is_exceeded_only_by_the_bug() {
    run_workload("rate-limiter");
}

#[test]
fn seat_is_reserved_twice_only_by_the_bug() {
    run_workload("seat");
}

#[test]
fn lease_has_two_holders_only_by_a_bug() {
    if !installed("python3") {
        return;
    }
    let place = Place::new();
    let workload = repository("workloads/systems/toy-objects/lease.yaml");
    let run = ["run", &workload, "--seed", "1"];
    check(&place, &run, 0, &["PASS  every check holds", "leases acquired"]);
    for mistake in ["early", "hasty"] {
        let mistaken = format!("system.with.mistake={mistake}");
        let run = [&run[..], &["--set", &mistaken, "--set", "faults=none"]].concat();
        check(&place, &run, 1, &["FAIL  lease", "two clients held the lease at"]);
    }
}

/// Two withdrawals of which the account can pay one.
const OVERDRAWN: &str = r#"{"index":0,"time":1,"process":0,"type":"invoke","f":"deposit","value":30}
{"index":1,"time":2,"process":0,"type":"ok","f":"deposit"}
{"index":2,"time":3,"process":0,"type":"invoke","f":"withdraw","value":20}
{"index":3,"time":4,"process":1,"type":"invoke","f":"withdraw","value":20}
{"index":4,"time":5,"process":0,"type":"ok","f":"withdraw"}
{"index":5,"time":6,"process":1,"type":"ok","f":"withdraw"}
"#;

#[test]
fn history_is_checked_by_a_file_and_the_verdict_has_a_proof() {
    let place = Place::new();
    place.file("history.jsonl", OVERDRAWN);
    let account = repository("workloads/objects/account.yaml");
    let arguments = ["check", "history.jsonl", "--model", &account];
    let words = ["FAIL  linearizable", "balance: 10", "`state.balance >= argument`"];
    check(&place, &[&arguments[..], &["--certificate", "proof.json"]].concat(), 1, &words);
    let words = ["proved: invalid", "assuming the object definition in the certificate"];
    check(&place, &["verify", "proof.json", "history.jsonl"], 0, &words);
    let refused = OVERDRAWN.replace(
        r#""process":1,"type":"ok","f":"withdraw""#,
        r#""process":1,"type":"fail","f":"withdraw","error":"mismatch""#,
    );
    place.file("history.jsonl", &refused);
    check(&place, &[&arguments[..], &["--certificate", "proof.json"]].concat(), 0, &[]);
    check(&place, &["verify", "proof.json", "history.jsonl"], 0, &["proved: valid"]);
    place.file("history.jsonl", &OVERDRAWN.replace("withdraw", "steal"));
    check(&place, &arguments, 2, &["line 3: the object file defines no operation `steal`"]);
}

#[test]
fn verification_ends_at_its_limits() {
    let place = Place::new();
    place.file("history.jsonl", OVERDRAWN);
    let account = repository("workloads/objects/account.yaml");
    check(
        &place,
        &["check", "history.jsonl", "--model", &account, "--certificate", "proof"],
        1,
        &[],
    );
    for (flag, limit) in [("--memory-limit", "1"), ("--time-limit", "0s")] {
        check(&place, &["verify", "proof", "history.jsonl", flag, limit], 3, &["unknown: ", flag]);
    }
}
