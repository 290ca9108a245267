//! Simulated runs: they repeat themselves, detect planted bugs, and refuse what they cannot do.

use std::collections::{BTreeMap, BTreeSet};

use test_support::{Place, check, repository, text, unwrapped};

/// Skips the report of a run that passes, and its mutation testing: half of the time of a seed.
const NO_REPORT: &str = "--report-failures-only";

/// Simulates a seed in a process of its own. Returns every file of the run directory that does not
/// describe the host.
fn run_files(workload: &str, seed: u64) -> BTreeMap<String, Vec<u8>> {
    let place = Place::new();
    let seed = format!("--seed={seed}");
    check(&place, &["simulate", workload, &seed, "--set=clients.rate=150/s", "-q"], 0, &[]);
    let run = place.path().join("runs/latest");
    let mut files = BTreeMap::new();
    for name in ["history.jsonl", "schedule.jsonl", "verdict.json"] {
        files.insert(name.to_string(), std::fs::read(run.join(name)).unwrap());
    }
    for trace in std::fs::read_dir(run.join("trace")).unwrap() {
        let trace = trace.unwrap();
        let name = trace.file_name().to_string_lossy().into_owned();
        files.insert(name, std::fs::read(trace.path()).unwrap());
    }
    assert!(files.len() > 7, "five nodes and a restart: {:?}", files.keys());
    files
}

#[test]
fn same_seed_gives_the_same_bytes_in_every_process() {
    let quickstart = repository("workloads/quickstart.yaml");
    let mut histories = BTreeSet::new();
    for seed in 1..=4 {
        let one = run_files(&quickstart, seed);
        let other = run_files(&quickstart, seed);
        let differ: Vec<_> = one.keys().filter(|name| one[*name] != other[*name]).collect();
        assert!(differ.is_empty() && one.len() == other.len(), "seed {seed}: {differ:?}");
        assert!(histories.insert(one["history.jsonl"].clone()), "seed {seed} repeats another");
    }
}

#[test]
fn old_reads_of_a_follower_are_violations_unless_they_are_permitted() {
    let place = Place::new();
    let file = repository("workloads/bounded-staleness.yaml");
    let sound = ["simulate", &file, "--seed", "1"];
    check(&place, &sound, 0, &["reads, none of them stale"]);
    let faulty = [&sound[..], &["--plant", "follower-read-on-timeout"]].concat();
    check(&place, &faulty, 1, &["a read returned what was replaced"]);
    let permitted = [&faulty[..], &["--set", "expect.staleness.time=5s"]].concat();
    check(&place, &permitted, 0, &["of them stale: at most 1."]);
}

#[test]
fn recovery_claims_only_the_rate_that_was_measured() {
    let place = Place::new();
    // Two clients are pinned to the first leader, and one to its successor.
    place.file(
        "w.yaml",
        "system: { kind: raft, nodes: 3 }\nclients: { count: 4, rate: 100/s, routing: pinned }\n\
         workload: { kind: register, keys: 3, mix: { read: 1, write: 1 } }\nduration: 20s\n\
         faults: [{ at: 4s, for: 2s, kill: leader }]\n\
         expect: { recovers_within: 4s, recovers_to: 80% }\n",
    );
    let simulate = ["simulate", "w.yaml", "--seed=2", "--full"];
    let pinned = unwrapped(&check(&place, &simulate, 0, &[]));
    assert!(pinned.contains("kept up with its clients at 25."), "{pinned}");
    let routed = [&simulate[..], &["--set=clients.routing=leader"]].concat();
    let routed = unwrapped(&check(&place, &routed, 0, &[]));
    assert!(routed.contains("/s, against a baseline of"), "{routed}");
}

#[test]
fn timed_faults_wait_for_the_first_write() {
    let place = Place::new();
    place.file(
        "w.yaml",
        "system: { kind: raft, nodes: 3 }\nclients: { count: 3, rate: 20/s, routing: leader }\n\
         workload: { kind: register, keys: 1, mix: { read: 20, write: 1 } }\nduration: 500ms\n\
         faults: [{ at: 1ms, for: 400ms, kill: follower }]\n",
    );
    check(&place, &["simulate", "w.yaml", "--seed=1"], 0, &["1 fault with effect"]);
    let text = place.read("runs/latest/schedule.jsonl");
    let postponed = faultline_spec::plan::Schedule::again(&text).unwrap().postponed;
    assert!(!postponed.is_zero(), "{text}");
    let rules = faultline_search::shrink::as_rules(&text, std::time::Duration::from_millis(500));
    assert_eq!(rules[0]["at"], "100ms", "{text}");

    let at_once = "--set=faults=[{ at: 0s, for: 400ms, kill: follower }]";
    check(&place, &["simulate", "w.yaml", "--seed=1", at_once], 3, &["no write was acknowledged"]);
}

#[test]
fn planted_bug_is_detected_and_its_first_run_is_kept() {
    for (bug, violated) in [
        ("ack-before-commit", "linearizable"),
        ("retry-applied-twice", "counter-bounds"),
        ("apply-nondeterminism", "state-digests"),
        ("ack-before-fsync", "linearizable"),
        ("vote-before-fsync", "vote-once"),
        ("fsync-error-ignored", "commit-stability"),
        ("torn-tail-fatal", "nodes-alive"),
        ("bit-flip-accepted", "commit-stability"),
        ("partial-snapshot-loaded", "state-digests"),
    ] {
        let place = Place::new();
        let file = repository(&format!("workloads/planted/{bug}.yaml"));
        check(&place, &["simulate", &file, "--seed", "1", "--repeat", "2", NO_REPORT], 0, &[]);
        assert_eq!(kept(&place), 0, "runs that passed are removed");
        let first = format!("{violated}: violated in 3 runs, first with seed 1");
        check(
            &place,
            &["simulate", &file, "--seed", "1", "--repeat", "3", "--plant", bug],
            1,
            &[&first],
        );
        assert_eq!(kept(&place), 1);
    }
}

#[test]
fn duplicated_packets_are_no_second_request() {
    let place = Place::new();
    let workload = "system: { kind: raft, nodes: 3 }
clients: { count: 4, rate: 50/s, routing: leader }
workload: { kind: counter, keys: 2 }
duration: 3s
faults:
  - { at: 500ms, for: 2s, packets: { duplicate: 30%, from: clients } }";
    place.file("workload.yaml", workload);
    check(&place, &["simulate", "workload.yaml", "--seed=1", "--full"], 0, &["duplicated"]);
}

#[test]
fn failed_start_has_a_simulated_time() {
    let place = Place::new();
    let file = repository("workloads/planted/torn-tail-fatal.yaml");
    check(
        &place,
        &["simulate", &file, "--seed=1", "--plant=torn-tail-fatal"],
        1,
        &["on n2, at 2."],
    );
}

#[test]
fn consumers_of_a_stream_notice_a_leader_that_responds_alone() {
    let place = Place::new();
    let file = repository("workloads/stream.yaml");
    let run = ["simulate", &file, "--seed", "1", "--repeat", "3", NO_REPORT];
    check(&place, &run, 0, &["3 passed"]);
    let planted = [&run[..], &["--plant", "local-leader-read"]].concat();
    check(&place, &planted, 1, &["stream: violated in"]);
}

/// The number of run directories.
fn kept(place: &Place) -> usize {
    let runs = std::fs::read_dir(place.path().join("runs")).unwrap();
    runs.filter(|run| run.as_ref().unwrap().file_type().unwrap().is_dir()).count()
}

#[test]
fn fault_without_a_counterpart_is_refused_with_its_line() {
    let place = Place::new();
    place.file(
        "w.yaml",
        "system: { kind: raft, nodes: 3 }\nclients: { count: 3, rate: 50/s }\n\
         workload: { kind: register, keys: 1 }\nduration: 3s\nfaults:\n\
         \x20 - { at: 1s, for: 1s, all_of: [kill: { node: n1 }] }\n\
         \x20 - { at: 2s, for: 1s, all_of: [limit: { node: n1, open_files: 8 }] }\n",
    );
    let words = ["w.yaml:7:33: resource limits do not apply to simulated nodes"];
    check(&place, &["simulate", "w.yaml"], 2, &words);
    assert!(!place.path().join("runs").exists(), "nothing was simulated");
}

/// Then a digest of the state belongs to the term of the last message whose effects were carried
/// out, not to that of the last message read.
#[test]
fn node_that_was_paused_gets_messages_of_several_terms_at_once() {
    let place = Place::new();
    place.file(
        "w.yaml",
        "system: { kind: raft, nodes: 5, election_timeout: 300ms, snapshot_entries: 20 }\n\
         clients: { count: 10, rate: 300/s }\n\
         workload: { kind: register, keys: 3 }\nduration: 10s\nfaults:\n\
         \x20 - { every: 2500ms, for: 2s, all_of: [ pause: { node: n1 } ] }\n\
         \x20 - { every: 800ms, for: 100ms, all_of: [ transfer: { to: follower } ] }\n",
    );
    check(
        &place,
        &["simulate", "w.yaml", "--seed", "1", "--repeat", "5", NO_REPORT],
        0,
        &["5 passed"],
    );
}

#[test]
fn members_are_changed_back_however_long_there_was_no_leader() {
    let place = Place::new();
    place.file(
        "w.yaml",
        "system: { kind: raft, nodes: 3 }\nclients: { count: 3, rate: 50/s }\n\
         workload: { kind: register, keys: 1 }\nduration: 9s\nfaults:\n\
         \x20 - { at: 1s, for: 1200ms, all_of: [ members: { demote: follower } ] }\n\
         \x20 - { at: 2s, for: 7s, all_of: [ kill: { node: all } ] }\n",
    );
    check(
        &place,
        &["simulate", "w.yaml", "--seed", "1", "--repeat", "3", NO_REPORT],
        0,
        &["3 passed"],
    );
}

#[test]
fn faults_of_disks_and_clocks_act_on_simulated_machines() {
    let place = Place::new();
    for (fault, words) in [
        ("disk: { node: n1, on: fsync, error: EIO, lose: true }", "gave up (exit status:"),
        ("disk: { node: n1, on: write, error: ENOSPC }", "disturbed"),
        ("disk: { node: leader, on: fsync, stall: true }", "1 disturbed"),
        ("damage: { node: n1, files: '*.wal', truncate: 10B }", "1.wal damaged (10"),
        ("damage: { node: n1, files: '*.wal', restore: { from: before } }", "1.wal damaged"),
        ("power_loss: { node: all, torn: { of: last } }", "cut the power"),
        ("clock: { node: leader, which: monotonic, rate: 3 }", "asked for the time"),
    ] {
        place.file(
            "w.yaml",
            &format!(
                "system: {{ kind: raft, nodes: 3 }}\nclients: {{ count: 5, rate: 100/s }}\n\
                 workload: {{ kind: register, keys: 2 }}\nduration: 3s\nfaults:\n\
                 \x20 - {{ at: 1s, for: 1s, all_of: [ {fault} ] }}\n"
            ),
        );
        check(&place, &["simulate", "w.yaml", "--seed", "1"], 0, &["PASS", words]);
        // The only unsynced writes overwrite a part of one sector, so they survive whole.
        let whole = r#""torn":[{"bytes":56,"file":"data/watermark","survived":56}]"#;
        assert_eq!(place.history().contains(whole), fault.starts_with("power_loss"), "{fault}");
    }
}

#[test]
fn node_that_gives_up_is_the_victim_of_the_disk_that_failed() {
    let place = Place::new();
    place.file(
        "w.yaml",
        "system: { kind: raft, nodes: 3 }\nclients: { count: 5, rate: 100/s }\n\
         workload: { kind: register, keys: 2 }\nduration: 3s\nfaults:\n\
         \x20 - { at: 1s, for: 2s, all_of: [ disk: { node: n1, on: write, delay: 5ms } ] }\n\
         \x20 - { at: 1500ms, for: 1s, all_of: [ disk: { node: n1, on: fsync, error: EIO } ] }\n",
    );
    check(&place, &["simulate", "w.yaml", "--seed", "1"], 0, &["PASS"]);
    let history = place.read("runs/latest/history.jsonl");
    let victims: Vec<_> = history.lines().filter(|line| line.contains("gave up")).collect();
    assert!(matches!(&victims[..], [line] if line.contains(r#""fault":"f2""#)), "{victims:?}");
}

/// Now and then, the node gives up in the very moment in which its power is cut. Then both faults
/// concern one exit, and the first of them to end restarts the node.
#[test]
fn node_that_another_fault_restarted_is_back() {
    let place = Place::new();
    place.file(
        "w.yaml",
        "system: { kind: raft, nodes: 3 }\nclients: { count: 10, rate: 500/s }\n\
         workload: { kind: register, keys: 2 }\nduration: 3s\nfaults:\n\
         \x20 - { at: 1s, for: 1s, all_of: [ disk: { node: n1, on: fsync, error: EIO } ] }\n\
         \x20 - { at: 1001ms, for: 500ms, all_of: [ power_loss: { node: n1 } ] }\n",
    );
    let output = |seed: u32| {
        let output = place.output(&["simulate", "w.yaml", "--seed", &seed.to_string(), NO_REPORT]);
        unwrapped(&text(&output))
    };
    let outputs: Vec<_> = (1..=20).map(output).collect();
    assert!(outputs.iter().all(|output| !output.contains("not back")), "{outputs:?}");
    assert!(outputs.iter().any(|output| output.contains("back already")), "{outputs:?}");
}

/// Until the heal, no leader is elected. Then a read succeeds long before the first write.
#[test]
fn run_ends_when_every_kind_of_operation_has_succeeded() {
    let place = Place::new();
    place.file(
        "w.yaml",
        "system: { kind: raft, nodes: 3, first_election_timeout: 3s }\n\
         clients: { count: 2, rate: 20/s }\n\
         workload: { kind: register, keys: 1, mix: { read: 9, write: 1 } }\nduration: 1s\n\
         faults: [{ at: 100ms, for: 500ms, all_of: [ kill: { node: n1 } ] }]\n\
         expect: { allow_warnings: [no-write-before-faults] }\n",
    );
    check(
        &place,
        &["simulate", "w.yaml", "--seed", "1", "--repeat", "5", NO_REPORT],
        0,
        &["5 passed"],
    );
}

#[test]
fn campaign_can_simulate_its_runs() {
    let place = Place::new();
    let quickstart = repository("workloads/quickstart.yaml");
    check(&place, &["campaign", &quickstart, "--simulate", "--seeds", "1..2"], 0, &[]);
    let log = place.read("campaign/trials.jsonl");
    let runs: Vec<_> = log.lines().filter(|line| line.starts_with(r#"{"trial""#)).collect();
    assert_eq!(runs.len(), 2, "{log}");
    assert!(runs.iter().all(|run| run.contains(r#""simulated":true"#)), "{log}");
}

#[test]
fn occurrence_of_a_periodic_rule_waits_for_the_previous_one() {
    let place = Place::new();
    // Ten writes take longer than the period.
    let workload = "system: { kind: raft, nodes: 5 }
clients: { count: 5, rate: 10/s, routing: leader }
workload: { kind: register, keys: 1, mix: { read: 1, write: 1 } }
duration: 20s
faults:
  - every: 1s
    sequence:
      - inject: [partition: { isolate: leader }]
      - on: { served: { writes: 10 } }
";
    place.file("w.yaml", workload);
    let output = place.output(&["simulate", "w.yaml", "--seed=1"]);
    assert!(matches!(output.status.code(), Some(0 | 3)), "{}", text(&output));

    let verdict = place.json("verdict.json");
    let faults = verdict["faults"].as_array().unwrap().iter();
    let faults = Vec::from_iter(faults.filter(|fault| fault["began"].is_u64()));
    assert!(faults.len() > 2, "{faults:?}");
    for pair in faults.windows(2) {
        assert!(pair[0]["ended"].as_u64() <= pair[1]["began"].as_u64(), "{pair:?}");
    }
}
