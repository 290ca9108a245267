//! How clients and faults use the `leader` of a system file.

use std::collections::BTreeSet;

use serde_json::Value;
use test_support::{Place, check, installed};

const SYSTEM: &str = r#"
node: { program: python3, arguments: ["{{ here }}/primary.py", "{{ node.name }}"] }
ready: { tcp: { port: 8000 } }
hooks:
  promote: { command: [cp, n2.leads, "{{ node.name }}.leads"] }
  succeed: { command: [mv, n2.leads, "{{ node.name }}.leads"] }
clients:
  register:
    read:
      http: { url: "http://{{ node.address }}:8000/{{ key }}" }
      ok: status == 200
      value: text | int if text else none
    write:
      http: { method: PUT, url: "http://{{ node.address }}:8000/{{ key }}", text: "{{ value }}" }
      ok: status == 200
      fail: status == 403
"#;
const PROBE: &str = "leader: { leads: text == 'yes', \
    http: { url: 'http://{{ node.address }}:8000/{{ node.name }}.leads' } }";

/// Three nodes, of which n2 leads. A read on another node is stale.
fn cluster(keys: &str) -> Option<Place> {
    let place = installed("python3").then(Place::new)?;
    place.file("primary.py", include_str!("../programs/primary.py"));
    place.file("system.yaml", &format!("{SYSTEM}{keys}"));
    place.file("n2.leads", "yes");
    Some(place)
}

fn workload(routing: &str, mix: &str, faults: &str) -> String {
    format!(
        "system: {{ file: system.yaml, nodes: 3 }}\nduration: 4s\nfaults: {faults}\n\
         clients: {{ count: 3, rate: 40/s, routing: {routing}, timeout: 20s }}\n\
         workload: {{ kind: register, keys: 1, mix: {{ {mix} }} }}\n"
    )
}

/// Runs a workload that passes. Returns the nodes that got writes, with `-` for none.
fn written(place: &Place, workload: &str) -> String {
    place.run(workload, 0, &[]);
    let history = place.history();
    let lines = history.lines().take_while(|line| !line.contains("final-reads"));
    let lines = lines.map(|line| serde_json::from_str::<Value>(line).unwrap());
    let writes = lines.filter(|line| line["f"] == "write");
    let nodes = writes.map(|line| line["node"].as_str().unwrap_or("-").to_string());
    Vec::from_iter(BTreeSet::from_iter(nodes)).join(" ")
}

#[test]
fn operations_fail_unsent_until_a_killed_leader_has_a_successor() {
    let Some(place) = cluster(PROBE) else { return };
    let faults = "[{ at: 500ms, for: 2s, all_of: [kill: { node: leader }] }, \
        { at: 2s, for: 1ms, all_of: [hook: { name: succeed, node: n3 }] }]";
    assert_eq!(written(&place, &workload("leader", "read: 1, write: 1", faults)), "- n2 n3");
    assert!(place.history().contains("not sent: no node is the leader"));
}

#[test]
fn clients_stay_with_a_deposed_leader_that_serves_them() {
    let Some(place) = cluster(PROBE) else { return };
    let faults = "[{ at: 2s, for: 1ms, all_of: [hook: { name: promote, node: n3 }] }]";
    assert_eq!(written(&place, &workload("leader", "read: 1, write: 1", faults)), "n2");
}

#[test]
fn clients_stay_with_the_node_that_logged_its_leadership_last() {
    let Some(place) = cluster("leader: { log: promoted }") else { return };
    let faults = "[{ at: 1s, for: 1s, all_of: [kill: { node: leader }] }]";
    assert_eq!(written(&place, &workload("leader", "read: 1, write: 1", faults)), "n2");
}

#[test]
fn slow_command_finds_the_leader_for_writes_and_faults_while_another_hangs() {
    let probe = "leader: { leads: exit == 0, timeout: 1m, command: [sh, -c, \
        'sleep 0.4; while test -e k0 -a $0 = n1 -a ! -e n3.leads; do sleep 0.2; done; \
        test -e $0.leads', '{{ node.name }}'] }";
    let Some(place) = cluster(probe) else { return };
    let faults = "[{ at: 1s, sequence: [{ for: 200ms, all_of: [pause: { node: leader }] }, \
        { for: 1ms, all_of: [hook: { name: promote, node: n3 }] }] }]";
    let workload = workload("near", "write: 1", faults).replace("4s", "6s");
    assert_eq!(written(&place, &workload), "n2");
}

#[test]
fn sharded_cluster_has_several_leaders_and_replicas_that_refuse() {
    let Some(place) = cluster(&format!("{PROBE}\nsharded: true")) else { return };
    place.file("n3.leads", "yes");
    let faults = "[{ at: 1s, for: 300ms, all_of: [pause: { node: followers }] }, \
        { at: 2s, for: 300ms, all_of: [pause: { node: leader }] }]";
    place.run(&workload("pinned", "write: 1", faults), 0, &["no other node ever took over"]);
    for part in [r#""f":"leaders","value":["n2","n3"]"#, r#""pause n1""#, "pause leader n"] {
        assert!(place.history().contains(part), "{part}");
    }
    let incident = &place.json("verdict.json")["incidents"][1];
    assert!(incident["leader_before"].is_null(), "no leader changed: {incident}");
    assert_eq!(written(&place, &workload("leader", "write: 1", "none")), "n2 n3");
}

#[test]
fn sharded_cluster_cannot_have_keys_that_assume_one_group() {
    let keys = "sharded: true\nleader: { log: 'term (.*)' }\nlinks: { read: etcd-raft }\n\
        digest: { command: [echo], value: output }";
    let Some(place) = cluster(keys) else { return };
    let words = ["use a request", "omit the term", "omit `digest`", "omit `read`"];
    check(&place, &["validate", "system.yaml"], 2, &words);
}

#[test]
fn violation_names_the_node_that_served() {
    let place = Place::new();
    let history = r#"{"process":0,"type":"invoke","f":"write","value":1,"node":"n1"}
        {"process":0,"type":"ok","f":"write","value":1,"node":"n1"}
        {"process":1,"type":"invoke","f":"read","value":null,"node":"n1"}
        {"process":1,"type":"ok","f":"read","value":2,"node":"n5"}"#;
    place.file("history.jsonl", history);
    check(&place, &["check", "history.jsonl", "--model", "register"], 1, &["n5"]);
}

#[test]
fn leader_that_returns_after_a_kill_is_recorded_again() {
    let hook = "  resign: { command: [mv, n1.leads, n1.led] }\n  promote:";
    let Some(place) = cluster(PROBE) else { return };
    place.file("system.yaml", &place.read("system.yaml").replace("  promote:", hook));
    let faults = "[{ at: 500ms, for: 1s, all_of: [kill: { node: n2 }] }, \
        { at: 700ms, for: 1ms, all_of: [hook: { name: promote, node: n1 }] }, \
        { at: 3s, for: 1ms, all_of: [hook: { name: resign, node: n1 }] }]";
    place.file("w.yaml", &workload("leader", "write: 1", faults));
    place.output(&["run", "w.yaml"]);
    let history = place.history();
    let lines = history.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let leaders = lines.filter(|line| line["f"] == "leader").map(|line| line["node"].clone());
    assert_eq!(Vec::from_iter(leaders), ["n2", "n1", "n2"], "{history}");
}

#[test]
fn hook_that_may_have_run_is_reported_and_scheduled_for_a_replay() {
    let hooks = "  slow: { command: [sleep, '600'] }\n  \
        partial: { command: [test, '{{ node.name }}', '!=', n2] }\n  promote:";
    for (hook, is_possible) in
        [("slow, node: n1", true), ("partial, node: all", true), ("partial, node: n2", false)]
    {
        let Some(place) = cluster(PROBE) else { return };
        place.file("system.yaml", &place.read("system.yaml").replace("  promote:", hooks));
        let faults = format!("[{{ at: 500ms, for: 1ms, all_of: [hook: {{ name: {hook} }}] }}]");
        place.file("w.yaml", &workload("leader", "read: 1, write: 1", &faults));
        let output = check(&place, &["run", "w.yaml", "--full"], 3, &[]);
        assert_eq!(output.contains("outcome unknown"), is_possible, "{output}");
        assert_eq!(output.contains("not applied"), !is_possible, "{output}");
        assert_eq!(output.contains("WITHOUT EFFECT"), !is_possible, "{output}");
        assert_eq!(place.read("runs/latest/schedule.jsonl").contains("hook"), is_possible);
    }
}
