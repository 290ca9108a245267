//! Properties of the readers for arbitrary bytes: they do not panic, every history that was read
//! can be written and read again, and the fast parser of JSON lines agrees with serde.

use std::path::Path;

use checker::history::{Event, Format, History, Tuples};

/// Reads bytes of any form.
pub fn any_form(bytes: &[u8]) {
    for tuples in [Tuples::Detect, Tuples::Keys, Tuples::Values] {
        if let Ok(history) = History::from_bytes(bytes, tuples, Path::new("fuzz")) {
            reads_as_it_was_written(&history, Format::Json);
            reads_as_it_was_written(&history, Format::Edn);
        }
    }
}

/// Reads bytes within a JSON array.
pub fn json_array(bytes: &[u8]) {
    any_form(&[b"[{\"".as_slice(), bytes].concat());
}

/// Reads bytes within a map of EDN.
pub fn edn(bytes: &[u8]) {
    any_form(&[b"{:".as_slice(), bytes].concat());
}

/// Reads bytes within a line of Jepsen's text log.
pub fn jepsen_log(bytes: &[u8]) {
    any_form(&[b"INFO  jepsen.util - ".as_slice(), bytes].concat());
}

/// Reads bytes within a packed file.
pub fn packed(bytes: &[u8]) {
    any_form(&[&[0x1f, 0x8b, 8], bytes].concat());
    any_form(&[&[0x28, 0xb5, 0x2f, 0xfd], bytes].concat());
}

/// Reads JSON lines with the fast parser and with serde, and compares the results.
pub fn json_lines(bytes: &[u8]) {
    let bytes = &[b"{\"".as_slice(), bytes].concat();
    let fast = History::from_bytes(bytes, Tuples::Detect, Path::new("fuzz"));
    match (fast, strict(bytes)) {
        (Ok(fast), Some(strict)) => assert_eq!(operations(&fast), operations(&strict)),
        (Err(error), Some(_)) => panic!("only the strict reader takes it: {error}"),
        // Lines of other tools, which may lack fields, are read by another reader.
        (_, None) => {}
    }
}

/// Parses lines with serde; nothing if one is invalid. An incomplete last line is ignored.
fn strict(bytes: &[u8]) -> Option<History> {
    let mut events: Vec<Event> = Vec::new();
    for line in bytes.split_inclusive(|byte| *byte == b'\n') {
        // The reader refuses these even in a last line, because it may hold several events.
        if std::str::from_utf8(line).ok()?.trim_ascii().contains(['\0', '\r']) {
            return None;
        }
        match Event::parse(line) {
            Ok(event) => events.push(event),
            Err(_) if serde_json::from_slice::<serde_json::Value>(line).is_ok() => return None,
            Err(_) if line.trim_ascii().is_empty() || !line.ends_with(b"\n") => {}
            Err(_) => return None,
        }
    }
    History::pair(events).ok()
}

fn reads_as_it_was_written(history: &History, format: Format) {
    let mut out = Vec::new();
    history.write(format, &mut out).expect("both forms hold every history");
    let has_keys = history.views().any(|operation| operation.key().is_some());
    let tuples = if has_keys { Tuples::Detect } else { Tuples::Values };
    let again = History::from_bytes(&out, tuples, Path::new("written"));
    let again = again.unwrap_or_else(|error| panic!("{error}\n{}", String::from_utf8_lossy(&out)));
    assert_eq!(operations(&again), operations(history), "{}", String::from_utf8_lossy(&out));
    assert_eq!(again.ends(), history.ends());
    assert_eq!(again.nemesis().len(), history.nemesis().len());
}

/// Formats all operations.
fn operations(history: &History) -> Vec<String> {
    let of = |operation: checker::history::View<'_>| {
        format!(
            "{} {} {:?} {} {:?} {:?} {:?} {} {:?}",
            operation.process(),
            operation.f(),
            operation.key(),
            operation.value(),
            operation.outcome(),
            operation.node(),
            operation.error(),
            operation.invoked_time(),
            operation.completed_time(),
        )
    };
    history.views().map(of).collect()
}
