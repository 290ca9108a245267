//! Reads the forms whose fields have fixed meanings: native JSON lines, and Jepsen's EDN and logs.
//! [`crate::import`] detects the form of a file, and builds its other readers from these parts.
//!
//! The modules are layers. Each uses only those below it, and none uses an item of this file
//! (`harness/tests/structure/layers.rs`).
//!
//! * [`formats`] decompresses a file, and has a reader for each form.
//! * [`events`] orders the events, and pairs them into a history.
//! * [`syntax`] parses EDN values and JSON lines.
//! * [`options`] holds what the user says about a file.
//! * [`error`] says why a file cannot be read.

pub(crate) mod error;
pub(crate) mod events;
pub(crate) mod formats;
pub(crate) mod options;
pub(crate) mod syntax;

pub use self::error::{Error, reason};
pub use self::formats::decompress::read as read_decompressed;
pub use self::options::field_map::FieldMap;
pub use self::options::read_options::{ReadOptions, Tuples};
pub use self::options::rules as mapping;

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
