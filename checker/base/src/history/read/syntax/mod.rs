//! Decodes text, and parses EDN values and JSON lines.

pub(crate) mod edn;
pub(crate) mod encoding;
pub(crate) mod line;
pub(crate) mod text;
