//! Decodes text, and parses EDN values and JSON lines.

pub(super) mod edn;
pub(super) mod encoding;
pub(super) mod line;
pub(super) mod text;
