//! A proof about a history file names the client and the line that this file has.

use checker::analysis::{Judgement, Settings, analyze};
use checker::fingerprint::fingerprints;
use serde_json::json;

fn checked(text: &str) -> Judgement {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), text).unwrap();
    analyze(file.path(), &Settings::default()).unwrap().judgement
}

fn check_culprit(text: &str, expected: &str) {
    let result = checked(text);
    let summary = &result.checks[0].violations[0].summary;
    assert!(summary.ends_with(&format!(": {expected} got ok for read -> 1")), "{summary}");
}

/// A table in which the second client has a stale read after a timeout.
fn table(first: &str, second: &str) -> String {
    format!(
        "client,op,key,value,start_ms,end_ms,result\n{first},write,a,1,10,20,ok\n\
         {second},write,b,1,21,22,timeout\n{second},write,a,2,30,40,ok\n{second},read,a,1,50,60,ok\n"
    )
}

#[test]
fn client_keeps_its_name_after_a_timeout() {
    check_culprit(&table("0", "1"), "client 1 (line 5)");
    check_culprit(&table("alice", "bob"), "client bob (line 5)");
    check_culprit(&table("a", "b\u{1b}c"), r#"client "b\u001bc" (line 5)"#);
    check_culprit(&table("", ""), "an unnamed client (line 5)");
}

#[test]
fn json_keeps_its_process_and_has_the_client_beside_it() {
    let result = checked(&table("0", "1"));
    let check = &result.checks[0];
    assert_eq!(check.violations[0].operations[2].process, 2);
    assert_eq!(json!(check)["figures"]["sources"][0][2], json!({ "client": "1", "line": 5 }));
}

#[test]
fn call_of_a_busy_client_has_its_name() {
    let text = r#"{"kind":"call","id":1,"client":7,"op":"write","value":3,"time":1}
{"kind":"call","id":2,"client":7,"op":"write","value":1,"time":2}
{"kind":"return","id":2,"time":3}
{"kind":"call","id":3,"client":7,"op":"write","value":2,"time":4}
{"kind":"return","id":3,"time":5}
{"kind":"call","id":4,"client":7,"op":"read","time":6}
{"kind":"return","id":4,"value":1,"time":7}
"#;
    check_culprit(text, "client 7 (line 6)");
}

#[test]
fn events_have_lines_unless_they_are_of_a_run() {
    let mut text = String::new();
    for (f, value) in [("write", 1), ("write", 2), ("read", 1)] {
        for event_type in ["invoke", "ok"] {
            text += &format!("{{:process 3, :type :{event_type}, :f :{f}, :value {value}}}\n");
        }
    }
    check_culprit(&text, "process 3 (line 5)");
    text += "{:process :nemesis, :type :info, :f :phase, :value {:phase \"end\"}}\n";
    check_culprit(&text, "process 3");
}

#[test]
fn fingerprint_does_not_name_the_client() {
    let result = checked("client,op,value,output,start,end\nbob,echo,1,2,1,2\n");
    assert!(result.checks[0].violations[0].summary.starts_with("client bob (line 2) sent"));
    assert_eq!(Vec::from_iter(fingerprints(&result)), ["echo: process … sent … and got …"]);
}
