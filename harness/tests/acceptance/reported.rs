//! Histories that once got a wrong verdict, and the flags and warnings of `faultline check`.

use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use serde::Deserialize;
use test_support::{Place, check, text};

/// A line of `cases.jsonl`.
#[derive(Deserialize)]
struct Case {
    command: Vec<String>,
    /// The exit codes that are right.
    exit: Vec<i32>,
    why: String,
}

fn samples() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples/reported")
}

#[test]
fn every_reported_history_gets_its_exit_code() {
    let place = Place::new();
    let cases = std::fs::read_to_string(samples().join("cases.jsonl")).unwrap();
    let wrong = |line: &str| {
        let Case { command, exit, why } = serde_json::from_str(line).unwrap();
        let arguments: Vec<_> = command.iter().map(String::as_str).collect();
        let output = place.faultline(&arguments).current_dir(samples()).output().unwrap();
        let is_right = output.status.code().is_some_and(|code| exit.contains(&code));
        (!is_right).then(|| format!("{command:?}: expected {exit:?}: {why}\n{}", text(&output)))
    };
    assert!(cases.lines().count() > 60);
    assert_eq!(cases.lines().filter_map(wrong).collect::<String>(), "");
}

#[test]
fn stale_read_is_accused_and_not_a_correct_one() {
    let path = samples().join("blames-the-wrong-read.jsonl");
    let output =
        Place::new().output(&["check", path.to_str().unwrap(), "--model", "register", "--json"]);
    let verdict: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    let summary = verdict["checks"][0]["violations"][0]["summary"].as_str().unwrap();
    assert!(summary.contains("read -> 4"), "{summary}");
}

#[test]
fn fields_are_mapped_for_every_command_that_reads_a_history() {
    let place = Place::new();
    place.file("h.csv", "who,verb,payload,t0,t1\n0,write,1,0,1\n0,write,2,2,3\n1,read,1,4,5\n");
    let fields = ["client=who", "op=verb", "value=payload", "start_ms=t0", "end=t1"];
    let with = |command: &[&'static str]| {
        [command, &fields.map(|field| ["--field", field]).concat()].concat()
    };
    check(&place, &["check", "h.csv"], 2, &[]);
    check(
        &place,
        &with(&["check", "h.csv", "--certificate", "c.json", "--report", "h.html"]),
        1,
        &["stale read"],
    );
    check(&place, &with(&["verify", "c.json", "h.csv"]), 0, &["proved: invalid"]);
    check(&place, &with(&["report", "h.csv", "--out", "h.html"]), 0, &[]);
    check(&place, &with(&["convert", "h.csv", "--output", "h.jsonl"]), 0, &[]);
    check(&place, &["check", "h.jsonl"], 1, &["stale read"]);
    check(&place, &["check", "h.jsonl", "--field", "key=shard"], 2, &["--field names `shard`"]);
    check(&place, &["check", "h.jsonl", "--field", "key"], 2, &["MEANING=NAME"]);
}

#[test]
fn draft_serves_every_command_that_reads_a_history() {
    let place = Place::new();
    place.file("h.csv", "op,data,start,end\nwrite,1,0,1\nwrite,2,2,3\nread,1,4,5\n");
    check(&place, &["check", "h.csv"], 2, &["no write has a value", "--draft-map"]);
    let draft = text(&place.output(&["check", "h.csv", "--draft-map"]));

    place.file("m.yaml", &draft);
    let with = |command: &[&'static str]| [command, &["--map", "m.yaml"]].concat();
    let expected = ["line 2: write, argument 1, ok", "stale read"];
    check(&place, &with(&["check", "h.csv", "--certificate", "c.json"]), 1, &expected);
    check(&place, &with(&["verify", "c.json", "h.csv"]), 0, &["proved: invalid"]);
    check(&place, &with(&["report", "h.csv", "--out", "h.html"]), 0, &[]);
    check(&place, &with(&["convert", "h.csv", "--output", "h.jsonl"]), 0, &[]);
    check(&place, &["check", "h.jsonl"], 1, &["stale read"]);
}

#[test]
fn unused_fields_and_options_are_named_and_mutation_testing_can_be_skipped() {
    let place = Place::new();
    place.file("h.csv", "op,value,start,end,shard\nwrite,1,0,1,a\nwrite,2,2,3,a\nread,2,4,5,b\n");
    let arguments = ["check", "h.csv", "--model", "register", "--options", r#"{"ttl":5}"#];
    check(&place, &arguments, 0, &["the field `shard`", "the option `ttl`", "notices"]);
    assert!(!text(&place.output(&["check", "h.csv", "--no-notices"])).contains("notices"));
}

#[test]
fn following_does_not_report_what_a_field_explains() {
    let place = Place::new();
    let line = |index: u64, process: u64, kind: &str, f: &str, owner: &str| {
        let fields = format!(r#""process":{process},"type":"{kind}","f":"{f}","owner":"{owner}""#);
        format!("{{\"index\":{index},\"time\":{index},{fields}}}\n")
    };
    let operations =
        [(0, "acquire", "a"), (1, "acquire", "a"), (1, "release", "a"), (2, "acquire", "b")];
    let lines = (0..).zip(operations).map(|(number, (process, f, owner))| {
        line(2 * number, process, "invoke", f, owner)
            + &line(2 * number + 1, process, "ok", f, owner)
    });
    let path = place.file("h.jsonl", &lines.collect::<String>());
    let arguments =
        ["check", "h.jsonl", "--follow", "--model", "lease", "--options", r#"{"ttl":1000000}"#];
    let mut child = place.faultline(&arguments).stderr(Stdio::piped()).spawn().unwrap();
    let mut printed = String::new();
    BufReader::new(child.stderr.as_mut().unwrap()).read_line(&mut printed).unwrap();
    let end = r#"{"index":9,"time":9,"process":"nemesis","type":"info","f":"phase","value":{"phase":"end"}}"#;
    let mut file = std::fs::OpenOptions::new().append(true).open(path).unwrap();
    writeln!(file, "{end}").unwrap();
    assert!(printed.contains("checked when it ends"), "{printed}");
    assert_eq!(child.wait().unwrap().code(), Some(0));
}
