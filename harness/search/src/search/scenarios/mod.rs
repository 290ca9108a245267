//! What a search can do to a cluster: the `catalog`, its `crash_points`, and the `storm` of a gate.

pub(super) mod catalog;
pub(super) mod crash_points;
pub(super) mod scenario;
pub(super) mod storm;
