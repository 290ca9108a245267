//! Programs that were written for Maelstrom: a correct one under faults, and its bugs.

mod parity;

use test_support::{Place, check, installed};

const PROGRAM: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/programs/maelstrom.py");

/// Runs the program with a bug, or none, and expects this code and these words.
fn run(objects: &str, mistake: &str, faults: &str, code: i32, words: &[&str]) {
    if !installed("python3") {
        return;
    }
    let place = Place::new();
    let text = format!(
        "system: {{ kind: maelstrom, program: {PROGRAM}, arguments: [--mistake, {mistake}], nodes: 3 }}\n\
         clients: {{ count: 6, rate: 100/s, routing: pinned }}\n\
         workload: {{ kind: {objects} }}\n\
         duration: 8s\n\
         faults: {faults}\n"
    );
    place.file("w.yaml", &text);
    check(&place, &["run", "w.yaml", "--seed", "1"], code, words);
}

const FAULTS: &str = "\n\
    - { at: 500ms, for: 1s, all_of: [partition: { shape: halves }] }\n\
    - { at: 2s, for: 1500ms, all_of: [messages: { type: done, drop: 100% }] }\n\
    - { at: 4500ms, for: 500ms, all_of: [kill: { node: n0 }] }";

#[test]
fn program_meets_its_guarantees_and_finds_its_data_again() {
    run("register, keys: 2", "none", FAULTS, 0, &["PASS  every check holds", "with data"]);
}

#[test]
fn program_that_forgets_what_it_acknowledged_fails() {
    // Some of so many keys are read before a client writes them again.
    run("register, keys: 30", "forgetful", FAULTS, 1, &["FAIL  linearizable"]);
}

#[test]
fn cut_proves_something_of_nodes_that_never_talk() {
    let partition = "\n  - { at: 1s, for: 1s, all_of: [partition: { shape: halves }] }";
    let words = ["the nodes never send each other anything", "PASS  every check holds"];
    run("unique-ids, keys: 1", "none", partition, 0, &words);
    run("unique-ids, keys: 1", "same-ids", partition, 1, &["FAIL  unique-ids"]);
}

#[test]
fn loss_of_no_message_proves_nothing() {
    let loss = "\n  - { at: 1s, for: 1s, all_of: [packets: { loss: 50% }] }";
    run("unique-ids, keys: 1", "none", loss, 3, &["faults-effective", "UNKNOWN"]);
}

#[test]
fn line_that_is_no_message_is_named() {
    let words = ["no message", "`Hello!`", "UNKNOWN"];
    run("unique-ids, keys: 1", "nonsense", "none", 3, &words);
    if !installed("python3") {
        return;
    }
    let place = Place::new();
    let program = place.script("talks", "#!/bin/sh\necho Listening…\nsleep 9\n");
    let run = ["maelstrom", "-w", "unique-ids", "--bin", program.to_str().unwrap()];
    check(&place, &run, 4, &["line 1 of its standard output, `Listening…`, is no message"]);
}

#[test]
fn messages_without_room_leave_a_run_unknown() {
    run("unique-ids, keys: 1", "floods", "none", 3, &["messages to n0 were lost without a fault"]);
}

#[test]
fn end_of_a_program_is_a_violation() {
    run("unique-ids, keys: 1", "exits", "none", 1, &["FAIL  nodes-alive", "exit status: 1"]);
}

#[test]
fn node_that_starts_again_learns_its_neighbours_before_it_hears_from_them() {
    if !installed("python3") {
        return;
    }
    let program = PROGRAM.replace("maelstrom.py", "gossip.py");
    let test = "maelstrom -w broadcast --time-limit 6 --rate 20 --node-count 3 --nemesis kill \
                --seed 1 --bin";
    let words: Vec<_> = test.split(' ').chain([program.as_str()]).collect();
    check(&Place::new(), &words, 0, &["PASS  every check holds"]);
}

#[test]
fn command_takes_the_options_of_maelstrom() {
    if !installed("python3") {
        return;
    }
    let place = Place::new();
    let test = "maelstrom test -w unique-ids --time-limit 4 --rate 100 --node-count 3 --concurrency 2n \
                --availability total --nemesis partition --latency 10 --save ids.yaml --seed 5 --bin";
    let words: Vec<_> = test.split(' ').chain([PROGRAM]).collect();
    check(&place, &words, 0, &["PASS  every check holds", "messages-per-operation"]);
    check(&place, &["run", "ids.yaml", "--seed", "5"], 0, &["PASS  every check holds"]);
    let same: Vec<_> = words.iter().copied().chain(["--", "--mistake", "same-ids"]).collect();
    check(
        &place,
        &same,
        1,
        &["again        faultline maelstrom test -w unique-ids", "-- --mistake"],
    );
}
