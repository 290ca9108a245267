//! What a reader assumed about a file.

use std::collections::BTreeMap;

use super::error_kind::error_kind;

/// The assumptions on which a verdict must not depend.
#[derive(Clone, Debug, Default)]
pub struct Origin {
    /// Whether the meaning of fields was inferred from their names.
    pub is_inferred: bool,
    /// Whether a map gave the meaning.
    pub is_mapped: bool,
    /// Whether the map has no rule for success.
    pub succeeds_by_default: bool,
    /// The hidden fields in which the reader keeps its notes. They are not written.
    pub(crate) notes: &'static [&'static str],
    /// The fields that the map declares irrelevant.
    pub(crate) ignored: Vec<String>,
    /// Whether the map has a `result` for deletes alone, so that no other field can be it.
    pub maps_result_of_deletes: bool,
    /// The unit of times that have none, in nanoseconds.
    pub assumed_unit: Option<u64>,
    /// Whether an operation starts and ends at 0, and nothing else says that it returned.
    pub has_zero_end: bool,
    /// Whether a successful read lacks the field for its result, which earlier operations have.
    pub omits_results: bool,
    /// Whether the field with the outcomes is named `ok`.
    pub has_ok_field: bool,
    pub warnings: Vec<String>,
    /// The kinds of the errors that were read as *info* by default, and whether each may even be a
    /// success.
    statuses: BTreeMap<String, bool>,
}

impl Origin {
    /// Notes that operations with this error were read as *info* by default.
    pub(crate) fn note_status(&mut self, error: &str, may_be_success: bool) {
        *self.statuses.entry(error_kind(error)).or_default() |= may_be_success;
    }

    /// Returns whether an error may be a success; nothing if it was not noted.
    pub fn status(&self, error: &str) -> Option<bool> {
        self.statuses.get(&error_kind(error)).copied()
    }
}
