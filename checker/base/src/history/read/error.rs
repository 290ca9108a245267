//! Errors of reading a history.

use std::path::PathBuf;

use crate::history::operation::Malformed;
use crate::input::DEPTH_MAX;

/// The reason why a file cannot be read as a history.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// It cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// Why not.
        source: std::io::Error,
    },
    /// A line is not an event.
    #[error("{}: line {line}: not a history event: {reason}", path.display())]
    Line {
        /// The file.
        path: PathBuf,
        /// The line, from 1.
        line: usize,
        /// The reason for the error.
        reason: String,
    },
    /// The events do not make a history.
    #[error("{}: line {}: {}", path.display(), malformed.line, malformed.reason)]
    Malformed {
        /// The file.
        path: PathBuf,
        /// The reason for the mismatch.
        malformed: Malformed,
    },
}

/// The readable forms, for messages.
const READABLE: &str = "supported formats are JSON (lines or an array), Jepsen's EDN, history.txt \
                        and logs, and CSV with the start and end of each operation: \
                        docs/histories.md";

impl Error {
    /// Adds what can be read to the error for a file that looks like none of it.
    pub(crate) fn with_readable_forms(self) -> Self {
        match self {
            Self::Line { path, line, reason } => {
                Self::Line { path, line, reason: format!("{reason}; {READABLE}") }
            }
            other => other,
        }
    }
}

/// Returns the message of serde_json without its line number, which is always 1 here.
pub fn reason(error: &serde_json::Error) -> String {
    let message = error.to_string();
    let too_deep = format!("values are nested more than {DEPTH_MAX} deep");
    let message = message.replace("recursion limit exceeded", &too_deep);
    match message.split_once(" at line ") {
        Some((message, _)) => format!("{message} (column {})", error.column()),
        None => message,
    }
}
