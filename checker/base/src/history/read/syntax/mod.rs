//! Parses EDN values and JSON lines.

pub(crate) mod edn;
pub(crate) mod line;
pub(crate) mod text;
