//! What a fault schedule comes to: how often rules fire, and when.

use test_support::{Place, check};

/// Five nodes, with these faults.
fn workload(duration: &str, faults: &str) -> String {
    format!(
        "system: {{ kind: raft, nodes: 5 }}\n\
         clients: {{ count: 6, rate: 50/s, routing: any, timeout: 2s }}\n\
         workload: {{ kind: register, keys: 4, mix: {{ read: 1, write: 1 }} }}\n\
         duration: {duration}\nfaults:\n{faults}\n"
    )
}

/// The lines of the fault injector with this `f`.
fn lines(place: &Place, f: &str) -> Vec<serde_json::Value> {
    let history = place.history();
    let lines = history.lines().map(|line| serde_json::from_str(line).unwrap());
    lines.filter(|line: &serde_json::Value| line["f"] == f).collect()
}

#[test]
fn rule_fires_on_events_that_came_while_its_own_fault_was_active() {
    let place = Place::new();
    // The next leader is elected while the last one is still down: that is the event.
    let faults = "  - { at: 300ms, for: 200ms, all_of: [kill: { node: leader }] }\n  \
                  - { on: { leader: elected }, times: 3, for: 1500ms, all_of: [kill: { node: leader }] }";
    // Only in a simulation do three elections fit into a given time.
    place.file("w.yaml", &workload("8s", faults));
    check(&place, &["simulate", "w.yaml", "--seed=1"], 0, &["fired 3 of 3 times"]);
}

#[test]
fn fault_that_a_rule_never_drew_is_noted_in_every_report() {
    let place = Place::new();
    let faults = "  - { at: 1s, for: 1s, one_of: [{ weight: 9999, kill: { node: n1 } }, pause: { node: n1 }] }";
    place.file("gate.yaml", &workload("5s", faults));
    let note = "rule 1 never injected `pause`";
    let simulate = ["simulate", "gate.yaml", "--seed", "1", "--short"];
    check(&place, &simulate, 0, &[note]);
    check(&place, &["check", "runs/latest", "--full"], 0, &[note, "`at 1s: kill` fired 1 of 1"]);
    check(&place, &["report", "runs/latest"], 0, &[]);
    for name in ["runs/latest/summary.md", "runs/latest/report.html"] {
        assert!(place.read(name).contains("rule 1 never injected"), "{name}");
    }
}

#[test]
fn missed_floor_of_a_rule_proves_nothing() {
    let place = Place::new();
    let rule = "  - { on: { leader: elected }, times: 3, for: 100ms, all_of: [kill: { node: n1 }] }\n  \
                - { at: 300ms, for: 200ms, all_of: [kill: { node: leader }] }\n";
    let faults = format!("{rule}expect: {{ faults: [50, 1] }}");
    place.file("w.yaml", &workload("3s", &faults));
    check(&place, &["simulate", "w.yaml", "--seed=1"], 3, &["expected at least 50"]);
}

#[test]
fn kill_is_injected_in_the_middle_of_a_membership_change() {
    let place = Place::new();
    // Without a majority the change cannot end before the nodes are back.
    let faults = "  - at: 500ms\n    sequence:\n      \
                  - { for: 2s, next: 100ms, all_of: [kill: { node: [n2, n3, n4] }] }\n      \
                  - { for: 100ms, next: 100ms, all_of: [members: { remove: n5 }] }\n      \
                  - { for: 300ms, all_of: [pause: { node: n1 }] }";
    let printed = place.run(&workload("6s", faults), 0, &[]);
    let time = |f: &str| lines(&place, f).last().unwrap()["time"].as_u64().unwrap();
    let changed = time("change-members");
    assert!(time("pause") < changed && time("resume") < changed, "{printed}");
}

#[test]
fn cut_between_followers_has_no_effect_and_cut_that_follows_the_leader_has() {
    let place = Place::new();
    // These runs end with their sequence, however late a busy host begins it.
    let transfer = "  - after: recovery\n    sequence:\n      \
                    - { for: 700ms, all_of: [transfer: { to: n1 }] }\n      - ";
    let vacuous = "{ for: 1s, all_of: [partition: { grudge: { n2: [n3] }, direction: both }] }";
    place.run(&workload("1m", &format!("{transfer}{vacuous}")), 3, &["keep-alives only"]);

    let follows = "{ inject: [partition: { isolate: leader, follow: true }] }\n      \
                   - { on: { leader: elected }, within: 30s }\n      - { wait: 500ms }";
    let printed = place.run(&workload("1m", &format!("{transfer}{follows}")), 0, &[]);
    assert!(!lines(&place, "move-fault").is_empty(), "{printed}");
}
