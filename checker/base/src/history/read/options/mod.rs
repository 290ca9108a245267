//! What the user says about a file: limits, names of fields, or a map.

pub(super) mod field_map;
pub(super) mod read_options;
pub(super) mod rules;
