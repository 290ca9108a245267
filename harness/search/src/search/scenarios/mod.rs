//! What a search can do to a cluster: the `catalog` with its `crash_points`, and `random`
//! combinations.

pub(super) mod catalog;
pub(super) mod crash_points;
pub(super) mod random;
pub(super) mod scenario;
