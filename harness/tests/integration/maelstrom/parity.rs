//! The programs in `samples/maelstrom/` get the verdict that Maelstrom's source gives them.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use test_support::scheduler::concurrently;
use test_support::{Place, check, installed, text};

const SAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/samples/maelstrom/.");
const PASS: &str = "PASS  every check holds";

const ECHO: &str = "-w echo --node-count 1 --time-limit 2 --rate 100";
const BROADCAST: &str = "-w broadcast --node-count 3 --time-limit 2 --rate 50";
const G_SET: &str = "-w g-set --node-count 3 --time-limit 2 --rate 50";
const COUNTER: &str = "-w g-counter --node-count 3 --time-limit 2 --rate 50";
const LIN_KV: &str = "-w lin-kv --node-count 1 --concurrency 2n --time-limit 10 --rate 10";
const KAFKA: &str =
    "-w kafka --node-count 1 --concurrency 2n --time-limit 3 --rate 500 --key-count 3";

/// Options, a program with its arguments, the exit code, and words of the output.
type Case<'a> = (&'a str, &'a str, i32, &'a str);

fn run(cases: &[Case<'_>]) {
    if installed("python3") {
        concurrently(cases, |(options, program, code, words)| {
            let command = format!("maelstrom {options} --seed 1 --bin {program}");
            check(&with_samples(), &command.split(' ').collect::<Vec<_>>(), *code, &[words]);
        });
    }
}

/// Copies the programs, so that Python leaves nothing among the sources.
fn with_samples() -> Place {
    let place = Place::new();
    // Another process writes them: a file that this one holds open cannot be executed.
    let mut copy = std::process::Command::new("cp");
    assert!(copy.args(["-r", SAMPLES]).arg(place.path()).status().unwrap().success());
    place
}

#[test]
fn messages_are_numbered_as_in_maelstrom() {
    let ids = "-w unique-ids --node-count 3 --time-limit 2 --rate 100";
    run(&[
        (ids, "ids_are_msg_id.py", 1, "identifier 1 was generated twice"),
        (ECHO, "envelope_id_echo.py", 0, PASS),
    ]);
}

#[test]
fn missing_or_malformed_echo_fails() {
    run(&[
        (ECHO, "echo_bad.py -- --drops", 1, "timed out"),
        (ECHO, "echo_bad.py -- --error", 1, "the limit is 100 %"),
        (ECHO, "echo_bad.py -- --wrong-type", 1, "not `echo_ok`"),
        (ECHO, "echo_bad.py -- --no-field", 1, "`echo_ok` has no field `echo`"),
    ]);
}

#[test]
fn bugs_with_registers_and_transactions_fail() {
    let append = "-w txn-list-append --node-count 2 --time-limit 3 --rate 100 --latency 20";
    run(&[
        (LIN_KV, "kv.py", 0, PASS),
        (LIN_KV, "kv.py -- --blind-cas", 1, "FAIL  linearizable"),
        (LIN_KV, "kv.py -- --cas-writes", 1, "FAIL  linearizable"),
        (LIN_KV, "kv.py -- --zero-is-none", 1, "FAIL  linearizable"),
        (append, "append_read_then_write.py", 1, "FAIL  strict-serializable"),
    ]);
}

#[test]
fn bugs_with_logs_fail() {
    let shared = "-w kafka --node-count 2 --time-limit 3 --rate 100 --key-count 1 --latency 20";
    run(&[
        (KAFKA, "log.py -- --late", 0, PASS),
        (KAFKA, "log.py -- --next-offset", 0, PASS),
        (KAFKA, "log.py -- --first-key", 1, "FAIL  stream"),
        (KAFKA, "log.py -- --shared-list", 1, "FAIL  stream"),
        (shared, "log_read_then_write.py", 1, "FAIL  stream"),
    ]);
}

#[test]
fn final_reads_show_what_a_node_lacks() {
    // Each of so many nodes may read an old state, and hardly ever all read the latest.
    let counter = "-w g-counter --node-count 10 --time-limit 2 --rate 100";
    let partition = format!("{BROADCAST} --nemesis partition --nemesis-interval 1");
    run(&[
        (counter, "counter_plain_read.py", 1, "wrong sum"),
        (BROADCAST, "spread.py -- --skips-zero", 1, "element 0 is lost"),
        (G_SET, "spread.py -- --skips-zero", 1, "element 0 is lost"),
        (&partition, "spread.py", 1, "is lost on n"),
    ]);
}

#[test]
fn key_gets_no_more_writes_than_allowed() {
    if !installed("python3") {
        return;
    }
    let place = with_samples();
    let command = "maelstrom -w kafka --node-count 1 --time-limit 3 --rate 50 --key-count 1 \
                   --max-writes-per-key 2 --seed 1 --bin log.py";
    let output = place.output(&command.split(' ').collect::<Vec<_>>());
    // A slow host may not get through the final polls of so many logs.
    assert!(matches!(output.status.code(), Some(0 | 3)), "{}", text(&output));
    let mut sends = BTreeMap::new();
    for line in place.history().lines() {
        let event: Value = serde_json::from_str(line).unwrap();
        if event["f"] == "send" && event["type"] == "invoke" {
            *sends.entry(event["key"].to_string()).or_insert(0) += 1;
        }
    }
    assert!(sends.len() > 1 && sends.values().max() == Some(&2), "{sends:?}");
}

#[test]
fn programs_that_maelstrom_accepts_pass() {
    run(&[
        (BROADCAST, "spread.py -- --relay", 0, PASS),
        (G_SET, "spread.py -- --relay", 0, PASS),
        (G_SET, "spread.py -- --null-if-empty", 0, PASS),
        (COUNTER, "counter_cas_without_from.py", 0, PASS),
        (COUNTER, "counter_slow_init.py", 0, PASS),
    ]);
}

#[test]
fn run_that_proves_nothing_says_why() {
    let duplicates = format!("{COUNTER} --nemesis duplicate");
    run(&[
        (BROADCAST, "spread.py -- --extra-field", 3, "`broadcast_ok` must not have the field"),
        (G_SET, "spread.py -- --extra-field", 3, "`add_ok` must not have the field `message`"),
        (BROADCAST, "spread.py -- --no-topology", 4, "node n0 responded to `topology` with"),
        (&duplicates, "counter_cas_without_from.py", 3, "only talk to clients and services"),
        (LIN_KV, "kv.py -- --no-cas", 3, "error 10"),
        ("-w lin-kv --nodes n1 --time-limit 1 --rate 0", "kv.py", 3, "too few operations"),
    ]);
}

#[test]
fn options_of_jepsen_are_accepted() {
    let echo = "-w echo --time-limit 1 --rate 50";
    let repeated = format!("{echo} --nodes n1 --test-count 2");
    let alone = format!("{echo} --node-count 1 --nemesis partition");
    run(&[
        (&repeated, "envelope_id_echo.py", 0, "echo with seed 2"),
        (&alone, "envelope_id_echo.py", 0, "a single node cannot be partitioned"),
    ]);
}

#[test]
fn nodes_get_their_names_and_arguments_and_may_wait_for_each_other() {
    if !installed("python3") {
        return;
    }
    let place = with_samples();
    let program = "my #1 {{ café }}, \"quoted\".py";
    std::fs::rename(place.path().join("waits_for_peers.py"), place.path().join(program)).unwrap();
    place.file("nodes", "a\n");
    let options = "maelstrom test -w echo plain --time-limit 1 --rate 50 --nodes-file nodes -n n7";
    let rest = ["--bin", program, "--", "a\nb", "--flag", "'\"", "{{ x }}", " #é", ""];
    check(&place, &options.split(' ').chain(rest).collect::<Vec<_>>(), 0, &[PASS]);
    for node in ["a", "n7"] {
        let log = place.path().join(format!("runs/latest/logs/{node}.1.log"));
        let printed: Value = serde_json::from_slice(&std::fs::read(log).unwrap()).unwrap();
        assert_eq!(printed, json!([node, "plain", "a\nb", "--flag", "'\"", "{{ x }}", " #é", ""]));
    }
}
