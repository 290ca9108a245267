//! The disk of a node, as programs see it. The programs are in `harness/tests/transparency/`.

use std::process::{Command, Output};

use test_support::{PATH, Place, can_lose_power, installed, repository, scheduler, text};

const LOSE: &str = "disk: { node: n1, files: '*.failing', on: fsync, error: EIO, lose: true }, ";
const POWER_LOSS: &str = "{ for: 10ms, all_of: [power_loss: { node: n1 }] }";
const RUN: [&str; 4] = ["run", "w.yaml", "--seed", "1"];

fn program(name: &str) -> String {
    repository(&format!("harness/tests/transparency/{name}"))
}

/// A workload whose node runs a Python program under some faults. A last step may follow.
fn workload(command: &str, faults: &str, last: &str, entries: &str) -> Place {
    let place = Place::new();
    let system = program("system.yaml");
    let done = place.path().join("done");
    let with = format!("{{ command: 'python3 {}', done: {} }}", program(command), done.display());
    let workload = format!(
        "system: {{ file: {system}, nodes: 1, with: {with}, directory_entries: {entries} }}
clients: {{ count: 1, rate: 50/s, timeout: 30s }}
workload: {{ kind: counter, keys: 1 }}
duration: 120s
faults:
  - after: recovery
    sequence:
      - inject: [{faults}disk: {{ node: n1, files: gate, on: open, error: EIO }}]
      - {{ on: {{ log: {{ node: n1, pattern: finished }} }}, within: 100s }}
      - {{ heal: all }}
      - {last}
"
    );
    place.file("w.yaml", &workload);
    place
}

/// Expects that the program in the node succeeded. A run is not repeated: it happens once.
fn expect_success(place: &Place, output: &Output) {
    let log = std::fs::read_to_string(place.path().join("runs/latest/logs/n1.1.log"));
    let status = std::fs::read_to_string(place.path().join("done")).unwrap_or_default();
    assert_eq!(status, "0", "{}\n{}", log.unwrap_or_default(), text(output));
    assert!(matches!(output.status.code(), Some(0 | 3)), "{}", text(output));
}

fn run(command: &str, faults: &str, last: &str, entries: &str) -> Place {
    let place = workload(command, faults, last, entries);
    expect_success(&place, &place.output_expecting(&RUN, |_| true));
    place
}

/// Runs a Python program in the data directory of a finished run. Returns its output.
fn inspect(place: &Place, name: &str, arguments: &[&str]) -> String {
    let mut python = Command::new("python3");
    python.env("PATH", &*PATH).current_dir(place.path().join("runs/latest/data/n1/data"));
    text(&python.arg(program(name)).args(arguments).output().unwrap())
}

#[test]
fn power_loss_and_failed_fsync_agree_on_what_is_durable() {
    if !installed("python3") || !can_lose_power() {
        return;
    }
    let cases = [("write", "", POWER_LOSS), ("fail", LOSE, "{ wait: 1ms }")];
    scheduler::concurrently(cases, |(mode, faults, last)| {
        let place = run(&format!("durability.py {mode}"), faults, last, "ext4");
        assert_eq!(inspect(&place, "durability.py", &["check", "."]), "", "{mode}");
    });
}

#[test]
fn failed_fsync_without_fuse_discards_plain_writes_and_nothing_durable() {
    if !installed("python3") || !installed("unshare") {
        return;
    }
    let place = workload("durability.py fail", LOSE, "{ wait: 1ms }", "ext4");
    let mut command = Command::new("unshare");
    if !rustix::process::geteuid().is_root() {
        command.args(["--user", "--map-root-user"]);
    }
    let hide = "test ! -e /dev/fuse || mount --bind /dev/null /dev/fuse && exec \"$0\" \"$@\"";
    command.args(["--mount", "sh", "-c", hide, env!("CARGO_BIN_EXE_faultline")]).args(RUN);
    command.current_dir(place.path()).env("PATH", &*PATH);
    expect_success(&place, &scheduler::run_cluster(&mut command, |_| true));
    let kept = inspect(&place, "durability.py", &["check", "."]).replace('\n', " ");
    let unfollowed = "sendfile copy_file_range splice mmap o_direct other-descriptor child \
                      truncate fallocate punch-hole ";
    assert_eq!(kept, unfollowed);
}

#[test]
fn failed_fsync_is_reported_once_through_every_descriptor() {
    if installed("python3") && can_lose_power() {
        run("features.py failed_sync", LOSE, "{ wait: 1ms }", "ext4");
    }
}

#[test]
fn exchanges_temporary_files_attributes_and_holes_are_durable_once_synced() {
    if installed("python3") && can_lose_power() {
        // With `ext4`, the writes of clients would commit the rest at some point.
        let place = run("features.py before_power_loss", "", POWER_LOSS, "posix");
        assert_eq!(inspect(&place, "features.py", &["after_power_loss"]), "");
        assert!(!place.history().contains("unsupported"));
    }
}

#[test]
fn refused_calls_are_recorded_by_name() {
    if installed("python3") && can_lose_power() {
        let history = run("features.py refused", "", POWER_LOSS, "ext4").history();
        let lines: Vec<_> = history.lines().filter(|it| it.contains("unsupported")).collect();
        assert_eq!(lines.len(), 2, "{lines:?}");
        for (line, call) in lines.iter().zip(["fallocate", "rename"]) {
            assert!(line.contains(call), "{line}");
        }
    }
}

#[test]
fn every_way_to_read_can_fail_and_vectored_writes_can_be_short() {
    if installed("python3") {
        let faults = "disk: { node: n1, files: unreadable, on: read, error: EIO }, \
                      disk: { node: n1, files: short, on: write, short: true }, ";
        run("features.py read_and_short_write", faults, "{ wait: 1ms }", "ext4");
    }
}

#[test]
fn errors_reach_asynchronous_io_and_mappings() {
    if installed("python3") && can_lose_power() {
        let fault = |on| format!("disk: {{ node: n1, files: {on}, on: {on}, error: EIO }}, ");
        let faults = ["read", "write", "fsync"].map(fault).concat();
        run("features.py asynchronous", &faults, "{ wait: 1ms }", "ext4");
    }
}

#[test]
fn failed_write_of_a_mapping_reaches_syncfs_too() {
    if installed("python3") && can_lose_power() {
        let fault = "disk: { node: n1, files: write, on: write, error: EIO }, ";
        run("features.py failed_mapping", fault, "{ wait: 1ms }", "ext4");
    }
}

#[test]
fn reference_node_writes_again_what_a_failed_sync_left_in_the_cache() {
    if !can_lose_power() {
        return;
    }
    // The partition keeps later entries from being written to the same page.
    let workload = "\
system: { kind: raft, nodes: 3 }
clients: { count: 4, rate: 100/s, routing: leader }
workload: { kind: register, keys: 3, mix: { read: 1, write: 1 } }
duration: 1h
faults:
  - after: recovery
    sequence:
      - name: { v: follower }
      - inject: [disk: { node: $v, on: fsync, error: EIO, lose: true }]
      - { on: { served: { writes: 50 } }, within: 1m }
      - { for: 3s, next: 0s, all_of: [partition: { isolate: $v }] }
      - heal: $v
      - { on: { ready: $v }, within: 1m }
      - inject: [kill: { node: $v }]
expect: { faults: 0 }
";
    Place::new().run(workload, 0, &["gave up"]);
}
