//! What the user says about a file: limits, names of fields, or a map.

pub(crate) mod field_map;
pub(crate) mod read_options;
pub mod rules;
