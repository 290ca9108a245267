//! Clusters started outside the harness: here by the test, as processes on loopback addresses, with
//! signals for faults. `engines.rs` has containers and machines.

use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU8, Ordering};

use rustix::process::Signal;
use serde_json::json;
use serde_yaml::Value;
use test_support::{Place, installed, repository, signal, text, unwrapped};

const SYSTEM: &str = r#"
name: counters
ready: { http: { url: "http://{{ node.address }}:8000/ready" }, when: status == 200 }
leader: none
hooks:
  pause: { begin: [signal, STOP, "{{ node.name }}"], end: [signal, CONT, "{{ node.name }}"] }
  kill: { begin: [signal, KILL, "{{ node.name }}"] }
  partition: { begin: ["true"], end: ["true"] }
clients:
  counter:
    read:
      http: { url: "http://{{ node.address }}:8000/{{ key }}" }
      ok: status == 200
      value: text | int
    add:
      http: { method: POST, url: "http://{{ node.address }}:8000/{{ key }}", text: "{{ value }}" }
      ok: status == 200
"#;
const WORKLOAD: &str = "system: { file: system.yaml }\n\
     clients: { count: 6, rate: 100/s, timeout: 500ms, routing: pinned }\n\
     workload: { kind: counter, keys: 1 }\nduration: 4s\nfaults: none\n";
const PAUSE: &str = "pause: { node: db-2 }";

/// Three servers that go on when the harness ends.
struct Servers {
    place: Place,
    processes: Vec<Child>,
}

impl Servers {
    /// None without Python.
    fn start() -> Option<Self> {
        if !installed("python3") {
            return None;
        }
        let place = Place::new();
        std::fs::create_dir(place.path().join("bin")).unwrap();
        place.script("bin/signal", "#!/bin/sh\nkill -s $1 $(cat $2.pid)\n");
        // Tests run side by side.
        static NEXT: AtomicU8 = AtomicU8::new(1);
        let pid = std::process::id();
        let test = NEXT.fetch_add(1, Ordering::Relaxed);
        let addresses = [1, 2, 3].map(|node| format!("127.{}.{test}.{node}", 1 + pid % 250));
        let mut processes = Vec::new();
        let mut nodes = Vec::new();
        for (name, address) in ["db-1", "db-2", "db-3"].iter().zip(&addresses) {
            let mut server = Command::new("python3");
            server.arg(repository("workloads/systems/toy/mended.py"));
            let server = server.args([address, &addresses[0]]).stderr(Stdio::null());
            let server = server.spawn().unwrap();
            place.file(&format!("{name}.pid"), &server.id().to_string());
            processes.push(server);
            nodes.push(json!({ "name": name, "address": address }));
        }
        place.file("system.yaml", &format!("{SYSTEM}nodes: {}\n", json!(nodes)));
        Some(Self { place, processes })
    }

    fn replace_hooks(&self, hooks: &str) {
        let mut system: Value = serde_yaml::from_str(&self.place.read("system.yaml")).unwrap();
        system["hooks"] = serde_yaml::from_str(hooks).unwrap();
        self.place.file("system.yaml", &serde_yaml::to_string(&system).unwrap());
    }

    /// Runs it to its end, and expects this code and these words.
    fn check(&self, arguments: &[&str], code: i32, words: &[&str]) {
        let output = self.place.output_expecting(arguments, |output| {
            let text = unwrapped(&text(output));
            output.status.code() == Some(code) && words.iter().all(|word| text.contains(word))
        });
        let text = unwrapped(&text(&output));
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {text}");
        for word in words {
            assert!(text.contains(word), "{arguments:?}: no `{word}` in: {text}");
        }
    }

    /// Runs a workload with one fault, which lasts a second.
    fn run_with(&self, fault: &str, code: i32, words: &[&str]) {
        self.write("fault.yaml", fault, "1s");
        self.check(&["run", "fault.yaml", "--seed", "1", "--trust"], code, words);
    }

    fn write(&self, name: &str, fault: &str, length: &str) {
        let faults = format!("faults: [{{ at: 1s, for: {length}, all_of: [{fault}] }}]");
        self.place.file(name, &WORKLOAD.replace("faults: none", &faults));
    }

    /// Starts a run, and returns when it has paused the second server.
    fn start_pause(&self) -> Child {
        self.write("pause.yaml", PAUSE, "3s");
        let run = self.place.start(&["run", "pause.yaml", "--trust"]);
        self.place.wait_until("db-2 is paused", || self.state(1) == 'T');
        run
    }

    /// The state of a server: `T` if it is paused.
    fn state(&self, number: usize) -> char {
        let pid = self.processes[number].id();
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap();
        stat.rsplit_once(") ").unwrap().1.chars().next().unwrap()
    }
}

impl Drop for Servers {
    fn drop(&mut self) {
        for server in &mut self.processes {
            let _ = server.kill();
            let _ = server.wait();
        }
    }
}

#[test]
fn existing_cluster_is_checked_again_and_again_and_goes_on() {
    let Some(servers) = Servers::start() else { return };
    servers.place.file("quiet.yaml", WORKLOAD);
    // The second run finds the counters of the first.
    for seed in ["1", "2"] {
        servers.check(&["run", "quiet.yaml", "--seed", seed], 0, &["verdict pass"]);
    }
    let checks = servers.place.json("verdict.json")["checks"].to_string();
    assert!(!checks.contains("nodes-alive"), "nobody saw their processes: {checks}");
    assert!((0..3).all(|number| servers.state(number) != 'Z'));
}

#[test]
fn commands_break_nodes_only_if_the_user_agrees() {
    let Some(servers) = Servers::start() else { return };
    servers.write("pause.yaml", PAUSE, "1s");
    let words = ["pause by `signal STOP {{ node.name }}`, ended by `signal CONT", "add --trust"];
    servers.check(&["run", "pause.yaml", "--seed", "1"], 2, &words);
    // The user has to know what any seed may do.
    servers.write("drawn.yaml", "hook: { name: { draw: [pause, kill] }, node: db-2 }", "1s");
    let words = ["pause by `signal STOP", "kill by `signal KILL", "NOTHING ENDS IT", "add --trust"];
    servers.check(&["run", "drawn.yaml", "--seed", "1"], 2, &words);
    assert!(servers.place.history().is_empty(), "nothing was started");
}

#[test]
fn fault_by_command_leads_to_a_verdict() {
    let Some(servers) = Servers::start() else { return };
    let words = ["pause db-2", "exit status: 0", "ready again after", "1 fault with effect"];
    servers.run_with(PAUSE, 0, &words);
    let ledger = servers.place.path().join("runs/latest/ledger.jsonl");
    assert!(std::fs::read_to_string(ledger).unwrap().contains("closed"));
    assert_eq!(servers.place.end_of("f1").get("over_ns"), None);
}

#[test]
fn node_that_is_expected_to_restart_by_itself_ends_the_fault_without_a_warning() {
    let Some(servers) = Servers::start() else { return };
    // Down for longer than a probe waits.
    let script = "#!/bin/sh\nsignal STOP $1\n(sleep 2.5; signal CONT $1) >/dev/null 2>&1 &\n";
    servers.place.script("bin/bounce", script);
    servers.replace_hooks("kill: { begin: [bounce, '{{ node.name }}'] }");
    let faults = "6s\nfaults: [{ at: 500ms, for: 5s, all_of: [kill: { node: db-2 }] }]";
    servers.place.file("w.yaml", &WORKLOAD.replace("4s\nfaults: none", faults));
    let words = ["it was back early", "no command ends it", "1 fault with effect"];
    servers.check(&["run", "w.yaml", "--seed", "1", "--trust"], 0, &words);
    assert_eq!(servers.place.end_of("f1").get("warnings"), None);
}

#[test]
fn command_without_effect_proves_nothing() {
    let Some(servers) = Servers::start() else { return };
    servers.replace_hooks(
        "restart: { begin: ['true'] }\npause: { begin: ['false'], end: ['true'] }\n\
         slow: { begin: ['true'], end: ['true'], effect: { command: ['false'], when: exit == 0 } }\n\
         kill: { begin: [signal, KILL, '{{ node.name }}'], within: 5s }\n",
    );
    for (fault, words) in [
        ("restart: { node: db-2 }", ["in 0 of", "faults not confirmed"]),
        ("hook: { name: slow, node: db-2 }", ["in 0 of", "faults not confirmed"]),
        (PAUSE, ["not applied", "`false` failed for db-2 (exit status: 1"]),
        // Nothing restarts it.
        ("kill: { node: db-2 }", ["no command ends it", "NOT ready again"]),
    ] {
        servers.run_with(fault, 3, &words);
    }
}

#[test]
fn command_that_exceeds_its_limit_has_an_unknown_outcome() {
    let Some(servers) = Servers::start() else { return };
    servers.replace_hooks("pause: { begin: [sleep, '600'], end: ['true'], within: 2s }");
    servers.run_with(PAUSE, 3, &["outcome unknown: pause: db-2: "]);
}

#[test]
fn command_that_fails_to_end_a_fault_is_blamed_instead_of_the_node() {
    let Some(servers) = Servers::start() else { return };
    servers.replace_hooks("pause: { begin: ['true'], end: ['false'] }");
    let words =
        ["UNKNOWN faults-effective: `false` failed for db-2", "find out why `false` failed"];
    servers.run_with(PAUSE, 3, &words);
}

#[test]
fn fault_ends_when_the_harness_is_interrupted() {
    let Some(servers) = Servers::start() else { return };
    let mut run = servers.start_pause();
    signal(&run, Signal::INT);
    assert_eq!(run.wait().unwrap().code(), Some(3));
    assert_ne!(servers.state(1), 'T');
}

#[test]
fn cleanup_ends_the_faults_of_a_killed_harness_only_if_the_user_agrees() {
    let Some(servers) = Servers::start() else { return };
    let mut run = servers.start_pause();
    signal(&run, Signal::KILL);
    run.wait().unwrap();
    servers.check(&["cleanup"], 4, &["pause db-2: ", "CONT db-2", "none was run"]);
    assert_eq!(servers.state(1), 'T', "a file alone runs nothing");
    servers.check(&["cleanup", "--trust"], 0, &["pause db-2", "ended"]);
    assert_ne!(servers.state(1), 'T');
    servers.check(&["cleanup"], 0, &["nothing is left to undo"]);
}

#[test]
fn what_cannot_be_done_to_running_nodes_is_refused_with_its_line() {
    let Some(servers) = Servers::start() else { return };
    for (fault, word) in [
        ("disk: { node: db-1, on: fsync, error: EIO }", "`hooks: { disk: { begin:"),
        ("clock: { node: db-1, jump: 1h }", "inject it with `hook: { name: clock"),
        ("terminate: { node: db-1 }", "`hooks: { terminate: { begin:"),
        ("pause: { node: db-9 }", "unknown target `db-9`; did you mean `db-1`?"),
        ("pause: { node: leader }", "counters has no leader"),
        ("partition: { shape: halves }", "supports only `isolate`"),
        ("partition: { isolate: db-1, mode: hold }", "links that Faultline controls"),
    ] {
        servers.write("wrong.yaml", fault, "1s");
        servers.check(&["validate", "wrong.yaml"], 2, &["wrong.yaml:5:", word]);
    }
    servers.place.file("n.yaml", &WORKLOAD.replace("system.yaml", "system.yaml, nodes: 5"));
    servers.check(&["validate", "n.yaml"], 2, &["n.yaml:1:", "lists 3 nodes"]);
}
