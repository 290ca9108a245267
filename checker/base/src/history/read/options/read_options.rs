//! The options of reading a history.

use super::field_map::FieldMap;
use crate::input::InputLimits;

/// How to read a history file.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ReadOptions {
    /// What `[key value]` means.
    pub tuples: Tuples,
    /// The limits of the size of the file.
    pub limits: InputLimits,
    /// The names that the file has for fields.
    pub fields: FieldMap,
}

impl From<InputLimits> for ReadOptions {
    fn from(limits: InputLimits) -> Self {
        Self { limits, ..Self::default() }
    }
}

/// The meaning of a list of two in Jepsen's histories. Tests with independent keys write
/// `[key value]`, which looks like any other list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tuples {
    /// Lists with the tag `#jepsen.independent/tuple` are keys with values. If no list has the tag,
    /// all are keys with values if two things hold: some `read` is invoked with `[key nil]`, and
    /// every value of a client is a list of two that begins with a text or a number.
    #[default]
    Detect,
    /// They are keys with values.
    Keys,
    /// They are values.
    Values,
}
