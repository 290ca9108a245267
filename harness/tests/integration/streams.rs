//! Streams with transactions, consumer groups and several sends in flight.

use test_support::{Place, check, has_namespaces, installed};

/// The nodes only say that they lead: n1 leads k0, and n2 leads k1.
const SYSTEM: &str = r#"
with: { defect: none }
node: { program: sh, arguments: [-c, "echo leads k{{ node.number - 1 }}; exec sleep 600"] }
ready: { log: leads }
setup: [command: [test, "{{ keys | join(',') }}", =, "k0,k1"]]
leader: none
key_leader: { log: 'leads (?<key>k\d+)' }
clients:
  stream:
    stdio:
      program: python3
      arguments: [-S, "{{ here }}/topics.py", "{{ here }}/{{ run }}.db", "{{ with.defect }}"]
      all_nodes: true
"#;

/// The rule waits for operations, so that a busy machine gets as many as an idle one.
const WORKLOAD: &str = "
system: { file: system.yaml, nodes: 2 }
clients: { count: 2, rate: 300/s, timeout: 20s }
workload: { kind: stream, keys: 2, WORK }
duration: 2m
faults:
  - after: recovery
    sequence: [{ on: { operations: 150 }, for: 100ms, all_of: [kill: { node: leader of k1 }] }]
";

fn place(work: &str) -> Option<Place> {
    let place = (installed("python3") && has_namespaces()).then(Place::new)?;
    place.file("topics.py", include_str!("../programs/topics.py"));
    place.file("system.yaml", SYSTEM);
    place.file("w.yaml", &WORKLOAD.replace("WORK", work));
    Some(place)
}

fn run(work: &str, setting: &str, code: i32, expected: &[&str]) {
    let Some(place) = place(work) else { return };
    check(&place, &["run", "w.yaml", "--seed=1", "--full", "--set", setting], code, expected);
}

#[test]
fn correct_log_passes_with_every_operation() {
    let work = "mix: { send: 9, poll: 9, txn: 9, assign: 2, subscribe: 2, crash: 1 }, \
                in_flight: 4, aborts: 30%, delivery: exactly-once";
    let limits = "expect={ latency_max: { txn: { p90: 1m } }, availability: 99% }";
    run(work, limits, 0, &["kill n2", "subscribe", "crash", "txn: p50"]);
}

#[test]
fn each_defect_of_a_log_fails() {
    for (defect, work, expected) in [
        ("ignores-abort", "mix: { txn: 1 }", "aborted read"),
        ("reorders", "in_flight: 4", "One producer had both in flight"),
        ("forgets-offsets", "mix: { txn: 9, subscribe: 1 }, delivery: exactly-once", "twice"),
        (
            "commits-ahead",
            "mix: { txn: 9, subscribe: 1 }, delivery: exactly-once",
            "never consumed",
        ),
        ("commits-ahead", "mix: { send: 9, poll: 4, subscribe: 1 }, commits: true", "too high"),
    ] {
        run(work, &format!("system.with.defect={defect}"), 1, &[expected]);
    }
}

#[test]
fn retries_without_idempotence_may_reorder_sends_in_flight() {
    run("in_flight: 4, delivery: at-least-once", "system.with.defect=reorders", 0, &[]);
}

#[test]
fn group_that_stops_getting_entries_does_not_pass() {
    let work = "mix: { send: 9, poll: 9, subscribe: 1, assign: 1 }";
    run(work, "system.with.defect=hangs", 3, &["no consumer got an entry"]);
}

#[test]
fn limits_on_latency_and_recovery_reach_their_checks() {
    let Some(place) = place("") else { return };
    let limits = "--set=expect={ latency_max: { write: { p90: 1ms } }, recovery_max: 1ms }";
    let expected = ["quantile over its limit", "slow recovery"];
    check(&place, &["simulate", "quickstart", "--seed=1", "--full", limits], 1, &expected);
}

#[test]
fn what_cannot_work_is_refused() {
    for (work, setting, expected) in [
        ("mix: { txn: 1 }", "system={ kind: redis, nodes: 2 }", "`all_nodes: true`"),
        ("in_flight: 2", "system={ kind: raft, nodes: 2 }", "needs a client adapter"),
        ("", "system={ kind: raft, nodes: 2 }", "needs `key_leader`"),
        ("", "workload.keys=1", "there is no key k1"),
        ("", "workload.aborts=5%", "needs `txn` in `mix`"),
        ("mix: { txn: 1, subscribe: 1 }", "workload.commits=true", "remove `commits`"),
        ("", "expect={ latency_max: { sned: { max: 1s } } }", "did you mean `send`?"),
    ] {
        run(work, setting, 2, &[expected]);
    }
}
