//! Reads a file of any form as a history. The meaning of a foreign file is inferred, or given by a
//! map. The native form and Jepsen's are passed on to the readers of [`crate::history`].
//!
//! The modules are layers. Each uses only those below it, and none uses an item of this file
//! (`harness/tests/structure/layers.rs`).
//!
//! * [`mapping`] reads a file by the user's rules (`--map`), and drafts such rules.
//! * [`formats`] opens a file, detects its form, and reads tables and JSON of any shape.
//! * [`records`] converts the objects of JSON and the rows of a table into events.
//! * [`interpretation`] decides what field names, statuses, times and outputs mean.

mod formats;
mod interpretation;
pub mod mapping;
mod records;

use std::path::Path;

use self::formats::form::Form;
use self::formats::{csv, objects, open};
pub use self::interpretation::column::is_read;
pub use self::interpretation::parts::{Part, Parts};
pub use self::interpretation::{outputs, status, wrapper};
use crate::encoding::Stream;
use crate::history::read::events::collector::Collector;
use crate::history::read::formats::chunk::{Input, Source};
use crate::history::read::formats::{edn_events, json_lines, log};
use crate::history::read::syntax::text::Text;
use crate::history::{Error, History, ReadOptions, Tuples};
use crate::nemesis;

impl History {
    /// Reads a history and pairs its events. Detects the form from the content: JSON, EDN, Jepsen's
    /// logs or CSV (`README.md` beside this file). Each may be compressed with gzip or zstd.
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
        Self::read_as(path, &ReadOptions { tuples, ..ReadOptions::default() })
    }

    /// Like [`History::read`], with all options.
    pub fn read_as(path: &Path, options: &ReadOptions) -> Result<Self, Error> {
        if let Some(mapping) = options.fields.mapping() {
            return mapping.read(path, options);
        }
        let opened = open::file(path, &options.limits, &options.fields);
        let (form, input) = opened.map_err(|source| Error::Io { path: path.into(), source })?;
        read_form(form, input, options, path).map(upgraded)
    }

    /// Like [`History::read_with`], from bytes in memory. Error messages show the name.
    pub fn from_bytes(bytes: &[u8], tuples: Tuples, name: &Path) -> Result<Self, Error> {
        let (form, input) =
            open::bytes(bytes).map_err(|source| Error::Io { path: name.into(), source })?;
        read_form(form, input, &ReadOptions { tuples, ..ReadOptions::default() }, name)
            .map(upgraded)
    }
}

fn upgraded(mut history: History) -> History {
    history.nemesis.iter_mut().for_each(nemesis::upgrade);
    history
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
        (Some(Form::JsonLines), input) => {
            json_lines::read(Source::new(input, line_bytes_max), path)
        }
        (Some(form), Input::Stream(stream)) => collect(form, stream, options, path),
        (_, input) => {
            let read = json_lines::read(Source::new(input, line_bytes_max), path);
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
        return with_outputs_read(events, path);
    }
    let mut text = Text::new(stream, path, options.limits.line_bytes);
    match form {
        Form::Edn => edn_events::read(&mut text, &mut events),
        Form::JepsenLog => log::read(&mut text, &mut events),
        Form::JepsenText => log::read_history(&mut text, &mut events),
        Form::Objects | Form::JsonLines | Form::Table(_) => objects::read(&mut text, &mut events),
    }?;
    with_outputs_read(events, path)
}

/// Builds the history, and reads the outputs of its rows by the names of their operations.
fn with_outputs_read(events: Collector<'_>, path: &Path) -> Result<History, Error> {
    let (mut history, rows) = events.finish()?;
    if let Some(rows) = rows {
        let read = history.read_outputs_by_name(rows);
        read.map_err(|malformed| Error::Malformed { path: path.into(), malformed })?;
    }
    Ok(history)
}
