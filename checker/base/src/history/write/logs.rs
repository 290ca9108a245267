//! Writes events as Jepsen's text log and as Porcupine's log.

use std::io::Write;

use serde_json::Value;

use super::super::{Event, EventType, Process};
use super::edn::{EventError, event_type, name, process, quoted, value_text};

/// Writes a line of Jepsen's log: `INFO  jepsen.util - 3 :invoke :cas [0 1]`, with tabs.
pub(super) fn jepsen(event: &Event, out: &mut dyn Write) -> Result<(), EventError> {
    if let Some(key) = &event.key {
        return Err(EventError::Unsupported(format!("an operation on the key {key}")));
    }
    let error = event.error.as_deref();
    // Old versions of Jepsen put this error in the place of the value.
    let is_error_in_value = error == Some("timed-out") && event.process != Process::Nemesis;
    let value = if is_error_in_value { ":timed-out".to_string() } else { value_text(&event.value) };
    let rest = match error {
        Some(error) if !is_error_in_value => format!("\t{}", name(error)),
        _ => String::new(),
    };

    writeln!(
        out,
        "INFO  jepsen.util - {}\t{}\t{}\t{}{rest}",
        process(event.process),
        event_type(event.event_type),
        name(&event.f),
        value,
    )?;
    Ok(())
}

/// Writes a line of Porcupine's log of a key-value store.
pub(super) fn porcupine(event: &Event, out: &mut dyn Write) -> Result<(), EventError> {
    let Process::Client(process) = event.process else { return Ok(()) };
    if !matches!(event.event_type, EventType::Invoke | EventType::Ok) {
        let ended = event_type(event.event_type);
        return Err(EventError::Unsupported(format!("an operation that ended {ended}")));
    }

    let begins = event.event_type == EventType::Invoke;
    let key = match &event.key {
        Some(Value::String(key)) => quoted(key),
        _ => {
            return Err(EventError::Unsupported("an operation without a string key".into()));
        }
    };
    let value = match (event.f.as_str(), &event.value) {
        ("get" | "put" | "append", Value::String(text)) => quoted(text),
        ("get", Value::Null) if begins => "nil".into(),
        ("get", Value::Null) => "\"\"".into(),
        (f, value) => return Err(EventError::Unsupported(format!("the operation {f} {value}"))),
    };
    writeln!(
        out,
        "{{:process {process}, :type {}, :f :{}, :key {key}, :value {value}}}",
        event_type(event.event_type),
        event.f,
    )?;
    Ok(())
}
