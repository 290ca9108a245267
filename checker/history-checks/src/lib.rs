//! Checks of the operations of clients. A [`Model`](checker_base::models::Model) selects each.

// The crate is internal, so it is documented with its private items.
#![allow(rustdoc::private_intra_doc_links)]

pub mod bank;
pub mod bounded_staleness;
pub mod counter_bounds;
pub mod delivery;
pub mod echo;
pub mod eventual_counter;
pub mod lease;
pub mod long_fork;
pub mod monotonic_ids;
pub mod monotonic_reads;
pub mod session_guarantees;
pub mod set_full;
pub mod stream;
pub mod total_queue;
pub mod unique_ids;

mod backtracking;
mod elements;
mod growing;
pub mod syntax;
mod versions;
