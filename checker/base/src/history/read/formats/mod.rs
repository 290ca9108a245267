//! Opens a file, detects its form, and has a reader for each form.

pub(super) mod chunk;
pub(super) mod csv;
pub(super) mod decompress;
pub(super) mod edn_events;
mod foreign;
pub(super) mod form;
pub(super) mod log;
pub(super) mod objects;
mod quotes;
mod thousands;
