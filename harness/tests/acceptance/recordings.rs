//! Histories without a run: checked, certified, verified, converted, drawn.

use std::io::Write;
use std::process::Stdio;

use test_support::{Place, check};

/// One operation after another: `process f argument result`, both as JSON.
fn history(operations: &[(u64, &str, &str, &str)]) -> String {
    let mut lines = String::new();
    for (number, (process, f, argument, result)) in operations.iter().enumerate() {
        for (step, (event, value)) in [("invoke", argument), ("ok", result)].iter().enumerate() {
            let index = 2 * number + step;
            lines += &format!(
                r#"{{"index":{index},"time":{},"process":{process},"type":"{event}","f":"{f}","value":{value}}}"#,
                index * 1_000_000
            );
            lines.push('\n');
        }
    }
    lines
}

#[test]
fn certificate_never_replaces_its_history() {
    let place = Place::new();
    let text = history(&[(0, "write", "1", "1"), (1, "read", "null", "1")]);
    let path = place.file("h.jsonl", &text);
    let refusal = "the certificate would overwrite it";
    check(&place, &["check", "h.jsonl", "--certificate", "h.jsonl"], 2, &[refusal]);
    check(&place, &["check", "h.jsonl", "--certificate", "./h.jsonl"], 2, &[refusal]);
    assert_eq!(std::fs::read_to_string(path).unwrap(), text);
}

#[test]
fn initial_values_are_given_or_suggested() {
    let place = Place::new();
    let text =
        history(&[(0, "read", "null", "0"), (1, "write", "31", "31"), (0, "read", "null", "31")]);
    place.file("h.jsonl", &text);
    check(&place, &["check", "h.jsonl"], 1, &["did not start empty, add --initial 0"]);
    let options = ["check", "h.jsonl", "--initial", "0", "--certificate", "c.json"];
    check(&place, &options, 0, &["PASS"]);
    check(&place, &["verify", "c.json", "h.jsonl"], 0, &["proved: valid", "--initial 0"]);
    check(&place, &["check", "h.jsonl", "--initial", "k=0"], 2, &["give the value alone"]);
    check(
        &place,
        &["check", "h.jsonl", "--initial", "0", "--initial", "1"],
        2,
        &["more than one initial value"],
    );
}

#[test]
fn value_of_another_key_is_not_suggested_as_an_initial_one() {
    let place = Place::new();
    let suggestion = |model: &str, operations: &[(&str, &str, &str)]| {
        let mut text = String::new();
        for (number, (f, key, value)) in operations.iter().enumerate() {
            let times = format!(r#""start_ms":{},"end_ms":{}"#, 2 * number, 2 * number + 1);
            text += &format!(r#"{{"client":0,"op":"{f}","key":"{key}","value":{value},{times}}}"#);
            text.push('\n');
        }
        place.file("h.jsonl", &text);
        let arguments = ["check", "h.jsonl", "--model", model];
        let output = check(&place, &arguments, 1, &["written only to another key"]);
        let (_, rest) = output.split_once("--initial ")?;
        rest.split_whitespace().next().map(String::from)
    };
    let adds = [("add", "a", "1"), ("add", "b", "2"), ("read", "a", "[1]")];
    assert_eq!(suggestion("set", &[&adds[..], &[("read", "b", "[1,2]")]].concat()), None);
    assert_eq!(suggestion("set", &[("add", "a", "1"), ("read", "b", "[1]")]), None);
    assert_eq!(suggestion("queue", &[("enqueue", "a", "1"), ("dequeue", "b", "1")]), None);
    assert_eq!(suggestion("register", &[("write", "a", "5"), ("read", "b", "5")]), None);
    // This value was there before any write.
    let reads = [("read", "c", "5"), ("write", "a", "5"), ("read", "b", "5")];
    assert_eq!(suggestion("register", &reads).as_deref(), Some("5"));
}

#[test]
fn response_in_the_place_of_an_argument_is_neither_checked_nor_proved() {
    let place = Place::new();
    let right = history(&[(0, "write", "1", "1"), (0, "read", "null", "1")]);
    place.file("h.jsonl", &right);
    check(&place, &["check", "h.jsonl", "--certificate", "c.json"], 0, &[]);
    place.file(
        "h.jsonl",
        &right.replace(r#""ok","f":"write","value":1"#, r#""ok","f":"write","value":"OK""#),
    );
    let words = ["h.jsonl: line 2: this write began with 1 (line 1) and ended ok with \"OK\""];
    check(&place, &["check", "h.jsonl"], 2, &words);
    check(&place, &["verify", "c.json", "h.jsonl"], 2, &words);
    check(&place, &["convert", "h.jsonl", "--to", "edn"], 0, &[":value 1", ":value \"OK\""]);
}

#[test]
fn history_has_a_page_and_junit() {
    let place = Place::new();
    place.file("h.jsonl", &history(&[(0, "write", "1", "1"), (1, "read", "null", "2")]));
    check(&place, &["report", "h.jsonl", "--junit", "h.jsonl"], 2, &["would overwrite it"]);
    check(&place, &["report", "h.jsonl", "--junit", "j.xml"], 0, &["h.jsonl.html"]);
    let junit = place.read("j.xml");
    for words in ["<testsuite name=\"h.jsonl\"", "failures=\"1\"", "faultline check h.jsonl"] {
        assert!(junit.contains(words), "{junit}");
    }
}

#[test]
fn proof_names_the_clients_of_a_mapped_file_and_its_certificate_the_processes() {
    let place = Place::new();
    let rows = "ann,put,1,1,2\nbob,put,3,3,3\nbob,put,2,4,5\nbob,get,1,6,7\n";
    place.file("h.csv", &format!("who,op,v,a,b\n{rows}"));
    let rules = "client: who, op: op, argument: v, result: v, start: a, end: b, info: v == 3";
    place.file("map.yaml", &format!("{{ {rules} }}"));
    let arguments = ["check", "h.csv", "--map", "map.yaml", "--certificate", "proof.json"];
    let words = ["client bob (line 5) got ok for read -> 1", "client ann (line 2): write 1"];
    let printed = check(&place, &arguments, 1, &words);
    assert!(!printed.contains("process"), "{printed}");
    assert!(place.read("proof.json").contains(": process 2 got ok for read -> 1"));
}

#[test]
fn a_certificate_proves_its_verdict_and_nothing_else() {
    let place = Place::new();
    let stale =
        history(&[(0, "write", "1", "1"), (0, "write", "2", "2"), (1, "read", "null", "1")]);
    let right = stale.replace(
        "\"type\":\"ok\",\"f\":\"read\",\"value\":1",
        "\"type\":\"ok\",\"f\":\"read\",\"value\":2",
    );
    place.file("stale.jsonl", &stale);
    place.file("right.jsonl", &right);
    for (file, code) in [("stale.jsonl", 1), ("right.jsonl", 0)] {
        check(&place, &["check", file, "--certificate", "c.json"], code, &["checked as register"]);
        check(&place, &["verify", "c.json", file], 0, &[]);
        let other = if code == 1 { "right.jsonl" } else { "stale.jsonl" };
        check(&place, &["verify", "c.json", other], 1, &["another history"]);
    }
    let certificate = place.read("c.json");
    place.file("c.json", &certificate.replace("[0,1,1]", "[1,-1,2]"));
    check(&place, &["verify", "c.json", "right.jsonl"], 1, &[]);
    place.file("c.json", "no certificate");
    check(&place, &["verify", "c.json", "right.jsonl"], 2, &["c.json: not a certificate"]);
    check(&place, &["verify", "missing.json", "right.jsonl"], 2, &["missing.json"]);
}

#[test]
fn every_family_of_models_is_checked_from_the_command_line() {
    let place = Place::new();
    place.file(
        "queue.jsonl",
        &history(&[
            (0, "enqueue", "1", "1"),
            (0, "enqueue", "2", "2"),
            (1, "dequeue", "null", "2"),
            (1, "dequeue", "null", "1"),
        ]),
    );
    check(&place, &["check", "queue.jsonl"], 1, &["checked as queue", "out of order"]);
    let stale_set = history(&[(0, "add", "1", "1"), (1, "read", "null", "[]")]);
    place.file("set.jsonl", &stale_set);
    check(&place, &["check", "set.jsonl"], 1, &["checked as set"]);
    let noted = ["check", "queue.jsonl", "--consistency", "serializable"];
    check(&place, &noted, 1, &["is for transactions and has no effect on a queue"]);
    let skew = history(&[
        (0, "txn", r#"[["append","x",1]]"#, r#"[["append","x",1]]"#),
        (1, "txn", r#"[["r","x",null]]"#, r#"[["r","x",[]]]"#),
    ]);
    place.file("txn.jsonl", &skew);
    let drawn = [
        "check",
        "txn.jsonl",
        "--model",
        "list-append",
        "--drawings",
        "drawn",
        "--certificate",
        "c.json",
    ];
    check(&place, &drawn, 1, &["strict-serializable", "G-single-item-realtime"]);
    assert!(std::fs::read_dir(place.path().join("drawn")).unwrap().count() >= 2);
    check(&place, &["verify", "c.json", "txn.jsonl"], 0, &[]);
    let weaker = ["check", "txn.jsonl", "--model", "list-append", "--consistency", "serializable"];
    check(&place, &weaker, 0, &["PASS"]);
    place
        .file("ids.jsonl", &history(&[(0, "generate", "null", "7"), (1, "generate", "null", "7")]));
    check(&place, &["check", "ids.jsonl"], 1, &["checked as unique-ids"]);
    // Refused before anything is checked: a found violation must not hide behind bad usage.
    let certified = ["check", "ids.jsonl", "--certificate", "c.json"];
    check(
        &place,
        &certified,
        2,
        &["no certificate: the checker for unique-ids produces no proofs"],
    );
}

#[test]
fn converted_history_has_the_same_verdict() {
    let place = Place::new();
    let stale =
        history(&[(0, "write", "1", "1"), (0, "write", "2", "2"), (1, "read", "null", "1")]);
    place.file("stale.jsonl", &stale);
    for form in ["stale.edn", "stale.edn.gz", "stale.log", "stale.jsonl.zst"] {
        check(&place, &["convert", "stale.jsonl", "--output", form], 0, &[]);
        check(&place, &["check", form], 1, &["stale read"]);
    }
    check(&place, &["convert", "stale.jsonl", "--output", "stale.parquet"], 0, &[]);
    let parquet = std::fs::read(place.path().join("stale.parquet")).unwrap();
    assert!(parquet.starts_with(b"PAR1") && parquet.ends_with(b"PAR1"));
    check(&place, &["check", "stale.parquet"], 2, &["Parquet is an output format only"]);
    check(&place, &["convert", "stale.jsonl", "--to", "porcupine"], 2, &["line 1"]);
}

#[test]
fn integers_beyond_64_bits_are_distinguished_and_survive_a_conversion() {
    let place = Place::new();
    let one = "18446744073709551617";
    let other = "18446744073709551616";
    let stale = [(0, "write", one, one), (0, "write", other, other), (1, "read", "null", one)];
    place.file("large.jsonl", &history(&stale));
    check(&place, &["check", "large.jsonl"], 1, &[one]);
    for form in ["large.edn", "again.jsonl", "large.log"] {
        check(&place, &["convert", "large.jsonl", "--output", form], 0, &[]);
        check(&place, &["check", form], 1, &[one]);
    }
}

#[test]
fn history_is_read_from_a_pipe_and_an_endless_input_is_refused() {
    let place = Place::new();
    let text = history(&[(0, "write", "1", "1"), (0, "read", "null", "1")]);
    let mut command = place.faultline(&["check", "/dev/stdin"]);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(text.as_bytes()).unwrap();
    let output = child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stdout));

    let endless = ["check", "/dev/zero", "--max-line", "1m"];
    check(&place, &endless, 2, &["/dev/zero: a line is longer than 1 MiB; --max-line"]);
    place.file("history.jsonl", &text);
    let certificate = ["verify", "/dev/zero", "history.jsonl", "--max-bytes", "1m"];
    check(&place, &certificate, 2, &["/dev/zero: it has more than 1 MiB"]);
    let small = ["convert", "history.jsonl", "--to", "edn", "--max-bytes", "100"];
    check(&place, &small, 2, &["it has more than 100 bytes of text; --max-bytes sets the limit"]);
}
