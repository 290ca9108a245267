//! Whole runs on real processes, as a user starts them.

use rustix::process::Signal;
use test_support::scheduler::{CPU, Permit};
use test_support::{Place, check, signal, text};

/// Three nodes for three seconds, with these faults.
fn workload(duration: &str, faults: &str) -> String {
    format!(
        "system: {{ kind: raft, nodes: 3 }}\nclients: {{ count: 6, rate: 200/s }}\n\
         workload: {{ kind: register, keys: 3, mix: {{ read: 1, write: 1, cas: 1 }} }}\n\
         duration: {duration}\nfaults: {faults}\n"
    )
}

/// Again and again: an isolated leader gives up as soon as it misses its majority, and one
/// isolation alone may end without a stale read.
const ISOLATE_LEADER: &str =
    "[{ every: 1500ms, for: 1s, all_of: [partition: { isolate: leader }] }]";

/// Runs `w.yaml` with a leader that reads locally.
fn expect_stale_read(place: &Place, flags: &[&str], words: &[&str]) {
    let run = ["run", "w.yaml", "--seed", "1", "--plant", "local-leader-read"];
    let output = check(place, &[&run, flags].concat(), 1, words);
    assert!(output.contains("FAIL  linearizable") && output.contains("stale read"), "{output}");
}

#[test]
fn a_run_ends_in_a_verdict_that_can_be_had_again_from_its_files() {
    let place = Place::new();
    let faults = "\n  - { at: 200ms, for: 700ms, all_of: [kill: { node: leader }] }\
                  \n  - { at: 2s, for: 700ms, all_of: [pause: { node: any }] }\
                  \n  - { at: 3s, for: 700ms, all_of: [packets: { loss: 20%, delay: 10ms, jitter: 5ms }] }";
    place.file("w.yaml", &workload("4s", faults));
    check(&place, &["run", "w.yaml", "--seed", "7"], 0, &["faultline run w.yaml --seed 7"]);
    let verdict = place.json("verdict.json");
    assert_eq!(verdict["verdict"], "valid");
    let kinds: Vec<_> =
        verdict["faults"].as_array().unwrap().iter().map(|f| f["kind"].clone()).collect();
    assert_eq!(kinds, ["kill", "pause", "packets"]);
    assert!(
        verdict["faults"][0]["effect"].as_str().unwrap().contains("killed (signal 9), back as pid")
    );
    for file in
        ["run.json", "workload.yaml", "schedule.jsonl", "report.html", "../junit.xml", "summary.md"]
    {
        assert!(place.path().join("runs/latest").join(file).exists(), "{file}");
    }
    assert!(!place.path().join("runs/latest/certs").exists(), "keys are not left behind");
    // The killed node wrote its trace in two incarnations.
    let traces = std::fs::read_dir(place.path().join("runs/latest/trace")).unwrap().count();
    assert_eq!(traces, 4);
    place.assert_no_processes();

    let again = place.output(&["check", "runs/latest", "--json"]);
    assert_eq!(again.status.code(), Some(0), "{}", text(&again));
    let again: serde_json::Value = serde_json::from_slice(&again.stdout).unwrap();
    // How many mutants `notices` tries depends on the speed of the host.
    let without_mutation_score = |mut verdict: serde_json::Value| {
        verdict["checks"].as_array_mut().unwrap().retain(|check| check["name"] != "notices");
        verdict
    };
    assert_eq!(
        without_mutation_score(again),
        without_mutation_score(verdict),
        "the files alone give the same"
    );
    check(&place, &["check", "runs/latest/history.jsonl"], 0, &["cas-register (guessed"]);
    // The same without its last line: a run that was cut short does not pass.
    let whole = place.history();
    let cut = whole.trim_end().rsplit_once('\n').unwrap().0;
    place.file("cut.jsonl", &format!("{cut}\n"));
    check(&place, &["check", "cut.jsonl"], 3, &[]);
}

#[test]
fn objects_begin_with_the_values_of_the_workload() {
    let place = Place::new();
    let initial = "keys: 3, initial: { k0: 7, k2: 0 }";
    let faults = "\n  - { at: 500ms, for: 300ms, all_of: [pause: { node: any }] }";
    place.file("w.yaml", &workload("2s", faults).replace("keys: 3", initial));
    check(&place, &["run", "w.yaml", "--seed", "3"], 0, &[]);
    let given = serde_json::json!({ "keys": { "k0": 7, "k2": 0 } });
    assert_eq!(place.json("run.json")["judge"]["options"]["initial"], given);
    check(&place, &["check", "runs/latest"], 0, &["PASS"]);
}

/// Three nodes that are slow to agree, so that responses come too late and clients ask again.
fn counters() -> String {
    "system: { kind: raft, nodes: 3 }\n\
     clients: { count: 6, rate: 100/s, routing: leader, timeout: 150ms, retry_for: 10s }\n\
     workload: { kind: counter, keys: 2, mix: { add: 2, read: 1 } }\nduration: 4s\n\
     faults: [{ at: 200ms, for: 3500ms, all_of: [packets: { delay: 20ms, jitter: 80ms }] }]\n\
     expect: { allow_warnings: [low-rate] }\n"
        .to_string()
}

#[test]
fn what_is_tried_again_within_a_session_happens_once_unless_sessions_are_ignored() {
    let place = Place::new();
    place.run(&counters(), 0, &[]);
    let checks = place.json("verdict.json")["checks"].clone();
    let names: Vec<_> = checks.as_array().unwrap().iter().map(|check| &check["name"]).collect();
    assert_eq!(names[..2], ["linearizable", "counter-bounds"]);
    assert!(names.iter().any(|name| **name == "state-digests"), "{names:?}");

    // On a slow host, no retry may get through before the fault ends.
    check(&place, &["simulate", "w.yaml", "--plant", "retry-applied-twice", "--seed=1"], 1, &[]);
    let checks = place.json("verdict.json")["checks"].clone();
    assert_eq!(checks[0]["verdict"], "invalid");
    place.assert_no_processes();
}

#[test]
fn transactions_are_checked_by_their_dependencies_and_read_back() {
    let place = Place::new();
    let workload = "system: { kind: raft, nodes: 3 }\nclients: { count: 6, rate: 150/s }\n\
                    workload: { kind: list-append, keys: 12 }\nduration: 3s\n\
                    faults: [{ at: 500ms, for: 700ms, all_of: [kill: { node: leader }] }]\n";
    let printed = place.run(workload, 0, &[]);
    let verdict = place.json("verdict.json");
    assert_eq!(verdict["checks"][0]["name"], "strict-serializable");
    assert!(printed.contains("all 12 keys were read after the heal"), "{printed}");
}

#[test]
fn a_fault_without_effect_proves_nothing() {
    let place = Place::new();
    let nothing = "[{ at: 500ms, for: 10ms, all_of: [packets: { loss: 0.0001% }] }]";
    place.file("w.yaml", &workload("1s", nothing));
    check(&place, &["run", "w.yaml"], 3, &["0 of "]);
}

#[test]
fn two_runs_at_once_do_not_disturb_each_other_and_the_worst_code_wins() {
    let place = Place::new();
    place.file("good.yaml", &workload("1s", "none"));
    let nothing = "[{ at: 500ms, for: 10ms, all_of: [packets: { loss: 0.0001% }] }]";
    place.file("vacuous.yaml", &workload("1s", nothing));
    let arguments = ["run", "good.yaml", "vacuous.yaml", "--seed", "3"];
    let _permit = Permit::acquire(CPU);
    let other = place.faultline(&arguments).stdout(std::process::Stdio::null()).spawn().unwrap();
    let run = place.faultline(&arguments).output().unwrap();
    assert_eq!(run.status.code(), Some(3), "{}", text(&run));
    assert!(
        text(&run).contains("2 runs: 1 passed, 0 with a violation, 1 unknown"),
        "{}",
        text(&run)
    );
    assert_eq!(other.wait_with_output().unwrap().status.code(), Some(3));
    let runs = std::fs::read_dir(place.path().join("runs")).unwrap();
    let directories = runs.filter(|entry| entry.as_ref().unwrap().file_type().unwrap().is_dir());
    assert_eq!(directories.count(), 4);
}

#[test]
fn an_interrupted_run_heals_checks_what_it_has_and_is_no_pass() {
    for stop in [Signal::INT, Signal::TERM] {
        let place = Place::new();
        let pause = "[{ at: 500ms, for: 50s, all_of: [pause: { node: any }] }]";
        place.file("w.yaml", &workload("60s", pause));
        let child = place.start_until(&["run", "w.yaml"], r#""stage":"done""#);
        signal(&child, stop);
        let run = child.wait_with_output().unwrap();
        assert_eq!(run.status.code(), Some(3), "{}", text(&run));
        let history = place.history();
        assert!(
            history.contains(r#""f":"resume""#) && history.contains(r#""healed":true"#),
            "{stop:?}"
        );
        assert!(history.contains(r#""interrupted":true"#));
        assert_eq!(place.json("verdict.json")["verdict"], "unknown");
        place.assert_no_processes();
    }
}

#[test]
fn an_interrupted_run_that_has_a_violation_is_a_violation() {
    let place = Place::new();
    place.file("w.yaml", &workload("60s", ISOLATE_LEADER));
    let child =
        place.start_until(&["run", "w.yaml", "--plant", "local-leader-read"], r#""stage":"done""#);
    place.wait_until("a stale read was recorded", || {
        place.output(&["check", "runs/latest"]).status.code() == Some(1)
    });
    signal(&child, Signal::INT);
    let run = child.wait_with_output().unwrap();
    assert_eq!(run.status.code(), Some(1), "{}", text(&run));
}

#[test]
fn a_second_signal_and_sigkill_leave_no_process_behind_not_even_a_paused_one() {
    let pause = "[{ at: 200ms, for: 50s, all_of: [pause: { node: any }] }]";
    for twice in [true, false] {
        let place = Place::new();
        place.file("w.yaml", &workload("60s", pause));
        let child = place.start_until(&["run", "w.yaml"], r#""stage":"done""#);
        assert_eq!(place.processes().len(), 3, "{:?}", place.processes());
        if twice {
            signal(&child, Signal::INT);
            place.wait_until("the first signal was taken", || {
                place.history().contains(r#""f":"resume""#)
            });
            signal(&child, Signal::INT);
        } else {
            signal(&child, Signal::KILL);
        }
        let run = child.wait_with_output().unwrap();
        place.assert_no_processes();
        if twice {
            assert_eq!(run.status.code(), Some(3), "{}", text(&run));
        } else {
            // What was recorded up to that instant can be checked, and does not pass.
            check(&place, &["check", "runs/latest"], 3, &["truncated"]);
        }
    }
}

#[test]
fn a_node_that_dies_uninvited_is_a_violation() {
    let place = Place::new();
    place.file("w.yaml", &workload("4s", "none"));
    let faultline = env!("CARGO_BIN_EXE_faultline");
    // Only n2 dies, once the clients have begun.
    let history = place.path().join("runs/latest/history.jsonl");
    let script = format!(
        "#!/bin/sh\ncase \"$*\" in *'--id n2 '*) ;; *) exec {faultline} \"$@\" ;; esac\n\
         {faultline} \"$@\" &\nuntil grep -q invoke {history:?}; do sleep 0.1; done\n\
         echo 'out of luck' >&2\nkill -9 $!\nexit 7\n"
    );
    place.script("node.sh", &script);
    let printed = check(
        &place,
        &["run", "w.yaml", "--node-bin", "node.sh"],
        1,
        &["n2 terminated unexpectedly (exit status: 7)"],
    );
    assert!(printed.contains("out of luck"), "the end of its log is shown: {printed}");
    place.assert_no_processes();
}

#[test]
fn the_first_violation_ends_a_run_that_fails_fast_and_only_a_violation_does() {
    let place = Place::new();
    place.file("w.yaml", &workload("60s", ISOLATE_LEADER));
    // Sixty seconds would outlast the test: only a violation ends it sooner.
    expect_stale_read(&place, &["--fail-fast"], &["stopping at the first violation"]);
    assert_eq!(place.json("run.json")["planted"], "local-leader-read");
    let history = place.history();
    assert!(
        history.contains(r#""stopped_by":"violation""#) && history.contains(r#""healed":true"#)
    );
    let end: serde_json::Value = serde_json::from_str(history.lines().last().unwrap()).unwrap();
    assert!(end["time"].as_u64().unwrap() < 50_000_000_000, "{end}");

    place.file(
        "w.yaml",
        &workload("3s", "[{ at: 500ms, for: 1s, all_of: [kill: { node: leader }] }]"),
    );
    let printed = check(&place, &["run", "w.yaml", "--seed", "1", "--fail-fast"], 0, &[]);
    assert!(!printed.contains("not checked online"), "{printed}");
}

#[test]
fn a_run_is_followed_from_outside_to_its_first_violation_or_its_end() {
    let place = Place::new();
    place.file("w.yaml", &workload("60s", ISOLATE_LEADER));
    let arguments = ["run", "w.yaml", "--seed", "1", "--plant", "local-leader-read"];
    let child = place.start_until(&arguments, r#""phase":"drive""#);
    let follow = place.output(&["check", "runs/latest", "--follow"]);
    assert_eq!(follow.status.code(), Some(1), "{}", text(&follow));
    assert!(text(&follow).contains("got ok for read"), "{}", text(&follow));
    assert!(!place.history().contains(r#""phase":"heal""#), "the run still goes on");
    signal(&child, Signal::INT);
    assert_eq!(child.wait_with_output().unwrap().status.code(), Some(1));

    place.file("good.yaml", &workload("2s", "none"));
    check(&place, &["run", "good.yaml", "--seed", "1"], 0, &[]);
    let follow = place.output(&["check", "runs/latest", "--follow"]);
    assert_eq!(follow.status.code(), Some(0), "{}", text(&follow));
}

#[test]
fn a_relay_that_ignores_its_faults_is_found_out() {
    for fault in ["partition: { isolate: leader }", "packets: { loss: 50% }"] {
        let place = Place::new();
        let faults = format!("[{{ at: 500ms, for: 1s, all_of: [{fault}] }}]");
        place.file("w.yaml", &workload("2s", &faults));
        check(
            &place,
            &["run", "w.yaml", "--seed", "1", "--sabotage", "relay-ignores-faults"],
            3,
            &["packets through that it should have stopped"],
        );
    }
}

#[test]
fn what_never_comes_proves_nothing_even_where_nothing_but_waiting_hangs_on_it() {
    let place = Place::new();
    let sequence = "[{ on: { operations: 100000 }, sequence: [{ wait: 100ms }, \
                    { for: 100ms, all_of: [kill: { node: any }] }] }]";
    place.run(&workload("1s", sequence), 3, &["100000 operations, which never happened"]);
}

#[test]
fn a_fault_that_waits_for_a_leader_keeps_no_other_from_ending() {
    let place = Place::new();
    let faults = "[{ at: 300ms, for: 1s, all_of: [kill: { node: majority }] }, \
                  { at: 800ms, for: 200ms, all_of: [partition: { isolate: leader }] }]";
    place.file("w.yaml", &workload("4s", faults));
    let run = place.output(&["run", "w.yaml", "--seed", "1"]);
    // When the majority is back there is a leader again, and the partition finds whom it wants.
    assert_eq!(run.status.code(), Some(0), "{}", text(&run));
}

#[test]
fn a_full_output_ends_no_run_and_is_reported_by_the_exit_code() {
    let place = Place::new();
    place.file("w.yaml", &workload("1s", "none"));
    let full = || std::fs::File::options().write(true).open("/dev/full").unwrap();
    let mut run = place.faultline(&["run", "w.yaml", "--seed", "1"]);
    let status = run.stdout(full()).stderr(full()).status().unwrap();
    assert_eq!(status.code(), Some(4));
    assert!(place.path().join("runs/latest/report.html").exists());
}

#[test]
fn a_replay_of_what_the_workload_does_not_have_is_bad_input() {
    let place = Place::new();
    let faults = "[{ at: 200ms, for: 300ms, all_of: [kill: { node: n1 }] }]";
    place.run(&workload("1s", faults), 0, &[]);
    for (file, from, to, words) in [
        (
            "schedule.jsonl",
            "\"node\":\"n1\"",
            "\"node\":\"n9\"",
            "schedule.jsonl: there is no node n9",
        ),
        (
            "run.json",
            "\"workload\": \"w\"",
            "\"workload\": \"../w\"",
            "run.json: invalid workload name",
        ),
    ] {
        let path = place.path().join("runs/latest").join(file);
        let good = std::fs::read_to_string(&path).unwrap();
        assert!(good.contains(from), "{good}");
        std::fs::write(&path, good.replace(from, to)).unwrap();
        check(&place, &["replay", "runs/latest"], 2, &[words]);
        std::fs::write(&path, good).unwrap();
    }
    // A run that was killed has no verdict yet.
    std::fs::remove_file(place.path().join("runs/latest/verdict.json")).unwrap();
    check(&place, &["replay", "runs/latest"], 0, &["a pass reproduced in 1 of 1 runs"]);
}

#[test]
fn a_recorder_that_loses_completions_or_time_is_found_out() {
    let place = Place::new();
    // One key is read back by one operation, after which its process does nothing.
    place.file("w.yaml", &workload("2s", "none").replace("keys: 3", "keys: 1"));
    for (mutant, run_code, check_code, words) in [
        ("recorder-drops-ack", 4, 2, "begins an operation while another is open"),
        ("recorder-drops-final-acks", 3, 3, "without completion"),
        ("clock-runs-backwards", 4, 2, "time runs backwards"),
    ] {
        check(&place, &["run", "w.yaml", "--seed", "1", "--sabotage", mutant], run_code, &[words]);
        check(&place, &["check", "runs/latest"], check_code, &[]);
    }
    place.assert_no_processes();
}

#[test]
fn links_fail_in_every_way_and_say_so() {
    let place = Place::new();
    let cuts = [
        "partition: { isolate: leader, mode: hold }",
        "partition: { isolate: follower, mode: reject, clients: true }",
        "partition: { isolate: leader, direction: out, clients: true }",
        "packets: { reorder: 30%, reorder_by: 10ms, duplicate: 30%, corrupt: 5%, ecn: bleach }",
        "packets: { rebind: true }",
    ];
    let rule = |(place, cut)| format!("\n  - {{ at: {place}s, for: 700ms, all_of: [{cut}] }}");
    let faults: String = cuts.iter().enumerate().map(rule).collect();
    place.file("w.yaml", &workload("6s", &faults));
    check(&place, &["run", "w.yaml", "--seed", "3"], 0, &[]);
    let verdict = place.json("verdict.json");
    let faults = verdict["faults"].as_array().unwrap();
    for (fault, words) in faults.iter().zip([
        "packets held and ",
        "refused on 6 links",
        "packets dropped on",
        "corrupted",
        "6 links from a new port",
    ]) {
        let effect = fault["effect"].as_str().unwrap();
        assert!(effect.contains(words) && fault["effective"] == true, "{effect}");
    }
    // Only the replies to clients were stopped, not the requests.
    let history = place.history();
    let end = history.lines().find(|line| line.contains(r#""fault":"f3","stage":"end""#)).unwrap();
    assert!(end.contains("->clients") && !end.contains("clients->"), "{end}");
}
