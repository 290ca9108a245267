//! Members that join and leave while they run, and what counts as evidence for that.

use test_support::{Place, check, installed};

const SYSTEM: &str = include_str!("../../../workloads/systems/etcd/system.yaml");
const RUN: [&str; 5] = ["run", "workload.yaml", "--seed", "1", "--full"];

/// Returns a directory with a workload for three members of etcd and a spare. Its system file is
/// the built-in one, with one text replaced by another.
fn etcd([old, new]: [&str; 2], faults: &[&str]) -> Option<Place> {
    if !installed("etcd") {
        return None;
    }
    let place = Place::new();
    // Its other clients need files beside it.
    let (registers, _) = SYSTEM.split_once("  set-full:").unwrap();
    place.file("system.yaml", &registers.replace("[rw-register]", "[]").replace(old, new));
    let rules = faults.iter().map(|fault| format!("{{ after: recovery, for: 1s, {fault} }}"));
    let workload = format!(
        "system: {{ file: system.yaml, nodes: 4, members: 3 }}
clients: {{ count: 4, rate: 50/s, routing: pinned }}
workload: {{ kind: register, keys: 3, mix: {{ read: 1, write: 1 }} }}
duration: 10m
faults: [{}]
",
        Vec::from_iter(rules).join(", ")
    );
    place.file("workload.yaml", &workload);
    Some(place)
}

#[test]
fn spare_joins_and_gets_clients_and_a_member_that_exits_after_leaving_is_no_crash() {
    let faults = ["members: { add: any spare }", "members: { remove: n1 }", "kill: all"];
    let Some(place) = etcd(["", ""], &faults) else { return };
    let words = ["kill n2, n3, n4", "3 members agree on voters n2 n3 n4", "expected 1 exit of n1"];
    check(&place, &RUN, 0, &words);
    let history = place.read("runs/latest/history.jsonl");
    let is_served_by_n4 = |line: &str| line.contains(r#""ok""#) && line.contains(r#""node":"n4""#);
    assert!(history.lines().any(is_served_by_n4));
}

#[test]
fn removal_that_the_list_does_not_show_has_no_effect_and_empties_no_disk() {
    let system = ["member/remove", "member/list"];
    let Some(place) = etcd(system, &["members: { demote: n2 }"]) else { return };
    check(&place, &RUN, 3, &["accepted `remove` of n2, but `list` has voters n1 n2 n3"]);
    assert!(!place.path().join("runs/latest/data/n2.wiped-1").exists());
}

#[test]
fn member_that_still_lists_a_removed_node_is_a_violation() {
    let system = ["    voter: >-\n", "    voter: >-\n      node.name ~ member.name == 'n3n1' or\n"];
    let faults = ["members: { add: n4 }", "members: { remove: n1 }"];
    let Some(place) = etcd(system, &faults) else { return };
    check(&place, &RUN, 1, &["FAIL  members-agree", "n3 lists voters n1 n2 n3 n4."]);
}

#[test]
fn doctor_refuses_an_addition_that_adds_nothing() {
    let Some(place) = etcd(["member/add", "member/list"], &[]) else { return };
    check(&place, &["doctor", "system.yaml"], 3, &["`members` did not work", "not added again"]);
}

#[test]
fn new_gate_grows_the_cluster_and_shrinks_it_again() {
    let place = Place::new();
    check(&place, &["new", "gate.yaml", "--system", "raft"], 0, &[]);
    let only = "--only=survives-member-changes";
    check(&place, &["simulate", "gate.yaml", "--seed=1", "--full", only], 0, &["3 members agree"]);
}
