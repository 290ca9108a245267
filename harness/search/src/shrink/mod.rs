//! Makes a failing run small: the fewest faults, the shortest duration, and the fewest clients,
//! keys and nodes that still show the same violation.
//!
//! A [`Case`] is a workload that can be taken apart. [`search`] tries what may be left out of it,
//! and leaves out what the violation does not need. [`Runs`] performs the runs that tell.

mod case;
mod change;
mod comparison;
mod journal;
mod recorded;
mod runs;
mod search;
mod simpler;

pub use case::Case;
pub use journal::Journal;
pub use recorded::as_rules;
pub use runs::{Found, Runs};
pub use search::Rate;
