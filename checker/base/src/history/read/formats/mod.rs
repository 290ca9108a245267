//! Decompresses a file, and has a reader for the native form and for each of Jepsen's.

pub(crate) mod chunk;
pub(crate) mod decompress;
pub(crate) mod edn_events;
mod foreign;
pub(crate) mod json_lines;
pub(crate) mod log;
