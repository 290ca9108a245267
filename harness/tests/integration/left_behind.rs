//! A harness that is killed at any moment leaves nothing behind, and what it recorded does not
//! pass.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::time::{Duration, SystemTime};

use rustix::process::Signal;
use test_support::{Place, can_lose_power, can_skew_clocks, check, signal, text};

use crate::systems::toy;

/// Faults one upon the other, of all kinds that outlive a harness that forgets them.
const STORM: &str = "system: { kind: raft, nodes: 3 }\nclients: { count: 4, rate: 100/s }\n\
     workload: { kind: register, keys: 3 }\nduration: 60s\nfaults:\n  \
     - { every: 400ms, for: 250ms, one_of: [pause: { node: any }, kill: { node: any }] }\n  \
     - { every: 1s, for: 200ms, one_of: [power_loss: { node: any }, kill: { node: any }] }\n  \
     - { every: 1s, for: 300ms, all_of: [disk: { node: any, on: fsync, delay: 50ms }] }\n  \
     - { every: 1s, for: 300ms, all_of: [clock: { node: any, which: monotonic, rate: 2 }] }\n  \
     - { every: 700ms, for: 300ms, all_of: [partition: { isolate: any }] }\n  \
     - { every: 900ms, for: 600ms, all_of: [pause: { node: follower }] }\n";
/// The same without faults, to its end.
const QUIET: &str = "system: { kind: raft, nodes: 3 }\nclients: { count: 4, rate: 100/s }\n\
     workload: { kind: register, keys: 3 }\nduration: 1s\nfaults: none\n";
/// Moments later than this are no new ones.
const LATEST_MS: u64 = 3_000;

/// `FAULTLINE_SWEEP` is how many moments; `FAULTLINE_SWEEP_SEED` the same ones again.
fn setting(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().unwrap())
}

fn storm() -> String {
    STORM.split_inclusive('\n').filter(|it| !it.contains("[clock:") || can_skew_clocks()).collect()
}

fn fresh_seed() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap().as_nanos() as u64
}

/// The splitmix64 generator.
fn next_random(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut z = *state;
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

#[test]
fn a_harness_that_is_killed_at_any_moment_leaves_no_process_and_does_not_pass() {
    if !can_lose_power() {
        return;
    }
    let place = Place::new();
    place.file("storm.yaml", &storm());
    place.file("quiet.yaml", QUIET);
    let seed = setting("FAULTLINE_SWEEP_SEED", fresh_seed());
    let mut state = seed;
    for kill in 0..setting("FAULTLINE_SWEEP", 10) {
        let after = Duration::from_millis(next_random(&mut state) % LATEST_MS);
        let case = format!("kill {kill} of seed {seed}, after {after:?}");
        let run = next_random(&mut state).to_string();
        let latest = || std::fs::read_link(place.path().join("runs/latest")).ok();
        let earlier = latest();
        let mut child = place.start(&["run", "storm.yaml", "--seed", &run]);
        // On a slow host, every moment could come before the run.
        if kill % 2 == 1 {
            place.wait_until("the run has begun", || latest() != earlier);
        }
        std::thread::sleep(after);
        signal(&child, Signal::KILL);
        assert!(!child.wait().unwrap().success(), "{case}");
        // Nothing that is left could be stopped: there is nothing left.
        place.assert_no_processes();
        let mounts = std::fs::read_to_string("/proc/self/mounts").unwrap();
        assert!(!mounts.contains(place.path().to_str().unwrap()), "{case}: {mounts}");

        let check = place.output(&["check", "runs/latest"]);
        // Without a history there is nothing to read; with one, the run does not pass.
        let begun = place.history().contains('\n');
        let expected: &[_] = if begun { &[1, 3] } else { &[1, 2, 3] };
        let code = check.status.code().unwrap();
        assert!(expected.contains(&code), "{case}: {code}: {}", text(&check));
    }
    let cleanup = place.output(&["cleanup"]);
    assert_eq!(cleanup.status.code(), Some(0), "{}", text(&cleanup));
    check(&place, &["run", "quiet.yaml", "--seed", "1"], 0, &[]);
    place.assert_no_processes();
}

/// Everything that runs and names the directory on its command line.
fn left(place: &Place) -> Vec<String> {
    let mark = place.path().display().to_string();
    let processes = std::fs::read_dir("/proc").unwrap().flatten();
    let lines = processes.filter_map(|entry| std::fs::read(entry.path().join("cmdline")).ok());
    let lines = lines.map(|line| String::from_utf8_lossy(&line).replace('\0', " "));
    lines.filter(|line| line.contains(&mark)).collect()
}

/// The mounts and the network interfaces of the host. A namespace without a process lives on only
/// by a mount.
fn host() -> (String, BTreeSet<OsString>) {
    let interfaces = std::fs::read_dir("/sys/class/net").unwrap().flatten();
    let mounts = std::fs::read_to_string("/proc/self/mountinfo").unwrap();
    (mounts, interfaces.map(|entry| entry.file_name()).collect())
}

#[test]
fn a_harness_that_is_killed_leaves_nothing_of_the_network_of_a_system_file() {
    let Some(place) = toy() else { return };
    let storm = storm().replace("kind: raft", "file: system.yaml").replace("follower", "n1");
    place.file("storm.yaml", &storm.replace("register", "counter"));
    let seed = setting("FAULTLINE_SWEEP_SEED", fresh_seed());
    let mut state = seed;
    let before = host();
    for kill in 0..setting("FAULTLINE_SWEEP", 5) {
        let after = Duration::from_millis(next_random(&mut state) % LATEST_MS);
        let run = next_random(&mut state).to_string();
        let mut child = place.start(&["run", "storm.yaml", "--seed", &run]);
        std::thread::sleep(after);
        assert!(child.try_wait().unwrap().is_none(), "it ended by itself");
        signal(&child, Signal::KILL);
        child.wait().unwrap();
        place.wait_until("no process is left", || left(&place).is_empty());
        assert_eq!(host(), before, "kill {kill} of seed {seed}, after {after:?}");
    }
}

/// A node behind a script, as a child of the node that the harness knows: the kernel does not end
/// it with the harness.
fn script() -> String {
    let faultline = env!("CARGO_BIN_EXE_faultline");
    format!("#!/bin/sh\n{faultline} \"$@\" &\nwait\n")
}

#[test]
fn without_pid_namespace_children_of_nodes_outlive_a_killed_harness_until_a_cleanup() {
    for by_run in [false, true] {
        let place = Place::new();
        place.file("long.yaml", &QUIET.replace("1s", "60s"));
        place.file("quiet.yaml", QUIET);
        place.script("node.sh", &script());
        let arguments =
            ["run", "long.yaml", "--node-bin", "node.sh", "--sabotage", "no-pid-namespace"];
        let mut child = place.start_until(&arguments, r#""phase":"drive""#);
        let living = place.output(&["cleanup"]);
        assert_eq!(living.status.code(), Some(0), "{}", text(&living));
        assert!(text(&living).contains("still running; skipped"), "{}", text(&living));
        assert!(child.try_wait().unwrap().is_none() && place.processes().len() == 6);
        signal(&child, Signal::KILL);
        child.wait().unwrap();
        place.wait_until("the scripts are gone, their children not", || {
            place.processes().len() == 3
        });

        let undone = if by_run {
            place.output(&["run", "quiet.yaml", "--seed", "1"])
        } else {
            place.output(&["cleanup"])
        };
        assert_eq!(undone.status.code(), Some(0), "{}", text(&undone));
        assert!(text(&undone).contains("the keys of the run: removed"), "{}", text(&undone));
        let words = "process started by a node";
        assert_eq!(text(&undone).matches(words).count(), 3, "{}", text(&undone));
        place.assert_no_processes();
        let again = place.output(&["cleanup"]);
        assert!(text(&again).contains("nothing is left to undo"), "{}", text(&again));
    }
}

#[test]
fn a_run_that_ends_closes_its_ledger() {
    let place = Place::new();
    place.file("quiet.yaml", QUIET);
    check(&place, &["run", "quiet.yaml", "--seed", "1"], 0, &[]);
    let ledger = place.read("runs/latest/ledger.jsonl");
    assert!(ledger.ends_with("{\"closed\":{}}\n"), "{ledger}");
    assert_eq!(ledger.matches("\"undo\"").count(), ledger.matches("\"done\"").count());
    check(&place, &["cleanup", "--out", "nowhere"], 2, &[]);
}

/// A node that first starts a process in a session of its own, without any environment. It holds
/// the pipes of the node. Its argument distinguishes it from all other processes.
fn with_escaped_child(seconds: &str) -> String {
    let faultline = env!("CARGO_BIN_EXE_faultline");
    format!("#!/bin/sh\nsetsid env -i sleep {seconds} &\nexec {faultline} \"$@\"\n")
}

/// The processes that were started as `sleep <seconds>`.
fn sleepers(seconds: &str) -> usize {
    let command = format!("sleep\0{seconds}\0").into_bytes();
    let processes = std::fs::read_dir("/proc").unwrap().flatten();
    let commands = processes.filter_map(|entry| std::fs::read(entry.path().join("cmdline")).ok());
    commands.filter(|found| *found == command).count()
}

/// Whether the kernel lets this user make PID namespaces.
fn has_pid_namespaces(place: &Place) -> bool {
    let doctor = place.output(&["doctor", "--json"]);
    let found: serde_json::Value = serde_json::from_slice(&doctor.stdout).unwrap();
    let capabilities = found["capabilities"].as_array().unwrap();
    capabilities.iter().any(|each| each["name"] == "pid-namespace" && each["works"] == true)
}

#[test]
fn a_child_that_left_session_and_environment_of_its_node_does_not_outlive_the_run() {
    let place = Place::new();
    if !has_pid_namespaces(&place) {
        return;
    }
    let kill = "faults: [{ at: 200ms, for: 300ms, all_of: [kill: { node: n1 }] }]\n";
    place.file("w.yaml", &QUIET.replace("1s", "2s").replace("faults: none\n", kill));
    let seconds = format!("3{}", std::process::id());
    place.script("node.sh", &with_escaped_child(&seconds));
    check(
        &place,
        &["run", "w.yaml", "--seed", "1", "--node-bin", "node.sh"],
        0,
        &["killed (signal 9), back as pid"],
    );
    assert_eq!(sleepers(&seconds), 0);

    place.file("long.yaml", &QUIET.replace("1s", "60s"));
    let arguments = ["run", "long.yaml", "--node-bin", "node.sh"];
    let mut child = place.faultline(&arguments).spawn().unwrap();
    place.wait_until("every node has a child", || sleepers(&seconds) == 3);
    signal(&child, Signal::KILL);
    child.wait().unwrap();
    place.wait_until("the namespace is gone", || sleepers(&seconds) == 0);
}

/// Another user's run in another directory of runs, with a copy of the ledger.
#[test]
fn a_copied_run_directory_kills_no_node_of_the_living_run() {
    let place = Place::new();
    place.file("long.yaml", &QUIET.replace("1s", "60s"));
    place.file("quiet.yaml", QUIET);
    let mut child = place.start_until(&["run", "long.yaml"], r#""phase":"drive""#);
    let nodes = place.processes().len();
    let copy = place.path().join("others/w-1");
    std::fs::create_dir_all(&copy).unwrap();
    let ledger = place.read("runs/latest/ledger.jsonl");
    // As if the harness were dead.
    let dead = ledger.replacen(&format!("\"pid\":{},", child.id()), "\"pid\":1,", 1);
    std::fs::write(copy.join("ledger.jsonl"), dead).unwrap();
    let cleanup = place.output(&["cleanup", "--out", "others"]);
    assert_eq!(cleanup.status.code(), Some(0), "{}", text(&cleanup));
    assert!(!text(&cleanup).contains("ended"), "{}", text(&cleanup));
    assert_eq!(place.processes().len(), nodes);
    signal(&child, Signal::INT);
    child.wait().unwrap();
}
