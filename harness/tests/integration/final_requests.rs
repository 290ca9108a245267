//! The requests with which a run asks for all that has worked before.

use test_support::{Place, check, has_namespaces, installed};

const SYSTEM: &str = r#"
node: { program: python3, arguments: [-S, "{{ here }}/server.py", "{{ node.data }}", DEFECT] }
ready: { tcp: { port: 8000 } }
leader: none
clients:
  register:
    read: { http: { POST/read/{{ key }}" }, RULES, value: body.result }
    write: { http: { POST/write/{{ key }}", json: "{{ value }}" }, RULES }
  set:
    read: { http: { POST/read/{{ key }}" }, RULES, value: "body.result or []" }
    add: { http: { POST/add/{{ key }}", json: "{{ value }}" }, RULES, value: body.result }
    contains: { http: { POST/has/{{ key }}", json: "{{ value }}" }, RULES, value: body.result }
  rw-register:
    txn: { http: { POST/txn/all", json: "{{ steps }}" }, RULES, value: body.result }
  ledger:
    each:
      { http: { POST/{{ operation }}/{{ key }}", json: "{{ argument }}" }, RULES, value: body.result }
"#;
const LEDGER: &str = "state: 0
operations: { record: { argument: unique, state: state + 1 }, count: { result: state } }";
const RESTART: &str = "{ at: 3s, for: 200ms, kill: n1 }";

/// Runs `programs/rare_keys.py`.
fn run(defect: &str, work: &str, faults: &str, code: i32, words: &[&str]) {
    if !installed("python3") || !has_namespaces() {
        return;
    }
    let place = Place::new();
    place.file("server.py", include_str!("../programs/rare_keys.py"));
    place.file("ledger.yaml", LEDGER);
    let system = SYSTEM
        .replace("POST", "method: POST, url: \"http://{{ node.address }}:8000")
        .replace("RULES", "ok: status == 200, fail: status == 503");
    place.file("system.yaml", &system.replace("DEFECT", defect));
    let workload = format!(
        "system: system.yaml\nclients: {{ count: 2, rate: 60/s }}\nworkload: {{ {work} }}\n\
         duration: 4s\nfaults: [{faults}]\nexpect: {{ recovers_within: 3s }}\n"
    );
    place.run(&workload, code, words);
}

#[test]
fn permanent_fault_does_not_hide_a_read_only_key() {
    let work = "kind: register, keys: 50, mix: { read: 1, write: 1 }";
    let faults =
        format!("{{ at: 1s, for: ever, packets: {{ from: clients, delay: 1ms }} }}, {RESTART}");
    run("read-only", work, &faults, 3, &["never served a write of k4"]);
}

#[test]
fn set_has_to_accept_a_new_element() {
    let work = "kind: set, keys: 50, mix: { add: 3, read: 1 }";
    run("read-only", work, RESTART, 1, &["never served an add of k4"]);
}

#[test]
fn scan_is_asked_for_although_reads_work() {
    let work = "kind: rw-register, keys: 8, mix: { r: 100, w: 100, scan: 5 }";
    run("scans", work, RESTART, 1, &["FAIL  recovery"]);
}

#[test]
fn unique_argument_is_not_sent_twice() {
    run("none", "object: ledger.yaml, keys: 3", RESTART, 0, &["final requests served"]);
}

#[test]
fn leader_is_asked_although_a_permanent_fault_touches_it() {
    let workload = "system: { kind: raft, nodes: 3 }
clients: { count: 2, rate: 30/s, routing: leader }
workload: { kind: register, keys: 2 }
duration: 2s
faults: [{ at: 1s, for: ever, packets: { from: leader, delay: 1ms } }]
expect: { recovers_within: 5s }";
    Place::new().run(workload, 0, &["final requests served"]);
}

#[test]
fn leader_is_asked_whichever_of_two_majorities_it_is_in() {
    let workload = "system: { kind: raft, nodes: 3 }
clients: { count: 2, rate: 30/s, routing: leader }
workload: { kind: register, keys: 2 }
duration: 2s
faults: [{ at: 1s, for: ever, partition: { grudge: { n2: [n3], n3: [n2] } } }]
expect: { recovers_within: 5s }";
    let place = Place::new();
    place.file("w.yaml", workload);
    check(&place, &["simulate", "w.yaml", "--seed=1", "--repeat=8"], 0, &[]);
}
