//! Messages between the nodes of etcd and Consul: faults target them, and rules of Raft check them.

use serde_json::Value;
use test_support::scheduler::concurrently;
use test_support::{Place, check, installed};

/// Runs three nodes of a built-in system, and expects that the fault had its effect and broke no
/// guarantee. Returns the history.
fn affected(kind: &str, rule: &str) -> String {
    let place = Place::new();
    let text = format!(
        "system: {{ kind: {kind}, nodes: 3 }}\nclients: {{ count: 3, rate: 60/s, timeout: 1s }}\n\
         workload: {{ kind: register, keys: 3, mix: {{ read: 1, write: 1 }} }}\nduration: 15s\n\
         faults:\n  - {rule}\n"
    );
    place.file("messages.yaml", &text);
    check(&place, &["run", "messages.yaml", "--seed", "1"], 0, &["every check holds"]);
    place.history()
}

#[test]
fn entries_between_members_of_etcd_are_held() {
    if !installed("etcd") {
        return;
    }
    let rule = "{ at: 1s, for: 3s, all_of: [messages: { type: append_entries, hold: true }] }";
    let history = affected("etcd", rule);
    let end = history.lines().find(|line| line.contains("stop-messages")).unwrap();
    assert!(end.contains(r#""touched":{"append_entries":"#) && end.contains(r#""held":"#), "{end}");
}

#[test]
fn fault_waits_for_the_request_for_votes_of_a_consul_server() {
    if !installed("consul") {
        return;
    }
    let rule = "{ at: 1s, for: 2s, all_of: [kill: { node: leader }] }\n  \
                - { on: { message: { type: request_vote } }, for: 7s, all_of: [messages: { \
                type: append_reply, delay: 100ms }] }";
    let history = affected("consul", rule);
    let end = history.lines().find(|line| line.contains("stop-messages")).unwrap();
    assert!(end.contains(r#""touched":{"append_reply":"#), "{end}");
}

/// Returns a directory with a workload for etcd, whose members have a proxy at their peer ports.
fn etcd_behind_proxies() -> Place {
    let place = Place::new();
    place.file("proxy.py", include_str!("../programs/etcd_proxy.py"));
    let sidecar = "\nnode:\n  sidecars: { proxy: { program: python3, arguments: \
                   ['{{ here }}/proxy.py', '{{ node.address }}', '{{ with.mistake }}'] } }\n";
    let listens = "--listen-peer-urls=http://{{ node.address }}:";
    let system = include_str!("../../../workloads/systems/etcd/system.yaml")
        .replace(&format!("{listens}2380"), &format!("{listens}2381"))
        .replace("\nwith:\n", "\nwith:\n  mistake: none\n")
        .replace("\nnode:\n", sidecar);
    place.file("system.yaml", &system);
    let workload = "system: { file: system.yaml, nodes: 3 }\nduration: 1s\nfaults: none\n\
                    clients: { count: 2, rate: 50/s, timeout: 5s }\n\
                    workload: { kind: register, keys: 1, mix: { write: 1 } }\n\
                    checks: [election-quorum, vote-once, term-monotone, commit-quorum]\n";
    place.file("proxied.yaml", workload);
    place
}

/// Returns what the latest run says of a check, each time that it names it.
fn verdicts(place: &Place, name: &str) -> Vec<Value> {
    let verdict = place.json("verdict.json");
    let named = verdict["checks"].as_array().unwrap().iter().filter(|check| check["name"] == name);
    named.map(|check| check["verdict"].clone()).collect()
}

#[test]
fn each_rule_that_a_proxy_makes_etcd_break_is_found() {
    if !installed("etcd") || !installed("python3") {
        return;
    }
    let place = etcd_behind_proxies();
    let run = ["run", "proxied.yaml", "--seed", "1"];
    check(&place, &run, 0, &[]);
    // A rule that the workload names is not left out if no message concerns it.
    for file in std::fs::read_dir(place.path().join("runs/latest/wire")).unwrap() {
        let path = file.unwrap().path();
        let printed = std::fs::read_to_string(&path).unwrap();
        std::fs::write(path, printed.split_inclusive('\n').next().unwrap()).unwrap();
    }
    let words = ["UNKNOWN  election-quorum", "the result is unknown (observed on the wire)"];
    check(&place, &["check", "runs/latest"], 3, &words);

    let cases = [
        ("second-leader", "election-quorum"),
        ("second-vote", "vote-once"),
        ("other-entry", "log-matching"),
        ("early-commit", "commit-quorum"),
        ("old-term", "term-monotone"),
    ];
    concurrently(cases, |(mistake, rule)| {
        let place = etcd_behind_proxies();
        let mistake = format!("system.with.mistake={mistake}");
        check(&place, &[&run[..], &["--set", &mistake]].concat(), 1, &[]);
        assert_eq!(verdicts(&place, rule), ["invalid"], "{mistake}");
    });
}
