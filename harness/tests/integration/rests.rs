//! Steps with `rest`, in which clients send nothing.

use test_support::{Place, check, has_namespaces, installed};

const SYSTEM: &str = r#"
node:
  program: python3
  arguments: [-S, "{{ here }}/server.py", "{{ node.address }}", "{{ node.data }}"]
ready: { tcp: { port: 8000 } }
leader: none
clients:
  set-full:
    read: { http: { method: POST, url: "URL" }, ok: status == 200, value: body.result }
    add: { http: { method: POST, url: "URL/{{ value }}" }, ok: status == 200 }
"#;

#[test]
fn server_that_loses_data_when_it_is_idle_fails_only_with_a_rest() {
    if !(installed("python3") && has_namespaces()) {
        return;
    }
    let place = Place::new();
    place.file("server.py", include_str!("../programs/idle_merge.py"));
    place.file("system.yaml", &SYSTEM.replace("URL", "http://{{ node.address }}:8000/{{ key }}"));
    place.file(
        "rest.yaml",
        "system: { file: system.yaml, nodes: 1 }\nclients: { count: 2, rate: 20/s }\n\
         workload: { kind: set-full, keys: 1 }\nduration: 1m\n\
         faults: [{ after: recovery, sequence: [{ wait: 1s }, { rest: 7s }] }]\n",
    );
    check(&place, &["run", "rest.yaml"], 1, &["FAIL  set-full", "lost"]);
    check(&place, &["run", "rest.yaml", "--set", "faults=none", "--set", "duration=4s"], 0, &[]);
}

/// The first fault lies in a rest. The next rest begins in an election, and exceeds every limit.
#[test]
fn rest_is_no_outage_and_no_slow_recovery() {
    let place = Place::new();
    place.file(
        "rest.yaml",
        "
system: { kind: raft, nodes: 3 }
clients: { count: 3, rate: 50/s }
workload: { kind: register, keys: 3 }
duration: 50s
faults:
  - at: 3s
    sequence:
      - { rest: 4s, next: 2s }
      - { for: 1s, all_of: [kill: { node: follower }] }
      - { wait: 3s }
      - { for: 1s, next: 50ms, all_of: [kill: { node: leader }] }
      - { rest: 20s }
  - { at: 35s, sequence: [rest: 10s] }
expect: { progress: { within: 5s }, recovers_within: 5s, recovery_max: 5s, recovers_to: 50% }
",
    );
    let run = ["simulate", "rest.yaml", "--seed", "1"];
    check(&place, &run, 0, &["PASS  every check holds"]);
}

#[test]
fn outage_before_a_rest_does_not_count_as_one_of_a_healthy_majority() {
    let place = Place::new();
    place.file(
        "rest.yaml",
        "
system: { kind: raft, nodes: 3 }
clients: { count: 3, rate: 50/s }
workload: { kind: register, keys: 3 }
duration: 45s
faults:
  - at: 3s
    sequence: [{ for: 15s, all_of: [kill: { node: majority }] }, { rest: 15s }]
",
    );
    let run = ["simulate", "rest.yaml", "--seed", "1"];
    check(&place, &run, 0, &["PASS  every check holds"]);
}
