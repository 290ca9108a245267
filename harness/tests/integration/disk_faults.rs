//! Disks that are damaged, slow, full or broken, and power that fails.

use serde_json::Value;

use crate::installed::installed;
use crate::support::{Place, check, text};

/// Three nodes, with this fault and planted bug.
fn run(place: &Place, fault: &str, arguments: &[&str]) -> (Option<i32>, String) {
    let workload = format!(
        "system: {{ kind: raft, nodes: 3 }}\nclients: {{ count: 6, rate: 200/s, routing: any }}\n\
         workload: {{ kind: register, keys: 3, mix: {{ read: 1, write: 2 }} }}\n\
         duration: 3s\nfaults:\n  - {{ at: 1s, for: 500ms, all_of: [{fault}] }}\n"
    );
    place.file("w.yaml", &workload);
    let run = place.output(&[&["run", "w.yaml", "--seed", "1"], arguments].concat());
    (run.status.code(), text(&run))
}

/// What the fault did to its first node.
fn evidence(place: &Place) -> Value {
    let history = place.history();
    let line = history.lines().find(|line| line.contains(r#""fault":"f1","stage":"end""#));
    let end: Value = serde_json::from_str(line.unwrap_or_else(|| panic!("{history}"))).unwrap();
    end["value"]["nodes"][0].clone()
}

#[test]
fn damaged_log_is_repaired_and_the_original_kept() {
    let place = Place::new();
    let fault = r#"damage: { node: n1, files: "*.wal", bitflip: 5 }"#;
    let (code, said) = run(&place, fault, &[]);
    assert_eq!(code, Some(0), "{said}");
    let evidence = evidence(&place);
    let file = evidence["damaged"][0]["file"].as_str().unwrap();
    let runs = place.path().join("runs/latest");
    let original =
        std::fs::read(runs.join(evidence["originals"].as_str().unwrap()).join(file)).unwrap();
    let damaged = std::fs::read(runs.join("data/n1.damaged-1").join(file)).unwrap();
    let bits = original.iter().zip(damaged).map(|(a, b)| (a ^ b).count_ones());
    assert_eq!(bits.sum::<u32>(), 5);
    place.assert_no_processes();
}

#[test]
fn disk_that_may_lose_its_power_can_be_damaged() {
    let place = Place::new();
    // The second fault is there so that the node has such a disk.
    let faults = "damage: { node: n1, files: '*.wal', bitflip: 5 }] }\n  \
                  - { at: 2300ms, for: 300ms, all_of: [power_loss: { node: n1 }";
    let (code, said) = run(&place, faults, &[]);
    assert_eq!(code, Some(3), "{said}");
    assert!(said.contains("files were already damaged"), "{said}");
    assert_eq!(evidence(&place)["matched"], 1);
}

/// Runs a server that makes data durable in one way, and loses its power.
fn synced_by(how: &str, fault: &str) -> (Option<i32>, String) {
    let place = Place::new();
    let samples = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples/synced");
    for name in ["server.py", "system.yaml", "workload.yaml"] {
        let text = std::fs::read_to_string(samples.join(name)).unwrap();
        place.file(name, &text.replace("files: log, on: fsync", fault));
    }
    let how = format!("system.with.how={how}");
    let run = place.output(&["run", "workload.yaml", "--seed", "1", "--set", &how]);
    (run.status.code(), text(&run))
}

#[test]
fn power_loss_takes_nothing_back_that_any_call_made_durable() {
    if !installed("python3") {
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
    std::thread::scope(|scope| {
        let runs = ways.map(|(how, fault)| (how, scope.spawn(move || synced_by(how, fault))));
        for (how, run) in runs {
            let (code, said) = run.join().unwrap();
            assert_eq!(code, Some(0), "{how}: {said}");
        }
    });
    let (code, said) = synced_by("nothing", written);
    assert_eq!(code, Some(1), "{said}");
}

/// Runs a workload of `tests/samples/power`. Returns the exit code, the output and the file `log`.
fn power_sample(workload: &str) -> (Option<i32>, String, String) {
    let place = Place::new();
    let samples = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples/power");
    let run = place.output(&["run", samples.join(workload).to_str().unwrap(), "--seed", "1"]);
    let log = std::fs::read_to_string(place.path().join("runs/latest/data/n1/data/log"));
    (run.status.code(), text(&run), log.unwrap_or_default())
}

#[test]
fn header_within_one_sector_is_never_torn() {
    if installed("python3") {
        let (code, said, _) = power_sample("torn-sector.yaml");
        assert_eq!(code, Some(0), "{said}");
    }
}

#[test]
fn log_that_keeps_growing_is_written_back() {
    if installed("python3") {
        let (code, said, log) = power_sample("writeback.yaml");
        // The power may fail just after a writeback, and then nothing is lost.
        assert!(matches!(code, Some(0 | 1)), "{said}");
        // Elements count up, to about 200 when the power fails.
        let first: u32 = log.lines().next().unwrap().parse().unwrap();
        assert!(first < 100, "the log begins with {first}: {said}");
    }
}

#[test]
fn damage_without_a_file_proves_nothing() {
    let place = Place::new();
    let (code, said) = run(&place, "damage: { node: n1, files: nothing, truncate: 1B }", &[]);
    assert_eq!(code, Some(3), "{said}");
    assert!(said.contains("no file matched"), "{said}");
}

#[test]
fn node_stops_after_a_failed_fsync_and_waits_for_room() {
    let place = Place::new();
    let (code, said) = run(&place, "disk: { node: leader, on: fsync, error: EIO }", &[]);
    assert_eq!(code, Some(0), "{said}");
    assert_eq!(evidence(&place)["status"], "exit status: 4");
    for file in ["*.wal", "watermark"] {
        let fault = format!("disk: {{ node: leader, files: '{file}', on: write, error: ENOSPC }}");
        let (code, said) = run(&place, &fault, &[]);
        assert_eq!(code, Some(0), "{said}");
        assert!(evidence(&place)["status"].is_null(), "{said}");
    }
    let (code, said) =
        run(&place, "disk: { node: n1, files: nothing, on: write, stall: true }", &[]);
    assert_eq!(code, Some(3), "{said}");
    place.assert_no_processes();
}

#[test]
fn synced_data_survives_a_power_failure_and_the_rest_is_counted() {
    let place = Place::new();
    let (code, said) = run(&place, "power_loss: { node: all, torn: { of: last } }", &[]);
    assert_eq!(code, Some(0), "{said}");
    let evidence = evidence(&place);
    let count = |name: &str| evidence[name].as_u64().unwrap();
    assert!(count("writes") > 0 && count("syncs") > 0, "{evidence}");
    assert!(evidence["lost"]["bytes"].is_u64(), "{evidence}");
    let data = place.path().join("runs/latest/data");
    assert!(data.join("n1/watermark").exists() && !data.join("n1.disk").exists());
    place.assert_no_processes();
}

#[test]
fn acknowledged_write_is_on_the_disks_of_a_majority() {
    let place = Place::new();
    let workload = "system: { kind: raft, nodes: 3 }\nclients: { count: 6, rate: 100/s, routing: leader }\n\
                    workload: { kind: register, keys: 5 }\nduration: 2s\nexpect: { copies: majority }\n";
    place.file("w.yaml", workload);
    for (command, plant) in [("run", false), ("run", true), ("simulate", false), ("simulate", true)]
    {
        let plant: &[&str] = if plant { &["--plant", "ack-before-fsync"] } else { &[] };
        let said = place.output(&[&[command, "w.yaml", "--seed", "1"], plant].concat());
        let expected = if plant.is_empty() {
            (Some(0), "when acknowledged: ")
        } else {
            (Some(1), "too few copies")
        };
        assert!(text(&said).contains(expected.1), "{command}: {}", text(&said));
        assert_eq!(said.status.code(), expected.0, "{command}: {}", text(&said));
    }
}

#[test]
fn faults_are_refused_where_the_machine_does_not_allow_them() {
    let place = Place::new();
    for (fault, capability) in [
        ("disk: { node: leader, on: fsync, error: EIO }", "file-calls"),
        ("power_loss: { node: leader }", "lossy-disk"),
    ] {
        let (code, said) = run(&place, fault, &["--pretend-missing", capability]);
        assert_eq!(code, Some(4), "{said}");
        assert!(said.contains(&format!("needs {capability}")), "{said}");
    }
}

#[test]
fn disk_faults_that_make_no_sense_are_refused() {
    let place = Place::new();
    for (fault, wrong) in [
        ("damage: { files: x }", "exactly one of `bitflip`"),
        ("damage: { files: ../x, bitflip: 1 }", "within the data directory"),
        ("damage: { files: /etc/x, bitflip: 1 }", "within the data directory"),
        ("damage: { files: x, bitflip: 0 }", "0 damages nothing"),
        ("disk: { node: n1, on: fsync }", "exactly one of `error`"),
        ("disk: { node: n1, on: fsync, short: true }", "only a `write` can be short"),
        ("disk: { node: n1, on: write, error: EIO, lose: true }", "only an `fsync`"),
        ("disk: { node: n1, on: read, error: EIO }", "unknown value `read`"),
    ] {
        let workload = format!(
            "system: {{ kind: raft, nodes: 3 }}\nclients: {{ count: 1, rate: 1/s }}\n\
             workload: {{ kind: register, keys: 1 }}\nduration: 3s\n\
             faults:\n  - {{ at: 1s, for: 1s, all_of: [{fault}] }}\n"
        );
        place.file("w.yaml", &workload);
        check(&place, &["validate", "w.yaml"], 2, &["w.yaml:6:", wrong]);
    }
}
