//! The same history gives the same verdict in every input format.

use std::collections::BTreeSet;

use checker::history::{Format, History, Outcome, Tuples};
use serde_json::{Map, Value, json};

use crate::case::{Case, Op, object};
use crate::subject::{File, Sample, Subject, cases, describe, json_lines, samples, settings};

type Line = Map<String, Value>;
type Writer = fn(&dyn Subject, &Case) -> String;

/// The formats with a line for each event.
const EVENT_FORMATS: [(&str, Writer); 3] = [
    ("JSON array", |_, case| json!(case.events()).to_string()),
    ("EDN", |_, case| case.events().into_iter().map(|event| edn_event(event) + "\n").collect()),
    ("CSV of events", |_, case| csv(&case.events())),
];

/// The formats without lines of the nemesis.
const CLIENT_FORMATS: [(&str, Writer); 6] = [
    ("CSV", |subject, case| csv(&rows(subject, case))),
    ("CSV, converted to JSON lines", converted),
    ("CSV without outcomes", |subject, case| csv(&without_outcomes(rows(subject, case)))),
    ("one-line JSON", |subject, case| lines(rows(subject, case))),
    ("Porcupine's operations", |subject, case| {
        json!(case.ops.iter().map(|op| porcupine(subject, op)).collect::<Vec<_>>()).to_string()
    }),
    ("Porcupine's events", |subject, case| lines(calls_and_returns(subject, case))),
];

pub(crate) fn check(subject: &dyn Subject) {
    let file = File::new();
    for Sample { seed, reference, mutant } in samples(subject, cases(120).div_ceil(10)) {
        for case in [reference].into_iter().chain(mutant.map(|(mutant, _)| mutant)) {
            let settings = settings(subject, &case);
            // A mutant that one format rejects may mean something in another.
            let Ok(expected) = file.check_text(&json_lines(&case), &settings) else { continue };
            let client_formats = CLIENT_FORMATS.iter().filter(|_| case.nemesis.is_empty());
            for (format, write) in EVENT_FORMATS.iter().chain(client_formats) {
                let text = write(subject, &case);
                let found = file.check_text(&text, &settings);
                assert!(
                    found.as_ref().is_ok_and(|found| found.verdict == expected.verdict),
                    "{format}: {found:?}\n{text}\nexpected {expected:?}\n{}",
                    describe(subject, seed, &case)
                );
            }
        }
    }
}

fn lines(lines: Vec<Line>) -> String {
    lines.into_iter().map(|line| format!("{}\n", Value::from(line))).collect()
}

/// Returns the output of an operation. A transaction that did not succeed may have some results.
fn output(subject: &dyn Subject, op: &Op) -> Value {
    match op.outcome {
        Outcome::Ok => subject.output(op),
        Outcome::Info | Outcome::Fail if op.response != op.argument && op.response.is_array() => {
            subject.output(op)
        }
        _ => Value::Null,
    }
}

/// Writes each operation on one line.
fn rows(subject: &dyn Subject, case: &Case) -> Vec<Line> {
    let row = |op: &Op| {
        let mut row = op.common_fields();
        row.extend(object(json!({"client": op.process, "op": op.f, "input": op.argument, "start_ns": op.start, "end_ns": null})));
        if op.outcome != Outcome::Open {
            row.extend(object(json!({"end_ns": op.end, "output": output(subject, op), "outcome": op.outcome.name(), "error": op.error})));
        }
        row
    };
    case.ops.iter().map(row).collect()
}

/// Leaves out that operations succeeded.
fn without_outcomes(mut rows: Vec<Line>) -> Vec<Line> {
    for row in
        rows.iter_mut().filter(|row| row.get("outcome").is_some_and(|outcome| outcome == "ok"))
    {
        row.remove("outcome");
    }
    rows
}

fn converted(subject: &dyn Subject, case: &Case) -> String {
    // `convert` repeats the argument of such a change, which a user-defined model takes as its
    // result.
    let is_repeated = |op: &Op| op.is_ok() && op.response.is_null() && op.f == "add";
    if subject.model() == checker::Model::Described && case.ops.iter().any(is_repeated) {
        return json_lines(case);
    }
    let text = csv(&rows(subject, case));
    let history = History::from_bytes(text.as_bytes(), Tuples::Detect, "history".as_ref()).unwrap();
    let mut lines = Vec::new();
    history.write(Format::Json, &mut lines).unwrap();
    String::from_utf8(lines).unwrap()
}

/// Writes an operation as Porcupine's `Operation`, which has no outcome but `unknown`.
fn porcupine(subject: &dyn Subject, op: &Op) -> Value {
    let mut input = op.common_fields();
    input.extend(object(json!({"op": op.f, "value": op.argument})));
    let mut operation = json!({"ClientId": op.process, "Input": input, "Call": op.start, "Output": output(subject, op), "Return": op.end});
    match op.outcome {
        Outcome::Ok => {}
        Outcome::Fail => {
            (operation["Status"], operation["Error"]) = ("fail".into(), json!(op.error))
        }
        Outcome::Info if !operation["Output"].is_null() => operation["Status"] = "info".into(),
        Outcome::Open => operation["Return"] = i64::MAX.into(),
        Outcome::Info => operation["Output"] = json!({"unknown": true}),
    }
    operation
}

/// Writes call and return events that an id joins.
fn calls_and_returns(subject: &dyn Subject, case: &Case) -> Vec<Line> {
    let mut events = Vec::new();
    for (id, op) in case.ops.iter().enumerate() {
        let mut call = op.common_fields();
        call.extend(object(json!({"id": id, "kind": "call", "client_id": op.process, "op": op.f, "value": op.argument, "time_ns": op.start})));
        events.push((op.start, false, call));
        if op.outcome != Outcome::Open {
            let event = json!({"id": id, "kind": "return", "output": output(subject, op), "status": op.outcome.name(), "error": op.error, "time_ns": op.end});
            events.push((op.end, true, object(event)));
        }
    }
    events.sort_by_key(|(time, is_return, _)| (*time, *is_return));
    events.into_iter().map(|(_, _, event)| event).collect()
}

/// Writes a table. A string that could be read as another value has JSON's quotes.
fn csv(lines: &[Line]) -> String {
    let names: BTreeSet<_> = lines.iter().flat_map(Map::keys).map(String::as_str).collect();
    let is_plain = |text: &str| {
        let is_word =
            text.starts_with(char::is_alphabetic) && text.chars().all(char::is_alphanumeric);
        is_word && !["null", "nil", "none", "true", "false"].contains(&text.to_lowercase().as_str())
    };
    let cell = |value: Option<&Value>| match value {
        None | Some(Value::Null) => String::new(),
        Some(Value::String(text)) if is_plain(text) => text.clone(),
        Some(value @ (Value::Number(_) | Value::Bool(_))) => value.to_string(),
        Some(value) => format!("\"{}\"", value.to_string().replace('"', "\"\"")),
    };
    let row = |line: &Line| names.iter().map(|name| cell(line.get(*name))).collect::<Vec<_>>();
    let head = names.iter().map(ToString::to_string).collect();
    [head].into_iter().chain(lines.iter().map(row)).map(|row| row.join(",") + "\n").collect()
}

/// Writes an event as Jepsen does: with keywords, and with the key in a tuple.
fn edn_event(mut event: Line) -> String {
    let key = event.remove("key");
    let field = |(name, value): (&String, &Value)| match (name.as_str(), value, &key) {
        ("type" | "f" | "process", Value::String(keyword), _) => format!(":{name} :{keyword}"),
        ("value", _, Some(key)) => {
            format!(":value #jepsen.independent/tuple [{} {}]", edn(key), edn(value))
        }
        (_, Value::Bool(_), _) if name != "value" && !name.ends_with('?') => {
            format!(":{}? {value}", name.replace('_', "-"))
        }
        _ => format!(":{name} {}", edn(value)),
    };
    format!("{{{}}}", event.iter().map(field).collect::<Vec<_>>().join(", "))
}

fn edn(value: &Value) -> String {
    match value {
        Value::Null => "nil".into(),
        Value::Array(elements) => {
            format!("[{}]", elements.iter().map(edn).collect::<Vec<_>>().join(" "))
        }
        Value::Object(fields) => {
            let field =
                |(name, value): (&String, &Value)| format!("{} {}", json!(name), edn(value));
            format!("{{{}}}", fields.iter().map(field).collect::<Vec<_>>().join(", "))
        }
        scalar => scalar.to_string(),
    }
}
