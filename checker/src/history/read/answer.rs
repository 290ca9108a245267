//! How an operation ended, and what it returned, from the fields in which people write that.

use serde_json::{Value, json};

use super::super::EventType;
use super::super::is_observer;
use super::fields::{Fields, Role};

/// The end of an operation.
#[derive(Debug, PartialEq)]
pub(super) struct Answer {
    pub(super) event_type: EventType,
    /// Whether the recording says how the operation ended.
    pub(super) is_told: bool,
    /// Whether it says what the operation returned.
    pub(super) has_result: bool,
    pub(super) value: Value,
    pub(super) error: Option<&'static str>,
}

/// Reads answers. A field `result` may hold what a read returned, or whether the operation
/// succeeded, but not both.
#[derive(Debug, Default)]
pub(super) struct Answers {
    has_results: bool,
    has_outcomes: bool,
}

impl Answers {
    pub(super) fn read(
        &mut self,
        f: &str,
        argument: &Value,
        result: Value,
        outcome: Value,
    ) -> Result<Answer, String> {
        if is_unknown(&result) {
            return Ok(told(EventType::Info, f, argument, Value::Null));
        }
        let result = unwrapped(f, result);
        let has_result = says_something(&result);
        if !outcome.is_null() {
            let answer = told(outcome_of(&outcome)?, f, argument, result);
            return Ok(Answer { has_result, ..answer });
        }
        let as_outcome = result.as_str().and_then(event_type);
        if (argument.is_null() || is_observer(f)) && !result.is_null() {
            self.has_outcomes |= as_outcome.is_some();
            self.has_results |= as_outcome.is_none();
            if self.has_outcomes && self.has_results {
                return Err(format!(
                    "{result} may be a result or an outcome: name the fields `output` and `outcome`"
                ));
            }
        }
        Ok(match as_outcome {
            Some(event_type) => told(event_type, f, argument, Value::Null),
            None if result == false && is_change(f, argument) => {
                Answer { is_told: false, ..told(EventType::Info, f, argument, Value::Null) }
            }
            None => {
                let answer = told(EventType::Ok, f, argument, result);
                Answer { is_told: false, has_result, ..answer }
            }
        })
    }
}

/// Whether the answer `false` leaves open if an operation took effect. For others it is a result,
/// or [`told`] knows what it means.
fn is_change(f: &str, argument: &Value) -> bool {
    let has_result =
        is_observer(f) || is_cas(f) || matches!(f, "lock" | "add" | "remove" | "contains");
    let is_known = matches!(f, "release" | "unlock" | "delete" | "del");
    is_known || (!has_result && !argument.is_null())
}

fn is_cas(f: &str) -> bool {
    matches!(f, "cas" | "compare-and-set" | "compare_and_set")
}

/// Whether an object says that nobody knows what the operation did, as those of Porcupine do after
/// a time-out.
fn is_unknown(result: &Value) -> bool {
    field(result, "unknown") == Some(&Value::Bool(true))
}

/// Returns the field of an object, in capitals or not.
fn field<'a>(object: &'a Value, name: &str) -> Option<&'a Value> {
    let mut fields = object.as_object()?.iter();
    fields.find(|(written, _)| written.eq_ignore_ascii_case(name)).map(|(_, value)| value)
}

/// Whether a result is one. Go writes every field of a struct, so `""` and `false` may stand for
/// none, and a transaction repeats its steps.
fn says_something(result: &Value) -> bool {
    let is_filled = |step: &Value| {
        matches!(step[0].as_str(), Some("r" | "read")) && step.get(2).is_some_and(|v| !v.is_null())
    };
    match result {
        Value::Null | Value::Bool(false) => false,
        Value::String(text) => !text.is_empty(),
        Value::Array(steps) if steps.iter().any(Value::is_array) => steps.iter().any(is_filled),
        _ => true,
    }
}

/// Takes the result out of an object that holds it: `{"value": 1}`, or `{"ok": false}` for a
/// change. An empty one holds none.
fn unwrapped(f: &str, result: Value) -> Value {
    match result {
        Value::Object(fields) if fields.is_empty() => Value::Null,
        // Porcupine's reads say beside the value whether there was one.
        ref object if is_observer(f) && field(object, "exists") == Some(&false.into()) => {
            Value::Null
        }
        Value::Object(mut fields) => {
            let roles = Fields::of(fields.keys().map(String::as_str));
            let wanted = match f {
                _ if is_observer(f) => [Role::Output, Role::Input].as_slice(),
                // Go writes every field of a struct, so one without a value has an empty one.
                _ if is_cas(f) => &[Role::Outcome, Role::Output, Role::Input],
                _ => &[Role::Output, Role::Input, Role::Outcome],
            };
            let place = wanted.iter().find_map(|role| roles.place(*role));
            let name = place.and_then(|place| fields.keys().nth(place)).cloned();
            name.and_then(|name| fields.remove(&name)).unwrap_or(Value::Object(fields))
        }
        other => other,
    }
}

/// Converts a recorded result to the form of its model. The answer to an operation with an argument
/// is an acknowledgement, unless it says more.
fn told(event_type: EventType, f: &str, argument: &Value, result: Value) -> Answer {
    let answer = |event_type, value, error| Answer {
        event_type,
        is_told: true,
        has_result: false,
        value,
        error,
    };
    match (f, argument, result) {
        ("acquire" | "lock", _, Value::Bool(false)) if event_type == EventType::Ok => {
            answer(EventType::Fail, Value::Null, None)
        }
        (_, Value::Null, result) | (_, Value::Array(_), result @ Value::Array(_)) => {
            answer(event_type, result, None)
        }
        // Go writes every field of a struct, so Porcupine's reads have an empty argument.
        (_, _, result) if is_observer(f) && !result.is_null() => answer(event_type, result, None),
        (_, _, Value::Bool(false)) if is_cas(f) && event_type == EventType::Ok => {
            answer(EventType::Fail, Value::Null, Some("mismatch"))
        }
        ("add" | "remove" | "contains", element, Value::Bool(truth)) => {
            answer(event_type, json!([element, truth]), None)
        }
        ("send" | "produce", sent, offset @ Value::Number(_)) => {
            answer(event_type, json!([offset, sent]), None)
        }
        _ => answer(event_type, Value::Null, None),
    }
}

/// Reads an outcome: a word, a truth, or a status of HTTP.
fn outcome_of(outcome: &Value) -> Result<EventType, String> {
    let word = match outcome {
        Value::String(word) => word.trim().to_string(),
        other => other.to_string(),
    };
    let of_number = |number: f64| match number {
        1.0 | 200.0..300.0 => Some(EventType::Ok),
        0.0 | 100.0..600.0 => Some(EventType::Info),
        _ => None,
    };
    event_type(&word)
        .or_else(|| word.parse().ok().and_then(of_number))
        .ok_or_else(|| format!("its outcome is ok, fail or info, not {outcome}"))
}

/// Reads the word for an outcome. Only *fail* says that an operation certainly had no effect: any
/// other failure may hide one.
fn event_type(word: &str) -> Option<EventType> {
    match word.to_lowercase().as_str() {
        "ok" | "success" | "succeeded" | "true" | "done" => Some(EventType::Ok),
        "fail" => Some(EventType::Fail),
        "info" | "unknown" | "open" | "timeout" | "timed out" | "error" | "failed" | "failure"
        | "false" => Some(EventType::Info),
        _ => None,
    }
}
