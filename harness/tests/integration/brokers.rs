//! Message brokers: runs against one that is correct, or has a bug.

use test_support::{Place, check, has_namespaces, installed, repository};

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
    let short = ["--set", "expect={redelivers_within: 2s, drains_within: 2001ms}"];
    let words = ["the drain timed out after 2001ms, before k", "`drains_within` in `expect`"];
    check(&place, &[&run[..], &publishes, &short].concat(), 3, &words);
}

const JOB_STORE: &str = r#"
with: { worker: naive }
node: { program: python3, arguments: ["{{ here }}/store.py"] }
ready: { tcp: { port: 8000 } }
leader: none
clients:
  broker: { stdio: { program: python3, arguments: ["{{ here }}/worker.py", "{{ with.worker }}"] } }
"#;
const LOST_FETCHES: &str = "
system: { file: system.yaml, nodes: 1 }
clients: { count: 4, rate: 20/s, timeout: 10s }
workload: { kind: broker, keys: 1, mix: { publish: 2, receive: 1 } }
duration: 3s
faults: [{ at: 1s, for: 1500ms, all_of: [responses: { request: '^POST /fetch' }] }]
expect: { redelivers_within: 4s }
";

#[test]
fn job_that_a_live_worker_has_fetched_and_never_seen_is_stuck() {
    if !(installed("python3") && has_namespaces()) {
        return;
    }
    let place = Place::new();
    place.file("store.py", include_str!("../programs/job_store.py"));
    place.file("worker.py", include_str!("../programs/job_worker.py"));
    place.file("system.yaml", JOB_STORE);
    place.file("fetches.yaml", LOST_FETCHES);
    let run = ["run", "fetches.yaml", "--seed", "1"];
    check(&place, &run, 1, &["FAIL  delivery", "was stuck with a live consumer"]);
    let without_limit = [&run[..], &["--set", "expect={}"]].concat();
    check(&place, &without_limit, 3, &["UNKNOWN  delivery", "expect.redelivers_within"]);
    let careful = ["--set", "system.with.worker=careful"];
    check(&place, &[&run[..], &careful].concat(), 0, &["PASS"]);
}

const PARTITIONED_BROKER: &str = r#"
with: { server: correct }
node: { program: python3, arguments: ["{{ here }}/broker.py", "{{ with.server }}"] }
ready: { tcp: { port: 8000 } }
leader: none
clients:
  broker:
    publish:
      http: { method: POST, url: "http://{{ node.address }}:8000/publish", json: "{{ value }}" }
      ok: status == 200
    receive:
      http: { method: POST, url: "http://{{ node.address }}:8000/receive", json: {} }
      ok: status == 200
      value: body
    ack:
      http: { method: POST, url: "http://{{ node.address }}:8000/ack", json: "{{ delivery }}" }
      ok: status == 200
"#;
const ONE_QUEUE: &str = "
system: { file: system.yaml, nodes: 1 }
clients: { count: 4, rate: 60/s, timeout: 10s }
workload: { kind: broker, keys: 1, delivery: exactly-once }
duration: 4s
expect: { redelivers_within: 2s }
";

#[test]
fn messages_behind_a_forgotten_one_are_not_stuck_and_conceal_none_that_is() {
    if !(installed("python3") && has_namespaces()) {
        return;
    }
    let place = Place::new();
    place.file("broker.py", include_str!("../programs/partitioned_broker.py"));
    place.file("system.yaml", PARTITIONED_BROKER);
    place.file("queue.yaml", ONE_QUEUE);
    let run = ["run", "queue.yaml", "--seed", "1"];
    check(&place, &run, 0, &["PASS"]);
    let hiding = ["--set", "system.with.server=hiding"];
    check(&place, &[&run[..], &hiding].concat(), 1, &["was stuck with a live consumer"]);
}
