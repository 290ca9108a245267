//! Histories as people write them, checked as intended: the response of a server in the place of an
//! argument, other names of operations, objects that do not begin empty.

use std::path::Path;

use checker::analysis::{Settings, analyze};
use checker::certificate::{Certificate, Fingerprint};
use checker::history::{Event, Format, History, Tuples};
use checker::models::InitialValues;
use checker::online::Checker;
use checker::{Model, Options, Verdict};

/// Builds JSON lines from operations that follow one another: `f argument response`.
fn lines(operations: &str) -> String {
    let event = |(place, operation): (usize, &str)| {
        let words: Vec<_> = operation.split_whitespace().collect();
        let [f, argument, response] = words[..] else { panic!("{operation}") };
        let line = |index, event_type, value| {
            format!(
                r#"{{"index":{index},"time":{index},"process":0,"type":"{event_type}","f":"{f}","value":{value}}}"#
            ) + "\n"
        };
        line(2 * place, "invoke", argument) + &line(2 * place + 1, "ok", response)
    };
    operations.lines().enumerate().map(event).collect()
}

/// Checks a history like `faultline check`. Returns the verdict, or the error.
fn checked(text: &str, options: &Settings) -> Result<Verdict, String> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("history");
    std::fs::write(&path, text).unwrap();
    let checked = analyze(&path, options).map_err(|error| error.to_string())?;
    Ok(checked.judgement.checks[0].verdict)
}

fn of_model(model: Model) -> Settings {
    let mut settings = Settings::default();
    settings.model = Some(model);
    settings
}

fn beginning(states: &[&str]) -> Settings {
    let mut initial = InitialValues::default();
    states.iter().for_each(|state| initial.add(state).unwrap());
    let mut options = Options::default();
    options.initial = initial;
    let mut settings = Settings::default();
    settings.options = options;
    settings
}

/// Expects that a history is refused in line 2, with both values.
fn is_refused(model: Option<Model>, operations: &str, values: [&str; 2]) {
    let mut options = Settings::default();
    options.model = model;
    let text = lines(operations);
    let reason = checked(&text, &options).unwrap_err();
    assert!(values.iter().all(|value| reason.contains(value)), "{reason}");
    assert!(reason.contains("line 2"), "{reason}");
    let history = History::from_bytes(text.as_bytes(), Tuples::Detect, Path::new("h")).unwrap();
    let model = model.unwrap_or_else(|| Model::guess(&history));
    assert_eq!(checker::check(&history, model).verdict, Verdict::Unknown, "{operations}");
    let mut online = Checker::new(&[model], &options);
    for line in text.lines() {
        assert_eq!(online.push(&Event::parse(line.as_bytes()).unwrap()), Ok(None), "{operations}");
    }
    assert_eq!(online.look().unwrap(), None, "{operations}");
}

#[test]
fn response_in_the_place_of_an_argument_is_refused() {
    is_refused(None, "write 1 \"OK\"\nread null 1", ["1", "\"OK\""]);
    is_refused(None, "write 1 2\nread null 2", ["1", "2"]);
    is_refused(None, "add 1 2\nread null 2", ["1", "2"]);
    is_refused(None, "cas [1,2] [1,3]\nread null 3", ["[1,2]", "[1,3]"]);
    is_refused(None, "enqueue 5 true\ndequeue null 5", ["5", "true"]);
    is_refused(None, "put \"a\" \"OK\"\nget null \"a\"", ["\"a\"", "\"OK\""]);
    is_refused(Some(Model::List), "append 5 1\nread null [5]", ["5", "1"]);
    is_refused(Some(Model::SetFull), "add 5 \"OK\"\nread null [5]", ["5", "\"OK\""]);
    for model in [Model::RwRegister, Model::MultiRegister] {
        is_refused(
            Some(model),
            r#"txn [["w","x",1]] [["w","x",2]]
txn [["r","x",null]] [["r","x",2]]"#,
            ["[\"w\",\"x\",1]", "[\"w\",\"x\",2]"],
        );
    }
    is_refused(
        Some(Model::ListAppend),
        "txn [[\"append\",\"x\",1]] \"OK\"\ntxn [[\"r\",\"x\",null]] [[\"r\",\"x\",[1]]]",
        ["[\"append\",\"x\",1]", "\"OK\""],
    );
}

#[test]
fn no_certificate_proves_what_a_response_hides() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("history.jsonl");
    let mut certify = of_model(Model::Register);
    certify.certify = true;
    std::fs::write(&path, lines("write 1 1\nread null 1")).unwrap();
    let mut certificate = analyze(&path, &certify).unwrap().certificate.unwrap();
    std::fs::write(&path, lines("write 1 2\nread null 2")).unwrap();
    certificate.history.file = Fingerprint::of(&path).unwrap();
    let refused = |certificate: &Certificate| {
        let history = History::read(&path).unwrap();
        certificate.verify(&history, &certificate.history.file).unwrap_err().to_string()
    };
    assert!(refused(&certificate).contains("began with 1 (line 1) and ended ok with 2"));
}

#[test]
fn conversion_keeps_argument_and_response() {
    let text = lines("write 1 \"OK\"\nread null 1\ntxn [[\"r\",1,null]] [[\"r\",1,7]]\nadd null 5");
    let history = History::from_bytes(text.as_bytes(), Tuples::Values, Path::new("h")).unwrap();
    for format in [Format::Json, Format::Edn] {
        let mut converted = Vec::new();
        history.write(format, &mut converted).unwrap();
        let again = History::from_bytes(&converted, Tuples::Values, Path::new("h")).unwrap();
        let mut json = Vec::new();
        again.write(Format::Json, &mut json).unwrap();
        assert_eq!(String::from_utf8(json).unwrap(), text, "{format}");
    }
}

#[test]
fn deleted_register_is_empty() {
    let read = |response| format!("write 1 1\ndelete null null\nread null {response}");
    assert_eq!(checked(&lines(&read("null")), &Settings::default()), Ok(Verdict::Valid));
    assert_eq!(checked(&lines(&read("1")), &Settings::default()), Ok(Verdict::Invalid));
    let counted = "write 1 1\ndelete null 1\nread null null";
    assert_eq!(checked(&lines(counted), &Settings::default()), Ok(Verdict::Valid));
    let text = "put \"a\" \"a\"\ndel null null\nget null \"a\"";
    assert_eq!(checked(&lines(text), &Settings::default()), Ok(Verdict::Invalid));
}

#[test]
fn broadcast_that_no_later_read_has_is_lost() {
    let lost = "broadcast 0 0\nbroadcast 1 1\nread null [1]";
    assert_eq!(checked(&lines(lost), &Settings::default()), Ok(Verdict::Invalid));
    let whole = "broadcast 0 0\nbroadcast 1 1\nread null [1,0]";
    assert_eq!(checked(&lines(whole), &Settings::default()), Ok(Verdict::Valid));
}

#[test]
fn transactions_may_be_named_read_and_write() {
    let text = |second| {
        format!(
            r#"write [["w",1,1]] [["w",1,1]]
write [["w",2,1]] [["w",2,1]]
read [["r",1,null],["r",2,null]] [["r",1,1],["r",2,{second}]]"#
        )
    };
    assert_eq!(checked(&lines(&text("null")), &Settings::default()), Ok(Verdict::Invalid));
    assert_eq!(checked(&lines(&text("1")), &Settings::default()), Ok(Verdict::Valid));
}

#[test]
fn register_may_begin_with_a_value() {
    let text = lines("read null 0\nwrite 31 31\nread null 31");
    assert_eq!(checked(&text, &Settings::default()), Ok(Verdict::Invalid));
    assert_eq!(checked(&text, &beginning(&["0"])), Ok(Verdict::Valid));
    assert_eq!(checked(&text, &beginning(&["1"])), Ok(Verdict::Invalid));
    assert!(checked(&text, &beginning(&["x=0"])).unwrap_err().contains("give the value alone"));
}

#[test]
fn register_that_begins_with_a_value_is_checked_while_it_is_written() {
    let found = |response: &str| {
        let mut online = Checker::new(&[Model::Register], &beginning(&["0"]));
        for line in lines(&format!("read null {response}")).lines() {
            online.push(&Event::parse(line.as_bytes()).unwrap()).unwrap();
        }
        online.look().unwrap().map(|report| report.verdict)
    };
    assert_eq!([found("0"), found("null")], [None, Some(Verdict::Invalid)]);
}

#[test]
fn initial_value_holds_where_transactions_need_not_keep_to_real_time() {
    // In no order can T3 see 0 again: x had it before everything.
    let text = lines(
        r#"txn [["w","x",5]] [["w","x",5]]
txn [["r","x",null],["w","y",1]] [["r","x",5],["w","y",1]]
txn [["r","y",null],["r","x",null]] [["r","y",1],["r","x",0]]"#,
    );
    for consistency in ["serializable", "snapshot-isolation", "strict-serializable"] {
        let consistency = consistency.parse().unwrap();
        let mut options = beginning(&["x=0"]);
        options.consistency = consistency;
        assert_eq!(checked(&text, &options), Ok(Verdict::Invalid), "{consistency}");
    }
}

#[test]
fn operation_that_no_model_has_is_named_with_what_is_readable() {
    let reason = checked(&lines("frobnicate 1 1"), &of_model(Model::Register)).unwrap_err();
    for part in
        ["`frobnicate`", "read, write", "also get, put, set, delete", "rename the operation"]
    {
        assert!(reason.contains(part), "{reason}");
    }
    let reason = checked(&lines("enqueue 1 1"), &of_model(Model::Register)).unwrap_err();
    assert!(reason.contains("try --model queue or total-queue"), "{reason}");
    // Each has a model, but no model has both.
    let both = lines("write 1 1\nenqueue 1 1");
    let reason = checked(&both, &of_model(Model::Register)).unwrap_err();
    assert!(reason.contains("--model FILE"), "{reason}");
}

#[test]
fn worker_that_keeps_its_number_is_advised_to_take_another() {
    let text = lines("add 1 1\nadd 2 2").replacen("\"ok\"", "\"info\"", 1);
    let reason = checked(&text, &Settings::default()).unwrap_err();
    assert!(reason.contains("line 3") && reason.contains("a new process number after"), "{reason}");
}

/// Two writes, and then these lines, under both session checks.
fn of_sessions(lines: &[&str]) -> [Verdict; 2] {
    let text = format!("client,op,value,start_ms,end_ms\n{}\n", lines.join("\n"));
    [Model::MonotonicReads, Model::SessionGuarantees]
        .map(|model| checked(&text, &of_model(model)).unwrap())
}

#[test]
fn sessions_are_checked_where_the_operations_of_a_client_touch() {
    let [first, second] = ["0,write,1,1,2", "0,write,2,4,5"];
    let is_broken = |reads: [&str; 2]| {
        let mut lines = [first, second, reads[0], reads[1]];
        let in_order = of_sessions(&lines);
        lines.reverse();
        [in_order, of_sessions(&lines)].map(|verdicts| verdicts == [Verdict::Invalid; 2])
    };
    assert_eq!(is_broken(["1,read,2,10,11", "1,read,1,12,13"]), [true; 2]);
    assert_eq!(is_broken(["1,read,2,10,11", "1,read,1,11,12"]), [true; 2]);
    assert_eq!(is_broken(["1,read,2,10,10", "1,read,1,10,11"]), [true; 2]);
    // Only the lines show which was first, if they are in order.
    assert_eq!(is_broken(["1,read,2,10,10", "1,read,1,10,10"]), [true, false]);
    assert_eq!(is_broken(["1,read,2,10,11", "2,read,1,11,12"]), [false; 2]);
    assert_eq!(is_broken(["1,read,1,10,11", "1,read,2,11,12"]), [false; 2]);
}

#[test]
fn transactions_of_a_session_are_in_order_where_they_touch() {
    let text = |client| {
        format!(
            r#"client;op;value;start_ms;end_ms
0;txn;[["append","x",1]];1;2
0;txn;[["append","x",2]];4;5
1;txn;[["r","x",[1,2]]];10;11
{client};txn;[["r","x",[1]]];11;12
"#
        )
    };
    for consistency in ["strong-session-serializable", "strong-session-snapshot-isolation"] {
        let consistency = consistency.parse().unwrap();
        let mut options = Settings::default();
        options.consistency = consistency;
        options.certify = true;
        assert_eq!(checked(&text(2), &options), Ok(Verdict::Valid), "{consistency}");
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("history.csv");
        std::fs::write(&path, text(1)).unwrap();
        let checked = analyze(&path, &options).unwrap();
        let checks = &checked.judgement.checks;
        assert_eq!(checks[0].verdict, Verdict::Invalid, "{consistency}: {checks:#?}");
        let history = History::read(&path).unwrap();
        let certificate = checked.certificate.unwrap();
        certificate.verify(&history, &certificate.history.file).unwrap();
    }
}

#[test]
fn conversion_gives_no_process_two_operations_at_a_time() {
    let text = "client,op,value,start,end\n0,write,1,1,2\n0,write,2,2,2\n0,write,3,2,3\n";
    let history = History::from_bytes(text.as_bytes(), Tuples::Detect, Path::new("h")).unwrap();
    let mut converted = Vec::new();
    history.write(Format::Json, &mut converted).unwrap();
    let again = History::from_bytes(&converted, Tuples::Detect, Path::new("h")).unwrap();
    let times = |history: &History| -> Vec<_> {
        history.views().map(|view| (view.invoked_time(), view.completed_time())).collect()
    };
    assert_eq!(times(&again), times(&history));
}

#[test]
fn transaction_that_ended_without_a_value_read_something_unknown() {
    for (model, write, read) in [
        (Model::RwRegister, "w", "1"),
        (Model::ListAppend, "append", "[1]"),
        (Model::MultiRegister, "w", "1"),
    ] {
        let text = |response: &str| {
            lines(&format!(
                r#"txn [["{write}","x",1]] null
txn [["r","x",null],["{write}","y",1]] {response}
txn [["r","x",null],["r","y",null]] [["r","x",{read}],["r","y",{read}]]"#
            ))
        };
        let verdict = |response: &str| checked(&text(response), &of_model(model));
        assert_eq!(verdict("null"), Ok(Verdict::Valid), "{model}");
        let nothing = format!(r#"[["r","x",null],["{write}","y",1]]"#);
        assert_eq!(verdict(&nothing), Ok(Verdict::Invalid), "{model}");
    }
}
