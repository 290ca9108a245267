//! The examples of `docs/running-cluster.md`, on a real Docker engine and on machines with sshd and
//! systemd, and an image that the engine built.

use std::path::PathBuf;

use serde_yaml::{Mapping, Value};
use test_support::scheduler::run_cluster;
use test_support::{text, unwrapped};

use crate::engine::{Engine, script};

const UNSEEN: &str = "db-3 served no client during the partition";

#[test]
fn compose_example_passes_and_finds_the_stale_reads_of_an_isolated_node() {
    let Some(engine) = Engine::start(&["docker-compose", "etcd"]) else { return };
    for name in ["compose.yaml", "system.yaml", "storm.yaml"] {
        engine.place.file(name, example(name));
    }
    engine.run(&[&script("etcd_image.sh")]);
    engine.run(&["docker", "compose", "up", "--detach"]);

    let output = storm(&engine, &[], 0, &["3 faults with effect, all healed"]);
    assert!(output.contains(UNSEEN), "{output}");
    assert!(!output.contains("back early"), "{output}");
    for stored in ["verdict.json", "report.html"] {
        let stored = engine.place.read(&format!("runs/latest/{stored}"));
        assert!(stored.contains(UNSEEN), "{stored}");
    }

    let partition = "faults=[{ at: 1s, for: 4s, all_of: [partition: { isolate: db-3 }] }]";
    let stale = ["system.with.serializable=true", "duration=5s", partition];
    let output = storm(&engine, &stale, 1, &["stale read", "1 fault with effect"]);
    assert!(!output.contains(UNSEEN), "{output}");
    assert_eq!(engine.place.end_of("f1")["nodes"][0]["clients"]["served"], true);
}

#[test]
fn ssh_example_passes_and_shows_the_effect_of_a_one_way_cut() {
    let Some(engine) = machines(|system| system) else { return };
    let output = storm(&engine, &[], 0, &["3 faults with effect, all healed"]);
    assert!(!output.contains("back early"), "the hook keeps systemd from restarting: {output}");

    let cut = "faults=[{ at: 500ms, for: 4s, all_of: [partition: { grudge: { db-3: db-1 } }] }]";
    storm(&engine, &["duration=5s", cut], 0, &["1 fault with effect"]);
}

#[test]
fn kill_ends_when_systemd_restarts_the_unit() {
    let only_kill = |system: String| system.replace(" && sudo systemctl stop db", "");
    let Some(engine) = machines(only_kill) else { return };
    let kill = "faults=[{ at: 500ms, for: 8s, all_of: [kill: { node: db-2 }] }]";
    let words = ["it was back early", "warnings: db-2 was back before the end of the kill"];
    storm(&engine, &["duration=9s", kill], 3, &words);
    let returned = &engine.place.end_of("f1")["nodes"][0]["returned_ns"];
    assert!(returned.is_u64());
    assert_eq!(&engine.place.json("verdict.json")["faults"][0]["ended"], returned);
}

#[test]
fn image_of_the_engine_runs_as_a_node_as_it_does_as_a_container() {
    let Some(engine) = Engine::start(&["etcd", "busybox"]) else { return };
    engine.run(&[&script("etcd_image.sh")]);
    let build = "mkdir image && cp \"$0\" $(command -v busybox) image && docker build -t db image";
    engine.run(&["env", "DOCKER_BUILDKIT=0", "sh", "-c", build, &script("Dockerfile")]);
    let sees = "sees 999:998 /data /app ./kept ./replaced/new";
    let container = engine.run(&["docker", "run", "--rm", "db", "--version"]);
    assert!(container.contains(&format!("{sees} --version")), "{container}");

    let system = example("system.yaml").replace("{{ node.port }}", "2379");
    let mut system: Mapping = serde_yaml::from_str(&system).unwrap();
    system.retain(|key, _| key != "nodes" && key != "hooks");
    system.insert("node".into(), serde_yaml::from_str("image: docker-daemon:db").unwrap());
    engine.place.file("system.yaml", &serde_yaml::to_string(&system).unwrap());
    engine.place.file("storm.yaml", example("storm.yaml"));
    let kill = "faults=[{ at: 1s, for: 500ms, all_of: [kill: { node: n1 }] }]";
    storm(&engine, &["system.nodes=1", "duration=3s", kill], 0, &["1 fault with effect"]);
    let log = engine.place.read("runs/latest/logs/n1.1.log");
    assert!(log.contains(&format!("{sees} --listen-client-urls")), "{log}");
}

#[test]
fn engine_leaves_no_cgroup_behind_even_with_a_paused_container() {
    let Some(engine) = Engine::start(&["etcd"]) else { return };
    engine.run(&[&script("etcd_image.sh")]);
    engine.run(&["docker", "run", "--detach", "--name=db", "etcd", "etcd"]);
    engine.run(&["docker", "pause", "db"]);
    let cgroups = format!("/proc/{}/cgroup", engine.place.read("engine.pid").trim());
    let cgroups = std::fs::read_to_string(cgroups).unwrap();
    let cgroup = cgroups.lines().find_map(|line| line.strip_prefix("0::")).unwrap();
    let paths = ["", "/unified"].map(|at| PathBuf::from(format!("/sys/fs/cgroup{at}{cgroup}")));
    let cgroup = paths.iter().find(|path| path.join("docker").exists()).unwrap();
    drop(engine);
    assert!(!cgroup.exists());
}

/// Starts three machines, and writes the page's files for them with an edit of the system file.
fn machines(edit: impl Fn(String) -> String) -> Option<Engine> {
    let engine = Engine::start(&["etcd", "ssh", "sshd", "sudo", "systemctl"])?;
    let read = |name| serde_yaml::from_str::<Value>(&edit(example(name).into())).unwrap();
    let (mut system, changes) = (read("system.yaml"), read("system-ssh.yaml"));
    for (key, value) in changes.as_mapping().unwrap() {
        system[key] = value.clone();
    }
    engine.place.file("system.yaml", &serde_yaml::to_string(&system).unwrap());
    engine.place.file("storm.yaml", example("storm.yaml"));
    engine.run(&[&script("machines.sh")]);
    Some(engine)
}

/// Returns the block of the page that begins with this file name.
fn example(name: &str) -> &'static str {
    let page = include_str!("../../../docs/running-cluster.md");
    let (_, rest) = page.split_once(&format!("\n# {name}\n")).unwrap();
    rest.split("```").next().unwrap()
}

/// Runs the page's workload with these settings, and expects this code and these words.
#[track_caller]
fn storm(engine: &Engine, settings: &[&str], code: i32, words: &[&str]) -> String {
    let faultline = env!("CARGO_BIN_EXE_faultline");
    let mut run = engine.command(&[faultline, "run", "storm.yaml", "--seed=1", "--trust"]);
    run.args(settings.iter().flat_map(|setting| ["--set", setting]));
    let output = run_cluster(&mut run, |output| output.status.code() == Some(code));
    let text = unwrapped(&text(&output));
    assert_eq!(output.status.code(), Some(code), "{text}");
    for word in words {
        assert!(text.contains(word), "no `{word}` in: {text}");
    }
    text
}
