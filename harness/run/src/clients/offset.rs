//! The offsets of entries in streams.

use serde_json::{Value, json};

/// A number, or an ID of Redis Streams such as `1526919030474-55`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Offset {
    Number(i64),
    Id(u64, u64),
}

impl Offset {
    pub(super) fn parse(value: &Value) -> Option<Self> {
        let Some(id) = value.as_str() else { return value.as_i64().map(Self::Number) };
        let (milliseconds, number) = id.split_once('-')?;
        Some(Self::Id(milliseconds.parse().ok()?, number.parse().ok()?))
    }

    /// Returns the next offset, as a poll names it.
    pub(super) fn next(self) -> Option<Value> {
        Some(match self {
            Self::Number(number) => json!(number.checked_add(1)?),
            Self::Id(milliseconds, number) => {
                json!(format!("{milliseconds}-{}", number.checked_add(1)?))
            }
        })
    }
}

/// Returns the offset of the last of the entries that a poll returned.
pub(super) fn last_offset(entries: &Value) -> Option<Offset> {
    Offset::parse(&entries.as_array()?.last()?[0])
}
