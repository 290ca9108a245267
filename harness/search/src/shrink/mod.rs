//! Makes a failing run small: the fewest faults, the shortest duration, and the fewest clients,
//! keys and nodes that still show the same violation.
//!
//! A [`Case`] is a workload that can be taken apart. A [`Shrinker`] begins with those of a
//! [`Failure`]:
//!
//! 1. The `descent` chooses which `shortcuts` and `simpler` cases to run, many at once, and
//!    `descending` runs them.
//! 2. A `comparison` of rates decides which changes keep the violation, and `merge` combines them.
//! 3. `measuring` repeats the smallest case. If the violation has become rare, the shrinker goes
//!    back to a larger one.
//!
//! For a violation during a storm, the last few faults before it are tried first, each at its time.
//! If the bug needs more luck than these have, the result is a shorter storm with fewer rules. If
//! the simulation shows the violation too, shrinking works there, and real processes confirm it.

mod case;
mod change;
mod comparison;
mod descending;
mod descent;
mod failure;
mod faults;
mod journal;
mod measuring;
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
pub(crate) use faults::{FAULT_KEYS, fewer_faults, is_storm, list, turns, with_waits};
pub use journal::Journal;
pub use measuring::Found;
pub use rate::Rate;
pub use recorded::as_rules;
pub use reproduction::{Reproduction, is_same, unchecked_outage};
pub use shortcuts::Timeline;
pub use shrinker::Shrinker;
