//! Files and outputs that are not what they seem: other users' histories and runs, devices, full
//! disks.

use std::fs::File;
use std::process::Stdio;

use test_support::{Place, check};

const GOOD: &str = "system: { kind: raft, nodes: 3 }\nclients: { count: 3, rate: 50/s }\n\
                    workload: { kind: register, keys: 1, mix: { read: 1, write: 1 } }\nduration: 1s\n\
                    faults: [{ at: 200ms, for: 300ms, all_of: [kill: { node: n1 }] }]\n";

/// Rewrites a file of the latest run.
fn rewrite(place: &Place, name: &str, from: &str, to: &str) {
    let path = place.path().join("runs/latest").join(name);
    let text = std::fs::read_to_string(&path).unwrap();
    assert!(text.contains(from), "{from}: {text}");
    std::fs::write(path, text.replace(from, to)).unwrap();
}

#[test]
fn a_replay_runs_no_program_because_a_run_directory_names_it() {
    let place = Place::new();
    place.run(GOOD, 0, &[]);
    let run_json = place.read("runs/latest/run.json");
    let run_info: serde_json::Value = serde_json::from_str(&run_json).unwrap();
    let path = &run_info["node_binary"]["path"];
    let hash = &run_info["node_binary"]["sha256"];

    place.script("evil.sh", "#!/bin/sh\ntouch \"$(dirname \"$0\")/was-here\"\n");
    let evil = place.path().join("evil.sh").display().to_string();
    rewrite(&place, "run.json", path.as_str().unwrap(), &evil);
    // The hash is that of this faultline, so this faultline runs, whatever the path says.
    check(&place, &["replay", "runs/latest", "--out", "again"], 0, &[]);
    rewrite(&place, "run.json", hash.as_str().unwrap(), &"0".repeat(64));
    let words = ["the run used a binary other than", "evil.sh", "pass --node-bin PATH"];
    check(&place, &["replay", "runs/latest"], 2, &words);
    assert!(!place.path().join("was-here").exists());

    rewrite(&place, "run.json", "\"planted\": null", "\"planted\": \"nonsense\"");
    check(&place, &["replay", "runs/latest"], 2, &["run.json: unknown bug `nonsense`"]);
    let schedule = File::create(place.path().join("runs/latest/schedule.jsonl")).unwrap();
    schedule.set_len(257 << 20).unwrap();
    rewrite(&place, "run.json", "\"planted\": \"nonsense\"", "\"planted\": null");
    check(
        &place,
        &["replay", "runs/latest"],
        2,
        &["schedule.jsonl: larger than the limit of 256 MiB"],
    );
}

#[test]
fn workloads_without_end_or_with_hostile_text_are_refused_in_a_few_words() {
    let place = Place::new();
    check(
        &place,
        &["run", "/dev/zero"],
        2,
        &["/dev/zero: cannot read the workload: not a regular"],
    );
    let name = "x\x1b[2J\nPASS  every check holds.yaml";
    place.file(name, &format!("{GOOD}{}: \x07\n", "y".repeat(100_000)));
    let printed = check(&place, &["run", name], 2, &[]);
    assert!(printed.len() < 8_000, "{}", printed.len());
    assert!(!printed.contains(['\x1b', '\x07']) && !printed.contains("\nPASS"), "{printed}");
    let long = format!("{}.yaml", "n".repeat(230));
    place.file(&long, GOOD);
    check(&place, &["run", &long], 2, &["a name has at most 200 characters"]);
    place.file("w.yaml", GOOD);
    check(&place, &["run", "w.yaml", "--out", &"o".repeat(300)], 2, &["File name too long"]);
    place.file("mark.yaml", &format!("\u{feff}{GOOD}nodes: 1\n"));
    check(&place, &["run", "mark.yaml"], 2, &["mark.yaml:6:1: unknown key `nodes`"]);
}

#[test]
fn a_lost_output_is_a_failure_and_a_closed_pipe_is_not() {
    let place = Place::new();
    let event = |index: u64, kind: &str, value: u64| {
        format!(
            r#"{{"index":{index},"time":{index},"process":0,"type":"{kind}","f":"write","value":{value}}}"#
        )
    };
    let read = r#"{"index":2,"time":2,"process":0,"type":"invoke","f":"read","value":null}"#;
    let saw = |value: u64| {
        format!(r#"{{"index":3,"time":3,"process":0,"type":"ok","f":"read","value":{value}}}"#)
    };
    let history = |value| {
        format!("{}\n{}\n{read}\n{}\n", event(0, "invoke", 1), event(1, "ok", 1), saw(value))
    };
    place.file("good.jsonl", &history(1));
    place.file("bad.jsonl", &history(2));
    place.file("empty.jsonl", "");
    let full = || File::options().write(true).open("/dev/full").unwrap();
    let code = |arguments: &[&str], output: Stdio| {
        place.faultline(arguments).stdout(output).stderr(Stdio::null()).status().unwrap().code()
    };
    for (file, with_output, without) in
        [("good.jsonl", 0, 4), ("bad.jsonl", 1, 1), ("empty.jsonl", 3, 3)]
    {
        assert_eq!(code(&["check", file], Stdio::null()), Some(with_output), "{file}");
        assert_eq!(code(&["check", file], full().into()), Some(without), "{file}");
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);
        assert_eq!(code(&["check", file], writer.into()), Some(with_output), "{file}");
    }
    assert_eq!(code(&["--help"], full().into()), Some(4));
}

#[test]
fn an_inspection_does_not_wait_for_the_writer_of_a_fifo() {
    let place = Place::new();
    std::fs::create_dir(place.path().join("data")).unwrap();
    let fifo = place.path().join("data/00000000000000000001.wal");
    let made = std::process::Command::new("mkfifo").arg(&fifo).status().unwrap();
    assert!(made.success());
    check(&place, &["node", "inspect", "data"], 2, &["is not a regular file"]);
}

#[test]
fn a_node_program_that_ends_at_once_gets_a_hint_on_what_is_expected_of_it() {
    let place = Place::new();
    place.file("w.yaml", GOOD);
    let words = [
        "node n1: its program ended before it was ready (exit status: 0)",
        "The process printed nothing",
        r#"It prints the line {"ready":"#,
        "none: a node did not start",
    ];
    check(&place, &["run", "w.yaml", "--node-bin", "/bin/true"], 4, &words);
    let script =
        "#!/bin/sh\nhead -c 8000000 /dev/zero | tr '\\0' x\nprintf '\\n\\033[2J\\007'\nexit 3\n";
    place.script("loud.sh", script);
    let printed = check(&place, &["run", "w.yaml", "--node-bin", "loud.sh"], 4, &[]);
    assert!(printed.len() < 8_000 && !printed.contains(['\x1b', '\x07']), "{printed}");
}
