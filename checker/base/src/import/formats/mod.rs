//! Opens a file, detects its form, and has a reader for tables and for JSON of any shape.

pub(super) mod csv;
pub(super) mod form;
pub(super) mod objects;
pub(super) mod open;
mod quotes;
mod thousands;
