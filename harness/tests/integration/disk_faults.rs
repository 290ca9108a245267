//! Disks that are damaged, slow, full or broken, and power that fails.

use std::process::Command;

use serde_json::Value;
use test_support::scheduler::concurrently;
use test_support::{Place, can_lose_power, check, installed, repository, text};

const RUN: [&str; 4] = ["run", "w.yaml", "--seed", "1"];

/// A directory with a workload of three nodes and this fault.
fn with_fault(fault: &str) -> Place {
    let place = Place::new();
    let workload = format!(
        "system: {{ kind: raft, nodes: 3 }}\nclients: {{ count: 6, rate: 200/s, routing: any }}\n\
         workload: {{ kind: register, keys: 3, mix: {{ read: 1, write: 2 }} }}\n\
         duration: 3s\nfaults:\n  - {{ at: 1s, for: 500ms, all_of: [{fault}] }}\n"
    );
    place.file("w.yaml", &workload);
    place
}

/// Runs that workload. Returns its directory, and the effect of the fault on its first node.
fn run(fault: &str, code: i32, words: &[&str]) -> (Place, Value) {
    let place = with_fault(fault);
    check(&place, &RUN, code, words);
    let evidence = place.end_of("f1")["nodes"][0].take();
    (place, evidence)
}

#[test]
fn damaged_log_is_repaired_and_the_original_kept() {
    let (place, evidence) = run(r#"damage: { node: n1, files: "*.wal", bitflip: 5 }"#, 0, &[]);
    let file = evidence["damaged"][0]["file"].as_str().unwrap();
    let runs = place.path().join("runs/latest");
    let original =
        std::fs::read(runs.join(evidence["originals"].as_str().unwrap()).join(file)).unwrap();
    let damaged = std::fs::read(runs.join("data/n1.damaged-1").join(file)).unwrap();
    let bits = original.iter().zip(damaged).map(|(a, b)| (a ^ b).count_ones());
    assert_eq!(bits.sum::<u32>(), 5);
}

#[test]
fn disk_that_may_lose_its_power_can_be_damaged() {
    if !can_lose_power() {
        return;
    }
    // The second fault is there so that the node has such a disk.
    let faults = "damage: { node: n1, files: '*.wal', bitflip: 5 }] }\n  \
                  - { at: 2300ms, for: 300ms, all_of: [power_loss: { node: n1 }";
    let (_, evidence) = run(faults, 3, &["files were already damaged"]);
    assert_eq!(evidence["matched"], 1);
}

/// Runs a server that makes data durable in one way, and loses its power.
fn synced_by(how: &str, fault: &str, code: i32) {
    let place = Place::new();
    for name in ["server.py", "system.yaml", "workload.yaml"] {
        let text =
            std::fs::read_to_string(repository(&format!("harness/tests/samples/synced/{name}")))
                .unwrap();
        place.file(name, &text.replace("files: log, on: fsync", fault));
    }
    let how = format!("system.with.how={how}");
    check(&place, &["run", "workload.yaml", "--seed", "1", "--set", &how], code, &[]);
}

#[test]
fn power_loss_takes_nothing_back_that_any_call_made_durable() {
    if !installed("python3") || !can_lose_power() {
        return;
    }
    let held = "files: log, on: fsync";
    // A program that syncs its writes by a flag makes no call that the disk fault could delay.
    let written = "files: log, on: write";
    let ways = [
        ("sync", held),
        ("syncfs", held),
        ("mapped-syncfs", held),
        ("msync", held),
        ("o_sync", written),
        ("rwf_dsync", written),
    ];
    concurrently(ways, |(how, fault)| synced_by(how, fault, 0));
    synced_by("nothing", written, 1);
}

/// Runs a workload of `tests/samples/power`. Returns the exit code, the output and the file `log`.
fn power_sample(workload: &str) -> (Option<i32>, String, String) {
    let place = Place::new();
    let workload = repository(&format!("harness/tests/samples/power/{workload}"));
    let run = place.output(&["run", &workload, "--seed", "1"]);
    let log = std::fs::read_to_string(place.path().join("runs/latest/data/n1/data/log"));
    (run.status.code(), text(&run), log.unwrap_or_default())
}

#[test]
fn header_within_one_sector_is_never_torn() {
    if installed("python3") && can_lose_power() {
        let (code, printed, _) = power_sample("torn-sector.yaml");
        assert_eq!(code, Some(0), "{printed}");
    }
}

#[test]
fn log_that_keeps_growing_is_written_back() {
    if installed("python3") && can_lose_power() {
        let (code, printed, log) = power_sample("writeback.yaml");
        // The power may fail just after a writeback, and then nothing is lost.
        assert!(matches!(code, Some(0 | 1)), "{printed}");
        // Elements count up, to about 200 when the power fails.
        let first: u32 = log.lines().next().unwrap().parse().unwrap();
        assert!(first < 100, "the log begins with {first}: {printed}");
    }
}

#[test]
fn damage_without_a_file_proves_nothing() {
    let place = with_fault("damage: { node: n1, files: nothing, truncate: 1B }");
    check(&place, &RUN, 3, &["no file matched"]);
}

#[test]
fn node_stops_after_a_failed_fsync_and_waits_for_room() {
    let (_, evidence) = run("disk: { node: leader, on: fsync, error: EIO }", 0, &[]);
    assert_eq!(evidence["status"], "exit status: 4");
    for file in ["*.wal", "watermark"] {
        let fault = format!("disk: {{ node: leader, files: '{file}', on: write, error: ENOSPC }}");
        let (_, evidence) = run(&fault, 0, &[]);
        assert!(evidence["status"].is_null(), "{evidence}");
    }
    run("disk: { node: n1, files: nothing, on: write, stall: true }", 3, &[]);
}

#[test]
fn synced_data_survives_a_power_failure_and_the_rest_is_counted() {
    if !can_lose_power() {
        return;
    }
    let (place, evidence) = run("power_loss: { node: all, torn: { of: last } }", 0, &[]);
    let count = |name: &str| evidence[name].as_u64().unwrap();
    assert!(count("writes") > 0 && count("syncs") > 0, "{evidence}");
    assert!(evidence["lost"]["bytes"].is_u64(), "{evidence}");
    let data = place.path().join("runs/latest/data");
    assert!(data.join("n1/watermark").exists() && !data.join("n1.disk").exists());
}

#[test]
fn acknowledged_write_is_on_the_disks_of_a_majority() {
    let place = Place::new();
    let workload = "system: { kind: raft, nodes: 3 }\nclients: { count: 6, rate: 100/s, routing: leader }\n\
                    workload: { kind: register, keys: 5 }\nduration: 2s\nexpect: { copies: majority }\n";
    place.file("w.yaml", workload);
    for command in can_lose_power().then_some("run").into_iter().chain(["simulate"]) {
        let run = [command, "w.yaml", "--seed", "1", "--plant", "ack-before-fsync"];
        check(&place, &run[..4], 0, &["when acknowledged: "]);
        check(&place, &run, 1, &["too few copies"]);
    }
}

#[test]
fn faults_are_refused_where_the_machine_does_not_allow_them() {
    for (fault, capability) in [
        ("disk: { node: leader, on: fsync, error: EIO }", "file-calls"),
        ("power_loss: { node: leader }", "lossy-disk"),
    ] {
        let run = [&RUN[..], &["--pretend-missing", capability]].concat();
        check(&with_fault(fault), &run, 4, &[&format!("needs {capability}")]);
    }
}

#[test]
fn disk_faults_that_make_no_sense_are_refused() {
    for (fault, wrong) in [
        ("damage: { files: x }", "exactly one of `bitflip`"),
        ("damage: { files: ../x, bitflip: 1 }", "within the data directory"),
        ("damage: { files: /etc/x, bitflip: 1 }", "within the data directory"),
        ("damage: { files: x, bitflip: 0 }", "0 damages nothing"),
        ("disk: { node: n1, on: fsync }", "exactly one of `error`"),
        ("disk: { node: n1, on: fsync, short: true }", "only a `write` can be short"),
        ("disk: { node: n1, on: write, error: EIO, lose: true }", "only an `fsync`"),
        ("disk: { node: n1, on: seek, error: EIO }", "unknown value `seek`"),
    ] {
        check(&with_fault(fault), &["validate", "w.yaml"], 2, &["w.yaml:6:", wrong]);
    }
}

/// Runs its arguments with `pidfd_getfd` (438) denied, as Docker's default seccomp profile does.
const WITHOUT_PIDFD_GETFD: &str = r#"
import ctypes, os, struct, sys
steps = [(0x20, 0, 0, 0), (0x15, 0, 1, 438), (6, 0, 0, 0x50001), (6, 0, 0, 0x7FFF0000)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
prctl = ctypes.CDLL(None).prctl
assert prctl(38, 1, 0, 0, 0) == 0
assert prctl(22, 2, struct.pack("HP", len(steps), ctypes.addressof(code)), 0, 0) == 0
os.execv(sys.argv[1], sys.argv[1:])
"#;

#[test]
fn doctor_says_that_writes_cannot_be_shortened_without_pidfd_getfd() {
    if !installed("python3") {
        return;
    }
    let place = Place::new();
    let mut python = Command::new("python3");
    python.args(["-c", WITHOUT_PIDFD_GETFD, env!("CARGO_BIN_EXE_faultline"), "doctor", "--json"]);
    let doctor = python.current_dir(place.path()).output().unwrap();
    let found: Value = serde_json::from_slice(&doctor.stdout).unwrap();
    let disk = found["faults"].as_array().unwrap().iter().find(|it| it["name"] == "disk").unwrap();
    assert_eq!(disk["works"], true, "{disk}");
    assert!(disk["limit"].as_str().unwrap().contains("`short: true`"), "{disk}");
}
