//! Random combinations of faults, for the bugs that the catalog has no scenario for.

mod combination;
mod pool;

pub(crate) use self::combination::combination;
pub(crate) use self::pool::{Pool, can_skew_clocks};
