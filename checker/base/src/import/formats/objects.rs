//! Reads JSON objects, each an event or an operation: one after another, or in one array.

use serde_json::{Map, Value};

use crate::history::number;
use crate::history::read::error::{Error, reason};
use crate::history::read::events::collector::Collector;
use crate::history::read::syntax::text::{Place, SyntaxError, Text};
use crate::import::records::entries::Entries;

/// Reads all objects of a text.
pub(crate) fn read(text: &mut Text<'_>, events: &mut Collector<'_>) -> Result<(), Error> {
    let map = events.field_map();
    let mut entries = Entries::new(map);
    skip_blanks(text)?;
    let is_list = text.peek()? == Some(b'[');
    text.advance(usize::from(is_list));

    let mut is_first = true;
    while advance_to_object(text, is_list, is_first)? {
        is_first = false;
        let place = text.place();
        match text.parse(object)? {
            Ok(mut fields) => {
                map.lift(&mut fields);
                let pushed = entries.push(fields.into_iter().collect(), place, events);
                pushed.map_err(|reason| events.no_event(place, &reason))?;
            }
            // The writer may have been killed within its last line.
            Err(wrong) if wrong.is_end && !is_list && text.is_last_line() => {
                events.cut_off(place);
                break;
            }
            Err(wrong) if wrong.is_end && is_list => return Err(text.cut_off_list()),
            Err(wrong) => return Err(text.error(&wrong)),
        }
    }
    entries.finish(events).map_err(|reason| events.no_event(Place::line(1), &reason))
}

/// Skips the blanks and the comma before the next object. Returns whether one should follow.
fn advance_to_object(text: &mut Text<'_>, is_list: bool, is_first: bool) -> Result<bool, Error> {
    skip_blanks(text)?;
    let next = text.peek()?;
    if !is_list && next == Some(b',') {
        let reason = "a comma follows the object: write one object per line without commas between \
                      them, or all in an array, `[{…}, {…}]`";
        return Err(text.error(&SyntaxError::new(0, reason)));
    }
    if !is_list {
        return Ok(next.is_some());
    }
    if next.is_none() {
        return Err(text.cut_off_list());
    }

    let is_closed = next == Some(b']');
    if !is_closed && is_first {
        return Ok(true); // No comma precedes the first object.
    }
    if !is_closed && next != Some(b',') {
        return Err(text.error(&SyntaxError::new(0, "expected `,` or `]`")));
    }
    text.advance(1);
    skip_blanks(text)?;
    if is_closed && text.peek()?.is_some() {
        return Err(text.error(&SyntaxError::new(0, "nothing may follow the list of events")));
    }
    Ok(!is_closed)
}

fn skip_blanks(text: &mut Text<'_>) -> Result<(), Error> {
    let blanks = |bytes: &[u8]| {
        let length = bytes.iter().take_while(|byte| byte.is_ascii_whitespace()).count();
        Ok(((), length))
    };
    text.parse(blanks)?.map_err(|wrong| text.error(&wrong))
}

/// Parses an object, and returns it with its length in bytes.
fn object(bytes: &[u8]) -> Result<(Map<String, Value>, usize), SyntaxError> {
    let mut values = serde_json::Deserializer::from_slice(bytes).into_iter::<Map<String, Value>>();
    let wrong = |error: &serde_json::Error| SyntaxError {
        at: offset(bytes, error),
        reason: without_place(error),
        is_end: error.is_eof(),
    };
    let fields = match values.next() {
        Some(fields) => fields.map_err(|error| wrong(&error))?,
        None => {
            let reason = "the input ends where an event should begin".into();
            return Err(SyntaxError { at: 0, reason, is_end: true });
        }
    };
    let length = values.byte_offset();
    let fields = number::with_exact_numbers(fields, &bytes[..length]);
    let fields = fields.map_err(|error| SyntaxError::new(0, without_place(&error)))?;
    Ok((fields, length))
}

/// Converts the line and column of an error of serde_json to an offset in `bytes`.
fn offset(bytes: &[u8], error: &serde_json::Error) -> usize {
    let lines = bytes.split_inclusive(|byte| *byte == b'\n');
    let before: usize = lines.take(error.line().saturating_sub(1)).map(<[u8]>::len).sum();
    (before + error.column().saturating_sub(1)).min(bytes.len())
}

/// Returns the message of serde_json without its place, which is relative to the event.
fn without_place(error: &serde_json::Error) -> String {
    let reason = reason(error);
    reason.split(" (column ").next().unwrap_or_default().to_string()
}
