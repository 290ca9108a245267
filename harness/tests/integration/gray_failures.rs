//! Nodes that fail only in part.

use serde_json::Value;
use test_support::{Place, check, installed};

/// Registers in a directory, which survive a restart. It accepts no connection while `deaf` exists.
const SERVER: &str = r#"
import os, sys, tempfile, time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def do_GET(self):
        path = sys.argv[2] + self.path
        self.reply(open(path).read() if os.path.exists(path) else "null")

    def do_PUT(self):
        with tempfile.NamedTemporaryFile(dir=sys.argv[2], delete=False) as file:
            file.write(self.rfile.read(int(self.headers["Content-Length"])))
        os.rename(file.name, sys.argv[2] + self.path)
        self.reply("")

    def reply(self, text):
        self.send_response(200)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

class Server(ThreadingHTTPServer):
    def get_request(self):
        while os.path.exists(sys.argv[2] + "/deaf"):
            time.sleep(0.1)
        return super().get_request()

Server((sys.argv[1], 8000), Handler).serve_forever()
"#;

/// A shell wraps the server. One sidecar supervises `tail`, and another leaves `cat` to itself.
const SYSTEM: &str = r#"
node:
  program: sh
  arguments: [-c, "python3 {{ here }}/server.py {{ node.address }} {{ node.data }}; exit 1"]
  sidecars:
    agent: { program: sh, arguments: [-c, "echo started; sleep 1000; exit 1"] }
    supervisor: { program: sh, arguments: [-c, "while :; do tail -f /dev/null; done"] }
    careless: { program: sh, arguments: [-c, "sleep 1000 | cat & exec sleep 1000"] }
hooks:
  deafen: { exec: [touch, "{{ node.data }}/deaf"] }
  hear: { exec: [rm, "{{ node.data }}/deaf"] }
ready: { tcp: { port: 8000 } }
leader: none
clients:
  register:
    read:
      http: { url: "http://{{ node.address }}:8000/{{ key }}" }
      ok: status == 200
      value: body
    write:
      http: { method: PUT, url: "http://{{ node.address }}:8000/{{ key }}", text: "{{ value }}" }
      ok: status == 200
"#;

/// Returns a directory with the server and its system file, or None without Python.
fn store() -> Option<Place> {
    if !installed("python3") {
        return None;
    }
    let place = Place::new();
    place.file("server.py", SERVER);
    place.file("system.yaml", SYSTEM);
    Some(place)
}

fn workload(duration: &str, faults: &[&str]) -> String {
    format!(
        "system: {{ file: system.yaml, nodes: 1 }}\n\
         clients: {{ count: 2, rate: 40/s, timeout: 500ms }}\n\
         workload: {{ kind: register, keys: 2, mix: {{ read: 1, write: 1 }} }}\n\
         duration: {duration}\nfaults: [{}]\n",
        faults.join(", ")
    )
}

fn assert_effect(end: &Value, words: &str) {
    assert!(end["effect"].as_str().unwrap().contains(words), "{words}: {end}");
}

#[test]
fn killed_process_returns_without_a_restart_of_its_node_if_that_is_possible() {
    let Some(place) = store() else { return };
    let faults = [
        "{ at: 500ms, for: 300ms, kill: { node: n1, process: agent } }",
        "{ at: 2s, for: 1s, kill: { node: n1, process: tail } }",
    ];
    place.run(&workload("4s", &faults), 0, &[]);
    assert_effect(&place.end_of("f1"), "killed, back as pid");
    assert_effect(&place.end_of("f2"), "restarted by its node");
    assert_eq!(place.read("runs/latest/logs/n1.1.agent.log").matches("started").count(), 2);
    assert!(!place.path().join("runs/latest/logs/n1.2.log").exists());
    place.assert_no_processes();
}

#[test]
fn node_restarts_if_it_ends_with_a_killed_process_or_does_not_replace_it() {
    let Some(place) = store() else { return };
    for (process, effect) in [("python3", "n1 ended (exit status: 1)"), ("cat", "n1 was killed")] {
        let fault = format!("{{ at: 500ms, for: 1s, kill: {{ node: n1, process: {process} }} }}");
        place.run(&workload("2s", &[&fault]), 0, &[]);
        let end = place.end_of("f1");
        assert_effect(&end, effect);
        assert_eq!(end["nodes"][0]["incarnation"], 2);
    }
    place.assert_no_processes();
}

#[test]
fn paused_process_stays_paused_when_the_rest_of_its_node_resumes() {
    let Some(place) = store() else { return };
    let faults = [
        "{ at: 500ms, for: 3s, pause: { node: n1, process: python3 } }",
        "{ at: 800ms, for: 200ms, pause: n1 }",
    ];
    let workload = workload("4s", &faults) + "expect: { gap_max: 2s }\n";
    place.run(&workload, 1, &["FAIL  availability"]);
    assert_effect(&place.end_of("f1"), "stopped, then continued");
}

#[test]
fn process_that_is_never_found_makes_even_an_optional_rule_unknown() {
    let Some(place) = store() else { return };
    let faults = [
        "{ at: 300ms, for: 200ms, pause: { node: n1, process: agent } }",
        "{ at: 1s, for: 200ms, kill: { node: n1, process: agnet } }",
    ];
    let workload = workload("2s", &faults) + "expect: { faults: 0 }\n";
    place.run(&workload, 3, &["no fault found a process `agnet`"]);
    let history = place.read("runs/latest/history.jsonl");
    assert!(history.contains("n1 has no process `agnet`, only agent, careless, cat"), "{history}");
}

#[test]
fn process_is_refused_for_nodes_without_a_system_file() {
    let place = Place::new();
    let workload = workload("2s", &["{ at: 1s, for: 1s, kill: { node: n1, process: agent } }"]);
    place.file("w.yaml", &workload.replace("file: system.yaml", "kind: raft"));
    check(&place, &["validate", "w.yaml"], 2, &["w.yaml:5:", "`process` needs nodes"]);
}

#[test]
fn server_that_accepts_no_connection_fails_clients_that_reconnect() {
    let Some(place) = store() else { return };
    let faults = ["{ at: 1s, for: 100ms, hook: deafen }", "{ at: 5s, for: 100ms, hook: hear }"];
    let workload = workload("6s", &faults) + "expect: { progress: 2s }\n";
    let workload = workload.replace("timeout:", "reconnect_every: 300ms, timeout:");
    place.run(&workload, 1, &["FAIL  progress"]);
}

#[test]
fn reconnecting_fails_no_operation() {
    let Some(place) = store() else { return };
    let workload = workload("1s", &[]).replace("[]", "none");
    let workload = workload.replace("timeout: 500ms", "reconnect_every: 0s, timeout: 20s");
    let reference = workload.replace("file: system.yaml", "kind: raft");
    for (command, workload) in [("run", &workload), ("run", &reference), ("simulate", &reference)] {
        place.file("w.yaml", workload);
        check(&place, &[command, "w.yaml", "--seed", "1"], 0, &[]);
        assert_eq!(place.json("verdict.json")["failures"], Value::Null, "{command} {workload}");
    }
}

#[test]
fn reports_have_the_memory_of_all_processes_and_count_shared_pages_once() {
    let Some(place) = store() else { return };
    // Four processes share 100 MiB before the server listens.
    let fork = "ballast = b'x' * (100 << 20)\nfor _ in range(3): os.fork() or time.sleep(1000)\n";
    place.file("server.py", &SERVER.replace("class Handler", &format!("{fork}class Handler")));
    let report = place.run(&workload("1s", &[]).replace("[]", "none"), 0, &[]);
    let row = report.split("\nMemory\n").nth(1).and_then(|table| table.lines().nth(1)).unwrap();
    let ["n1", peak, "MiB", ..] = Vec::from_iter(row.split_whitespace())[..] else {
        panic!("{report}");
    };
    assert!((100.0..200.0).contains(&peak.parse::<f64>().unwrap()), "{report}");
    assert!(place.read("runs/latest/report.html").contains(&format!("n1: peak {peak} MiB")));
}
