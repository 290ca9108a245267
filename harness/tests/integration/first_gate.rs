//! From the command line of a server to a gate: `new`, `doctor`, and mistakes in the system file.

use test_support::scheduler::concurrently;
use test_support::{Place, check, has_namespaces, installed, signal, unwrapped};

const NEW: [&str; 11] = [
    "new",
    "--client",
    "http",
    "--port",
    "8000",
    "--",
    "python3",
    "server.py",
    "{{ node.address }}",
    "{{ node.name }}",
    "{{ peers | map(attribute='name') | join(',') }}",
];

/// What `programs/json_store.py` needs in the generated file.
const EDITS: [(&str, &str); 6] = [
    ("ok: status in [200, 404]", "ok: status in [200, 404] and body.error is undefined"),
    ("ok: status in [200, 201, 204]", "ok: status == 200 and body.error is undefined"),
    ("#fail: status == 307", "fail: body.error == 'not the leader'"),
    ("#fail: status == 307", "fail: body.error == 'not the leader'"),
    (r#"{ value: "{{ value }}" }"#, r#"{ value: "{{ value | string }}" }"#),
    ("#leader:\n#  http: {", "leader:\n  http: {"),
];

const LEADER_PROBE: &str = r#"http: { url: "http://{{ node.address }}:8000/status" }
  leads: body.role == "leader"
  term: body.term"#;

const RUN: &str = "system: system.yaml
clients: { count: 3, rate: 60/s, timeout: 5s }
workload: { kind: register, keys: 2, mix: { read: 1, write: 1 } }
duration: 1m
faults: [{ after: start, sequence: [{ on: { operations: 30 }, for: 100ms, kill: n3 }] }]
expect: { recovers_within: 2s }
";

/// Returns a directory with a working system file, in which `right` is replaced by `wrong`.
fn place_with(right: &str, wrong: &str) -> Option<Place> {
    if !installed("python3") || !has_namespaces() {
        return None;
    }
    let place = Place::new();
    place.file("server.py", include_str!("../programs/json_store.py"));
    check(&place, &NEW, 0, &["system.yaml and gate.yaml written"]);
    let mut text = place.read("system.yaml");
    let rules = [("#  leads:", "  leads:"), ("#  term:", "  term:")];
    for (old, new) in EDITS.into_iter().chain(rules).chain([(right, wrong)]) {
        assert!(text.contains(old), "{old}: {text}");
        text = text.replacen(old, new, 1);
    }
    place.file("system.yaml", &text);
    Some(place)
}

/// Expects `doctor` to stop at the line that has `line`.
fn expect_surprise(right: &str, wrong: &str, line: &str, advice: &str) {
    let Some(place) = place_with(right, wrong) else { return };
    let text = place.read("system.yaml");
    let number = 1 + text[..text.find(line).unwrap()].matches('\n').count();
    check(&place, &["doctor", "system.yaml"], 3, &[&format!("system.yaml:{number}:"), advice]);
}

#[test]
fn doctor_shows_each_exchange_of_a_file_that_works() {
    let Some(place) = place_with("", "") else { return };
    let words = [
        "leads, in term 1",
        "register: read a missing key, at the leader n1",
        r#"PUT /k0 {"value":"4242"}"#,
        "register: write it, at the follower n2",
        "fail: body.error == 'not the leader'",
        "starting 3 nodes",
        "register: overwrite it",
        "restart n3",
        "12 clients, without faults",
        "gate.yaml works",
    ];
    check(&place, &["doctor", "gate.yaml"], 0, &words);
    assert_eq!(place.path().join("runs").read_dir().unwrap().count(), 0);
    // Nothing is overwritten.
    check(&place, &NEW, 4, &["it already exists"]);
    assert!(place.read("system.yaml").contains("not the leader"));
}

#[test]
fn doctor_names_the_line_of_each_common_mistake() {
    let mistakes = [
        (
            "status in [200, 404] and",
            "status == 200 and",
            "and body.error",
            "ok: status in [200, 404]",
        ),
        ("body.value | int if", "body.value if", "body.value if", "value: body.value | int if"),
        ("value | string }}\" }", "value }}\" }", "      http:\n", "sends a number"),
        ("== 200 and body.error is undefined", "== 200", "ok: status == 200", "had no effect"),
        (
            "8000/{{ key }}\" }\n      ok",
            "8000/k0\" }\n      ok",
            "http: { url: \"http://{{ node.address }}:8000/k0",
            "must both name the key",
        ),
        ("body.term ", "body.epoch ", "body.epoch", "no number for its term"),
        (LEADER_PROBE, r"log: 'leads term (\d+)'", "log: 'leads", "the leader alone prints"),
    ];
    concurrently(mistakes, |(right, wrong, line, advice)| {
        expect_surprise(right, wrong, line, advice)
    });
}

#[test]
fn run_quotes_the_request_that_the_leader_rejected_and_reports_no_outage() {
    let Some(place) = place_with("value | string }}\" }", "value }}\" }") else { return };
    let report = unwrapped(&place.run(RUN, 3, &["faultline doctor"]));
    assert!(report.contains("evidence: no write ever succeeded"), "{report}");
    assert!(report.contains("`PUT /k") && report.contains("got `status 422"), "{report}");
}

#[test]
fn skeleton_of_an_adapter_runs_and_says_what_it_lacks() {
    if !installed("python3") || !has_namespaces() {
        return;
    }
    let place = Place::new();
    place.file("server.py", include_str!("../programs/json_store.py"));
    let command = "python3 server.py {{ node.address }} n1";
    check(
        &place,
        &["new", "--client", "adapter", "--port", "8000", "--", command],
        0,
        &["adapter.py"],
    );
    check(&place, &["doctor", "system.yaml"], 3, &["the adapter lacks this operation"]);
}

#[test]
fn doctor_shows_the_response_that_took_a_message_in_a_wrong_form() {
    if !installed("python3") || !has_namespaces() {
        return;
    }
    let place = Place::new();
    let new = ["new", "--client", "adapter", "--kind", "broker", "--port", "8000"];
    check(&place, &[&new[..], &["--", "python3 -m http.server 8000"]].concat(), 0, &[]);
    let adapter = place
        .read("adapter.py")
        .replacen("# return {}", "queue.append(request['value']); return {}", 1)
        .replace(
            r#"# return {"value":["d7",1]}"#,
            "return {'value': queue.pop() if queue else None}",
        )
        .replace("import sys\n", "import sys\nqueue = []\n");
    place.file("adapter.py", &adapter);
    let words = [r#""type":"receive_ok","value":4242"#, "[delivery, value]"];
    check(&place, &["doctor", "system.yaml"], 3, &words);
}

#[test]
fn generated_gate_passes_the_reference_node_and_finds_lost_writes() {
    let place = Place::new();
    check(&place, &["new", "gate.yaml"], 0, &[]);
    let simulate = ["simulate", "gate.yaml", "--seed", "1", "-q"];
    check(&place, &simulate, 0, &[]);
    check(&place, &[&simulate[..], &["--plant", "ack-before-commit"]].concat(), 1, &[]);
    // Each step waits, so the same file suits a cluster that needs 10 to 20 s to fail over.
    let slow = ["--set", "system.election_timeout=10s", "--set", "clients.rate=20/s"];
    check(&place, &[&simulate[..], &slow].concat(), 0, &[]);
}

#[test]
fn doctor_finds_a_write_that_only_creates() {
    let Some(place) = place_with("", "") else { return };
    let refusal =
        "        if Path(self.path[1:]).exists():\n            return self.respond(409)\n";
    let server = place.read("server.py");
    let (before, after) = server.rsplit_once("        with lock:\n").unwrap();
    place.file("server.py", &format!("{before}{refusal}        with lock:\n{after}"));
    check(&place, &["doctor", "system.yaml"], 3, &["status 409", "must also replace the value"]);
}

#[test]
fn doctor_ends_with_the_checks_of_the_gate() {
    // No single request shows this mistake, because the doctor writes larger values.
    let wrong = "(body.value | int if body.value | int > 4000 else 1) if";
    let Some(place) = place_with("body.value | int if", wrong) else { return };
    let words = ["1 client, without faults", "FAIL  linearizable", "would not pass"];
    check(&place, &["doctor", "system.yaml"], 3, &words);
}

#[test]
fn doctor_asks_for_a_rule_if_most_outcomes_are_unknown() {
    let Some(place) = place_with("fail: body.error == 'not the leader'", "") else { return };
    check(&place, &["doctor", "system.yaml"], 3, &["add a rule `fail`"]);
}

#[test]
fn doctor_tries_the_actions_of_an_operator() {
    let hooks = r#"hooks:
  fine: { command: ["true"] }
  wrong: { http: { url: "http://{{ node.address }}:1/" } }
ready: { tcp"#;
    let Some(place) = place_with("\nready: { tcp", &format!("\n{hooks}")) else { return };
    check(&place, &["doctor", "system.yaml"], 3, &["hooks.fine: ", "`hooks.wrong` did not work"]);
}

#[test]
fn doctor_shows_each_step_of_the_setup_and_can_hold_the_cluster() {
    let setup = "setup: [command: [echo, first], { command: ['false'], within: 1s }]\nready: { tcp";
    let Some(place) = place_with("\nready: { tcp", &format!("\n{setup}")) else { return };
    let words = ["setup: step 1, on n1", "output first", "step 2 of `setup` failed on n1"];
    check(&place, &["doctor", "system.yaml"], 4, &words);

    let doctor = place.start(&["doctor", "system.yaml", "--hold"]);
    let exec = ["exec", "n2", "--", "echo", "still here"];
    place.wait_until("exec works", || place.output(&exec).status.success());
    signal(&doctor, rustix::process::Signal::INT);
    assert_eq!(doctor.wait_with_output().unwrap().status.code(), Some(4));
    place.assert_no_processes();
}

#[test]
fn new_writes_a_gate_without_leader_or_with_the_only_upgrade() {
    let place = Place::new();
    check(&place, &[&NEW[..1], &["--no-leader"], &NEW[1..]].concat(), 0, &[]);
    assert!(!place.read("gate.yaml").contains("survives-elections"));
    let versions = "with: { a: 1 }\nversions: { two: { a: 2 } }\n\
                    hooks: { show: { command: [echo, '{{ with.a }}'] } }";
    place.file("system.yaml", &(place.read("system.yaml") + versions));
    check(&place, &["new", "up.yaml", "--system=system.yaml", "--faults=upgrade"], 0, &[]);
    check(&place, &["plan", "up.yaml", "--seed=1"], 0, &["upgrade"]);
}
