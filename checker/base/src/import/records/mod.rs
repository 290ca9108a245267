//! Converts the objects of JSON and the rows of a table into events.

pub(super) mod calls;
pub(super) mod entries;
mod operations;
pub(super) mod record;
