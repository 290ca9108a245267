//! Random combinations of faults, for the bugs that the catalog has no scenario for.

mod combination;
mod pool;

pub(super) use self::combination::combination;
pub(super) use self::pool::{Learned, Pool, can_skew_clocks};
