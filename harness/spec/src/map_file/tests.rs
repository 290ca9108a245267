mod drafts;
mod expressions;
mod gaps;

use checker::verdict::Verdict::{self, Invalid, Unknown, Valid};
use checker::{History, Settings};
use serde_json::json;
use tempfile::NamedTempFile;

use super::*;

const PLAIN: &str = "op: f\nstart: a\nend: b\nargument: v\nresult: v\n";

fn file(text: &str) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    std::fs::write(file.path(), text).unwrap();
    file
}

fn settings(map: &str) -> Result<Settings, String> {
    let mut settings = Settings::default();
    settings.fields = parse(Path::new("map.yaml"), map)?.into();
    Ok(settings)
}

fn verdict(history: &str, map: &str) -> Result<Verdict, String> {
    let analysis = checker::analyze(file(history).path(), &settings(map)?);
    Ok(analysis.map_err(|error| error.to_string())?.judgement.verdict)
}

#[track_caller]
fn check_rejected(history: &str, map: &str, expected: &str) {
    let error = verdict(history, map).unwrap_err();
    assert!(error.contains(expected), "{error}");
}

#[test]
fn expressions_have_their_usual_values() {
    let record = r#"{"n":2,"s":"x\"y","z":0.0,"e":[ ],"o":{"if":[5,{"k":true}]},"a b":"7","int":1,
        "big":18446744073709551617}"#;
    for (source, expected) in [
        ("o.if[1].k", json!(true)),
        ("record['a b'] | int + int", json!(8)),
        ("[n, (s), [n * 2,], none]", json!([2, "x\"y", [4], null])),
        ("1 if z else 2 if e else 3 if o else 4", json!(3)),
        ("(1 if z else n) + 1", json!(3)),
        ("['a', 'b', 'c'][n]", json!("c")),
        ("dict(n=n)", json!({"n": 2})),
        ("o.if[-2]", json!(5)),
        (
            "[1 < n <= 2, 1 < n < 2, not n > z, n >= 2.0 and s > 'a']",
            json!([true, false, false, true]),
        ),
        ("s is number and s < 3 or (n < 3) == true", json!(true)),
        ("int == true", json!(false)),
        ("[no.such is defined, no.such is none, gone | default(3)]", json!([false, true, 3])),
        ("big", json!("18446744073709551617")),
    ] {
        let map = format!("op: \"'write'\"\nstart: 1\nend: 2\nargument: {}", json!(source));
        let history =
            History::read_as(file(record).path(), &settings(&map).unwrap().read_options());
        assert_eq!(history.expect(source).view(0).value(), expected, "{source}");
    }
}

#[test]
fn every_container_of_records_gives_the_same_verdict() {
    for (read, expected) in [(1, Valid), (2, Invalid)] {
        let write = json!({"f": "write", "v": 1, "a": 1, "b": 2});
        let last = json!({"f": "read", "v": read, "a": 3, "b": 4});
        for (history, records) in [
            (format!("\u{feff}{write}\r\n{last}"), ""),
            (format!("{:#}", json!([[last], [write]])), ""),
            (json!({"run": {"ops": [write, last]}}).to_string(), "records: run.ops"),
            (format!("title\r\nf;v;a;b\r\nwrite;1;1;2\r\nread;{read};3;4"), ""),
            (format!("[{{:f :write :v 1 :a 1 :b 2}}\n{{:f :read :v {read} :a 3 :b 4}}]"), ""),
        ] {
            assert_eq!(verdict(&history, &format!("{PLAIN}{records}")), Ok(expected), "{history}");
        }
    }
}

#[test]
fn truncated_file_does_not_pass() {
    assert_eq!(verdict("f,a,b,v\nwrite,1,2,1\nread,3,4,1", PLAIN), Ok(Unknown));
    assert_eq!(
        verdict("{\"f\":\"write\",\"v\":1,\"a\":1,\"b\":2}\n{\"f\":\"re", PLAIN),
        Ok(Unknown)
    );
}

#[test]
fn conditions_give_the_outcome() {
    let history =
        |read| format!("f,old,v,did,a,b\nput,,1,,1,2\ncas,1,2,false,3,4\nget,,{read},,5,6\n");
    let map =
        |rule| format!("{PLAIN}operations:\n  cas: {{ argument: [old, v], result: none, {rule} }}");
    assert_eq!(verdict(&history(1), &map("mismatch: not did")), Ok(Invalid));
    assert_eq!(verdict(&history(1), &map("fail: not did")), Ok(Valid));
    assert_eq!(verdict(&history(2), &map("fail: not did")), Ok(Invalid));
    assert_eq!(verdict(&history(2), &map("info: not did, fail: true")), Ok(Valid));
    assert_eq!(verdict(&history(2), &(map("fail: not did") + "\nok: true")), Ok(Invalid));
    check_rejected(&history(2), &map("ok: true, fail: not did"), "both `ok` and `fail`");
    check_rejected(&history(2), &map("ok: did"), "line 3: the verdict depends on");
}

#[test]
fn two_records_make_one_operation() {
    let map = "where: e != 'log'\ninvocation: e == '>'\nid: n\nop: f\noperations:\n  \
               '0': { op: \"'read'\", result: v }\n  '1': { op: \"'write'\", argument: v }\n";
    let history = "e,n,f,v,t\n>,1,1,5,1\nlog,,,,\n<,1,,OK,9\n>,2,0,,2\n<,2,,,3\n";
    assert_eq!(verdict(history, map), Ok(Invalid));
    assert_eq!(verdict(history, &format!("{map}time: t")), Ok(Valid));
    check_rejected(&history.replace("<,2", "<,3"), map, "line 6");
}

#[test]
fn errors_in_a_map_are_named() {
    for (rule, expected) in [
        ("key: kye", "no record has such a field"),
        ("kye: v", "did you mean `key`"),
        ("key: v +", "map.yaml:6"),
        ("key: f | int", "line 2"),
        ("ok: f < 300", "string and number have no order"),
        ("ok: 0 < v + 1 <= f | lower", "number and string have no order"),
        ("ok: gone < 300", "none and number have no order"),
        ("ok: f", "must be true or false"),
        ("outcome: f", "must be ok, fail, mismatch or info"),
        ("time: a", "need `invocation`"),
        ("records: ops", "no list `ops`"),
        ("operations: { write: { unit: s } }", "top level"),
    ] {
        check_rejected("f,v,a,b\nwrite,1,1,2\n", &format!("{PLAIN}{rule}"), expected);
    }
}

#[test]
fn doubtful_end_is_rejected() {
    check_rejected("f,v,a,b\nwrite,1,1,2\nread,7,3,\n", PLAIN, "no end time");
    check_rejected("f,v,a,b\nwrite,1,0,0\nread,,3,4\nread,1,5,6\n", PLAIN, "at time 0");
}

#[test]
fn contradictory_result_of_a_delete_is_not_ignored_silently() {
    let history =
        |second| format!("f,v,hit,a,b\nput,5,,1,2\ndel,,1,3,4\ndel,,{second},5,6\ndel,,0,7,8\n");
    let map = |result| format!("{PLAIN}operations: {{ del: {{ result: {result} }} }}");
    for map in [PLAIN, &map("hit")] {
        check_rejected(&history(1), map, "whether a delete found a value");
        assert_eq!(verdict(&history(0), map), Ok(Valid));
    }
    assert_eq!(verdict(&history(1), &map("none")), Ok(Valid));
    check_rejected(&history(1).replace("del,,0", "del,,1"), &map("hit"), "whether a delete found");
    assert_eq!(verdict(&history(1).replace("put,5,", "put,5,1"), PLAIN), Ok(Valid));
}

#[test]
fn unmapped_fields_are_not_written() {
    let file = file("f,v,hit,a,b\nput,5,,1,2\ndel,,1,3,4\n");
    let history = History::read_as(file.path(), &settings(PLAIN).unwrap().read_options());
    let mut written = Vec::new();
    history.unwrap().write(checker::history::Format::Json, &mut written).unwrap();
    assert!(!String::from_utf8(written).unwrap().contains("unmapped"));
}
