//! Makes a failing run small: the fewest faults, the shortest duration, and the fewest clients,
//! keys and nodes that still show the same violation.
//!
//! A [`Case`] is a workload that can be taken apart. `search` tries what may be left out of it,
//! and leaves out what the violation does not need. A [`Shrinker`] executes the runs that
//! decide this for a [`Failure`].

mod case;
mod change;
mod comparison;
mod failure;
mod faults;
mod journal;
mod recorded;
mod search;
mod shrinker;
mod simpler;

pub use case::Case;
pub(crate) use case::text as workload_text;
pub use failure::{Failure, wanted, words};
pub(crate) use faults::{FAULT_KEYS, fewer_faults, list, with_waits};
pub use journal::Journal;
pub use recorded::as_rules;
pub use search::Rate;
pub(crate) use search::reduce;
pub use shrinker::{Found, Shrinker};
