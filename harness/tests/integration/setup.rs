//! The steps of `setup`, and swarm workloads for systems without a leader.

use test_support::{Place, check, repository, unwrapped};

use crate::systems::toy;

/// The toy server that loses nothing, with more keys in its system file.
fn toy_with(keys: &str) -> Option<Place> {
    let place = toy()?;
    let system = place.read("system.yaml").replace("server: server.py", "server: mended.py");
    place.file("system.yaml", &format!("{system}{keys}\n"));
    Some(place)
}

#[test]
fn steps_run_once_in_order_and_are_retried_until_they_succeed() {
    let steps = "setup:\n\
        - { command: [sh, -c, 'echo {{ node.name }} >>steps; wc -l <steps'], when: output == '2' }\n\
        - { http: { url: 'http://{{ node.address }}:8000/other' } }\n\
        - { command: [sh, -c, 'echo {{ node.name }} >>steps'], on: n3 }";
    let Some(place) = toy_with(steps) else { return };
    check(&place, &["run", "toy.yaml"], 0, &[]);
    assert_eq!(place.read("steps"), "n1\nn1\nn3\n");
}

/// Runs the toy with faults, and returns the report.
fn run_with(place: &Place, faults: &str, code: i32) -> String {
    let workload = place.read("toy.yaml").replace("faults: none", &format!("faults: [{faults}]"));
    unwrapped(&place.run(&workload, code, &[]))
}

#[test]
fn kept_value_reaches_steps_and_clients_and_is_masked() {
    let steps = "setup:\n\
        - { command: [sh, -c, 'echo Okapi-$((6 * 7))-token'], keep: { token: output } }\n\
        - { command: [echo, '8000'], keep: { port: output | int } }\n\
        - command: [sh, -c, 'echo {{ node.name }} {{ kept.token }} | tee -a steps {{ node.data }}/t']\n  \
          every: node";
    let Some(place) = toy_with(steps) else { return };
    let system = place.read("system.yaml");
    place.file("system.yaml", &system.replace(":8000/", ":{{ kept.port }}/{{ kept.token }}/"));
    check(&place, &["run", "toy.yaml"], 0, &[]);
    assert_eq!(place.read("steps"), "n1 Okapi-42-token\nn2 Okapi-42-token\nn3 Okapi-42-token\n");
    check(&place, &["logs"], 0, &["POST /***/"]);
}

#[test]
fn failing_step_shows_no_value_that_is_to_be_kept() {
    let step = "command: [sh, -c, 'echo Okapi-$((6 * 7))-token'], keep: { token: output }";
    let failing = "when: exit == 1, within: 1s";
    for (rest, words) in
        [("", "may be secret"), ("}, { command: [echo, '{{ kept.token }}'],", "output ***")]
    {
        let Some(place) = toy_with(&format!("setup: [{{ {step}, {rest} {failing} }}]")) else {
            return;
        };
        check(&place, &["run", "toy.yaml"], 4, &[words]);
    }
}

#[test]
fn steps_follow_every_start_and_one_that_hangs_holds_up_no_fault() {
    let steps = "setup:\n\
        - { command: [sleep, '{{ 999 if node.incarnation == 2 else 0 }}'], every: start, within: 9m }\n\
        - { command: [sh, -c, 'echo {{ node.name }}.{{ node.incarnation }} >>steps'], every: start }\n\
        - { command: [sh, -c, 'echo once >>steps'], every: node, on: n2 }";
    let Some(place) = toy_with(steps) else { return };
    let kill = |at| format!("{{ at: {at}, for: 100ms, all_of: [kill: {{ node: n2 }}] }}");
    run_with(&place, &["0s", "500ms"].map(kill).join(", "), 0);
    assert_eq!(place.read("steps"), "n1.1\nn2.1\nn3.1\nonce\nn2.3\n");
}

#[test]
fn step_that_never_succeeds_after_a_restart_is_reported() {
    let steps = "setup: [{ command: [test, '{{ node.incarnation }}', =, '1'], every: start }]";
    let Some(place) = toy_with(steps) else { return };
    place.file("system.yaml", &place.read("system.yaml").replace("8000 }", "8000 }, within: 10s"));
    let report = run_with(&place, "{ at: 0s, for: 100ms, all_of: [kill: { node: n2 }] }", 3);
    assert!(report.contains("step 1 of `setup`"), "{report}");
}

#[test]
fn first_probe_waits_for_its_delay() {
    let Some(place) = toy_with("") else { return };
    let system = place.read("system.yaml");
    place.file("system.yaml", &system.replace("8000 }", "8000 }, delay: 9m"));
    check(&place, &["validate", "system.yaml"], 2, &["`within` must be longer"]);
    let system =
        system.replace("tcp: { port: 8000 }", "command: [touch, probed], delay: 9m, within: 10m");
    place.file("system.yaml", &system);
    place.file("mended.py", "import time; time.sleep(1)");
    check(&place, &["run", "toy.yaml"], 4, &[]);
    assert!(!place.path().join("probed").exists());
}

#[test]
fn nodes_agree_only_after_the_steps() {
    let Some(place) = toy_with("setup: [command: [touch, initiated]]") else { return };
    let ready = "command: [sh, -c, 'ls initiated || echo {{ node.name }}'], agree: output";
    let system = place.read("system.yaml").replace("tcp: { port: 8000 }", ready);
    place.file("system.yaml", &system);
    place.output(&["run", "toy.yaml"]);
    assert!(place.history().contains("\"drive\""), "{}", place.history());
}

#[test]
fn failing_step_ends_the_run_with_its_first_and_last_response() {
    let script = "test -e half && echo table exists || echo syntax error; touch half; exit 1";
    let steps = format!("setup: [{{ command: [sh, -c, '{script}'], on: n2, within: 4s }}]");
    let Some(place) = toy_with(&steps) else { return };
    let words =
        ["step 1 of `setup`", "on n2", "output syntax error; at last", "output table exists"];
    check(&place, &["run", "toy.yaml"], 4, &words);
    assert!(!place.history().contains("invoke"));
}

#[test]
fn invalid_input_in_a_step_is_an_error_of_the_file() {
    for (step, words) in [
        ("{ on: n1 }", "a step needs a request"),
        ("{ command: ['{{ kept.a }}'], keep: { a: output } }", "`kept` has no field `a`"),
        ("{ command: [a], when: kept.a }", "`kept` has no field `a`"),
        ("{ command: [a], keep: { a: output }, every: node }", "only one of"),
        ("{ command: [a], keep: { a: output } }, { command: [a], keep: { a: exit } }", "two steps"),
        ("{ log: started }", "a step needs a request"),
        ("{ command: ['{{ node.adress }}'] }", "did you mean `address`?"),
    ] {
        let Some(place) = toy_with(&format!("setup: [{step}]")) else { return };
        check(&place, &["validate", "system.yaml"], 2, &[words]);
    }
}

#[test]
fn step_on_a_node_that_the_workload_lacks_is_refused() {
    let Some(place) = toy_with("setup: [{ command: [echo], on: n4 }]") else { return };
    check(&place, &["run", "toy.yaml"], 2, &["`on: n4` in the system file is neither"]);
}

#[test]
fn every_swarm_workload_accepts_a_system_without_a_leader() {
    let Some(place) = toy_with("") else { return };
    for name in ["swarm", "swarm-disks", "swarm-power"] {
        let text = std::fs::read_to_string(repository(&format!("workloads/systems/{name}.yaml")));
        let text = text.unwrap().replace("etcd/system.yaml", "system.yaml");
        let text = text.replace("kind: register", "kind: counter").replace("write: 1", "add: 1");
        place.file("w.yaml", &text);
        check(&place, &["validate", "w.yaml"], 0, &[]);
        place.file("w.yaml", &text.replace("swarm: true", "swarm: false"));
        check(&place, &["validate", "w.yaml"], 2, &["toy has no leader"]);
    }
}

#[test]
fn report_says_what_a_swarm_replaced() {
    let Some(place) = toy_with("") else { return };
    let faults = "swarm: true\nfaults: [{ at: 1s, for: 300ms, all_of: [pause: { node: leader }] }]";
    let report = place.run(&place.read("toy.yaml").replace("faults: none", faults), 0, &[]);
    let words = "the system has no leader, so `leader` and `follower` meant `any`";
    assert!(unwrapped(&report).contains(words), "{report}");
}
