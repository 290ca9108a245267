//! Faults that a test, a driver or another terminal requests.

use std::io::Write;
use std::os::unix::fs::MetadataExt;
use std::process::Stdio;

use rustix::process::Signal;
use test_support::{Place, can_lose_power, check, installed, signal, text};

/// Each node appends to a file without a sync, and notes when that fails.
const SYSTEM: &str = "node: { program: sh, working_directory: '{{ node.data }}', arguments: \
    [-c, 'while sleep 0.05; do echo a >>log || mkdir -p failed; done', '{{ node.data }}'] }\n\
    ready: { exec: [test, -e, log] }\nleader: none\n";
/// Defines `is NODE STATE`, and `fails CODE COMMAND…`.
const HELPERS: &str = r#"is() { faultline status | grep "$1.*$2"; }
fails() { code=$1; shift; "$@" && exit 1; test $? = $code; }"#;

fn with_script(script: &str) -> Place {
    let place = Place::new();
    place.file("system.yaml", SYSTEM);
    place.script("test.sh", &format!("#!/bin/sh -e\n{HELPERS}\n{script}\n"));
    place
}

fn with(script: &str, flags: &[&str], code: i32, expected: &[&str]) -> Place {
    let place = with_script(script);
    let words = [&["with", "system.yaml", "--nodes", "2"], flags, &["--", "./test.sh", "{{ a }}"]];
    check(&place, &words.concat(), code, expected);
    place
}

#[test]
fn test_gets_its_faults_and_a_replay_runs_it_again() {
    let script = r#"test "$1" = '{{ a }}'
        killed=$(faultline fault 'kill: { node: n1 }'); is n1 down
        faultline fault --json 'pause: { node: n2 }'; is n2 paused
        faultline heal "$killed"; is n2 paused
        faultline heal; is n1 running; is n2 running
        echo typed | fails 7 faultline exec --json n2 -- sh -c 'cat; ls log; exit 7'
        faultline fault 'kill: { node: n2 }'
        setsid sh -c 'sleep 999; :' "$PWD" &"#;
    let place = with(script, &[], 0, &[r#""id":"r2""#, r#""stdout":"typed\nlog\n""#]);
    assert_eq!(place.json("verdict.json")["incidents"].as_array().unwrap().len(), 2);
    assert!(!place.path().join("runs/latest/live").exists());
    check(&place, &["replay", "runs/latest", "--trust"], 0, &["3 faults with effect"]);
}

#[test]
fn wrong_request_is_refused_and_does_not_change_the_verdict() {
    let script = "fails 2 faultline fault 'kil: { node: n1 }'
        fails 2 faultline fault 'kill: { node: n3 }'
        fails 2 faultline fault 'power_loss: { node: n1 }'
        fails 2 faultline heal r9; fails 2 faultline exec n3 -- true
        faultline fault 'kill: { node: n1 }'; fails 4 faultline fault 'kill: { node: n1 }'";
    let expected = ["`kill`", "--prepare-for power_loss", "not injected", "1 fault with effect"];
    let place = with(script, &["--prepare-for", "none"], 0, &expected);
    check(&place, &["status"], 2, &["no cluster takes requests in runs/latest"]);
}

#[test]
fn disk_faults_need_no_preparation_by_the_user() {
    if can_lose_power() {
        let script = "faultline fault 'disk: { node: n1, on: write, error: EIO }'
            until faultline exec n1 -- test -e failed; do sleep 0.05; done
            faultline heal; faultline fault 'power_loss: { node: n1 }'; faultline heal
            faultline exec n1 -- test ! -e failed";
        with(script, &["--timeout", "2m"], 0, &["2 faults with effect"]);
    }
}

#[test]
fn exit_code_of_the_test_and_the_checks_decide_the_verdict() {
    let place = with("echo no retry; exit 1", &[], 1, &["failed with exit code 1", "> no retry"]);
    check(&place, &["shrink", "runs/latest", "--trust"], 2, &["there is no schedule"]);
    with("sleep 999", &["--timeout", "1s"], 3, &["timed out"]);
    if installed("pkill") {
        let crashes = "pkill -ABRT -f $PWD/.*/n1/data; until is n1 down; do sleep 0.05; done";
        with(crashes, &[], 1, &["n1 terminated unexpectedly"]);
    }
}

#[test]
fn shell_and_its_exec_have_a_terminal() {
    if installed("script") {
        let place =
            with_script("faultline exec n1 -- sh -c 'test -t 0 && echo a$((1+1)) >/dev/tty'");
        let command =
            format!("'{}' with system.yaml -- ./test.sh", env!("CARGO_BIN_EXE_faultline"));
        let mut script = std::process::Command::new("script");
        script.args(["-qc", &command, "/dev/null"]).current_dir(place.path());
        let output = text(&script.output().unwrap());
        assert!(output.contains("a2"), "{output}");
    }
}

#[test]
fn ctrl_c_on_the_terminal_is_no_violation() {
    if installed("script") {
        let place = with_script("trap 'exit 2' INT; touch began; while :; do sleep 0.1 || :; done");
        let command =
            format!("'{}' with system.yaml -- ./test.sh", env!("CARGO_BIN_EXE_faultline"));
        let mut script = std::process::Command::new("script");
        script.args(["-qec", &command, "/dev/null"]).current_dir(place.path());
        let mut run = script.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
        place.wait_until("the test has begun", || place.path().join("began").exists());
        let mut keyboard = run.stdin.take().unwrap();
        keyboard.write_all(b"\x03").unwrap();
        assert_eq!(run.wait().unwrap().code(), Some(3));
        assert!(place.history().contains(r#""interrupted":true"#));
    }
}

fn workload(drivers: &str, faults: &str) -> String {
    format!(
        "system: {{ file: system.yaml, nodes: 2 }}\nworkload: {{ kind: commands, {drivers} }}\n\
         clients: {{ count: 1, rate: 10/s }}\nduration: 3s\nfaults: [{faults}]\n"
    )
}

#[test]
fn heal_waits_for_a_driver_that_requests_faults() {
    let place =
        with_script("faultline fault 'kill: { node: n1 }'; sleep 4; is n1 down; faultline heal");
    place.run(&workload("drivers: [[./test.sh]]", ""), 0, &["1 fault with effect"]);
}

#[test]
fn refused_fault_does_not_exempt_a_crash_that_a_shell_reports() {
    let place = with_script(
        r#"grep -q '"phase":"heal"' "$(dirname "$0")/runs/latest/history.jsonl" || exit 0
        faultline fault 'kill: { node: n1 }' || exit 139"#,
    );
    place.run(&workload("drivers: [[./test.sh]]", ""), 1, &["failed with exit code 139"]);
}

#[test]
fn stop_faults_heals_and_withholds_scheduled_faults() {
    let place =
        with_script(r#"if is n1 down; then "$ANTITHESIS_STOP_FAULTS" 99; is n1 running; fi"#);
    let faults = "{ at: 0s, for: 5s, all_of: [kill: { node: n1 }] }, \
                  { on: { served: { writes: 8 } }, for: 100ms, all_of: [kill: { node: n2 }] }";
    let workload = workload("drivers: [[./test.sh]]", faults);
    place.run(&workload.replace("3s", "6s"), 0, &["1 withheld"]);
    assert_eq!(place.end_of("f1")["cut_short"], true);
}

#[test]
fn failing_run_is_held_and_keeps_its_verdict() {
    let place = with("true", &["--hold"], 0, &[]);
    std::fs::remove_dir_all(place.path().join("runs")).unwrap();
    let mut run = place.start(&["with", "system.yaml", "--hold", "--", "false"]);
    let ask = |words: &[&str]| place.faultline(words).output().unwrap().status.success();
    place.wait_until("it has its verdict", || {
        place.path().join("runs/latest/verdict.json").exists()
    });
    let history = place.history();
    place.wait_until("it is held", || ask(&["fault", "kill: { node: n1 }"]));
    assert!(ask(&["exec", "n2", "--", "test", "-s", "log"]));
    assert_eq!(place.path().join("runs/latest/live").metadata().unwrap().mode() & 0o77, 0);
    signal(&run, Signal::INT);
    assert_eq!((run.wait().unwrap().code(), place.history()), (Some(1), history));
    place.assert_no_processes();
}

#[test]
fn data_of_a_failed_fsync_stays_in_the_cache_until_the_power_fails() {
    let script = r#"on() { faultline exec n1 -- sh -c "$1"; }
        faultline fault 'disk: { node: n1, on: fsync, error: EIO, lose: true }'
        fails 1 on 'printf a | tee early dying late; sync early dying late'
        faultline heal
        on 'printf b >>early; sync early; printf b >>dying'
        faultline fault 'kill: { node: n1 }'; faultline heal
        on 'printf b >>late; sync dying late; echo cached $(cat early dying late)'
        faultline fault 'power_loss: { node: n1 }'; faultline heal
        on 'echo stored $(cat early dying late | tr -c ab 0)'"#;
    if can_lose_power() {
        with(script, &[], 0, &["cached ababab", "stored 0babab"]);
    }
}
