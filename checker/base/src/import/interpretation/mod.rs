//! Decides what the field names, statuses, times and outputs of a foreign file mean.

pub(super) mod column;
pub(super) mod fields;
pub(super) mod moment;
pub mod outputs;
pub(super) mod parts;
pub mod status;
pub(super) mod times;
pub mod wrapper;
