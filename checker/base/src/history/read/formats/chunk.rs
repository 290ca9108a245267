//! Reads JSON lines in chunks, which several threads parse at once.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::os::unix::fs::FileExt;

use rayon::prelude::*;
use serde_json::{Map, Value};

use crate::encoding::{self, Stream};
use crate::history::operation::Malformed;
use crate::history::pairing::{ClientEvent, Pairing, Tables, numbered};
use crate::history::read::error::reason;
use crate::history::read::syntax::line::{self, ChunkTables};
use crate::history::sessions;
use crate::history::{Event, Process, ValueId};
use crate::input::LimitedLines;

/// The size of a chunk in bytes.
pub(crate) const CHUNK_BYTES: u64 = 1 << 20;
/// How many bytes of a file are read at a time. They stay in the cache until they are parsed.
const BUFFER_BYTES: usize = 64 << 10;

/// An empty list for the events of a chunk. It is used again, because the allocator would return
/// its pages to the kernel after each batch.
pub(crate) type Buffer = Vec<ClientEvent>;

/// The bytes of a history.
pub(crate) enum Input {
    /// Plain JSON lines of this length, which several threads read at once.
    File(File, u64),
    /// Anything else is read from front to back.
    Stream(Stream),
}

/// Splits an input into chunks.
pub(crate) struct Source {
    input: Input,
    /// The next chunk of a plain file.
    next: usize,
    /// The beginning of a line whose end has not been read. Streams only.
    rest: Vec<u8>,
    /// The longest line of a plain file, in bytes. A stream has that limit already.
    line_bytes_max: u64,
}

impl Source {
    pub(crate) fn new(input: Input, line_bytes_max: u64) -> Self {
        Self { input, next: 0, rest: Vec::new(), line_bytes_max }
    }

    /// Reads and parses a chunk into each buffer; none at the end of the input.
    pub(crate) fn chunks(&mut self, buffers: Vec<Buffer>) -> Vec<io::Result<Chunk>> {
        let count = buffers.len();
        let line_bytes_max = self.line_bytes_max;
        match &mut self.input {
            Input::File(file, length) => {
                let numbers =
                    self.next..(self.next + count).min(length.div_ceil(CHUNK_BYTES) as usize);
                self.next = numbers.end;
                let chunk = |(number, buffer)| {
                    file_chunk(file, *length, number as u64, line_bytes_max, buffer)
                };
                numbers.into_par_iter().zip(buffers).map(chunk).collect()
            }
            Input::Stream(stream) => {
                let next = |_| next_lines(stream, &mut self.rest).transpose();
                let texts: Vec<_> = (0..count).map_while(next).collect();
                let chunk =
                    |(text, buffer): (io::Result<Vec<u8>>, _)| Ok(Chunk::of(&text?, buffer));
                texts.into_par_iter().zip(buffers).map(chunk).collect()
            }
        }
    }
}

/// Parses the lines that begin in one chunk.
fn file_chunk(
    file: &File,
    length: u64,
    number: u64,
    line_bytes_max: u64,
    events: Buffer,
) -> io::Result<Chunk> {
    let start = number * CHUNK_BYTES;
    let end = ((number + 1) * CHUNK_BYTES).min(length);
    // The byte before the chunk shows whether a line begins with its first byte.
    let from = start.saturating_sub(1);
    let lines = LimitedLines::new(FileAt { file, offset: from, length }, line_bytes_max);
    let mut reader = BufReader::with_capacity(BUFFER_BYTES, lines);
    let mut left = end - from;
    if start > 0 {
        left -= reader.by_ref().take(left).skip_until(b'\n')? as u64;
    }

    let mut chunk = Chunk { events, ..Chunk::default() };
    let mut line = Vec::new();
    while left > 0 && chunk.first_error.is_none() {
        let buffer = reader.fill_buf()?;
        let buffer = &buffer[..buffer.len().min(left as usize)];
        if let Some(last) = memchr::memrchr(b'\n', buffer) {
            chunk.add_lines(&buffer[..=last]);
            reader.consume(last + 1);
            left -= last as u64 + 1;
            continue;
        }

        // The next line ends beyond the buffer, or beyond the chunk.
        line.clear();
        if reader.read_until(b'\n', &mut line)? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        chunk.add_lines(&line);
        left = left.saturating_sub(line.len() as u64);
    }
    Ok(chunk)
}

/// Reads a file that other threads read too, up to the length that it had when it was opened.
struct FileAt<'a> {
    file: &'a File,
    offset: u64,
    length: u64,
}

impl Read for FileAt<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let wanted = (self.length - self.offset).min(buffer.len() as u64) as usize;
        let read = self.file.read_at(&mut buffer[..wanted], self.offset)?;
        self.offset += read as u64;
        Ok(read)
    }
}

/// Reads the next lines of a stream; nothing at its end. What follows the last newline is left for
/// the next call.
fn next_lines(stream: &mut dyn Read, rest: &mut Vec<u8>) -> io::Result<Option<Vec<u8>>> {
    let mut text = std::mem::take(rest);
    loop {
        let from = text.len();
        let length = stream.take(CHUNK_BYTES).read_to_end(&mut text)?;
        if (length as u64) < CHUNK_BYTES {
            return Ok(if text.is_empty() { None } else { Some(text) });
        }
        if let Some(newline) = memchr::memrchr(b'\n', &text[from..]) {
            *rest = text.split_off(from + newline + 1);
            return Ok(Some(text));
        }
    }
}

/// The events of a chunk.
#[derive(Default)]
pub(crate) struct Chunk {
    /// Events of clients, in order.
    events: Vec<ClientEvent>,
    /// The other fields of some of them: the index of the event, and a map.
    fields: Vec<(usize, ValueId)>,
    /// Events of the fault injector, each with the number of client events before it.
    nemesis: Vec<(usize, Event)>,
    /// The numbers under which a process goes on, each with that process.
    pub(crate) continued: Vec<(u32, u32)>,
    /// Blank lines, each with the number of events before it.
    blanks: Vec<usize>,
    tables: ChunkTables,
    /// The number of lines.
    pub(crate) lines: usize,
    /// The line of the first event, from 1.
    pub(crate) first_line: usize,
    /// The first and the last index.
    pub(crate) indexes: Option<(u64, u64)>,
    /// Whether its last line is truncated.
    pub(crate) is_cut_off: bool,
    /// The first invalid line, from 1. Nothing after it is read.
    first_error: Option<(usize, LineError)>,
}

enum LineError {
    NotAnEvent(String),
    Malformed(String),
}

impl Chunk {
    fn of(text: &[u8], events: Buffer) -> Self {
        let mut chunk = Self { events, ..Self::default() };
        chunk.add_lines(text);
        chunk
    }

    pub(crate) fn into_buffer(mut self) -> Buffer {
        self.events.clear();
        self.events
    }

    /// Parses lines: with the fast parser if it can, and else with serde. Only the last line of the
    /// input may lack its newline.
    fn add_lines(&mut self, mut text: &[u8]) {
        while !text.is_empty() && self.first_error.is_none() {
            self.lines += 1;
            if let Some((index, event, rest)) = line::event(text, &mut self.tables) {
                self.add_parsed(index, event);
                text = rest;
            } else {
                let end = memchr::memchr(b'\n', text);
                let (line, rest) = text.split_at(end.unwrap_or(text.len()));
                self.add_other_line(line, end.is_none());
                text = rest.get(1..).unwrap_or_default();
            }
        }
    }

    #[inline]
    fn add_parsed(&mut self, index: u64, event: ClientEvent) {
        let is_in_order = self.note_index(index);
        if is_in_order {
            if let Some(fields) = self.tables.take_fields() {
                self.fields.push((self.events.len(), fields));
            }
            self.events.push(event);
        }
    }

    fn add_other_line(&mut self, line: &[u8], may_be_torn: bool) {
        if line.trim_ascii().is_empty() {
            self.blanks.push(self.events.len() + self.nemesis.len());
        } else if let Err(unreadable) = encoding::check_line(line) {
            // A plain file is not decoded, because the fast parser accepts only UTF-8.
            let reason = format!("it {unreadable}");
            self.first_error = Some((self.lines, LineError::NotAnEvent(reason)));
        } else {
            match Event::parse(line) {
                Ok(event) => {
                    self.continued.extend(sessions::of_line(&event, line));
                    if event.process != Process::Nemesis {
                        self.add_other_fields(line);
                    }
                    self.add_event(event);
                }
                Err(_) if may_be_torn => self.is_cut_off = true,
                Err(error) => {
                    self.first_error = Some((self.lines, LineError::NotAnEvent(reason(&error))))
                }
            }
        }
    }

    /// Keeps the fields of the next event that an [`Event`] does not have.
    fn add_other_fields(&mut self, line: &[u8]) {
        let mut fields: Map<String, Value> =
            crate::history::number::parse(line).unwrap_or_default();
        fields.retain(|name, _| !Event::FIELDS.contains(&name.as_str()));
        if !fields.is_empty() {
            self.fields.push((self.events.len(), self.tables.values.of(&fields.into())));
        }
    }

    fn add_event(&mut self, event: Event) {
        let is_in_order = self.note_index(event.index);
        if !is_in_order {
            return;
        }
        if event.process == Process::Nemesis {
            self.nemesis.push((self.events.len(), event));
            return;
        }
        let ChunkTables { values, functions, nodes, errors, .. } = &mut self.tables;
        match numbered(&event, &mut Tables { values, functions, nodes, errors }) {
            Ok(event) => self.events.push(event),
            Err(reason) => self.first_error = Some((self.lines, LineError::NotAnEvent(reason))),
        }
    }

    /// Notes the index of the next event. Returns whether it is greater than the last.
    #[inline]
    fn note_index(&mut self, index: u64) -> bool {
        let Some((first, last)) = self.indexes else {
            self.first_line = self.lines;
            self.indexes = Some((index, index));
            return true;
        };
        if index <= last {
            let reason = format!("index {index} follows index {last}");
            self.first_error = Some((self.lines, LineError::Malformed(reason)));
            return false;
        }
        self.indexes = Some((first, index));
        true
    }

    /// Adds the events to a history. `lines` is the number of lines before the chunk. Returns the
    /// first line that is not an event, from 1, with the reason.
    pub(crate) fn pair(
        &mut self,
        pairing: &mut Pairing,
        lines: usize,
    ) -> Result<Option<(usize, String)>, Malformed> {
        let rename = Renumbering::new(&self.tables, &mut pairing.history)
            .map_err(|reason| Malformed { line: lines + 1, reason })?;
        let mut nemesis = self.nemesis.drain(..).peekable();
        let mut blanks = self.blanks.drain(..).peekable();

        // Events do not store their lines, so count them again, with the blank lines in between.
        let mut line = lines;
        let mut taken = 0;
        let mut next_line = || {
            while blanks.next_if(|before| *before <= taken).is_some() {
                line += 1;
            }
            taken += 1;
            line += 1;
            line
        };

        let mut fields = self.fields.drain(..).peekable();
        let count = self.events.len();
        for (place, event) in self.events.iter().enumerate() {
            while let Some((_, event)) = nemesis.next_if(|(before, _)| *before <= place) {
                pairing.take_nemesis(event, next_line())?;
            }
            let fields = fields.next_if(|(of, _)| *of == place);
            let fields = fields.map_or(ValueId::NIL, |(_, fields)| rename.values.id(fields));
            pairing.take(&rename.apply(*event), fields, next_line())?;
        }
        for (before, event) in nemesis {
            assert!(before <= count);
            pairing.take_nemesis(event, next_line())?;
        }

        match self.first_error.take() {
            Some((line, LineError::Malformed(reason))) => {
                Err(Malformed { line: lines + line, reason })
            }
            Some((line, LineError::NotAnEvent(reason))) => Ok(Some((line, reason))),
            None => Ok(None),
        }
    }
}

/// Maps the ids of a chunk to those of the history.
struct Renumbering {
    values: crate::history::value::RenumberedValues,
    functions: Vec<u8>,
    nodes: Vec<u8>,
    errors: Vec<u8>,
}

impl Renumbering {
    fn new(tables: &ChunkTables, history: &mut crate::history::History) -> Result<Self, String> {
        let full = |what: &str| format!("more than 255 different {what}");
        // Id 0 means "no name" in every table, and maps to itself.
        let functions = tables.functions.all().map(|name| history.functions.id(name));
        let functions: Option<Vec<_>> = std::iter::once(Some(0)).chain(functions).collect();
        let nodes = tables.nodes.all().map(|name| history.nodes.id(name));
        let nodes: Option<Vec<_>> = std::iter::once(Some(0)).chain(nodes).collect();
        let errors = tables.errors.all().map(|name| history.errors.id_or_other(name));
        let values = history.values.absorb(&tables.values);
        Ok(Self {
            values: values.ok_or("strings and lists of a history must fit into 2 GiB")?,
            functions: functions.ok_or_else(|| full("operations"))?,
            nodes: nodes.ok_or_else(|| full("nodes"))?,
            errors: std::iter::once(0).chain(errors).collect(),
        })
    }

    #[inline]
    fn apply(&self, event: ClientEvent) -> ClientEvent {
        ClientEvent {
            key: self.values.id(event.key),
            value: self.values.id(event.value),
            function: self.functions[event.function as usize],
            node: self.nodes[event.node as usize],
            error: self.errors[event.error as usize],
            ..event
        }
    }
}
