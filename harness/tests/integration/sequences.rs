//! Named targets, and faults at a file operation or a log line.

use test_support::{Place, check, installed, unwrapped};

/// A single server that keeps its counter in a file.
const STORE: &str = r#"
name: store
with: { mode: safe }
node:
  program: python3
  arguments: [-S, "{{ here }}/store.py", "{{ node.address }}", "{{ node.data }}", "{{ with.mode }}"]
ready: { tcp: { port: 8000 } }
leader: none
search: { workloads: { counter: { keys: 1 } } }
clients:
  counter:
    read: { http: { url: "http://{{ node.address }}:8000/" }, ok: status == 200, value: text | int }
    add: { http: { method: POST, url: "http://{{ node.address }}:8000/" }, ok: status == 200 }
"#;

pub(crate) fn store() -> Option<Place> {
    let place = installed("python3").then(Place::new)?;
    place.file("system.yaml", STORE);
    place.file("store.py", include_str!("store.py"));
    Some(place)
}

/// Restarts the store, and goes on with these steps.
fn after_restart(mode: &str, steps: &[&str]) -> String {
    let steps: String = steps.iter().map(|step| format!("      - {step}\n")).collect();
    format!(
        "system: {{ file: system.yaml, nodes: 1, with: {{ mode: {mode} }} }}\n\
         clients: {{ count: 2, rate: 50/s }}\nworkload: {{ kind: counter, keys: 1 }}\nduration: 1h\n\
         faults:\n  - after: recovery\n    sequence:\n      \
         - {{ name: {{ v: any }}, inject: [kill: {{ node: $v }}] }}\n      - {{ heal: $v }}\n{steps}"
    )
}

const AT_WRITE: &str = "{ on: { file: { node: $v, on: write, files: value } }, within: 8s, \
                        inject: [kill: { node: $v }] }";

#[test]
fn kill_at_a_held_write_finds_a_window_of_microseconds_and_so_does_its_replay() {
    let Some(place) = store() else { return };
    let lost = ["2 faults with effect, all healed", "FAIL  linearizable"];
    place.run(&after_restart("in-place", &[AT_WRITE]), 1, &lost);
    check(&place, &["replay", "runs/latest", "--trust"], 1, &["reproduced in 1 of 1 runs"]);
}

#[test]
fn kill_right_after_an_operation_comes_before_the_next_one() {
    let Some(place) = store() else { return };
    let after_write = AT_WRITE.replace("files: value", "files: value, after: true");
    place.run(&after_restart("in-place", &[&after_write]), 0, &["2 faults with effect"]);
}

#[test]
fn run_of_a_search_begins_no_rule_long_after_its_violation_and_still_reads_at_the_end() {
    let Some(place) = store() else { return };
    let later_rules = "  - { after: recovery, sequence: [{ for: 1s, pause: n1 }] }\n".repeat(100);
    place.file("workload.yaml", &(after_restart("in-place", &[AT_WRITE]) + &later_rules));
    check(&place, &["run", "workload.yaml", "--end-after-violation"], 1, &["FAIL  linearizable"]);
    let history = place.history();
    assert!(history.matches("rule-started").count() < 100 && history.contains("final-reads"));
}

#[test]
fn run_of_a_search_with_a_violation_does_not_wait_out_the_limit_for_recovery() {
    let Some(place) = store() else { return };
    // Its fourth start hangs, after the third has lost the counter.
    let hang = "print(file=open('starts', 'a'), flush=True)\n\
                os.path.getsize('starts') > 3 and threading.Event().wait()\nprint(\"recovering\"";
    place.file("store.py", &place.read("store.py").replace("print(\"recovering\"", hang));
    place.file("system.yaml", &STORE.replace("8000 } }", "8000 }, within: 1h }"));
    let steps =
        [AT_WRITE, "{ heal: $v }", "{ on: { served: { writes: 20 } } }", "{ kill: $v, for: 1ms }"];
    let limits = "expect: { recovers_within: 1h }\n";
    place.file("workload.yaml", &(after_restart("in-place", &steps) + limits));
    let words = ["FAIL  linearizable", "UNKNOWN  recovery", "did not use up its limits"];
    check(&place, &["run", "workload.yaml", "--end-after-violation"], 1, &words);
}

#[test]
fn step_does_not_wait_for_a_node_that_has_failed_to_start() {
    let Some(place) = store() else { return };
    let refusal = "import os, sys\nif os.listdir(sys.argv[2]): sys.exit(2)\n";
    place.file("store.py", &format!("{refusal}{}", place.read("store.py")));
    let steps = ["{ on: { ready: $v }, within: 50m }"];
    place.run(&after_restart("safe", &steps), 1, &["did not start again"]);
    assert!(place.history().contains("nothing will start it"));
}

#[test]
fn event_that_does_not_come_within_its_time_proves_nothing() {
    let Some(place) = store() else { return };
    let never = AT_WRITE.replace("8s", "1s");
    let text = unwrapped(&place.run(&after_restart("safe", &[&never]), 3, &[]));
    assert!(text.contains("waited 1s in vain for write of value on $v"), "{text}");
}

#[test]
fn stalled_run_ends_without_its_other_limits_and_is_no_violation() {
    let Some(place) = store() else { return };
    let hang = "os.path.exists('value') and threading.Event().wait()\nThreadingHTTPServer((";
    place.file("store.py", &place.read("store.py").replace("ThreadingHTTPServer((", hang));
    place.file("system.yaml", &STORE.replace("8000 } }", "8000 }, within: 1h }"));
    let limits = "expect: { recovers_within: 1h, stall_limit: 5s }\n";
    place.run(&(after_restart("safe", &[]) + limits), 3, &[]);
    assert!(place.read("runs/latest/history.jsonl").contains("did not serve within `stall_limit`"));
}

#[test]
fn held_operation_gets_the_error_of_a_fault_that_begins_meanwhile() {
    let Some(place) = store() else { return };
    let log = "{ on: { log: { pattern: '^recovering$' } }, within: 30s }";
    let fail = "{ on: { file: { node: $v, on: rename, nth: 3 } }, within: 30s, for: 200ms, \
                all_of: [disk: { node: $v, on: rename, error: EIO }] }";
    place.run(&after_restart("safe", &[log, fail]), 0, &["2 faults with effect"]);
    assert!(place.read("runs/latest/logs/n1.2.log").contains("Input/output error"));
}

#[test]
fn name_keeps_its_node_when_the_leader_changes() {
    let place = Place::new();
    let rule = "  - after: recovery\n    sequence:\n\
        \x20     - { name: { old: leader }, inject: [partition: { isolate: $old }] }\n\
        \x20     - { on: { served: { writes: 5, without: $old } }, within: 10s }\n\
        \x20     - { name: { new: leader }, inject: [kill: { node: $new }] }\n\
        \x20     - { heal: $old }\n\
        \x20     - { on: { served: { writes: 5 } }, within: 10s }\n";
    let head = "system: { kind: raft, nodes: 3 }\nclients: { count: 6, rate: 100/s }\n\
                workload: { kind: register, keys: 3 }\nduration: 1h\nfaults:\n";
    place.file("w.yaml", &format!("{head}{rule}{rule}"));
    check(&place, &["simulate", "w.yaml", "--seed", "1"], 0, &["4 faults with effect"]);
    let faults = &place.json("verdict.json")["faults"];
    let node = |fault: usize| faults[fault]["action"].as_str().unwrap().split(' ').nth(1).unwrap();
    let time = |fault: usize, key: &str| faults[fault][key].as_u64().unwrap();
    assert_ne!(node(0), node(1), "{faults}");
    let order = [time(1, "began"), time(0, "ended"), time(1, "ended"), time(2, "began")];
    assert!(order.is_sorted(), "{faults}");
}

#[test]
fn rule_after_start_waits_for_no_write() {
    let Some(place) = store() else { return };
    place.run(&after_restart("safe", &[]).replace("after: recovery", "after: start"), 0, &[]);
    let history = place.read("runs/latest/history.jsonl");
    let [rule, write] =
        [r#""rule-started""#, r#""type":"ok","f":"add""#].map(|it| history.find(it).unwrap());
    assert!(rule < write, "{history}");
}
