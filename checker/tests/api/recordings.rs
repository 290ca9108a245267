//! Histories in the forms in which people have them, and how each must be checked.

use std::path::Path;

use checker::analysis::{Settings, analyze};
use checker::history::{Format, History, Tuples};
use checker::verdict::Verdict::{self, Invalid, Unknown, Valid};

const FILES: [(&str, Verdict); 13] = [
    ("client-by-client-correct.edn", Valid),
    ("client-by-client-hides-stale.edn", Invalid),
    ("edn-cut-off.edn", Unknown),
    ("history-txt-stale.txt", Invalid),
    ("jepsen-log-stale.log", Invalid),
    ("json-lines-utf16.jsonl", Valid),
    ("json-lines-with-bom.jsonl", Valid),
    ("json-without-index.jsonl", Valid),
    ("log-without-last-newline.log", Invalid),
    ("namespaced-map-in-error.edn", Valid),
    ("operations.csv", Valid),
    ("porcupine-operations.json", Valid),
    ("time-minus-one.jsonl", Valid),
];

#[test]
fn every_form_is_checked_as_intended() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recordings");
    for (name, expected) in FILES {
        let checked = analyze(&directory.join(name), &Settings::default());
        let result = checked.unwrap_or_else(|error| panic!("{error}")).judgement;
        assert_eq!(result.verdict, expected, "{name}: {:#?}", result.checks);
    }
}

/// Reads a text; its operations in one line each: `process f key value outcome begin end`.
fn read(text: impl AsRef<[u8]>) -> Result<Vec<String>, String> {
    let history = History::from_bytes(text.as_ref(), Tuples::Detect, Path::new("history"));
    let history = history.map_err(|error| error.to_string())?;
    let view = |operation: checker::history::View<'_>| {
        let key = operation.key().map_or_else(|| "-".into(), |key| key.to_string());
        let value = operation.value();
        let outcome = operation.outcome().name();
        let end = operation.completed_time().map_or_else(|| "-".into(), |time| time.to_string());
        let process = operation.process();
        let f = operation.f();
        format!("{process} {f} {key} {value} {outcome} {} {end}", operation.invoked_time())
    };
    Ok(history.views().map(view).collect())
}

fn check(text: impl AsRef<[u8]>, expected: &[&str]) {
    let text = text.as_ref();
    assert_eq!(read(text).unwrap(), expected, "{}", String::from_utf8_lossy(text));
}

fn check_wrong(text: impl AsRef<[u8]>, expected: &str) {
    let error = read(text).unwrap_err();
    assert!(error.contains(expected), "{error}\nlacks {expected}");
}

const TWO_OPERATIONS: [&str; 2] =
    ["0 write a 1 ok 10000000 20000000", "1 read a 1 ok 20500000 30000000"];

#[test]
fn tables_are_read_with_the_columns_and_units_that_people_use() {
    for table in [
        "client,op,key,value,start_ms,end_ms,result\n0,write,a,1,10,20,ok\n1,read,a,1,20.5,30,ok\n",
        "Client;Op;Key;Value;Start (ms);End (ms)\r\n0;Write;a;1;10;20\r\n1;Read;a;1;20,5;30\r\n",
        "process\tf\tkey\tinput\toutput\tcallNs\treturnNs\n0\twrite\ta\t1\t\t10000000\t20000000\n1\tread\ta\t\t1\t20500000\t30000000",
        "My test\n\nthread_id,operation,key,arg,begin,duration,response\n0,write,a,1,0.010,0.010,OK\n,,,,,,\n1,read,a,,0.0205,0.0095,1\n",
        // Lines in the order of completion, or in none.
        "end,start,f,client,key,value\n30000000,20500000,read,1,a,1\n20000000,10000000,write,0,a,1\n",
    ] {
        check(table, &TWO_OPERATIONS);
    }
    let dates = "op,start time,end time\nread,2026-01-31 23:59:59.5,2026-02-01T00:00:00Z\nread,2026-02-01T01:00:00+01:00,\n";
    check(dates, &["0 read - null ok 0 500000000", "1 read - null open 500000000 -"]);
}

#[test]
fn whole_numbers_among_times_with_a_point_are_seconds() {
    let table = "op,value,start,end\nwrite,1,0.5,1\nread,1,2,2.5\n";
    let expected = ["0 write - 1 ok 500000000 1000000000", "1 read - 1 ok 2000000000 2500000000"];
    check(table, &expected);
    // In whatever order they stand.
    let table = "op,value,start,end\nread,1,2,2.5\nwrite,1,0.5,1\n";
    let expected = ["1 write - 1 ok 500000000 1000000000", "0 read - 1 ok 2000000000 2500000000"];
    check(table, &expected);
}

#[test]
fn sign_between_thousands_is_no_decimal_point() {
    let head = "op;start_ms;end_ms\n";
    for other in ["990;995", "998,5;999,5"] {
        let table = format!("{head}read;{other}\nread;1.000;1.001\n");
        check_wrong(table, "line 3: not a history event: the time `1.000` may");
    }
    check(format!("{head}read;1.000;1.001\n"), &["0 read - null ok 1000000 1001000"]);
    let commas = format!("{head}read;990;1.001\n").replace(';', ",");
    check(commas.replace("990", "1"), &["0 read - null ok 1000000 1001000"]);
}

#[test]
fn whole_numbers_of_a_table_with_gaps_are_equal_to_integers() {
    let table =
        "client,op,key,value,output,start_ms,end_ms\n0,write,1,1,,1,2\n1,read,1.0,,1.0,3,4\n";
    check(table, &["0 write 1 1 ok 1000000 2000000", "1 read 1 1 ok 3000000 4000000"]);
    let other = table.replace("0,write,1,1,", "0,write,1,1.5,");
    check(other, &["0 write 1 1.5 ok 1000000 2000000", "1 read 1 1.0 ok 3000000 4000000"]);
}

#[test]
fn histories_in_almost_a_known_form_say_what_to_change() {
    check_wrong(
        "client,op,start_ms\n0,read,1\n",
        "no column for the end of each operation, such as `end_ms`",
    );
    check_wrong("client,op,end_ms\n0,read,1\n", "no column for the start of each operation");
    let operation = r#"{"op":"read","start":1,"end":2}"#;
    check_wrong(format!("{operation},\n{operation}\n"), "a comma follows the object");
    for list in [format!("[{operation}]"), format!("[\n{operation}\n]")] {
        check_wrong(format!("{{\"operations\":{list}}}\n"), "the field `operations` holds a list");
    }
    let late = "op,start_ms,end_ms\nread,7.5,2\n";
    let error = read(late).unwrap_err();
    assert!(error.ends_with("it ends at 2, before it begins at 7.5"), "{error}");
}

#[test]
fn all_times_have_the_unit_of_the_begin() {
    for columns in [
        "start_ms,end\nread,10,20.5",
        "start,end_ms\nread,10,20.5",
        "start_ms,latency\nread,10,10.5",
    ] {
        check(format!("op,{columns}\n"), &["0 read - null ok 10000000 20500000"]);
    }
    check(
        "op,duration,start\nread,2,0.5\nread,0.5,4\n",
        &["0 read - null ok 500000000 2500000000", "1 read - null ok 4000000000 4500000000"],
    );
    for (table, name) in [
        ("start,latency\nread,2026-12-24T10:00:00.1,250", "latency_ms"),
        ("start,latency_ms\nread,1766560000123,250", "start_ms"),
        ("start,latency\nread,1766560000.123,250", "duration_ms"),
        ("start,end\nread,1766560000123.5,1766560000124", "start_ms"),
    ] {
        check_wrong(format!("op,{table}\n"), name);
    }
}

#[test]
fn duration_as_go_prints_it_has_its_own_unit() {
    for (duration, end) in [
        ("0s", 1_000_000_u64),
        ("12ns", 1_000_012),
        ("850.5µs", 1_850_500),
        ("2.278ms", 3_278_000),
        ("1h1m0.5s", 3_660_501_000_000),
    ] {
        for field in ["latency", "latency_ms"] {
            let table = format!("op,start_ms,{field}\nread,1,{duration}\n");
            check(table, &[&format!("0 read - null ok 1000000 {end}")]);
        }
    }
    check_wrong("op,start,latency\nread,1766560000123,2.278ms\n", "`start_ns`");
    check_wrong("op,start_ms,latency\nread,1,2.278m\n", "is not a time");
}

#[test]
fn operations_that_touch_are_concurrent_and_stay_with_their_client() {
    let table = "client,op,value,start,end\nc1,write,1,10,20\nc1,write,2,20,30\nc2,read,1,20,25\nc1,read,2,40,50\n";
    let expected = [
        "0 write - 1 ok 10 20",
        "0 write - 2 ok 20 30",
        "1 read - 1 ok 20 25",
        "0 read - 2 ok 40 50",
    ];
    check(table, &expected);
    // A client that does two at a time has no order. One that does not know an outcome begins anew.
    let table = "client,op,value,start,end,result\n0,write,1,1,4,ok\n0,write,2,3,5,ok\n0,write,3,5,6,ok\n1,write,4,6,7,ok\n1,write,5,7,8,info\n1,write,6,8,9,ok\n";
    let expected = [
        "0 write - 1 ok 1 4",
        "2 write - 2 ok 3 5",
        "0 write - 3 ok 5 6",
        "1 write - 4 ok 6 7",
        "1 write - 5 info 7 -",
        "4 write - 6 ok 8 9",
    ];
    check(table, &expected);
}

#[test]
fn converted_operations_that_touch_stay_with_their_client() {
    let table = "client,op,value,start,end\na,write,1,1,2\na,write,2,3,4\nb,read,2,5,6\nb,read,1,6,7\nb,read,2,7,8\n";
    let history = |text: &[u8]| History::from_bytes(text, Tuples::Detect, Path::new("history"));
    let original = history(table.as_bytes()).unwrap();
    let is_stale = |history: &History| {
        checker::check(history, checker::Model::MonotonicReads).verdict == Invalid
    };
    assert!(is_stale(&original));
    for format in [Format::Json, Format::Edn] {
        let mut text = Vec::new();
        original.write(format, &mut text).unwrap();
        assert_eq!(read(&text), read(table), "{format}");
        assert!(is_stale(&history(&text).unwrap()), "{format}");
        assert!(!original.loses_sessions(format), "{format}");
        // Operations of one process never truly overlap.
        let text = String::from_utf8(text).unwrap();
        let earlier = |line: &str| {
            if line.contains("continues") {
                line.replace("\"time\":6", "\"time\":5").replace(":time 6", ":time 5") + "\n"
            } else {
                format!("{line}\n")
            }
        };
        let forged: String = text.lines().map(earlier).collect();
        check_wrong(forged, "continues process 1, which is not done yet");
    }
    assert!(original.loses_sessions(Format::JepsenLog));
    let apart = history(b"client,op,value,start,end\na,write,1,1,2\na,write,2,3,4\n").unwrap();
    assert!(!apart.loses_sessions(Format::JepsenLog));
}

#[test]
fn porcupines_operations_are_read_in_an_array_or_a_line_each() {
    let lines = r#"{"ClientId":0,"Input":{"op":"put","key":"a","value":"1"},"Call":10,"Output":{"value":""},"Return":20}
{"ClientId":1,"Input":{"op":"get","key":"a"},"Call":25,"Output":{"value":""},"Return":9223372036854775807}
"#;
    let expected = [r#"0 put a "1" ok 10 20"#, "1 get a null open 25 -"];
    check(lines, &expected);
    check(format!("[{}]", lines.trim().replace('\n', ",\n")), &expected);
    check_wrong(lines.replace("\"put\"", "0"), "line 1: not a history event: its function is 0");
}

#[test]
fn result_of_a_read_counts_and_not_its_empty_argument() {
    let operations = r#"[{"ClientId":0,"Input":{"op":"put","key":"a","value":"1"},"Call":10,"Output":{"value":""},"Return":20},
{"ClientId":1,"Input":{"op":"get","key":"a","value":""},"Call":25,"Output":{"value":"1"},"Return":30}]"#;
    check(operations, &[r#"0 put a "1" ok 10 20"#, r#"1 get a "1" ok 25 30"#]);
}

#[test]
fn client_that_is_refused_a_lock_does_not_hold_it() {
    let table = "client,op,output,start,end\n0,acquire,true,1,2\n1,acquire,false,3,4\n";
    check(table, &["0 acquire - true ok 1 2", "1 acquire - null fail 3 4"]);
}

#[test]
fn event_with_the_accounts_of_a_transfer_is_no_operation() {
    let invocation = r#"{"process":0,"type":"invoke","f":"transfer","value":5,"from":1,"to":2}"#;
    check(format!("{invocation}\n"), &["0 transfer - 5 open 0 -"]);
}

#[test]
fn wrong_operations_are_named_by_line() {
    let head = "client,op,value,start,end,result\n0,write,1,10,20,ok\n";
    check_wrong(
        format!("{head}0,write,1,30,20,ok\n"),
        "line 3: not a history event: it ends at 20, before it begins at 30",
    );
    check_wrong(
        format!("{head}\r\n0,write,\"a\r\nb\",soon,20,ok\r\n"),
        "line 4: not a history event: `soon` is not a time",
    );
    check_wrong(format!("{head}0,write,1\n"), "line 3: not a history event: it has 3 of 6 columns");
    check_wrong(
        format!("{head}0,read,,30,40,7\n0,read,,50,60,ok\n"),
        "name the fields `output` and `outcome`",
    );
    // A last line without a newline may be truncated.
    check(format!("{head}0,write,1"), &["0 write - 1 ok 10 20"]);
}

#[test]
fn times_decide_where_the_lines_are_not_in_order() {
    let event = |kind: &str, process: u64, time: u64| {
        format!("{{:type :{kind}, :f :read, :process {process}, :time {time}}}\n")
    };
    let pair = |process, begin, end| event("invoke", process, begin) + &event("ok", process, end);
    // However short the history, lines that are grouped by client were joined.
    check(
        pair(0, 500, 600) + &pair(1, 100, 200),
        &["1 read - null ok 100 200", "0 read - null ok 500 600"],
    );
    // Small steps back are those of a recorder.
    let jitter = event("invoke", 0, 500)
        + &event("invoke", 1, 400)
        + &event("ok", 0, 600)
        + &event("ok", 1, 700);
    check(&jitter, &["0 read - null ok 500 600", "1 read - null ok 500 700"]);
    let far = jitter.replace(":time 500", ":time 50000500");
    check_wrong(&far, "line 3: it ends at 600, before it begins at 50000500");
    check_wrong(far.replace(", :time 700", ""), "line 4: it has no time");
}

/// The same write and read of `café` in every form.
fn every_form() -> [String; 6] {
    let json = r#"{"index":0,"time":1,"process":0,"type":"invoke","f":"write","value":"café"}
{"index":1,"time":2,"process":0,"type":"ok","f":"write","value":"café"}
{"index":2,"time":3,"process":0,"type":"invoke","f":"read"}
{"index":3,"time":4,"process":0,"type":"ok","f":"read","value":"café"}
"#;
    let objects = r#"{"op":"write","value":"café","start":1,"end":2}
{"op":"read","value":"café","start":3,"end":4}
"#;
    let edn = r#"{:type :invoke, :f :write, :value "café", :process 0}
{:type :ok, :f :write, :value "café", :process 0} ; a comment
{:type :invoke, :f :read, :process 0}
{:type :ok, :f :read, :value "café", :process 0}
"#;
    let text = "0\t:invoke\t:write\t\"café\"\n0\t:ok\t:write\t\"café\"\n\
                0\t:invoke\t:read\tnil\n0\t:ok\t:read\t\"café\"\n";
    let log = text.replace("0\t", "INFO  jepsen.util - 0\t");
    let table = "op,value,start,end\nwrite,café,1,2\nread,café,3,4\n";
    [json, objects, edn, text, &log, table].map(String::from)
}

/// Returns the values of the operations, from memory and from a file. Several threads may read
/// that without the decoder.
fn values_by_each_reader(bytes: &[u8]) -> [Result<Vec<String>, String>; 2] {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, bytes).unwrap();
    [History::from_bytes(bytes, Tuples::Detect, file.path()), History::read(file.path())].map(
        |it| {
            let history = it.map_err(|error| error.to_string())?;
            Ok(history.views().map(|view| view.value().to_string()).collect())
        },
    )
}

fn utf16(text: &str, order: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(order).collect()
}

#[test]
fn texts_of_windows_are_read() {
    for text in every_form() {
        let marked = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let little = utf16(&marked, u16::to_le_bytes);
        let big = utf16(&marked, u16::to_be_bytes);
        let unmarked = text.replace('\n', "\r\n");
        for bytes in [text.as_bytes(), unmarked.as_bytes(), marked.as_bytes(), &little, &big] {
            for values in values_by_each_reader(bytes) {
                assert_eq!(values.unwrap(), ["\"café\""; 2], "{text}");
            }
        }
    }
}

#[test]
fn text_that_cannot_be_decoded_is_refused_with_advice() {
    for text in every_form() {
        let marked = format!("\u{feff}{text}");
        for (bytes, advice) in [
            (utf16(&text, u16::to_le_bytes), "as UTF-8"),
            (utf16(&text, u16::to_be_bytes), "as UTF-8"),
            (marked.chars().flat_map(|it| u32::from(it).to_le_bytes()).collect(), "as UTF-8"),
            (marked.chars().flat_map(|it| u32::from(it).to_be_bytes()).collect(), "as UTF-8"),
            (text.chars().map(|latin| latin as u8).collect(), "as UTF-8"),
            (text.replace('\n', "\r").into_bytes(), "with LF or CRLF line ends"),
        ] {
            for values in values_by_each_reader(&bytes) {
                let error = values.unwrap_err();
                assert!(error.contains(&format!("save the file {advice}")), "{text}: {error}");
            }
        }
    }
}

#[test]
fn single_carriage_return_hides_no_operation() {
    for text in every_form() {
        for (at, _) in text.trim_end().match_indices('\n') {
            let mixed = format!("{}\r{}", &text[..at], &text[at + 1..]);
            for values in values_by_each_reader(mixed.as_bytes()) {
                match values {
                    Ok(values) => assert_eq!(values, ["\"café\""; 2], "{mixed:?}"),
                    Err(error) => assert!(error.contains("LF or CRLF"), "{mixed:?}: {error}"),
                }
            }
        }
    }
}

#[test]
fn carriage_return_within_a_message_is_data() {
    check("op,value,start,end,error\nwrite,1,1,2,\"lost\r\"\n", &["0 write - 1 info 1 -"]);
    let log = "INFO  jepsen.util - 0\t:invoke\t:read\tnil\nINFO  jepsen.db - 10%\r100%\n";
    check(log, &["0 read - null open 0 -"]);
}

#[test]
fn operation_whose_outcome_is_unknown_stays_open() {
    let porcupine = r#"{"ClientId":0,"Input":{"op":"put","key":"a","value":"1"},"Call":10,"Output":{"value":"","unknown":true},"Return":20}
{"ClientId":1,"Input":{"op":"get","key":"a"},"Call":25,"Output":{"exists":false,"value":"","Unknown":false},"Return":30}
"#;
    check(porcupine, &[r#"0 put a "1" info 10 -"#, "1 get a null ok 25 30"]);
    let table = "op,value,start,end,unknown\nwrite,1,1,2,true\nread,,3,4,false\n";
    check(table, &["0 write - 1 info 1 -", "1 read - null ok 3 4"]);
}

#[test]
fn files_that_cannot_be_read_say_what_to_do() {
    for (bytes, advice) in [
        (b"\xfd7zXZ\0\0".as_slice(), "it is compressed with xz: decompress it with `xz -d FILE`"),
        (b"BZh91AY", "compressed with bzip2"),
        (b"PK\x03\x04", "a zip archive or a spreadsheet"),
        (b"JEPSEN\0", "history.edn or history.txt"),
        (b"a,b\n1,2\n", "supported formats are JSON"),
        (b"[{\"type\":\"ok\"", "the input ends"),
    ] {
        check_wrong(bytes, advice);
    }
}

/// Checks a history as a register, or as another model.
fn verdict(text: &str, model: checker::Model) -> Verdict {
    let history = History::from_bytes(text.as_bytes(), Tuples::Detect, Path::new("history"));
    checker::check(&history.unwrap_or_else(|error| panic!("{text}: {error}")), model).verdict
}

#[test]
fn change_that_returns_false_may_have_happened_or_not() {
    use checker::Model::{CasRegister, Queue, Register};
    let head = "client,op,value,output,start,end\n";
    let read =
        |value| format!("{head}a,write,1,true,1,2\na,write,2,false,3,4\nb,read,,{value},5,6\n");
    assert_eq!(verdict(&read(1), Register), Valid);
    assert_eq!(verdict(&read(2), Register), Valid);
    assert_eq!(verdict(&read(3), Register), Invalid);
    let queue = "a,enqueue,1,true,1,2\na,enqueue,2,false,3,4\nb,dequeue,,1,5,6\nb,dequeue,,,7,8\n";
    assert_eq!(verdict(&format!("{head}{queue}"), Queue), Valid);
    // An outcome says more than a response.
    let description = "op,value,output,outcome,start,end\nwrite,1,false,ok,1,2\n";
    check(description, &["0 write - 1 ok 1 2"]);
    let objects = r#"{"op":"write","value":1,"output":{"ok":false},"start":1,"end":2}
{"op":"cas","value":[1,2],"output":{"ok":false,"value":0},"start":3,"end":4}
{"op":"release","output":false,"start":5,"end":6}
"#;
    let expected = ["0 write - 1 info 1 -", "1 cas - [1,2] fail 3 4", "2 release - null info 5 -"];
    check(objects, &expected);
    let refused = "op,value,output,start,end\nwrite,1,,1,2\ncompare-and-set,\"[2,3]\",false,3,4\nread,,1,5,6\n";
    assert_eq!(verdict(refused, CasRegister), Valid);
}

#[test]
fn result_without_an_end_is_refused() {
    let expected = "line 3: not a history event: it has a result or an outcome but no end time";
    let head = "op,value,start,end,outcome\nwrite,1,100,200,\n";
    check_wrong(format!("{head}read,1,500,,\n"), expected);
    check_wrong(format!("{head}write,2,500,,fail\n"), expected);
    check(
        format!("{head}write,2,500,,timeout\n"),
        &["0 write - 1 ok 100 200", "1 write - 2 open 500 -"],
    );
    let results = "op,value,output,start,end\nwrite,1,,100,200\n";
    for completed in ["cas,\"[1,2]\",true", "add,1,true", "write,2,true", "add,2,7"] {
        check_wrong(format!("{results}{completed},500,\n"), expected);
    }
    // Go writes `false` where there is no response, and a transaction repeats its steps.
    check(
        format!("{results}cas,\"[1,2]\",false,500,\n"),
        &["0 write - 1 ok 100 200", "1 cas - [1,2] open 500 -"],
    );
    check(
        "op,value,start,end\ntxn,\"[[\"\"w\"\",1,2],[\"\"r\"\",1,null]]\",5,\n",
        &[r#"0 txn - [["w",1,2],["r",1,null]] open 5 -"#],
    );
    let porcupine = r#"{"ClientId":1,"Input":{"op":"get","key":"x"},"Call":3,"Output":{"value":"b"},"Return":9223372036854775807}"#;
    check_wrong(porcupine, "it has a result or an outcome but no end time");
    check(porcupine.replace("\"b\"", "\"\""), &["1 get x null open 3 -"]);
}

#[test]
fn value_that_may_be_truncated_neither_fails_nor_passes() {
    let checked = |text: &str| {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("history");
        std::fs::write(&path, text).unwrap();
        analyze(&path, &Settings::default()).unwrap().judgement.verdict
    };
    let log = |written: &str, read: &str| {
        format!(
            "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n0\t:invoke\t:write\t{written}\n0\t:ok\t:write\t{written}\n1\t:invoke\t:read\tnil\n1\t:ok\t:read\t{read}"
        )
    };
    for (text, expected) in [
        (log("17", "17"), Valid),
        (log("17", "1"), Unknown),
        (log("17", "1\n"), Invalid),
        (log("27", "1"), Invalid),
        (log("27", "2"), Unknown),
        ("0\t:invoke\t:add\t1\n0\t:ok\t:add\t1".into(), Valid),
        ("client,op,start,end,value\n0,write,1,2,17\n0,read,3,4,17\n1,read,5,6,17".into(), Valid),
        ("client,op,start,end,value\n0,write,1,2,17\n0,read,3,4,17\n1,read,5,6,1".into(), Unknown),
        ("client,op,start,end,value\n0,write,1,2,17\n0,read,3,4,17\n1,read,5,6,".into(), Unknown),
        ("op,value,start,end\nwrite,1,1,2\nwrite,2,3,4\nread,1,5,6".into(), Invalid),
        ("op,value,start,end\nwrite,1,1,2\nread,2,30,40\nwrite,2,25,3".into(), Unknown),
        // The write of 2 may be what is missing.
        ("op,value,start,end\nwrite,1,1,2\nread,2,3,4\nwri".into(), Unknown),
    ] {
        assert_eq!(checked(&text), expected, "{text}");
    }
}

#[test]
fn two_spellings_of_a_value_are_refused() {
    for [first, second] in [["None", "nil"], ["true", "TRUE"], ["False", "false"]] {
        let table = |second| {
            format!(
                "op,value,ok,start,end\nwrite,{first},true,1,2\nwrite,{second},TRUE,3,4\nread,{first},true,5,6\n"
            )
        };
        check_wrong(
            table(second),
            &format!("line 3: not a history event: `{second}` and, above, `{first}`"),
        );
        assert!(read(table(first)).is_ok());
    }
}

#[test]
fn outcomes_may_be_numbers() {
    let table = "op,value,status,start,end\nwrite,1,200,1,2\nwrite,2,503,3,4\nwrite,3,1,5,6\nwrite,4,0,7,8\n";
    let expected = [
        "0 write - 1 ok 1 2",
        "1 write - 2 info 3 -",
        "2 write - 3 ok 5 6",
        "3 write - 4 info 7 -",
    ];
    check(table, &expected);
    check(table.replace("503", "7").as_str(), &expected);
    // The text `200` is what the read returned.
    check(r#"{"op":"get","output":"200","start":1,"end":2}"#, &[r#"0 get - "200" ok 1 2"#]);
}
