//! Formats operations, values and times for explanations.

use serde_json::Value;

pub use crate::escape::{describe_value, escaped, name, whole_value};
use crate::history::{Outcome, ValueId, Values, View};
use crate::verdict::OperationReport;

/// The most characters that are shown of an error.
const ERROR_CHARS_MAX: usize = 400;

/// Returns `1 leader`, `3 leaders` or `2 accesses`.
pub fn counted(count: usize, noun: &str) -> String {
    match count {
        1 => format!("1 {noun}"),
        _ if noun.ends_with('s') => format!("{count} {noun}es"),
        _ => format!("{count} {noun}s"),
    }
}

/// Formats a time in seconds, to the millisecond.
pub fn seconds(nanoseconds: u64) -> String {
    format!("{:.3} s", nanoseconds as f64 / 1e9)
}

/// Formats an error, which the harness has shortened already.
pub fn printable(error: &str) -> String {
    escaped(&error.chars().take(ERROR_CHARS_MAX).collect::<String>())
}

/// Returns ` (the last error: …)`, or nothing if the operation has no error.
pub fn last_error(last: &View<'_>) -> String {
    last.error()
        .map_or_else(String::new, |error| format!(" (the last error: {})", printable(error)))
}

/// Builds the report of an operation that a violation lists.
pub fn operation_report(operation: View<'_>) -> OperationReport {
    OperationReport {
        process: operation.process(),
        node: operation.last_node().map(name),
        operation: describe_operation(operation),
        outcome: operation.outcome().name().into(),
        invoked: operation.invoked_time(),
        completed: operation.completed_time(),
    }
}

/// Names the object of an operation: `key k`, or `unkeyed` in a history without keys.
pub fn object_name(operation: View<'_>, unkeyed: &str) -> String {
    operation.key().map_or_else(|| unkeyed.into(), |key| format!("key {}", name(&key)))
}

/// Names the object of a key: `key k`, or `unkeyed` in a history without keys.
pub fn key_name(values: &Values, key: ValueId, unkeyed: &str) -> String {
    if key == ValueId::NIL { unkeyed.into() } else { format!("key {}", name(&values.words(key))) }
}

/// Formats an operation: `read -> 7`, `write 7`, `cas 3 -> 7`, `release`.
pub fn describe_operation(operation: View<'_>) -> String {
    let value = operation.value();
    let f = name(operation.f());
    let shown = describe_value(&value);
    let pair = || format!("{} -> {}", describe_value(&value[0]), describe_value(&value[1]));
    match (operation.f(), operation.outcome()) {
        ("dequeue" | "pop" | "peek" | "receive", Outcome::Ok) if value.is_null() => {
            format!("{f} -> empty")
        }
        (_, Outcome::Ok) if has_result(operation.f(), &value) => format!("{f} -> {shown}"),
        // These have no argument worth showing, and no known result.
        ("acquire" | "release", _) => f,
        _ if has_result(operation.f(), &value) => f,
        ("cas", _) => format!("cas {}", pair()),
        ("contains" | "add" | "remove", Outcome::Ok) if value[1].is_boolean() => {
            format!("{f} {}", pair())
        }
        // A write of null is shown with its value.
        _ if value.is_null() && !matches!(operation.f(), "write" | "put") => f,
        _ => format!("{f} {shown}"),
    }
}

/// Whether the value of a successful operation is its result and not its argument.
fn has_result(f: &str, value: &Value) -> bool {
    match f {
        "read" | "get" | "peek" | "pop" | "dequeue" | "drain" | "receive" | "generate" | "poll"
        | "committed" => true,
        // A lease without a token repeats its owner.
        "acquire" => value.is_number(),
        _ => false,
    }
}

/// Names the process of an operation and its node: `process 3 on n2`.
pub fn describe_process(operation: View<'_>) -> String {
    if operation.is_initial() {
        return "the initial state".into();
    }
    match operation.last_node() {
        Some(node) => format!("process {} on {}", operation.process(), name(node)),
        None => format!("process {}", operation.process()),
    }
}

/// Describes an operation in full: `process 3 on n2: read -> 7, from 3.120 s to 3.180 s`.
pub fn describe(operation: View<'_>) -> String {
    let process = describe_process(operation);
    let interval = describe_interval(operation);
    format!("{process}: {}, {interval}", describe_operation(operation))
}

/// Formats an operation's interval: `from 3.120 s to 3.180 s`, or
/// `from 3.120 s on, outcome unknown`.
pub fn describe_interval(operation: View<'_>) -> String {
    if operation.is_initial() {
        return "before the history began".into();
    }
    let begin = seconds(operation.invoked_time());
    match operation.completed_time() {
        Some(end) => format!("from {begin} to {}", seconds(end)),
        None => format!("from {begin} on, outcome unknown"),
    }
}
