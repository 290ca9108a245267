//! Reads histories of every form.
//!
//! The modules are layers. Each uses only those below it, and none uses an item of this file
//! (`harness/tests/structure/layers.rs`).
//!
//! * [`mapping`] reads a file by the user's rules (`--map`), and drafts such rules.
//! * [`formats`] opens a file, detects its form, and has a reader for each form.
//! * [`records`] converts the objects of JSON and the rows of a table into events.
//! * [`events`] orders the events, and pairs them into a history.
//! * [`interpretation`] decides what field names, statuses, times and outputs mean.
//! * [`syntax`] decodes text, and parses EDN values and JSON lines.
//! * [`options`] holds what the user says about a file.
//! * [`error`] says why a file cannot be read.

mod error;
mod events;
mod formats;
mod interpretation;
pub mod mapping;
mod options;
mod records;
mod syntax;

use std::path::Path;

pub use self::error::Error;
pub use self::error::reason;
use self::events::collector::Collector;
use self::formats::chunk::{Chunk, Source};
use self::formats::decompress::Input;
pub use self::formats::decompress::read as read_decompressed;
use self::formats::form::Form;
use self::formats::{csv, decompress, edn_events, log, objects};
pub use self::interpretation::column::is_read;
pub use self::interpretation::{outputs, status, wrapper};
pub use self::options::field_map::FieldMap;
pub use self::options::read_options::{ReadOptions, Tuples};
use self::syntax::encoding::Stream;
use self::syntax::text::Text;
use super::History;
use super::clients::ClientTable;
use super::operation::Malformed;
use super::pairing::Pairing;
use super::sessions::Continued;
use crate::input::InputLimits;

impl History {
    /// Reads a history and pairs its events. Detects the form from the content: JSON, EDN, Jepsen's
    /// logs or CSV (`docs/convert.md`). Each may be compressed with gzip or zstd.
    ///
    /// A last line that is truncated is left out, because the writer may have been killed while
    /// writing it; [`History::cut_off`] reports that. Any other line that is not an event is an
    /// error.
    pub fn read(path: &Path) -> Result<Self, Error> {
        Self::read_with(path, Tuples::Detect)
    }

    /// Like [`History::read`], with the meaning of `[key value]` in this history. JSON lines of our
    /// own have a field for the key.
    pub fn read_with(path: &Path, tuples: Tuples) -> Result<Self, Error> {
        Self::read_within(path, tuples, &InputLimits::default())
    }

    /// Like [`History::read_with`], with other limits.
    pub fn read_within(path: &Path, tuples: Tuples, limits: &InputLimits) -> Result<Self, Error> {
        Self::read_as(path, &ReadOptions { tuples, limits: *limits, ..ReadOptions::default() })
    }

    /// Like [`History::read`], with all options.
    pub fn read_as(path: &Path, options: &ReadOptions) -> Result<Self, Error> {
        if let Some(mapping) = options.fields.mapping() {
            return mapping.read(path, options);
        }
        let opened = decompress::open(path, &options.limits, &options.fields);
        let (form, input) = opened.map_err(|source| Error::Io { path: path.into(), source })?;
        read_form(form, input, options, path)
    }

    /// Like [`History::read_with`], from bytes in memory. Error messages show the name.
    pub fn from_bytes(bytes: &[u8], tuples: Tuples, name: &Path) -> Result<Self, Error> {
        let (form, input) = decompress::of_bytes(bytes)
            .map_err(|source| Error::Io { path: name.into(), source })?;
        read_form(form, input, &ReadOptions { tuples, ..ReadOptions::default() }, name)
    }
}

/// Chooses the reader for a form. An unknown form is tried as JSON lines.
fn read_form(
    form: Option<Form>,
    input: Input,
    options: &ReadOptions,
    path: &Path,
) -> Result<History, Error> {
    let line_bytes_max = options.limits.line_bytes;
    match (form, input) {
        (Some(Form::JsonLines), input) => read_json_lines(Source::new(input, line_bytes_max), path),
        (Some(form), Input::Stream(stream)) => collect(form, stream, options, path),
        (_, input) => {
            let read = read_json_lines(Source::new(input, line_bytes_max), path);
            read.map_err(Error::with_readable_forms)
        }
    }
}

/// Reads a history of any form but our own.
fn collect(
    form: Form,
    stream: Stream,
    options: &ReadOptions,
    path: &Path,
) -> Result<History, Error> {
    let mut events = Collector::new(options.tuples, &options.fields, path);
    events.origin().is_inferred = matches!(form, Form::Table(_));
    if let Form::Table(head) = form {
        csv::read(&head, stream, path, &mut events)?;
        return events.history();
    }
    let mut text = Text::new(stream, path);
    match form {
        Form::Edn => edn_events::read(&mut text, &mut events),
        Form::JepsenLog => log::read(&mut text, &mut events),
        Form::JepsenText => log::read_history(&mut text, &mut events),
        Form::Objects | Form::JsonLines | Form::Table(_) => objects::read(&mut text, &mut events),
    }?;
    events.history()
}

fn read_json_lines(mut source: Source, path: &Path) -> Result<History, Error> {
    let mut reader = Reader {
        path,
        pairing: Pairing::default(),
        continued: Continued::default(),
        lines: 0,
        last_index: None,
    };

    let width = CHUNKS_PER_THREAD * rayon::current_num_threads();
    let mut ahead = source.chunks(width);
    while !ahead.is_empty() {
        let batch = std::mem::take(&mut ahead);
        // The next chunks are parsed while these are paired.
        let (paired, read) = rayon::join(|| reader.add_all(batch), || source.chunks(width));
        paired?;
        ahead = read;
    }

    let Reader { mut pairing, continued, .. } = reader;
    let applied = continued.apply(&mut pairing.history);
    applied.map_err(|malformed| Error::Malformed { path: path.into(), malformed })?;
    Ok(pairing.finish_file(ClientTable::default()))
}

/// How many chunks of a batch each thread parses.
const CHUNKS_PER_THREAD: usize = 4;

/// Builds a history from chunks in order.
struct Reader<'a> {
    path: &'a Path,
    pairing: Pairing,
    continued: Continued,
    /// The number of lines before the next chunk.
    lines: usize,
    /// The index of the last event before the next chunk.
    last_index: Option<u64>,
}

impl Reader<'_> {
    fn add_all(&mut self, chunks: Vec<std::io::Result<Chunk>>) -> Result<(), Error> {
        for chunk in chunks {
            let io = |source| Error::Io { path: self.path.to_path_buf(), source };
            let chunk = chunk.map_err(io)?;
            self.add(chunk)?;
        }
        Ok(())
    }

    /// Pairs the events of the next chunk, and adds them to the history.
    fn add(&mut self, chunk: Chunk) -> Result<(), Error> {
        let path = self.path.to_path_buf();
        self.check_order(&chunk)?;
        let lines_before = self.lines;
        self.lines += chunk.lines;
        if chunk.is_cut_off {
            self.pairing.history.cut_off = Some(self.lines);
        }
        chunk.continued.iter().for_each(|(number, of)| self.continued.insert(*number, *of));

        match chunk.pair(&mut self.pairing, lines_before) {
            Ok(None) => Ok(()),
            Ok(Some((line, reason))) => {
                Err(Error::Line { path, line: lines_before + line, reason })
            }
            Err(malformed) => Err(Error::Malformed { path, malformed }),
        }
    }

    /// Checks that the indexes of a chunk are greater than those before it, and records its last.
    fn check_order(&mut self, chunk: &Chunk) -> Result<(), Error> {
        let Some((first, last)) = chunk.indexes else { return Ok(()) };
        let before = self.last_index.replace(last);
        if let Some(before) = before
            && first <= before
        {
            let reason = format!("index {first} follows index {before}");
            let malformed = Malformed { line: self.lines + chunk.first_line, reason };
            return Err(Error::Malformed { path: self.path.to_path_buf(), malformed });
        }
        Ok(())
    }
}

/// Lists the lines of a text that are not blank, each with its number and whether it ends with a
/// newline.
pub fn lines(bytes: &[u8]) -> impl Iterator<Item = (usize, &[u8], bool)> {
    let numbered = bytes.split_inclusive(|byte| *byte == b'\n').enumerate();
    numbered.filter_map(|(number, line)| {
        let (text, complete) = match line.strip_suffix(b"\n") {
            Some(text) => (text, true),
            None => (line, false),
        };
        (!text.trim_ascii().is_empty()).then_some((number + 1, text, complete))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const INVOKE: &str =
        r#"{"index":0,"time":5,"process":0,"type":"invoke","f":"read","value":null}"#;
    const OK: &str = r#"{"index":1,"time":9,"process":0,"type":"ok","f":"read","value":3}"#;

    fn read(text: &str) -> Result<History, Error> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), text).unwrap();
        History::read(file.path())
    }

    fn check(text: &str, expected: &str) {
        let error = read(text).expect_err(text).to_string();
        assert!(error.contains(expected), "{error}");
    }

    #[test]
    fn torn_last_line_is_ignored_and_any_other_is_an_error() {
        let torn = format!("{INVOKE}\n{}", &OK[..30]);
        assert_eq!(read(&torn).unwrap().operations().len(), 1);
        check(&format!("{INVOKE}\n{}\n", &OK[..30]), "line 2: not a history event");
        check(&format!("{}\n{OK}\n", &INVOKE[..30]), "line 1: not a history event");
        // Complete although its newline is missing: it happened.
        let whole = read(&format!("{INVOKE}\n{OK}")).unwrap();
        assert_eq!(whole.view(0).completed_time(), Some(9));
    }

    #[test]
    fn errors_name_field_column_and_line() {
        check(
            &format!("{}\n", INVOKE.replace("\"invoke\"", "\"begin\"")),
            "unknown variant `begin`",
        );
        check(&format!("{}\n", INVOKE.replace("\"process\":0", "\"process\":\"me\"")), "nemesis");
        check(&format!("\n{INVOKE}\n\n{INVOKE}\n"), "line 4: index 0 follows index 0");
        let again = INVOKE.replace("\"index\":0", "\"index\":1");
        check(&format!("\n{INVOKE}\n\n{again}\n"), "line 4: process 0 begins an operation");
        check(&format!("{OK}\n"), "line 1: process 0 completes an operation that it never began");
    }

    #[test]
    fn missing_file_is_named() {
        let error = History::read(Path::new("no/such.jsonl")).unwrap_err().to_string();
        assert!(error.starts_with("cannot read no/such.jsonl"), "{error}");
    }

    #[test]
    fn chunked_file_gives_the_same_history_as_single_events() {
        let mut text = String::new();
        let mut events = Vec::new();
        let padding = "x".repeat(3_000);
        for number in 0..6_000_u64 {
            let process = number / 2 % 7;
            let begins = number % 2 == 0;
            let event = serde_json::json!({
                "index": number, "time": number * 10, "process": process,
                "type": if begins { "invoke" } else { "ok" }, "f": "write",
                "key": format!("k{}", number / 2 % 5), "value": [format!("{padding}{}", number / 2), -3],
            });
            text += &format!("{event}\n");
            if number % 100 == 0 {
                text += "  \n";
            }
            events.push(serde_json::from_value(event).unwrap());
        }
        assert!(text.len() > 3 * formats::chunk::CHUNK_BYTES as usize);
        let whole = read(&text).unwrap();
        let single = History::pair(events).unwrap();
        assert_eq!(whole.operations().len(), 3_000);
        for (a, b) in whole.views().zip(single.views()) {
            assert_eq!((a.key(), a.value(), a.f()), (b.key(), b.value(), b.f()));
            assert_eq!(
                (a.invoked_time(), a.completed_time()),
                (b.invoked_time(), b.completed_time())
            );
        }
        assert_eq!(whole.line(5_999), 6_060);
        // An index that goes back just where a chunk begins.
        let boundary = formats::chunk::CHUNK_BYTES as usize;
        let start = boundary + text[boundary - 1..].find('\n').unwrap();
        let (before, after) = text.split_at(start);
        let (_, number) = after.split_once("\"index\":").unwrap();
        let number: u64 = number.split_once(',').unwrap().0.parse().unwrap();
        let index = |number: u64| format!("\"index\":{number},");
        let back = after.replacen(&index(number), &index(number - 1), 1);
        let expected = format!("index {0} follows index {0}", number - 1);
        check(&format!("{before}{back}"), &expected);
    }
}
