//! Formats operations, values and times for explanations.

use std::fmt::Display;

use serde_json::Value;

pub use crate::escape::{describe_value, escaped, name, shortened, split_long, whole_value};
use crate::history::{Client, History, Outcome, ValueId, Values, View};

/// The most characters that are shown of an error.
const ERROR_CHARS_MAX: usize = 400;

/// Returns `1 leader`, `3 leaders` or `2 accesses`.
pub fn counted(count: impl Display, noun: &str) -> String {
    match count.to_string().as_str() {
        "1" => format!("1 {noun}"),
        _ if noun.ends_with('s') => format!("{count} {noun}es"),
        _ => format!("{count} {noun}s"),
    }
}

/// Formats a time in seconds, to the millisecond.
pub fn seconds(nanoseconds: u64) -> String {
    format!("{:.3} s", nanoseconds as f64 / 1e9)
}

/// Says when an event happened: `3.120 s`, or `line 5` in a history without times.
pub fn describe_moment(history: &History, event: usize) -> String {
    if history.has_times() {
        seconds(history.time(event))
    } else if shares_line(history, event) {
        format!("event {}", event + 1)
    } else {
        format!("line {}", history.line(event))
    }
}

/// Whether the line of an event does not identify it, as in a JSON array on one line.
fn shares_line(history: &History, event: usize) -> bool {
    let mut around = event.saturating_sub(1)..history.events().min(event + 2);
    around.any(|other| other != event && history.line(other) == history.line(event))
}

/// Says when an operation was invoked.
pub fn describe_begin(operation: View<'_>) -> String {
    describe_moment(operation.history, operation.invoked())
}

/// Says when an operation completed, or when it was invoked if its outcome is unknown.
pub fn describe_end(operation: View<'_>) -> String {
    describe_moment(operation.history, operation.completed().unwrap_or_else(|| operation.invoked()))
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

/// Names the client of an operation and its node: `process 3 on n2`. In a history file, it has the
/// name that the file gives it, and a line: `client a on n2 (line 5)`.
pub fn describe_process(operation: View<'_>) -> String {
    let line = operation.source().map(|source| source.line);
    describe_as(operation, &operation.client(), line)
}

/// Like [`describe_process`], for a sentence that has the line already.
pub fn describe_client(operation: View<'_>) -> String {
    describe_as(operation, &operation.client(), None)
}

/// Like [`describe_process`], for a fingerprint, which must not depend on the names of clients.
pub fn process_in_fingerprint(operation: View<'_>) -> String {
    describe_as(operation, &Client::Process(operation.process()), None)
}

fn describe_as(operation: View<'_>, client: &Client, line: Option<usize>) -> String {
    if operation.is_initial() {
        return "the initial state".into();
    }
    cite(client, operation.last_node().map(name).as_deref(), line)
}

/// Formats a client with the node and the line of its operation.
pub fn cite(client: &Client, node: Option<&str>, line: Option<usize>) -> String {
    let node = node.map(|node| format!(" on {node}")).unwrap_or_default();
    let line = line.map(|line| format!(" (line {line})")).unwrap_or_default();
    format!("{client}{node}{line}")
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
    let begin = describe_begin(operation);
    match operation.completed() {
        Some(_) => format!("from {begin} to {}", describe_end(operation)),
        None => format!("from {begin} on, outcome unknown"),
    }
}
