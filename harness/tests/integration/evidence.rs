//! What a run must show to pass.

use test_support::scheduler::concurrently;
use test_support::{Place, can_lose_power, expect, installed, text, unwrapped};

const SYSTEM: &str = r#"
node:
  program: python3
  arguments: ["{{ here }}/server.py", "{{ node.address }}", "{{ node.name }}", "{{ node.data }}", DEFECT]
ready: { http: { url: "URL/ready" }, when: status == 200 }
leader: { http: { url: "URL/leads" }, leads: text == "True" }
clients:
  register:
    read:
      http: { url: "URL/{{ key }}" }
      ok: status in [200, 404]
      value: text | int if status == 200 else none
    write: { http: { method: POST, url: "URL/{{ key }}", text: "{{ value }}" }, ok: status == 200 }
"#;

/// One client, because the server has no lock.
const WORKLOAD: &str = "clients: { count: 1, rate: 60/s, timeout: 5s, routing: any }\n\
     workload: { kind: register, keys: 2, mix: { read: 1, write: 1 } }\n";

/// A run of `programs/registers.py`.
struct Case {
    defect: &'static str,
    nodes: u32,
    /// A text of the system file, and what replaces it.
    edit: (&'static str, String),
    /// More lines of the workload.
    more: String,
}

impl Case {
    fn new(defect: &'static str, nodes: u32) -> Self {
        Self { defect, nodes, edit: ("", String::new()), more: "duration: 2s\n".into() }
    }

    fn with_fault(self, kind: &str) -> Self {
        let steps = format!("[inject: [{kind}: {{ node: n1 }}], heal: all]");
        let more = format!("duration: 60s\nfaults: [{{ after: recovery, sequence: {steps} }}]\n");
        Self { more, ..self }
    }

    /// Otherwise most outcomes may be unknown.
    fn with_refusals(self) -> Self {
        Self { more: self.more + "expect: { allow_warnings: [unknown-outcomes] }\n", ..self }
    }

    fn with_digest(self, path: &str) -> Self {
        let digest = format!("digest: {{ http: {{ url: 'URL/{path}' }}, value: text }}\nclients:");
        Self { edit: ("clients:", digest), ..self }
    }

    fn expect(&self, code: i32, words: &[&str]) {
        if !installed("python3") {
            return;
        }
        let place = Place::new();
        place.file("server.py", include_str!("../programs/registers.py"));
        let system = SYSTEM.replace(self.edit.0, &self.edit.1).replace("DEFECT", self.defect);
        place.file("system.yaml", &system.replace("URL", "http://{{ node.address }}:8000"));
        let system = format!("system: {{ file: system.yaml, nodes: {} }}\n", self.nodes);
        place.file("run.yaml", &(system + WORKLOAD + &self.more));
        let has_words = |report: &str| words.iter().all(|it| unwrapped(report).contains(it));
        let output = place.output_expecting(&["run", "run.yaml", "--seed", "1"], |output| {
            output.status.code() == Some(code) && has_words(&text(output))
        });
        let report = expect(&place, &output, code, &[]);
        assert!(has_words(&report), "{words:?}: {report}");
    }
}

#[test]
fn system_must_work_at_the_end_and_followers_may_refuse() {
    let cases = [
        (Case::new("read-only", 1).with_fault("kill"), 3, "never served a write again"),
        (Case::new("broken-follower", 3), 3, "n3 served no request"),
        (Case::new("followers-refuse", 3).with_refusals(), 0, ""),
    ];
    concurrently(&cases, |(case, code, words)| case.expect(*code, &[words]));
}

#[test]
fn responses_must_be_understood() {
    Case::new("garbage", 1).expect(3, &["UNKNOWN evidence", "text garbage"]);
    Case::new("no-zero", 1).expect(3, &["UNKNOWN evidence", "no value after a write of 0"]);
}

#[test]
fn digests_must_show_the_state_of_nodes_that_are_ready() {
    let cases = [
        (Case::new("none", 2).with_digest("typo"), "every node responds with status 404"),
        (Case::new("none", 2).with_digest("index"), "the same as before the first write"),
        (Case::new("lags", 2).with_digest("digest"), "n2 was not ready at the end"),
    ];
    concurrently(&cases, |(case, words)| case.expect(3, &[words]));
}

#[test]
fn wait_for_readiness_probes_the_node() {
    let steps = "[{ on: { ready: n2 }, within: 300ms }, inject: [pause: { node: n2 }], heal: all]";
    let more = format!("duration: 3s\nfaults: [{{ at: 0s, sequence: {steps} }}]\n");
    Case { more, ..Case::new("lags", 2) }.expect(3, &["waited 300ms in vain"]);
}

#[test]
fn sequence_that_the_end_of_the_run_cuts_short_is_unknown() {
    let steps =
        "[inject: [kill: { node: n1 }], heal: all, inject: [pause: { node: n1 }], heal: all]";
    let more = format!("duration: 500ms\nfaults: [{{ at: 0s, sequence: {steps} }}]\n");
    Case { more, ..Case::new("slow-restart", 1) }.expect(3, &["the run ended before its turn"]);
}

#[test]
fn power_loss_must_hit_the_state() {
    if can_lose_power() {
        let cases = [
            ("elsewhere", 3, "wrote nothing to their data directories (they wrote /tmp/elsewhere)"),
            ("elsewhere-and-index", 3, "read what they had written to /tmp/elsewhere"),
            ("elsewhere-by-link", 3, "read what they had written to"),
            ("logs-elsewhere", 0, ""),
        ];
        concurrently(cases, |(defect, code, words)| {
            Case::new(defect, 1).with_fault("power_loss").expect(code, &[words]);
        });
    }
}

#[test]
fn exit_after_an_interrupted_call_is_unknown_only_if_calls_are_intercepted() {
    let cases = [
        ("disk: { node: n1, on: write, delay: 1ms }", 3, "intercepted calls (EINTR)"),
        ("packets: { delay: 1ms, from: clients }", 1, "FAIL nodes-alive"),
    ];
    concurrently(cases, |(fault, code, words)| {
        let steps = format!("[inject: [{fault}], on: {{ operations: 100 }}, heal: all]");
        let more = format!("duration: 5s\nfaults: [{{ at: 0s, sequence: {steps} }}]\n");
        Case { more, ..Case::new("interrupted", 1) }.expect(code, &[words]);
    });
}

#[test]
fn kill_must_hit_what_serves_the_clients() {
    let clients = "clients: { unique-ids: { generate: { command: [cat, /proc/sys/kernel/random/uuid], \
                   ok: exit == 0, value: output } } }\n";
    let place = Place::new();
    let node = "node: { program: sh, arguments: [-c, 'echo up; sleep 99'] }\nready: { log: up }\n";
    place.file("system.yaml", &format!("{node}leader: none\n{clients}"));
    let workload = "system: { file: system.yaml, nodes: 1 }\nclients: { count: 1, rate: 50/s }\n\
         workload: { kind: unique-ids, keys: 1 }\nduration: 3s\nfaults:\n  - at: 0s\n    \
         sequence: [inject: [kill: { node: n1 }], on: { operations: 5 }, heal: all]\n";
    place.run(workload, 3, &["acknowledged while"]);
}

#[test]
fn wrong_port_is_no_violation() {
    let case = Case {
        edit: ("URL/{{", "http://{{ node.address }}:8001/{{".into()),
        more: "duration: 1s\nexpect: { recovers_within: 1s }\n".into(),
        ..Case::new("none", 1)
    };
    case.expect(3, &["no read ever succeeded", "faultline doctor"]);
}
