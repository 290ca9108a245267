//! The position of a record.

use std::ops::Range;

use crate::history::read::syntax::text::Place;

/// Where a record is in the text, and in the file.
#[derive(Clone, Debug)]
pub(super) struct Span {
    pub(super) range: Range<usize>,
    pub(super) place: Place,
}

impl Span {
    pub(super) fn of<'a>(&self, text: &'a str) -> &'a str {
        &text[self.range.clone()]
    }

    /// Returns the span of a slice of the text that does not begin before this one.
    pub(super) fn moved_to(&self, text: &str, part: &str) -> Self {
        let start = part.as_ptr().addr() - text.as_ptr().addr();
        let line = u64::from(self.place.line) + newlines(&text.as_bytes()[self.range.start..start]);
        Self { range: start..start + part.len(), place: Place::row(line) }
    }
}

pub(super) fn newlines(text: &[u8]) -> u64 {
    memchr::memchr_iter(b'\n', text).count() as u64
}
