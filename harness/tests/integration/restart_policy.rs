//! Nodes that exit, and rely on a supervisor.

use test_support::{Place, check};

/// Runs a test that makes a node run `end`, and then calls `heal`. Each
/// process runs `start` before it is ready, with its incarnation as `$0`.
fn run(policy: &str, [start, end]: [&str; 2], code: i32, expected: &[&str]) -> Place {
    let place = Place::new();
    let script = format!("{start}; echo up; until rm stop 2>&-; do sleep 0.05; done; {end}");
    let node = serde_json::json!({
        "program": "sh", "arguments": ["-c", script, "{{ node.incarnation }}"], "restart": policy,
        "working_directory": "{{ here }}",
    });
    // Only a node that never restarts uses this time up.
    let within = if code == 3 { "2s" } else { "60s" };
    let rest = format!("ready: {{ log: up, within: {within} }}\nlogs: {{ allow: [on purpose] }}");
    place.file("system.yaml", &format!("node: {node}\n{rest}\n"));
    let test = r#"exits() { grep -cE 'node-(exited|died)' runs/latest/history.jsonl; }
        faultline heal; before=$(exits); touch stop
        while [ $(exits) = $before ]; do sleep 0.05; done
        faultline heal; faultline status --json"#;
    let with = [
        "with",
        "system.yaml",
        "--nodes",
        "1",
        "--timeout",
        "2m",
        "--json",
        "--",
        "sh",
        "-c",
        test,
    ];
    check(&place, &with, code, expected);
    place
}

const RUNNING: &str = r#""state":"running""#;

#[test]
fn node_that_exits_is_restarted_even_before_it_was_ready() {
    let expected = ["1 exit of n1 (exit status: 3), 2 exits of n1 (exit status: 4)", RUNNING];
    let place = run("on-failure", ["case $0 in 1|3) exit 4; esac", "exit 3"], 0, &expected);
    check(&place, &["logs", "runs/latest"], 0, &["n1 restarted"]);
}

#[test]
fn only_always_restarts_after_a_success() {
    run("always", [":", "exit 0"], 0, &[RUNNING]);
    run("on-failure", [":", "exit 0"], 1, &["n1 terminated unexpectedly", r#""state":"down""#]);
}

#[test]
fn exit_after_an_allowed_assertion_is_no_crash() {
    run("always", [":", "echo 'AssertionError: on purpose' >&2; exit 1"], 0, &[RUNNING]);
    run("always", [":", "echo 'AssertionError: by mistake' >&2; exit 1"], 1, &["assertion"]);
}

#[test]
fn crash_is_a_violation_although_the_node_is_restarted() {
    for crash in
        ["kill -ABRT $$", "echo '==1==ERROR: AddressSanitizer: heap-use-after-free'; exit 1"]
    {
        run("always", [":", crash], 1, &["n1 terminated unexpectedly", RUNNING]);
    }
}

#[test]
fn node_that_never_restarts_is_no_pass() {
    run("always", ["[ $0 = 1 ] || exit 1", "exit 1"], 3, &["did not get ready", "kept exiting"]);
}

#[test]
fn node_that_fails_soon_after_each_start_is_no_pass() {
    let start = "[ $0 = 1 ] || { echo up; sleep 0.5; exit 1; }";
    run("always", [start, "exit 1"], 3, &["kept exiting"]);
}

#[test]
fn no_step_waits_for_a_node_that_nothing_will_start() {
    let place = Place::new();
    // The fifth operation of the client makes the node crash.
    let system = r#"
node:
  program: sh
  arguments:
    - -c
    - 'echo up; until [ "$(sed -n 5p $0/ops)" ]; do sleep 0.05; done; kill -ABRT $$'
    - "{{ here }}"
ready: { log: up }
leader: none
clients:
  echo:
    echo:
      command: [sh, -c, 'echo op >>$0/ops; printf %s "$1"', "{{ here }}", "{{ value }}"]
      ok: exit == 0
      value: output
"#;
    place.file("system.yaml", system);
    let workload = "
system: { file: system.yaml, nodes: 1 }
clients: { count: 1, rate: 5/s }
workload: { kind: echo, keys: 1 }
duration: 25s
faults:
  - at: 0s
    sequence:
      - { on: { operations: 20 } }
      - { on: { ready: n1 }, within: 4m, for: 1s, all_of: [pause: { node: n1 }] }
";
    place.run(workload, 1, &["n1 terminated unexpectedly"]);
    let history = place.read("runs/latest/history.jsonl");
    assert!(history.contains("n1 has crashed, and nothing will start it"), "{history}");
}
