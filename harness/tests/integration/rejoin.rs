//! A gate waits until a node is really back, and knows whether it has hit the leader.

use test_support::{Place, check, has_namespaces, installed};

const SYSTEM: &str = r#"
with: { lag: 4 }
node:
  program: python3
  arguments: [-S, "{{ here }}/server.py", "{{ node.address }}", "{{ node.name }}", "{{ with.lag }}"]
  working_directory: "{{ node.data }}"
ready: { tcp: { port: 8000 } }
clients:
  register:
    read: { http: { url: "http://{{ node.address }}:8000/{{ key }}" }, ok: status == 200, value: text | int if text else none }
    write: { http: { method: PUT, url: "http://{{ node.address }}:8000/{{ key }}", text: "{{ value }}" }, ok: status == 200 }
"#;
const REJOINED: &str = r#"rejoined: { http: { url: "http://{{ node.address }}:8000/health" } }"#;
const RESTART: &str =
    "{ name: restart, promise: It returns., faults: [{ after: recovery, for: 1s, kill: n2 }] }";
const RUN: [&str; 4] = ["run", "gate.yaml", "--short", "--retries=2"];

fn gate(keys: &str, guarantees: &str) -> Option<Place> {
    let place = (installed("python3") && has_namespaces()).then(Place::new)?;
    place.file("server.py", include_str!("../programs/slow_replica.py"));
    place.file("system.yaml", &format!("{SYSTEM}{keys}\n"));
    let gate = format!(
        "system: {{ file: system.yaml, nodes: 3 }}
clients: {{ count: 3, rate: 30/s, timeout: 5s }}
workload: {{ kind: register, keys: 3, mix: {{ read: 1, write: 1 }} }}
guarantees: [{guarantees}]
expect: {{ progress: 20s, recovers_within: 20s }}"
    );
    place.file("gate.yaml", &gate);
    Some(place)
}

#[test]
fn disk_fault_waits_until_its_targets_write() {
    let Some(place) = gate("leader: none", "survives-slow-disk") else { return };
    let restart = "--set=faults=[{ after: recovery, for: 1s, kill: n2 }]";
    check(&place, &[&RUN[..], &[restart]].concat(), 0, &[]);
}

#[test]
fn gate_reports_how_long_a_node_took_to_rejoin_and_fails_if_it_does_not() {
    let Some(place) = gate(REJOINED, RESTART) else { return };
    check(&place, &RUN, 0, &["all nodes back after"]);
    let lines = place.read("runs/latest/guarantees/restart/history.jsonl");
    let line = lines.lines().rfind(|line| line.contains(r#""f":"rejoined""#)).unwrap();
    let line: serde_json::Value = serde_json::from_str(line).unwrap();
    assert!(line["value"]["waited_ns"].as_u64() > Some(2_000_000_000), "{line}");

    let never =
        [&RUN[..], &["--set=system.with.lag=999", "--set=expect.recovers_within=8s"]].concat();
    check(&place, &never, 1, &["n2 did not rejoin in time", "503"]);
}

#[test]
fn clients_wait_for_a_cluster_that_passes_the_probe() {
    let probe = REJOINED.replace("} }", "}, when: status == 418 }");
    let Some(place) = gate(&probe, RESTART) else { return };
    let system = place.read("system.yaml").replace("\nready: {", "\nready: { within: 8s,");
    place.file("system.yaml", &system);
    check(&place, &RUN[..3], 4, &["n1 did not pass `rejoined` within 8s", "200"]);
}

#[test]
fn guarantee_about_a_leader_cannot_pass_unless_the_file_says_which_node_leads() {
    let slow = "{ name: slow, promise: It works., faults: \
                [{ after: recovery, for: 1s, pause: leader }] }";
    let Some(place) = gate("", slow) else { return };
    check(&place, &RUN, 3, &["slow cannot pass", "`leader: none`"]);
}

#[test]
fn pause_during_slow_syncs_gives_no_thread_an_error() {
    let rule = "{ after: recovery, sequence: [{ inject: [disk: { node: n1, on: fsync, delay: 2s }] }, \
                { wait: 200ms }, { for: 300ms, pause: n1 }] }";
    let own = format!("{{ name: own, promise: It works., faults: [{rule}, {rule}, {rule}] }}");
    let Some(place) = gate("leader: none", &own) else { return };
    place.file("server.py", include_str!("../programs/syncing_threads.py"));
    check(&place, &[&RUN[..], &["--set=system.nodes=1"]].concat(), 0, &[]);
}
