//! Checks of the operations of clients. A [`Model`](crate::Model) selects each.

pub(crate) mod bank;
pub(crate) mod bounded_staleness;
pub(crate) mod counter_bounds;
pub(crate) mod delivery;
pub(crate) mod echo;
pub(crate) mod eventual_counter;
pub(crate) mod latency;
pub(crate) mod lease;
pub(crate) mod long_fork;
pub(crate) mod monotonic_ids;
pub(crate) mod monotonic_reads;
pub(crate) mod session_guarantees;
pub(crate) mod set_full;
pub(crate) mod stream;
pub(crate) mod total_queue;
pub(crate) mod unique_ids;

mod backtracking;
mod elements;
mod growing;
pub(super) mod syntax;
mod versions;
