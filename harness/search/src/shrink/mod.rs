//! Makes a failing run small: the fewest faults, the shortest duration, and the fewest clients,
//! keys and nodes that still show the same violation.
//!
//! A [`Case`] is a workload that can be taken apart. The `descent` chooses which `simpler` ones to
//! run, many at once, and combines the changes that keep the violation (`merge`). A [`Shrinker`]
//! executes these runs for a [`Failure`].

mod case;
mod change;
mod comparison;
mod descent;
mod failure;
mod faults;
mod journal;
mod merge;
mod rate;
mod recorded;
mod reproduction;
mod runs;
mod shortcuts;
mod shrinker;
mod simpler;

pub use case::Case;
pub(crate) use case::text as workload_text;
pub use failure::{Failure, wanted, words};
pub(crate) use faults::{FAULT_KEYS, fewer_faults, list, with_waits};
pub use journal::Journal;
pub use rate::Rate;
pub use recorded::as_rules;
pub(crate) use reproduction::{FORMER_STALE_READ, STALE_READ};
pub use reproduction::{Reproduction, is_same, unchecked_outage};
pub use runs::Found;
pub use shortcuts::Timeline;
pub use shrinker::Shrinker;
