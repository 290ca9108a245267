//! A text that is read piece by piece, so that a long one needs little memory.

use std::io::{self, Read};
use std::path::Path;

use crate::encoding::Stream;
use crate::history::read::error::Error;
use crate::input::too_long_event;

/// The place where something begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    /// The number of the line, from 1.
    pub(crate) line: u32,
    /// The byte within the line, from 1. Zero for a row of a table, whose cells have names.
    pub(crate) column: u32,
}

impl Place {
    /// The begin of a line.
    pub(crate) fn line(line: usize) -> Self {
        Self { line: line as u32, column: 1 }
    }

    /// A row of a table.
    pub(crate) fn row(line: u64) -> Self {
        Self { line: line as u32, column: 0 }
    }

    /// Adds the column to a reason.
    pub(crate) fn explain(self, reason: &str) -> String {
        match self.column {
            0 => reason.into(),
            column => format!("{reason} (column {column})"),
        }
    }

    /// Returns the place after some more text.
    fn after(self, text: &[u8]) -> Self {
        match memchr::memrchr(b'\n', text) {
            None => Self { column: self.column + text.len() as u32, ..self },
            Some(last) => {
                let lines = memchr::memchr_iter(b'\n', text).count();
                Self { line: self.line + lines as u32, column: (text.len() - last) as u32 }
            }
        }
    }
}

/// A syntax error with its place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SyntaxError {
    /// Its offset in bytes.
    pub(crate) at: usize,
    pub(crate) reason: String,
    /// Whether the text ended too early, as in a torn line.
    pub(crate) is_end: bool,
}

impl SyntaxError {
    pub(crate) fn new(at: usize, reason: impl Into<String>) -> Self {
        Self { at, reason: reason.into(), is_end: false }
    }
}

/// The part of a text that has been read and not consumed yet.
pub(crate) struct Text<'a> {
    input: Stream,
    path: &'a Path,
    bytes: Vec<u8>,
    /// How many of the bytes are consumed.
    at: usize,
    /// Whether the input has ended.
    has_input_ended: bool,
    /// The place of the next byte.
    place: Place,
    /// The longest element that is read, in bytes.
    element_bytes_max: u64,
}

/// How much to read at least at a time.
const PIECE_BYTES: usize = 256 << 10;

impl<'a> Text<'a> {
    pub(crate) fn new(input: Stream, path: &'a Path, element_bytes_max: u64) -> Self {
        let place = Place::line(1);
        Self {
            input,
            path,
            bytes: Vec::new(),
            at: 0,
            has_input_ended: false,
            place,
            element_bytes_max,
        }
    }

    /// The place of the next byte.
    pub(crate) fn place(&self) -> Place {
        self.place
    }

    /// Returns the next byte; nothing at the end.
    pub(crate) fn peek(&mut self) -> Result<Option<u8>, Error> {
        if self.at == self.bytes.len() && !self.has_input_ended {
            self.fill()?;
        }
        Ok(self.bytes.get(self.at).copied())
    }

    /// Consumes bytes.
    pub(crate) fn advance(&mut self, length: usize) {
        self.place = self.place.after(&self.bytes[self.at..self.at + length]);
        self.at += length;
    }

    /// Parses and consumes an element. `parse` returns it with its length. It is called again with
    /// more text if the element may go on beyond what has been read. The outer error is one of
    /// reading, and the inner one of syntax.
    pub(crate) fn parse<T>(
        &mut self,
        parse: impl Fn(&[u8]) -> Result<(T, usize), SyntaxError>,
    ) -> Result<Result<T, SyntaxError>, Error> {
        loop {
            let rest = &self.bytes[self.at..];
            let parsed = parse(rest);
            let may_go_on = match &parsed {
                Ok((_, length)) => *length == rest.len(),
                Err(wrong) => wrong.is_end,
            };
            if may_go_on && !self.has_input_ended {
                self.fill_for_element()?;
                continue;
            }
            return Ok(parsed.map(|(element, length)| {
                self.advance(length);
                element
            }));
        }
    }

    /// Consumes a line. Returns it without its newline, and whether it had one. Returns nothing at
    /// the end of the text.
    pub(crate) fn line(&mut self) -> Result<Option<(&[u8], bool)>, Error> {
        let mut searched = 0;
        let newline = loop {
            let rest = &self.bytes[self.at..];
            match memchr::memchr(b'\n', &rest[searched..]) {
                Some(newline) => break Some(searched + newline),
                None if self.has_input_ended => break None,
                None => searched = rest.len(),
            }
            self.fill()?;
        };

        let start = self.at;
        let length = newline.unwrap_or(self.bytes.len() - start);
        if newline.is_none() && length == 0 {
            return Ok(None);
        }
        self.advance(length + usize::from(newline.is_some()));
        let line = &self.bytes[start..start + length];
        Ok(Some((line.strip_suffix(b"\r").unwrap_or(line), newline.is_some())))
    }

    /// Whether what is left is a single line without an end.
    pub(crate) fn is_last_line(&self) -> bool {
        self.has_input_ended && memchr::memchr(b'\n', &self.bytes[self.at..]).is_none()
    }

    /// Builds the error for an invalid element that begins here.
    pub(crate) fn error(&self, wrong: &SyntaxError) -> Error {
        let end = (self.at + wrong.at).min(self.bytes.len());
        no_event(self.path, self.place.after(&self.bytes[self.at..end]), &wrong.reason)
    }

    /// Builds the error for a list of events that does not end.
    pub(crate) fn cut_off_list(&self) -> Error {
        let Place { line, column } = self.place;
        let reason = format!(
            "the input ends within the list of events (column {column}): the file is truncated. To \
             check the events it has, close the list after the last complete one"
        );
        Error::Line { path: self.path.into(), line: line as usize, reason }
    }

    /// Reads more of an element. Of a long one, it reads a whole line, so that a line over the
    /// limit is refused before its values fill the memory.
    fn fill_for_element(&mut self) -> Result<(), Error> {
        loop {
            let known = self.bytes.len() - self.at;
            self.fill()?;
            let has_line_ended = self.has_input_ended || self.bytes[known..].contains(&b'\n');
            if known < PIECE_BYTES || has_line_ended || self.is_full() {
                return Ok(());
            }
        }
    }

    /// Whether the rest is longer than any element may be.
    fn is_full(&self) -> bool {
        (self.bytes.len() - self.at) as u64 > self.element_bytes_max
    }

    /// Discards the consumed bytes, and reads more. The rest at least doubles, so that a long
    /// element is parsed again only a few times.
    fn fill(&mut self) -> Result<(), Error> {
        if self.is_full() {
            return Err(self.io(too_long_event(self.element_bytes_max)));
        }
        self.bytes.drain(..self.at);
        self.at = 0;
        let room = self.element_bytes_max.saturating_add(1) - self.bytes.len() as u64;
        let wanted = room.min(self.bytes.len().max(PIECE_BYTES) as u64);
        let read = (&mut self.input).take(wanted).read_to_end(&mut self.bytes);
        let read = read.map_err(|source| self.io(source))? as u64;
        self.has_input_ended = read < wanted;
        Ok(())
    }

    fn io(&self, source: io::Error) -> Error {
        Error::Io { path: self.path.into(), source }
    }
}

/// Builds the error for an invalid event.
pub(crate) fn no_event(path: &Path, place: Place, reason: &str) -> Error {
    let reason = place.explain(reason);
    Error::Line { path: path.into(), line: place.line as usize, reason }
}
