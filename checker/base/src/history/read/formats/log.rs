//! Reads operations that Jepsen prints, one a line: its log, its console output, and
//! `history.txt`.

use serde_json::Value;

use crate::encoding::Unreadable;
use crate::history::read::error::Error;
use crate::history::read::events::collector::Collector;
use crate::history::read::events::last_line::LastWord;
use crate::history::read::events::partial_event::PartialEvent;
use crate::history::read::syntax::edn::Cursor;
use crate::history::read::syntax::text::{Place, SyntaxError, Text};

/// Reads a log: operations stand behind the name of their logger.
pub(crate) fn read(text: &mut Text<'_>, events: &mut Collector<'_>) -> Result<(), Error> {
    // A message of another logger may span several lines, so any text may follow its first line.
    let mut is_in_other_message = true;
    read_lines(text, events, |line, place| {
        if let Some(begin) = operation_in(line) {
            is_in_other_message = false;
            return event(line, begin, place).map(Some);
        }
        is_in_other_message |= is_of_another_logger(line);
        let reason = "neither an operation nor another line of Jepsen's log";
        if is_in_other_message { Ok(None) } else { Err(SyntaxError::new(0, reason)) }
    })
}

/// Reads `history.txt`, whose lines are operations.
pub(crate) fn read_history(text: &mut Text<'_>, events: &mut Collector<'_>) -> Result<(), Error> {
    read_lines(text, events, |line, place| event(line, 0, place).map(Some))
}

/// Reads lines. `parse` returns nothing for one that is no operation.
fn read_lines(
    text: &mut Text<'_>,
    events: &mut Collector<'_>,
    mut parse: impl FnMut(&[u8], Place) -> Result<Option<PartialEvent>, SyntaxError>,
) -> Result<(), Error> {
    // Whether the last operation had an error, whose text may continue on the next lines.
    let mut is_in_error = false;
    loop {
        let place = text.place();
        let Some((line, is_complete)) = text.line()? else { return Ok(()) };
        if hides_operation(line) {
            return Err(events.no_event(place, &format!("it {}", Unreadable::LineEnd)));
        }
        let is_rest_of_error = is_in_error && continues_error(line, is_complete);
        if is_rest_of_error || line.trim_ascii().is_empty() {
            continue;
        }

        match parse(line, place) {
            Ok(None) if !is_complete && may_become_operation(line) => events.cut_off(place),
            Ok(None) => {}
            Ok(Some(event)) => {
                let last = LastWord::of_failure(event.failure());
                is_in_error = event.has_error();
                events.push(event);
                // Without its newline, a line may parse although its last word is truncated.
                if !is_complete {
                    events.may_be_cut_off(place, last.unwrap_or(LastWord::Value));
                }
            }
            Err(_) if !is_complete => events.cut_off(place),
            Err(SyntaxError { at, reason, .. }) => {
                let place = Place { column: at as u32 + 1, ..place };
                return Err(events.no_event(place, &reason));
            }
        }
    }
}

/// Whether an operation follows a carriage return, and would pass for the text of an error or a
/// message. Such a text may have carriage returns of its own, as a progress bar does.
fn hides_operation(line: &[u8]) -> bool {
    let mut parts = line.trim_ascii_start().split(|byte| *byte == b'\r').skip(1);
    parts.any(|part| is_operation(part) || operation_in(part).is_some())
}

/// Whether a line can be a further line of an error, which Jepsen prints verbatim. A damaged or
/// truncated operation cannot.
fn continues_error(line: &[u8], is_complete: bool) -> bool {
    let is_type = |word: &[u8]| matches!(word, b":invoke" | b":ok" | b":fail" | b":info");
    let begins_like_operation = line.starts_with(b":") || may_become_operation(line);
    let may_be_truncated = !is_complete && begins_like_operation;
    let has_operation = is_operation(line) || operation_in(line).is_some();
    let has_type_column = line.split(u8::is_ascii_whitespace).take(2).any(is_type)
        || line.split(|byte| *byte == b'\t').any(is_type);
    !may_be_truncated && !has_operation && !has_type_column
}

/// Parses the columns of an operation: process, type, function, value, and maybe an error.
fn event(line: &[u8], begin: usize, place: Place) -> Result<PartialEvent, SyntaxError> {
    let mut event = PartialEvent::new(place);
    let mut cursor = Cursor { bytes: line, at: begin };
    for name in ["process", "type", "f", "value"] {
        cursor.skip_blanks()?;
        let at = cursor.at;
        let value = cursor.value(0)?;
        event.set(name, value).map_err(|reason| SyntaxError::new(at, reason))?;
    }
    let error = line[cursor.at..].trim_ascii();
    if !error.is_empty() {
        let at = cursor.at;
        event.set("error", log_error(error)).map_err(|reason| SyntaxError::new(at, reason))?;
    }
    Ok(event)
}

/// Parses the last column, the error: an EDN value or any text.
fn log_error(text: &[u8]) -> Value {
    let mut cursor = Cursor::new(text);
    match cursor.value(0) {
        Ok(value) if cursor.at == text.len() => value,
        _ => String::from_utf8_lossy(text).into(),
    }
}

/// Whether one of the first lines comes from Jepsen's logger.
pub(crate) fn is_log(text: &[u8]) -> bool {
    text.first().is_some_and(u8::is_ascii_alphanumeric)
        && memchr::memmem::find(text, b"jepsen.").is_some()
}

/// The loggers that print operations, and what separates their names from the text.
const LOGGERS: [&[u8]; 2] = [b"jepsen.util", b"jepsen.print"];
const SEPARATORS: [&[u8]; 3] = [b" - ", b": ", b" "];

/// Returns the offset of the operation in a line of the log.
fn operation_in(line: &[u8]) -> Option<usize> {
    let after = LOGGERS
        .iter()
        .find_map(|logger| memchr::memmem::find(line, logger).map(|at| at + logger.len()))?;
    let separator = SEPARATORS.iter().find(|separator| line[after..].starts_with(separator))?;
    let begin = after + separator.len();
    is_operation(&line[begin..]).then_some(begin)
}

/// Whether a text begins with a process and a keyword, as an operation does.
pub(crate) fn is_operation(text: &[u8]) -> bool {
    let text = text.trim_ascii_start();
    let end = text.iter().position(u8::is_ascii_whitespace).unwrap_or(text.len());
    let (process, rest) = text.split_at(end);
    let is_number = !process.is_empty() && process.iter().all(u8::is_ascii_digit);
    let is_process = is_number || process == b":nemesis";
    is_process && rest.trim_ascii_start().starts_with(b":")
}

/// Whether a line that ends too early may have been that of an operation.
fn may_become_operation(line: &[u8]) -> bool {
    let first = line.split(u8::is_ascii_whitespace).next().unwrap_or_default();
    let is_entry = first.first().is_some_and(u8::is_ascii_digit)
        || LEVELS.iter().any(|level| level.starts_with(first));
    let contains_any =
        |words: &[&[u8]]| words.iter().any(|word| memchr::memmem::find(line, word).is_some());
    // A separator shows that the logger's name is complete. A blank alone does not.
    let names_other_logger = !contains_any(&LOGGERS) && contains_any(&SEPARATORS[..2]);
    is_entry && !names_other_logger
}

/// Whether a line that is no operation looks like an entry of a log.
fn is_of_another_logger(line: &[u8]) -> bool {
    let has_level = line.split(u8::is_ascii_whitespace).any(|word| LEVELS.contains(&word));
    has_level || memchr::memmem::find(line, b"jepsen.").is_some()
}

/// The levels of log entries.
const LEVELS: [&[u8]; 6] = [b"TRACE", b"DEBUG", b"INFO", b"WARN", b"ERROR", b"FATAL"];
