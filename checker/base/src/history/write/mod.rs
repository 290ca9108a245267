//! Writes histories in our own form and in those of other checkers.

mod compress;
mod edn;
mod events;
mod logs;

use std::fmt;
use std::io::{self, Write};
use std::str::FromStr;

use serde::Serialize;
use serde_json::{Map, Value};

pub use self::compress::{Compression, Compressor};
use self::events::{Written, events, has_continued};
use super::{Event, History, sessions};

/// The forms in which a history can be written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Format {
    /// JSON lines of our own. Nothing is lost.
    Json,
    /// Jepsen's EDN, one map a line. Nothing is lost.
    Edn,
    /// The text that Jepsen logs, for one object. Times and nodes are not part of it.
    JepsenLog,
    /// Porcupine's log of a key-value store: `get`, `put` and `append` of texts that all succeeded.
    /// Times, nodes and faults are not part of it, and a key that was missing reads as the empty
    /// text, which is Porcupine's initial value.
    Porcupine,
}

/// All forms with their names.
const FORMATS: [(Format, &str); 4] = [
    (Format::Json, "json"),
    (Format::Edn, "edn"),
    (Format::JepsenLog, "jepsen-log"),
    (Format::Porcupine, "porcupine"),
];

impl Format {
    /// Returns its name on the command line.
    pub fn name(self) -> &'static str {
        FORMATS.iter().find(|(format, _)| *format == self).map_or("", |(_, name)| name)
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Format {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let format = FORMATS.iter().find(|(_, known)| *known == name);
        format.map(|(format, _)| *format).ok_or_else(|| {
            let known: Vec<_> = FORMATS.iter().map(|(_, name)| *name).collect();
            format!("unknown format `{name}`; expected one of {}", known.join(", "))
        })
    }
}

/// The reason why a history was not written.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// The output failed.
    #[error("cannot write")]
    Io(#[from] io::Error),
    /// The form cannot represent an event.
    #[error("line {line}: the format `{format}` cannot represent {reason}")]
    Unsupported {
        /// The line of the history that was read, from 1.
        line: usize,
        /// The part that the form cannot represent.
        reason: String,
        /// The form.
        format: Format,
    },
}

impl History {
    /// Whether a form cannot express that operations were done by one process, because one begins
    /// at the very time at which another ends. Each then has a process of its own.
    pub fn loses_sessions(&self, format: Format) -> bool {
        matches!(format, Format::JepsenLog | Format::Porcupine) && has_continued(self)
    }

    /// Writes all events in order, with the values of invocations and completions. Reading them
    /// again gives the same operations.
    pub fn write(&self, format: Format, out: &mut dyn Write) -> Result<(), WriteError> {
        let form = edn::Form::of(self);
        for (position, Written { event, continues, mut fields }) in events(self) {
            fields.extend(continues.map(|process| (sessions::FIELD.into(), process.into())));
            let written = match format {
                Format::Json => json(&event, fields, out).map_err(edn::EventError::Io),
                Format::Edn => edn::event(&event, &fields, form, out),
                Format::JepsenLog => logs::jepsen(&event, out),
                Format::Porcupine => logs::porcupine(&event, out),
            };
            written.map_err(|error| match error {
                edn::EventError::Io(error) => WriteError::Io(error),
                edn::EventError::Unsupported(reason) => {
                    WriteError::Unsupported { line: self.line(position), reason, format }
                }
            })?;
        }
        Ok(())
    }
}

fn json(event: &Event, fields: Map<String, Value>, out: &mut dyn Write) -> io::Result<()> {
    #[derive(Serialize)]
    struct Line<'a> {
        #[serde(flatten)]
        event: &'a Event,
        #[serde(flatten)]
        fields: Map<String, Value>,
    }
    if fields.is_empty() {
        serde_json::to_writer(&mut *out, event)?
    } else {
        serde_json::to_writer(&mut *out, &Line { event, fields })?
    }
    out.write_all(b"\n")
}
