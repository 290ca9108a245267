//! Reads tables: an operation a line, with its begin and end, or an event a line.

use std::cell::Cell;
use std::io::{self, Read};
use std::path::Path;
use std::rc::Rc;

use csv::{ErrorKind, Reader, ReaderBuilder, StringRecord};
use serde_json::Value;

use super::quotes::Quotes;
use super::thousands::Thousands;
use crate::encoding::Unreadable;
use crate::history::number;
use crate::history::read::error::Error;
use crate::history::read::events::collector::Collector;
use crate::history::read::events::last_line::{LastWord, may_become_mismatch};
use crate::history::read::options::field_map::FieldMap;
use crate::history::read::syntax::text::{Place, no_event};
use crate::import::interpretation::fields::{Fields, Role};
use crate::import::records::calls::Calls;
use crate::import::records::entries::Entries;
use crate::import::records::record::Record;

/// Column separators: of CSV, of CSV with decimal commas, and of cells copied from a spreadsheet.
const SEPARATORS: [u8; 3] = *b",;\t";

/// The line that names the columns is one of the first: a title may stand above it.
const HEAD_LINES_MAX: usize = 20;

/// A line with fewer names is not taken for the head of a table with unknown columns.
const COLUMNS_MIN: usize = 3;

/// The names of the columns.
#[derive(Debug)]
pub(crate) struct Head {
    separator: u8,
    /// Its line, from 1.
    line: u64,
    names: Vec<String>,
    fields: Rc<Fields>,
    /// Whether the rows are events.
    has_events: bool,
}

impl Head {
    /// Finds the line that names the columns of an operation or of an event.
    pub(crate) fn find(prefix: &[u8], map: &FieldMap) -> Option<Self> {
        let lines = prefix.split(|byte| *byte == b'\n').take(HEAD_LINES_MAX);
        let heads = lines.zip(1..).flat_map(|(text, line)| {
            SEPARATORS.iter().filter_map(move |separator| Self::of(text, *separator, line, map))
        });
        let mut heads: Vec<_> = heads.collect();
        if heads.is_empty() {
            return None;
        }
        let whole = heads.iter().position(|head| head.missing().is_none()).unwrap_or(0);
        Some(heads.swap_remove(whole))
    }

    /// Says which column an operation lacks.
    fn missing(&self) -> Option<&'static str> {
        if self.fields.are_an_operation() || self.has_events {
            None
        } else if self.fields.has(Role::Begin) {
            Some(
                "the end of each operation, such as `end_ms` (`--field end_ms=NAME` names another)",
            )
        } else {
            Some(
                "the start of each operation, such as `start_ms` (`--field start_ms=NAME` names \
                 another)",
            )
        }
    }

    /// Reads a line as the names of the columns; nothing if they do not describe operations.
    fn of(text: &[u8], separator: u8, line: u64, map: &FieldMap) -> Option<Self> {
        let row = table(text, separator).into_records().next()?.ok()?;
        let names: Vec<_> = row.iter().map(|name| name.trim().to_string()).collect();
        let fields = Rc::new(Fields::of(names.iter().map(String::as_str), map));

        let has = |wanted: &&str| names.iter().any(|name| map.in_event(name) == Some(wanted));
        let has_jepsen_events = ["process", "type", "f"].iter().all(has);
        let has_interval = fields.has(Role::Begin) || fields.has(Role::End);
        let may_have_calls = || !has_interval && Calls::may_be_in(&names, map);
        let has_events = has_jepsen_events || may_have_calls();

        let has_time =
            [Role::Begin, Role::End, Role::Duration].iter().any(|role| fields.has(*role));
        let has_time_or_client = has_time || fields.has(Role::Client);
        let is_head = fields.has(Role::Function) && has_time_or_client;
        let head = Self { separator, line, names, fields, has_events };
        if is_head || head.missing().is_none() { Some(head) } else { None }
    }

    /// Says what of a row may be missing if the file ends behind it.
    fn last_cell(&self, row: &StringRecord) -> LastWord {
        let cell = row.iter().next_back().unwrap_or_default().trim();
        match self.fields.role(row.len() - 1) {
            None => LastWord::Whole,
            Some(_) if cell.is_empty() => LastWord::CutOff,
            Some(Role::Input | Role::Output) => LastWord::Value,
            Some(Role::End | Role::Duration) => LastWord::End,
            Some(Role::Error) if may_become_mismatch(cell) => LastWord::CutOff,
            Some(Role::Error | Role::Node) => LastWord::Whole,
            // `fail` may be a truncated `failed`, and would then claim more than the whole word.
            Some(Role::Outcome) if !cell.eq_ignore_ascii_case("fail") => LastWord::Whole,
            Some(_) => LastWord::CutOff,
        }
    }
}

/// Reads all rows of a table.
pub(crate) fn read(
    head: &Head,
    input: impl Read,
    path: &Path,
    events: &mut Collector<'_>,
) -> Result<(), Error> {
    if let Some(missing) = head.missing() {
        let reason = format!("the table has no column for {missing}");
        return Err(events.no_event(Place::row(head.line), &reason));
    }

    let mut entries = Entries::new(events.field_map());
    head.names.iter().for_each(|name| events.see_field(name));
    let mut thousands = Thousands::default();
    let mut spellings = Spellings::default();
    let cut_off = each_row(head.separator, head.line, input, path, |row, place, is_cut_off| {
        spellings.see(head, row).map_err(|reason| events.no_event(place, &reason))?;
        match take(head, row, place, &mut entries, events) {
            Ok(()) if is_cut_off => events.may_be_cut_off(place, head.last_cell(row)),
            // An invalid last row without a newline is a truncated one, and not an error.
            Err(_) if is_cut_off => {
                events.cut_off(place);
                return Ok(());
            }
            taken => taken?,
        }
        for role in [Role::Begin, Role::End, Role::Duration] {
            let time = head.fields.place(role).and_then(|place| row.get(place));
            thousands.see(time.unwrap_or_default(), head.separator, place);
        }
        Ok(())
    })?;

    if let Some(place) = cut_off {
        events.cut_off(place);
    }
    if let Some((place, reason)) = thousands.finish() {
        return Err(events.no_event(place, &reason));
    }
    events.expect_whole_floats();
    entries.finish(events).map_err(|reason| events.no_event(Place::row(head.line), &reason))
}

/// Passes on each row below the line `head`, and whether it lacks its newline. Returns the place of
/// a last row that ends within quotes.
pub(crate) fn each_row(
    separator: u8,
    head: u64,
    input: impl Read,
    path: &Path,
    mut take: impl FnMut(&StringRecord, Place, bool) -> Result<(), Error>,
) -> Result<Option<Place>, Error> {
    let seen = Rc::new(Cell::new(Quotes::new(separator)));
    let mut rows =
        table(Watched { inner: input, seen: seen.clone(), is_after_return: false }, separator);
    let mut row = StringRecord::new();
    loop {
        let has_row = rows.read_record(&mut row);
        let has_row =
            has_row.map_err(|it| Error::Io { path: path.into(), source: io_error(it) })?;
        if !has_row {
            return Ok(None);
        }

        let seen = seen.get();
        let end = rows.position().byte();
        let is_last = end == seen.bytes;
        let open = if is_last { seen.open() } else { None };
        let lacks_newline = is_last && seen.last != b'\n';
        let is_cut_off = lacks_newline || open.is_some();
        // The reader reports where a row ends, and skips blank lines before it.
        let inner_newlines = row.as_slice().matches('\n').count() as u64;
        let line = rows.position().line() - u64::from(!is_cut_off) - inner_newlines;

        let open_across_lines = if inner_newlines > 0 { open } else { None };
        if let Some(line) = seen.unclosed(end).or(open_across_lines) {
            let reason = "a quoted cell begins on this line, and is never closed: add the closing \
                          quote, or remove the line if the file is truncated";
            return Err(no_event(path, Place::row(line), reason));
        }

        if line <= head || row.iter().all(|cell| cell.trim().is_empty()) {
            continue;
        }
        let place = Place::row(line);
        if open.is_some() {
            return Ok(Some(place));
        }
        take(&row, place, is_cut_off)?;
    }
}

/// The decoder lets a text end within a character, but a cell cannot.
fn io_error(error: csv::Error) -> io::Error {
    match error.kind() {
        ErrorKind::Utf8 { pos: Some(row), .. } => Unreadable::Encoding.in_line(row.line() as usize),
        _ => error.into(),
    }
}

/// Finds the first line with three columns, whatever their names. Returns its separator, its number
/// and the names.
pub(crate) fn any_head(text: &str) -> Option<((u8, u64), Vec<String>)> {
    let lines = text.lines().take(HEAD_LINES_MAX).zip(1..);
    lines.filter(|(text, _)| !text.starts_with("# ")).find_map(|(text, line)| {
        let split = |by| Some((by, table(text.as_bytes(), by).into_records().next()?.ok()?));
        let (by, row) =
            SEPARATORS.into_iter().filter_map(split).max_by_key(|(_, row)| row.len())?;
        let names: Vec<_> = row.iter().map(|name| name.trim().to_string()).collect();
        let is_head = names.iter().filter(|name| !name.is_empty()).count() >= COLUMNS_MIN;
        is_head.then_some(((by, line), names))
    })
}

fn table<R: Read>(input: R, separator: u8) -> Reader<R> {
    ReaderBuilder::new().delimiter(separator).has_headers(false).flexible(true).from_reader(input)
}

/// Adds a row as an operation or as an event.
fn take(
    head: &Head,
    row: &StringRecord,
    place: Place,
    entries: &mut Entries<'_>,
    events: &mut Collector<'_>,
) -> Result<(), Error> {
    if row.len() < head.names.len() {
        let reason = format!("it has {} of {} columns", row.len(), head.names.len());
        return Err(events.no_event(place, &reason));
    }
    let values = row.iter().map(value);
    let pushed = if head.fields.are_an_operation() {
        entries.push_operation(
            Record { fields: head.fields.clone(), values: values.collect() },
            place,
            events,
        )
    } else {
        entries.push(head.names.iter().cloned().zip(values).collect(), place, events)
    };
    pushed.map_err(|reason| events.no_event(place, &reason))
}

/// How a table spells `null`, `true` and `false` among its values. With two spellings, it is
/// unknown if they are one value.
#[derive(Debug, Default)]
struct Spellings {
    of_null: Option<String>,
    of_false: Option<String>,
    of_true: Option<String>,
}

impl Spellings {
    fn see(&mut self, head: &Head, row: &StringRecord) -> Result<(), String> {
        let is_value =
            |place| matches!(head.fields.role(place), Some(Role::Key | Role::Input | Role::Output));
        let values = row.iter().enumerate().filter(|(place, _)| is_value(*place));
        for cell in values.map(|(_, cell)| cell.trim()).filter(|cell| !cell.is_empty()) {
            let known = match value(cell) {
                Value::Null => &mut self.of_null,
                Value::Bool(false) => &mut self.of_false,
                Value::Bool(true) => &mut self.of_true,
                _ => continue,
            };
            let first = known.get_or_insert_with(|| cell.to_string());
            if first != cell {
                return Err(format!(
                    "`{cell}` and, above, `{first}` may be one value or two: spell each value \
                     consistently, and quote a string as `\"\"\"{cell}\"\"\"`"
                ));
            }
        }
        Ok(())
    }
}

/// Converts a cell: JSON as its value, and everything else as a text.
pub(crate) fn value(cell: &str) -> Value {
    let cell = cell.trim();
    match cell.to_lowercase().as_str() {
        "" | "null" | "nil" | "none" | "<nil>" => Value::Null,
        "true" => Value::Bool(true),
        "false" => Value::Bool(false),
        _ => number::parse(cell.as_bytes()).unwrap_or_else(|_| cell.into()),
    }
}

/// Remembers what was read. Ends every line with a newline alone, whatever system wrote it.
struct Watched<R> {
    inner: R,
    seen: Rc<Cell<Quotes>>,
    /// Whether the last byte was a carriage return.
    is_after_return: bool,
}

impl<R: Read> Read for Watched<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut seen = self.seen.get();
        loop {
            let read = self.inner.read(buffer)?;
            let mut length = 0;
            for at in 0..read {
                let byte = buffer[at];
                let ends_crlf = byte == b'\n' && self.is_after_return;
                self.is_after_return = byte == b'\r';
                if !ends_crlf {
                    buffer[length] = if self.is_after_return { b'\n' } else { byte };
                    seen.see(buffer[length]);
                    length += 1;
                }
            }
            self.seen.set(seen);
            // Zero would mean the end of the input, so read again if only a newline was dropped.
            if length > 0 || read == 0 {
                return Ok(length);
            }
        }
    }
}
