//! Writes every kind of page of a run or a history, for `kinds.mjs`.

use serde_json::json;
use test_support::{Place, RELEASES, check, repository, unpack_release};

use crate::{installed, read_in_browser};

/// A stale read, without times.
const EVENTS: [&str; 6] = [
    r#"{"process":0,"type":"invoke","f":"write","value":1}"#,
    r#"{"process":0,"type":"ok","f":"write","value":1}"#,
    r#"{"process":0,"type":"invoke","f":"write","value":2}"#,
    r#"{"process":0,"type":"ok","f":"write","value":2}"#,
    r#"{"process":0,"type":"invoke","f":"read","value":null}"#,
    r#"{"process":0,"type":"ok","f":"read","value":1}"#,
];

/// Two transactions without times, of which each has read the write of the other.
const CYCLE: &str = r#"{:process 0 :type :invoke :f :txn :value [[:append :x 1] [:r :y nil]]}
{:process 1 :type :invoke :f :txn :value [[:append :y 1] [:r :x nil]]}
{:process 0 :type :ok :f :txn :value [[:append :x 1] [:r :y [1]]]}
{:process 1 :type :ok :f :txn :value [[:append :y 1] [:r :x [1]]]}
"#;

const NAMED_CLIENTS: &str = "client,op,value,start_ms,end_ms
alice,write,1,0,5
bob,write,2,10,15
alice,read,1,20,25
";

const WITHOUT_FAULTS: &str = "system: { kind: raft, nodes: 3 }
clients: { count: 3, rate: 50/s }
workload: { kind: register, keys: 2 }
duration: 2s
faults: none
";

#[test]
fn every_kind_of_page_works_in_a_browser() {
    let Some(modules) = installed() else { return };
    let place = Place::new();
    place.file("w.yaml", WITHOUT_FAULTS);
    write_pages_of_histories(&place);
    write_pages_of_simulations(&place);
    write_pages_of_samples(&place);
    check(&place, &["run", "w.yaml", "--seed", "1", "--compress"], 0, &[]);
    check(&place, &["report", "runs/latest", "--out", "compressed.html"], 0, &[]);
    read_in_browser("kinds.mjs", place.path(), &modules);
}

fn write_pages_of_histories(place: &Place) {
    for (file, text, model, code) in [
        ("without-times.jsonl", EVENTS.join("\n") + "\n", "register", 1),
        ("one-line.json", format!("[{}]\n", EVENTS.join(",")), "register", 1),
        ("one-operation.jsonl", EVENTS[..2].join("\n") + "\n", "register", 0),
        ("cycle.edn", CYCLE.into(), "list-append", 1),
        ("named-clients.csv", NAMED_CLIENTS.into(), "register", 1),
        ("timeouts.jsonl", timeouts(), "register", 1),
    ] {
        let page = place.file(file, &text).with_extension("html");
        let arguments = ["check", file, "--model", model, "--report", page.to_str().unwrap()];
        check(place, &arguments, code, &[]);
    }
}

fn write_pages_of_simulations(place: &Place) {
    check(place, &["simulate", "w.yaml", "--seed", "1"], 0, &[]);
    check(place, &["report", "runs/latest", "--out", "pass.html"], 0, &[]);
    for (page, bug) in [
        ("outage.html", "endless-stickiness"),
        ("many-faults.html", "prevote-deadlock"),
        ("crash.html", "torn-tail-fatal"),
    ] {
        let workload = repository(&format!("workloads/planted/{bug}.yaml"));
        check(place, &["simulate", &workload, "--seed", "1", "--plant", bug], 1, &[]);
        check(place, &["report", "runs/latest", "--out", page], 0, &[]);
    }
}

/// These kinds need real processes, so their runs are those that the last release stored.
fn write_pages_of_samples(place: &Place) {
    let release = RELEASES.last().unwrap();
    unpack_release(release, place.path());
    for run in ["commands-violation", "with-pass", "interrupted", "undecided"] {
        let page = format!("{run}.html");
        check(place, &["report", &format!("{release}/{run}"), "--out", &page], 0, &[]);
    }
}

/// A stale read by process 18, which begins after two others have timed out.
fn timeouts() -> String {
    let operations = [
        (0, "n1", "write", 3, "info", Some("timed out")),
        (1, "n1", "write", 4, "info", Some("timed out")),
        (2, "n1", "write", 5, "fail", Some("try n3")),
        (2, "n3", "write", 6, "fail", Some("key not found")),
        (9, "n1", "write", 1, "ok", None),
        (9, "n1", "write", 2, "ok", None),
        (18, "n3", "read", 1, "ok", None),
        (18, "n2", "read", 2, "ok", None),
    ];
    let mut text = String::new();
    for (second, (process, node, f, value, outcome, error)) in (0_u64..).zip(operations) {
        let time = second * 1_000_000_000;
        let mut event = json!({ "time": time, "process": process, "type": "invoke", "f": f,
                                "value": value, "node": node });
        text += &format!("{event}\n");
        event["time"] = json!(time + 1_000_000);
        event["type"] = json!(outcome);
        event["error"] = json!(error);
        text += &format!("{event}\n");
    }
    text
}
