//! Tests objects that YAML files describe against a brute-force oracle. The oracle has the
//! semantics of each object in Rust, and tries every order and every unknown result.

use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;

use checker::analysis::{Settings, analyze};
use checker::models::Model;
use checker::verdict::Verdict;
use faultline_base::random::{Random, stream};
use serde_json::{Value, json};

use super::ObjectFile;

/// No token of a history is larger.
const TOKEN_MAX: i64 = 16;

/// An object: its file, and all results and next states of an operation. None if it is refused.
struct Object {
    file: &'static str,
    operations: &'static [&'static str],
    outcomes: fn(&Value, &str, &Value) -> Vec<(Value, Value)>,
}

const CELL: Object = Object {
    file: "state: null
operations:
  Swap:  { result: state, state: argument }
  cas:   { when: 'state == argument[0]', state: 'argument[1]' }
  clear: { state: null }
  maybe: { states: [argument, state] }
  read:  { result: state }
",
    operations: &["Swap", "cas", "clear", "maybe", "read"],
    outcomes: |state, f, argument| match f {
        "Swap" => vec![(state.clone(), argument.clone())],
        "cas" if *state == argument[0] => vec![(Value::Null, argument[1].clone())],
        "cas" => vec![],
        "clear" => vec![(Value::Null, Value::Null)],
        "maybe" => vec![(Value::Null, argument.clone()), (Value::Null, state.clone())],
        _ => vec![(state.clone(), state.clone())],
    },
};

const SET: Object = Object {
    file: "state: []
operations:
  insert: { result: argument not in state, state: '(state + [argument]) | unique' }
  take:   { when: state | length > 0, accept: result in state, state: \"state | reject('eq', result) | list\" }
  size:   { result: state | length }
",
    operations: &["insert", "insert", "take", "size"],
    outcomes: |state, f, argument| {
        let held = state.as_array().unwrap();
        let without = |taken: &Value| held.iter().filter(|own| *own != taken).cloned().collect();
        match f {
            "insert" if held.contains(argument) => vec![(json!(false), state.clone())],
            "insert" => vec![(json!(true), held.iter().chain([argument]).cloned().collect())],
            "take" => held.iter().map(|taken| (taken.clone(), without(taken))).collect(),
            _ => vec![(json!(held.len()), state.clone())],
        }
    },
};

const MAP: Object = Object {
    file: "state: {}
operations:
  put:    { state: 'state | with(argument.key, argument.value)' }
  delete: { result: argument in state, state: state | without(argument) }
  lookup: { when: argument in state, result: 'state[argument]' }
  clear:  { state: {} }
",
    operations: &["put", "put", "delete", "lookup", "lookup", "clear"],
    outcomes: |state, f, argument| {
        let mut map = state.as_object().unwrap().clone();
        let key = argument.to_string();
        let result = match f {
            "put" => {
                map.insert(argument["key"].to_string(), argument["value"].clone());
                Some(Value::Null)
            }
            "delete" => Some(map.remove(&key).is_some().into()),
            "lookup" => map.get(&key).cloned(),
            _ => return vec![(Value::Null, json!({}))],
        };
        Vec::from_iter(result.map(|result| (result, map.into())))
    },
};

/// One object in several spellings.
const TOKENS: [&str; 3] = [
    "state: 0
operations:
  next: { accept: result is integer and result > state, state: result }
  last: { result: state }
",
    "state: 0
operations:
  next: { accept: result is integer and result > state, state: state if result is none else result }
  last: { result: (state) }
",
    "state: { last: 0, calls: 0 }
operations:
  next:
    accept: result is integer and result > state.last
    state: { last: result, calls: state.calls if result is none else state.calls + 1 }
  last: { result: state.last }
",
];

fn tokens(file: &'static str) -> Object {
    let outcomes = |state: &Value, f: &str, _: &Value| {
        let last = state.get("last").unwrap_or(state).as_i64().unwrap();
        let tokens = if f == "next" { last + 1..=TOKEN_MAX } else { last..=last };
        tokens.map(|token| (json!(token), json!(token))).collect()
    };
    Object { file, operations: &["next", "last"], outcomes }
}

#[derive(Clone, Debug, PartialEq)]
enum Ending {
    Returned(Value),
    Refused,
    Unknown,
}

/// An operation. Each has a client of its own.
#[derive(Debug)]
struct Operation {
    f: &'static str,
    argument: Value,
    ending: Ending,
    start: u64,
    end: u64,
}

/// Generates a value that is easily taken for no value, or for another one.
fn value(random: &mut Random) -> Value {
    let values = json!([0, false, null, "", 1, true, "a", "A"]);
    random.pick(values.as_array().unwrap()).unwrap().clone()
}

fn argument(f: &str, random: &mut Random) -> Value {
    match f {
        "Swap" | "maybe" | "insert" => value(random),
        "cas" => json!([value(random), value(random)]),
        "put" => json!({ "key": random.below(2), "value": value(random) }),
        "delete" | "lookup" => json!(random.below(2)),
        _ => Value::Null,
    }
}

/// Runs a correct server, and changes some of its results.
fn generate(object: &Object, initial: &Value, random: &mut Random) -> Vec<Operation> {
    let mut state = initial.clone();
    let operation = |number: u64| {
        let f = *random.pick(object.operations).unwrap();
        let argument = argument(f, random);
        let outcomes = (object.outcomes)(&state, f, &argument);
        let outcome = random.pick(&outcomes[..outcomes.len().min(2)]).cloned();
        let is_unknown = number > 0 && random.chance(0.2);
        let mut ending = Ending::Refused;
        if let Some((result, next)) = outcome.filter(|_| !is_unknown || random.chance(0.7)) {
            let has_result = !["cas", "clear", "maybe", "put"].contains(&f);
            let is_wrong = has_result && random.chance(0.12);
            ending = Ending::Returned(if is_wrong { value(random) } else { result });
            state = next;
        }
        // No two moments are equal.
        let start = number + 3 - random.below(3);
        let end = number + 4 + random.below(2);
        let [start, end] = [100 * start - 50 + number, 100 * (end - 1) + number];
        Operation {
            f,
            argument,
            ending: if is_unknown { Ending::Unknown } else { ending },
            start,
            end,
        }
    };
    (0..6).map(operation).collect()
}

/// Whether the operations without a bit in `done` can follow a state in some order.
fn has_order(
    object: &Object,
    operations: &[Operation],
    done: u32,
    state: Value,
    tried: &mut HashSet<(u32, Value)>,
) -> bool {
    let left = || (0..).zip(operations).filter(|(bit, _)| done & 1 << bit == 0);
    let certain = left().filter(|(_, own)| own.ending != Ending::Unknown);
    let Some(first_end) = certain.map(|(_, own)| own.end).min() else { return true };
    let mut next = left().filter(|(_, own)| own.start < first_end);
    tried.insert((done, state.clone()))
        && next.any(|(bit, own)| {
            let outcomes = (object.outcomes)(&state, own.f, &own.argument);
            let mut then = |state| has_order(object, operations, done | 1 << bit, state, tried);
            match &own.ending {
                Ending::Refused => outcomes.is_empty() && then(state.clone()),
                Ending::Unknown => outcomes.into_iter().any(|(_, next)| then(next)),
                Ending::Returned(seen) => {
                    outcomes.into_iter().any(|(result, next)| result == *seen && then(next))
                }
            }
        })
}

/// Returns the outcome, the result and the error of an operation.
fn completion(operation: &Operation) -> (&str, &Value, Option<&str>) {
    match &operation.ending {
        Ending::Returned(result) => ("ok", result, None),
        Ending::Refused => ("fail", &Value::Null, Some("mismatch")),
        Ending::Unknown => ("info", &Value::Null, None),
    }
}

fn two_lines(operations: &[Operation]) -> String {
    let mut events = Vec::new();
    for (process, own) in operations.iter().enumerate() {
        let event = |time, kind, value, error: Option<&str>| json!({ "time": time, "process": process, "type": kind, "f": own.f, "value": value, "error": error });
        let (outcome, result, error) = completion(own);
        events.push(event(own.start, "invoke", &own.argument, None));
        events.push(event(own.end, outcome, result, error));
    }
    events.sort_by_key(|event| event["time"].as_u64());
    events.iter().map(|event| format!("{event}\n")).collect()
}

fn one_line(operations: &[Operation]) -> String {
    let line = |(client, own): (usize, &Operation)| {
        let (outcome, output, error) = completion(own);
        let line = json!({
            "client": client, "op": own.f, "input": own.argument, "output": output,
            "outcome": outcome, "error": error, "start_ms": own.start, "end_ms": own.end,
        });
        format!("{line}\n")
    };
    operations.iter().enumerate().map(line).collect()
}

/// Checks random histories in a format; `FAULTLINE_CASES` sets their number. Returns the verdicts.
fn check(object: &Object, write: fn(&[Operation]) -> String) -> Vec<Verdict> {
    let file = Arc::new(ObjectFile::parse(Path::new("a.yaml"), object.file).unwrap());
    let model = Some(Model::Described);
    let described = Some(file.for_checker());
    let mut options = Settings::default();
    options.model = model;
    options.object = described;
    let directory = tempfile::tempdir().unwrap();
    let cases = std::env::var("FAULTLINE_CASES").map_or(200, |count| count.parse().unwrap());
    let mut counts = [[0; 2]; 2];
    let verdict = |seed: u64| {
        let operations = generate(object, &file.state, &mut stream(seed, "oracle"));
        let is_valid = has_order(object, &operations, 0, file.state.clone(), &mut HashSet::new());
        let path = directory.path().join(seed.to_string());
        let text = write(&operations);
        std::fs::write(&path, &text).unwrap();
        let checked = analyze(&path, &options).unwrap_or_else(|error| panic!("{error}\n{text}"));
        let verdict = checked.judgement.checks[0].verdict;
        let wrong = if is_valid { Verdict::Invalid } else { Verdict::Valid };
        assert_ne!(verdict, wrong, "seed {seed}\n{}\n{text}", object.file);
        counts[usize::from(is_valid)][usize::from(verdict == Verdict::Unknown)] += 1;
        verdict
    };
    let verdicts = (0..cases).map(verdict).collect();
    println!("{:?}: [decided, unknown] of invalid and valid: {counts:?}", object.operations);
    assert!(counts.iter().all(|[decided, unknown]| *decided > 2 * unknown), "{counts:?}");
    verdicts
}

#[test]
fn verdicts_are_those_of_the_oracle_in_every_spelling() {
    for object in [CELL, SET, MAP] {
        check(&object, two_lines);
    }
    let [first, others @ ..] = TOKENS.map(|file| check(&tokens(file), two_lines));
    assert!(others.iter().all(|verdicts| *verdicts == first));
}

#[test]
fn one_line_for_each_operation_gives_the_same_verdicts() {
    for object in [CELL, SET, MAP, tokens(TOKENS[1])] {
        assert_eq!(check(&object, one_line), check(&object, two_lines));
    }
}
