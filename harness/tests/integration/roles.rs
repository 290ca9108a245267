//! System files with roles: etcd behind its own TCP proxy.

use serde_json::{Value, json};
use test_support::{Place, check, installed, unwrapped};

/// The proxies come first, and do not start unless a member already listens.
const SYSTEM: &str = r#"
with: { serializable: false }
roles:
  gateway:
    votes: false
    after: [member]
    node:
      program: etcd
      initialize:
        - [bash, -c, "true < /dev/tcp/{{ roles.member[node.index].name }}/2379"]
      arguments:
        - gateway
        - start
        - "--listen-addr={{ node.address }}:8000"
        - "--endpoints={{ roles.member | map(attribute='name') | join(':2379,') }}:2379"
    ready: { http: { url: "http://{{ node.address }}:8000/version" }, when: status == 200 }
  member:
    names: [etcd1, db_2, etcd-0.local]
    serves: false
    node:
      program: etcd
      arguments:
        - "--name={{ node.name }}"
        - "--data-dir={{ node.data }}"
        - "--listen-peer-urls=http://{{ node.address }}:2380"
        - "--initial-advertise-peer-urls=http://{{ node.address }}:2380"
        - "--listen-client-urls=http://{{ node.address }}:2379"
        - "--advertise-client-urls=http://{{ node.address }}:2379"
        - >-
          --initial-cluster={% for each in roles.member %}{{ each.name }}=http://{{ each.address
          }}:2380,{% endfor %}
        - --pre-vote
    ready:
      http: { method: POST, url: "http://{{ node.address }}:2379/v3/maintenance/status", json: {} }
      when: status == 200 and body.leader is defined
      agree: body.leader
leader: { log: 'became leader at term (\d+)' }
digest:
  http: { url: "http://{{ node.address }}:2380/members/hashkv", json: { revision: 0 } }
  value: body.hash ~ " at revision " ~ body.header.revision
links: { read: etcd-raft }
clients:
  register:
    read:
      http:
        method: POST
        url: "http://{{ node.address }}:8000/v3/kv/range"
        json: { key: "{{ key | base64 }}", serializable: "{{ with.serializable }}" }
      ok: status == 200 and body.header is defined
      value: body.kvs[0].value | unbase64 | int if body.kvs is defined else none
      fail: status != 200
    write:
      http:
        method: POST
        url: "http://{{ node.address }}:8000/v3/kv/put"
        json: { key: "{{ key | base64 }}", value: "{{ value | base64 }}" }
      ok: status == 200 and body.header is defined
"#;

fn place() -> Option<Place> {
    let place = installed("etcd").then(Place::new)?;
    place.file("system.yaml", SYSTEM);
    Some(place)
}

fn lines(place: &Place) -> Vec<Value> {
    place.history().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
fn killing_all_proxies_leaves_a_majority_and_violates_no_availability_check() {
    let Some(place) = place() else { return };
    // Four of six nodes are down, and no client is served for longer than `progress` allows.
    let workload = "\
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 60/s, routing: any }
workload: { kind: register, keys: 2, mix: { read: 1, write: 1 } }
duration: 9s
budget: minority
faults:
  - { at: 4500ms, for: 4s, all_of: [kill: { node: all of gateway }, kill: { node: follower }] }
expect: { progress: { within: 3500ms }, recovers_within: 20s }
";
    let report = unwrapped(&place.run(workload, 0, &["progress", "state-digests"]));
    assert!(report.contains("3 digests of 3 nodes"), "{report}");
    let nodes = ["gateway-1", "gateway-2", "gateway-3", "etcd1", "db_2", "etcd-0.local"];
    assert_eq!(place.json("run.json")["nodes"], json!(nodes));
    let lines = lines(&place);
    assert!(lines.iter().all(|line| line["f"] != "withheld"));
    assert!(lines.iter().any(|line| line["value"]["down"].as_array().map(Vec::len) == Some(4)));
    let mut operations = lines.iter().filter(|line| line["process"].is_number());
    assert!(operations.all(|line| nodes[..3].contains(&line["node"].as_str().unwrap())));
    check(&place, &["check", "runs/latest"], 0, &["progress", "election-quorum"]);
}

#[test]
fn stale_reads_are_found_through_a_proxy() {
    let Some(place) = place() else { return };
    let workload = "\
system: { file: system.yaml, nodes: 1, with: { serializable: true } }
clients: { count: 9, rate: 150/s, timeout: 500ms }
workload: { kind: register, keys: 1, mix: { read: 3, write: 1 } }
duration: 3s
faults:
  - { at: 200ms, for: 2500ms, all_of: [partition: { isolate: follower }] }
";
    let report = unwrapped(&place.run(workload, 1, &["1 key not linearizable", "got ok for read"]));
    assert!(report.contains("on gateway-1"), "{report}");
}
