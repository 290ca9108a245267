//! Splits a file of JSON, EDN or CSV into records in JSON.

use std::io;
use std::path::Path;

use serde_json::Value;
use serde_json::value::RawValue;

use super::paths::{Paths, expression};
use super::span::{Span, newlines};
use crate::encoding;
use crate::history::read::error::{Error, reason};
use crate::history::read::formats::chunk::Input;
use crate::history::read::options::rules::Mapping;
use crate::history::read::syntax::edn::Cursor;
use crate::history::read::syntax::text::{Place, SyntaxError, no_event};
use crate::import::formats::csv;
use crate::import::formats::form::Form;
use crate::import::formats::open;
use crate::input::{InputLimits, too_long_event};

const UNSUPPORTED: &str = "a map reads JSON, EDN, and CSV with at least three columns";

/// How deep lists of lists of records may be nested.
const DEPTH_MAX: usize = 4;

/// The records of a file.
pub(super) struct Records<'a> {
    path: &'a Path,
    /// The JSON text of all records.
    pub(super) text: String,
    /// Where each record is in the text.
    pub(super) spans: Vec<Span>,
    /// The header of a table, whose records are lists.
    pub(super) columns: Vec<String>,
    /// The first line of a table as a record, in case it turns out to be no header.
    pub(super) header: Option<Span>,
    /// A truncated last record, which is left out.
    pub(super) cut_off: Option<Place>,
    /// A last row without a newline, whose last cell may be truncated.
    pub(super) unfinished_row: Option<Place>,
}

impl<'a> Records<'a> {
    /// Loads and splits a file. If the map `has_filter`, a line of plain text in a table is kept as
    /// a record, for that filter to skip.
    pub(super) fn read(
        path: &'a Path,
        limits: &InputLimits,
        has_filter: bool,
    ) -> Result<Self, Error> {
        let loaded = load(path, limits);
        let (form, file) = loaded.map_err(|source| Error::Io { path: path.into(), source })?;
        let mut records = Self {
            path,
            text: String::new(),
            spans: Vec::new(),
            columns: Vec::new(),
            header: None,
            cut_off: None,
            unfinished_row: None,
        };
        match form {
            // A JSON list of lists looks like EDN at first.
            Some(Form::Edn) if first_value(&file).is_err() => records.split_edn(&file)?,
            Some(Form::Edn | Form::Objects | Form::JsonLines) => records.split_json(file)?,
            Some(Form::JepsenText) => return Err(no_event(path, Place::row(1), UNSUPPORTED)),
            _ => records.split_table(&file, has_filter)?,
        }
        Ok(records)
    }

    /// Replaces each record by those in its list at a path.
    pub(super) fn select(&mut self, path: &[String]) -> Result<(), Error> {
        if path.is_empty() {
            return Ok(());
        }
        let wrappers = std::mem::take(&mut self.spans);
        let paths = Paths::new([path].into_iter(), &[]);
        let lists = paths.extract_all(&self.text, &wrappers);
        let lists = lists.map_err(|(place, reason)| no_event(self.path, place, &reason))?;
        for (wrapper, list) in wrappers.iter().zip(lists.slots) {
            if !list.starts_with('[') {
                let reason = format!("`records`: it has no list `{}`", expression(path));
                return Err(no_event(self.path, wrapper.place, &reason));
            }
            flatten(&self.text, wrapper.moved_to(&self.text, list), DEPTH_MAX, &mut self.spans);
        }
        Ok(())
    }

    /// Refuses a record of more than a number of bytes.
    pub(super) fn limit_length(&self, bytes_max: u64) -> Result<(), Error> {
        if self.spans.iter().any(|span| span.range.len() as u64 > bytes_max) {
            return Err(Error::Io { path: self.path.into(), source: too_long_event(bytes_max) });
        }
        Ok(())
    }

    pub(super) fn take_header_as_record(&mut self) {
        self.columns.clear();
        self.spans.splice(..0, self.header.take());
    }

    fn split_json(&mut self, text: String) -> Result<(), Error> {
        let mut rest = text.trim_ascii_start();
        let mut span = Span { range: 0..0, place: Place::row(1) };
        while !rest.is_empty() {
            let value = object_line(rest).map_or_else(|| first_value(rest), Ok);
            span = span.moved_to(&text, value.as_deref().unwrap_or(rest));
            match value {
                Ok(_) => flatten(&text, span.clone(), DEPTH_MAX, &mut self.spans),
                Err(error) if error.is_eof() && self.is_torn(rest) => {
                    self.cut_off = Some(span.place)
                }
                Err(error) => {
                    let line = span.place.line as usize + error.line().saturating_sub(1);
                    return Err(no_event(self.path, Place::row(line as u64), &reason(&error)));
                }
            }
            rest = text[span.range.end..].trim_ascii_start();
        }
        self.text = text;
        Ok(())
    }

    /// Whether the rest of a file is one unfinished line after whole records.
    fn is_torn(&self, rest: &str) -> bool {
        !self.spans.is_empty() && !rest.contains('\n')
    }

    fn split_edn(&mut self, file: &str) -> Result<(), Error> {
        self.push_edn(file).map_err(|wrong| {
            let line = 1 + newlines(&file.as_bytes()[..wrong.at.min(file.len())]);
            no_event(self.path, Place::row(line), &wrong.reason)
        })
    }

    /// Converts each EDN value to a record in JSON. The values may stand in a vector or a list.
    fn push_edn(&mut self, file: &str) -> Result<(), SyntaxError> {
        let mut cursor = Cursor::new(file.as_bytes());
        let mut line = 1;
        let mut start = 0;
        let mut is_in_list = false;
        loop {
            cursor.skip_blanks()?;
            line += newlines(&file.as_bytes()[start..cursor.at]);
            start = cursor.at;
            match (cursor.peek(), is_in_list) {
                (None, false) => return Ok(()),
                (Some(b'[' | b'('), false) | (Some(b']' | b')'), true) => {
                    cursor.at = start + 1;
                    is_in_list = !is_in_list;
                }
                _ => match cursor.value(0) {
                    Ok(value) => self.push(Place::row(line), |text| *text += &value.to_string()),
                    Err(wrong)
                        if wrong.is_end && file.get(start..).is_some_and(|it| self.is_torn(it)) =>
                    {
                        self.cut_off = Some(Place::row(line));
                        return Ok(());
                    }
                    Err(wrong) => return Err(wrong),
                },
            }
        }
    }

    fn split_table(&mut self, file: &str, has_filter: bool) -> Result<(), Error> {
        let path = self.path;
        let head = csv::any_head(file).ok_or_else(|| no_event(path, Place::row(1), UNSUPPORTED));
        let ((separator, line), columns) = head?;
        self.push(Place::row(line), |text| write_row(columns.iter().map(String::as_str), text));
        self.header = self.spans.pop();

        let cut_off_in_quotes =
            csv::each_row(separator, line, file.as_bytes(), path, |row, place, is_last| {
                if is_last && row.len() < columns.len() {
                    self.cut_off = Some(place);
                } else if row.len() == 1 && !has_filter {
                    let reason =
                        "it has only one column: remove it, or skip it with `where` in a map";
                    return Err(no_event(path, place, reason));
                } else if ![1, columns.len()].contains(&row.len()) {
                    let reason = format!("it has {} of {} columns", row.len(), columns.len());
                    return Err(no_event(path, place, &reason));
                } else {
                    self.push(place, |text| write_row(row.iter(), text));
                    let may_be_truncated = is_last && !ends_as_usual(file, separator);
                    self.unfinished_row = may_be_truncated.then_some(place);
                }
                Ok(())
            })?;
        self.columns = columns;
        self.cut_off = self.cut_off.or(cut_off_in_quotes);
        Ok(())
    }

    /// Adds the record that `write` appends to the text.
    fn push(&mut self, place: Place, write: impl FnOnce(&mut String)) {
        let start = self.text.len();
        write(&mut self.text);
        self.spans.push(Span { range: start..self.text.len(), place });
    }
}

fn load(path: &Path, limits: &InputLimits) -> io::Result<(Option<Form>, String)> {
    let (form, Input::Stream(stream)) = open::file(path, limits, &Mapping::default().into())?
    else {
        unreachable!("with a mapping, no file is taken for native JSON lines");
    };
    Ok((form, encoding::read_to_string(stream)?))
}

/// Returns the first line if it looks like one object among others. It is parsed later, in
/// parallel.
fn object_line(text: &str) -> Option<&str> {
    let (line, rest) = text.split_at(memchr::memchr(b'\n', text.as_bytes())?);
    let line = line.trim_ascii_end();
    let is_object = line.starts_with('{') && line.ends_with('}');
    if is_object && rest.starts_with("\n{") { Some(line) } else { None }
}

fn first_value(text: &str) -> serde_json::Result<&str> {
    serde::Deserialize::deserialize(&mut serde_json::Deserializer::from_str(text))
        .map(RawValue::get)
}

/// Adds a record, or all in a list. A list that begins with a scalar is a record.
fn flatten(text: &str, mut span: Span, depth: usize, spans: &mut Vec<Span>) {
    let json = span.of(text);
    let inside = json.strip_prefix('[').unwrap_or_default().trim_ascii_start();
    let is_list = depth > 0 && inside.starts_with(['{', '[', ']']);
    if !is_list {
        return spans.push(span);
    }
    let Ok(list) = serde_json::from_str::<Vec<&RawValue>>(json) else {
        return spans.push(span);
    };
    for element in list {
        span = span.moved_to(text, element.get());
        flatten(text, span.clone(), depth - 1, spans);
    }
}

/// Writes a row as a list. Plain integers and words need no parser.
fn write_row<'a>(cells: impl Iterator<Item = &'a str>, text: &mut String) {
    const CONSTANTS: [&str; 5] = ["null", "nil", "none", "true", "false"];
    for (at, cell) in cells.enumerate() {
        text.push(if at == 0 { '[' } else { ',' });
        match cell.as_bytes() {
            [] => *text += "null",
            [b'1'..=b'9', rest @ ..] if rest.iter().all(u8::is_ascii_digit) => *text += cell,
            [b'a'..=b'z' | b'A'..=b'Z', rest @ ..]
                if rest.iter().all(u8::is_ascii_alphanumeric)
                    && !CONSTANTS.iter().any(|word| word.eq_ignore_ascii_case(cell)) =>
            {
                text.extend(["\"", cell, "\""]);
            }
            _ => *text += &Value::to_string(&csv::value(cell)),
        }
    }
    text.push(']');
}

/// Whether the last cell of a table is evidently complete. It must be a word that also ends another
/// row, and no row may end with a longer word that begins with it.
fn ends_as_usual(file: &str, separator: u8) -> bool {
    let mut cells = file.lines().rev().filter_map(|line| line.rsplit(char::from(separator)).next());
    let last = cells.next().unwrap_or_default();
    let mut similar = cells.filter(|cell| cell.starts_with(last)).peekable();
    last.ends_with(char::is_alphabetic) && similar.peek().is_some() && similar.all(|it| it == last)
}
