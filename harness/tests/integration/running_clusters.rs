//! Clusters that somebody else started: here a script, as processes on loopback addresses. Faults
//! are commands of stand-ins for docker, kubectl and ssh.

use std::path::Path;
use std::process::{Child, Command};
use std::sync::atomic::{AtomicU8, Ordering};

use rustix::process::{Pid, Signal, kill_process};
use serde_yaml::Value;

use crate::installed::installed;
use crate::support::{Place, signal, text, unwrapped};

const WORKLOAD: &str = "system: { file: system.yaml }\n\
     clients: { count: 6, rate: 100/s, timeout: 500ms, routing: pinned }\n\
     workload: { kind: counter, keys: 1 }\nduration: 4s\nfaults: none\n";
const PAUSE: &str = "pause: { node: db-2 }";

/// Three servers that go on when the harness ends.
struct Servers {
    place: Place,
    names: [&'static str; 3],
    addresses: [String; 3],
}

impl Servers {
    /// Starts the cluster that a section of the documentation describes. None without Python.
    fn of(system: &str, names: [&'static str; 3]) -> Option<Self> {
        if !installed("python3") {
            return None;
        }
        let place = Place::new();
        let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples");
        let script = std::fs::read_to_string(tests.join("stand_in.py")).unwrap();
        std::fs::create_dir(place.path().join("bin")).unwrap();
        for name in ["server", "docker", "kubectl", "ssh"] {
            place.script(&format!("bin/{name}"), &format!("#!/usr/bin/env python3\n{script}"));
        }
        std::fs::copy(tests.join("counters.py"), place.path().join("counters.py")).unwrap();
        // Tests run side by side.
        static NEXT: AtomicU8 = AtomicU8::new(1);
        let (pid, test) = (std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed));
        let addresses = [1, 2, 3].map(|node| format!("127.{}.{test}.{node}", 1 + pid % 250));
        let servers = Self { place, names, addresses };
        servers.place.file("system.yaml", &servers.system(system));
        for (name, address) in names.iter().zip(&servers.addresses) {
            let peers = servers.addresses.iter().filter(|peer| *peer != address);
            let peers: Vec<_> = peers.cloned().collect();
            let mut start = Command::new("python3");
            start.args(["bin/server", name, address.as_str(), &peers.join(",")]);
            assert!(start.current_dir(servers.place.path()).status().unwrap().success());
        }
        Some(servers)
    }

    fn start() -> Option<Self> {
        Self::of("system-compose.yaml", ["db-1", "db-2", "db-3"])
    }

    /// Returns a system file of the documentation with the addresses of this cluster.
    fn system(&self, name: &str) -> String {
        let text = include_str!("../../../docs/running-cluster.md");
        let read = |name: &str| -> Value {
            let (_, rest) = text.split_once(&format!("# {name}\n")).unwrap();
            serde_yaml::from_str(rest.split("```").next().unwrap()).unwrap()
        };
        let mut system = read("system-compose.yaml");
        for (key, value) in read(name).as_mapping().unwrap() {
            system[key] = value.clone();
        }
        for (node, address) in
            system["nodes"].as_sequence_mut().unwrap().iter_mut().zip(&self.addresses)
        {
            node["address"] = address.clone().into();
            node["port"] = 8000.into();
        }
        serde_yaml::to_string(&system).unwrap()
    }

    /// Runs it to its end, and expects this code and these words.
    fn check(&self, arguments: &[&str], code: i32, words: &[&str]) {
        let output = self.place.output(arguments);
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

    fn pid(&self, number: usize) -> i32 {
        let file = self.place.path().join(format!("{}.pid", self.names[number]));
        std::fs::read_to_string(file).unwrap().parse().unwrap()
    }

    /// The state of a server: `T` if it is paused.
    fn state(&self, number: usize) -> char {
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", self.pid(number))).unwrap();
        stat.rsplit_once(") ").unwrap().1.chars().next().unwrap()
    }
}

impl Drop for Servers {
    fn drop(&mut self) {
        for number in 0..3 {
            let _ = kill_process(Pid::from_raw(self.pid(number)).unwrap(), Signal::KILL);
        }
    }
}

#[test]
fn cluster_that_runs_already_is_judged_again_and_again_and_goes_on() {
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
    let words =
        ["pause by `docker pause {{ node.name }}`, ended by `docker unpause", "add --trust"];
    servers.check(&["run", "pause.yaml", "--seed", "1"], 2, &words);
    // The user has to know what any seed may do.
    servers.write("drawn.yaml", "hook: { name: { draw: [pause, kill] }, node: db-2 }", "1s");
    let words = ["pause by `docker pause", "kill by `docker kill", "add --trust"];
    servers.check(&["run", "drawn.yaml", "--seed", "1"], 2, &words);
    assert!(servers.place.history().is_empty(), "nothing was started");
}

#[test]
fn compose_file_leads_to_a_verdict() {
    let Some(servers) = Servers::start() else { return };
    let words = ["pause db-2", "exit status: 0", "ready again after", "1 fault with effect"];
    servers.run_with(PAUSE, 0, &words);
    let ledger = servers.place.path().join("runs/latest/ledger.jsonl");
    assert!(std::fs::read_to_string(ledger).unwrap().contains("closed"));
    servers.run_with("partition: { isolate: db-3 }", 0, &["isolate db-3", "1 fault with effect"]);
    servers.run_with("kill: { node: db-3 }", 0, &["kill db-3", "1 fault with effect"]);
}

#[test]
fn stateful_set_leads_to_a_verdict() {
    let names = ["db-0", "db-1", "db-2"];
    let Some(servers) = Servers::of("system-kubernetes.yaml", names) else { return };
    let words = ["NOTHING ENDS IT", "kill db-2", "no command ends it", "1 fault with effect"];
    servers.run_with("kill: { node: db-2 }", 0, &words);
    servers.run_with("partition: { isolate: db-1 }", 0, &["1 fault with effect"]);
}

#[test]
fn three_machines_lead_to_a_verdict() {
    let names = ["db-1", "db-2", "db-3"];
    let Some(servers) = Servers::of("system-ssh.yaml", names) else { return };
    servers.run_with(PAUSE, 0, &["1 fault with effect"]);
    servers.run_with("partition: { grudge: { db-3: db-1 } }", 0, &["1 fault with effect"]);
    servers.run_with("partition: { isolate: db-3 }", 0, &["1 fault with effect"]);
    // The first node forgets its counters, and the tool is right to say so.
    servers.run_with("kill: { node: db-1 }", 1, &["verdict fail"]);
}

#[test]
fn command_without_effect_proves_nothing() {
    let Some(servers) = Servers::start() else { return };
    let hooks = "\nhooks:\n  restart: { begin: ['true'] }\n  pause: { begin: ['false'], end: ['true'] }\n  \
         slow: { begin: ['true'], end: ['true'], effect: { command: ['false'], when: exit == 0 } }\n  \
         kill: { begin: [docker, kill, '{{ node.name }}'], within: 5s }\n";
    let system = servers.place.read("system.yaml");
    let mut system: Value = serde_yaml::from_str(&system).unwrap();
    system["hooks"] = serde_yaml::from_str::<Value>(hooks).unwrap()["hooks"].clone();
    servers.place.file("system.yaml", &serde_yaml::to_string(&system).unwrap());
    for (fault, words) in [
        ("restart: { node: db-2 }", ["in 0 of", "faults not confirmed"]),
        ("hook: { name: slow, node: db-2 }", ["in 0 of", "faults not confirmed"]),
        (PAUSE, ["not applied", "exit status: 1"]),
        // Nobody brings it back.
        ("kill: { node: db-2 }", ["no command ends it", "NOT ready again"]),
    ] {
        servers.run_with(fault, 3, &words);
    }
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
    servers.check(&["cleanup"], 4, &["pause db-2: ", "unpause db-2", "none was run"]);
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
