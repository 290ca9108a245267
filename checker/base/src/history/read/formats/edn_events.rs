//! Reads events in EDN, as Jepsen stores them: one after another, or in one vector or list.

use serde_json::{Map, Value};

use crate::history::read::error::Error;
use crate::history::read::events::collector::Collector;
use crate::history::read::events::partial_event::PartialEvent;
use crate::history::read::options::field_map::FieldMap;
use crate::history::read::syntax::edn::{Cursor, duplicate};
use crate::history::read::syntax::text::{Place, SyntaxError, Text};

/// Reads all events of a text.
pub(crate) fn read(text: &mut Text<'_>, events: &mut Collector<'_>) -> Result<(), Error> {
    skip_blanks(text)?;
    let close = match text.peek()? {
        Some(b'[') => Some(b']'),
        Some(b'(') => Some(b')'),
        _ => None,
    };
    let is_list = close.is_some();
    if is_list {
        text.advance(1);
    }

    loop {
        skip_blanks(text)?;
        match text.peek()? {
            None if !is_list => return Ok(()),
            None => return Err(text.cut_off_list()),
            next if next == close => break,
            Some(_) => {}
        }
        let place = text.place();
        let map = events.field_map();
        match text.parse(|bytes| event(bytes, map, place))? {
            Ok((event, names)) => {
                names.keys().for_each(|name| events.see_field(name));
                events.push(event);
            }
            // The writer may have been killed within its last line.
            Err(wrong) if wrong.is_end && !is_list && text.is_last_line() => {
                events.cut_off(place);
                return Ok(());
            }
            Err(wrong) if wrong.is_end && is_list => return Err(text.cut_off_list()),
            Err(wrong) => return Err(text.error(&wrong)),
        }
    }

    text.advance(1); // The closing bracket.
    skip_blanks(text)?;
    match text.peek()? {
        None => Ok(()),
        Some(_) => Err(text.error(&SyntaxError::new(0, "nothing may follow the list of events"))),
    }
}

fn skip_blanks(text: &mut Text<'_>) -> Result<(), Error> {
    let skipped = text.parse(|bytes| {
        let mut cursor = Cursor::new(bytes);
        cursor.skip_blanks().map(|()| ((), cursor.at))
    })?;
    skipped.map_err(|wrong| text.error(&wrong))
}

/// An event, and the names of its fields.
type Named = (PartialEvent, Map<String, Value>);

/// Parses an event, and returns it with its length in bytes.
fn event(bytes: &[u8], map: &FieldMap, place: Place) -> Result<(Named, usize), SyntaxError> {
    let mut cursor = Cursor::new(bytes);
    let event = fields(&mut cursor, map, place);
    event.map(|event| (event, cursor.at)).map_err(|wrong| {
        // A text that ends within a word (`:type :inv`) looks like one with a wrong word.
        let is_end = wrong.is_end
            || Cursor::new(bytes).value(0).is_err_and(|wrong: SyntaxError| wrong.is_end);
        SyntaxError { is_end, ..wrong }
    })
}

/// Parses an event: a map, with or without the tag of a record.
fn fields(cursor: &mut Cursor<'_>, map: &FieldMap, place: Place) -> Result<Named, SyntaxError> {
    let mut event = PartialEvent::new(place);
    if cursor.peek() == Some(b'#') {
        cursor.tag()?;
        cursor.skip_blanks()?;
    }
    if cursor.peek().is_none() {
        let reason = "the input ends within a tag".into();
        return Err(SyntaxError { at: cursor.at, reason, is_end: true });
    }
    if !cursor.take(b'{')? {
        return cursor.wrong("an event must be a map");
    }

    // Only the keys of this map matter: they reveal a field that occurs twice.
    let mut names = Map::new();
    loop {
        cursor.skip_blanks()?;
        let at = cursor.at;
        if cursor.peek() == Some(b'}') {
            cursor.at += 1;
            return Ok((event, names));
        }
        let name = match cursor.value(0)? {
            Value::String(name) => name,
            other => {
                return Err(SyntaxError::new(at, format!("expected a field name, not {other}")));
            }
        };
        cursor.skip_blanks()?;
        event.is_tuple |= map.in_event(&name) == Some("value") && is_tagged_tuple(cursor)?;
        let value = cursor.value(0)?;
        if let Some(twice) = duplicate(&mut names, name.clone(), Value::Null) {
            return Err(SyntaxError::new(at, twice));
        }
        event.set_named(map, &name, value).map_err(|reason| SyntaxError::new(at, reason))?;
    }
}

/// Whether the next value is tagged as one of Jepsen's `[key value]` tuples.
fn is_tagged_tuple(cursor: &Cursor<'_>) -> Result<bool, SyntaxError> {
    let mut ahead = Cursor { bytes: cursor.bytes, at: cursor.at };
    let is_tag = ahead.peek() == Some(b'#')
        && ahead.bytes.get(ahead.at + 1).is_some_and(u8::is_ascii_alphabetic);
    Ok(is_tag && ahead.tag()?.starts_with("jepsen.independent"))
}
