//! Whether a system serves as it did before a fault. The clients, the checker and the search all
//! ask this module.
//!
//! For example, 40 of 40 writes of `k0` succeed until a node is killed. After its restart none of
//! 112 does. That is a *shortfall*, although all other keys work, and the incident goes on.
//!
//! 1. `situation` says when it is *calm*: no temporary fault is active, and the nodes are back.
//! 2. `tally` counts the operations of calm times, in windows of half a second.
//! 3. `margins` says when some windows are worse than those of the *baseline*.
//! 4. `comparison` turns worse windows into shortfalls, if chance cannot explain them.
//! 5. `calm` concludes from the shortfalls whether the system is back, and `miss` whether in time.
//! 6. `tracker` drives these, and moves the baseline on while the system is well.
//!
//! The harness feeds a [`Tracker`] while it records. The checker feeds one from the history, with
//! [`calms`]. A second tracker has the whole run as its [`Scope`].

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod calm;
mod clients;
mod comparison;
mod line;
mod margins;
mod miss;
mod replay;
mod shortfall;
mod situation;
mod tally;
#[cfg(test)]
mod tests;
mod tracker;

pub use self::calm::{Calm, Level};
pub use self::clients::{Ending, Request};
pub use self::line::Throughput;
pub use self::margins::Measure;
pub use self::miss::Miss;
pub use self::replay::{calms, calms_in};
pub use self::shortfall::Shortfall;
pub use self::tracker::{Scope, Tracker};

/// Times in this module are nanoseconds since the run began.
const SECOND: u64 = 1_000_000_000;
/// The length of a window.
const WINDOW: u64 = SECOND / 2;
/// Fewer successes show nothing, neither before a fault nor after it.
const SUCCESSES_MIN: u64 = 10;
/// The time over which a rate is measured. A system may respond in bursts.
pub const RATE_PERIOD: u64 = 2 * SECOND;
/// How far the comparison looks back: for the baseline, and for relapses.
pub const MEMORY: u64 = 10 * SECOND;
/// How long after the limit the clients may go on. A system that is back at the last moment needs
/// this time to show it.
pub const EXTRA_WAIT: u64 = MEMORY / 2;
/// How long a system may take to recover, unless the workload sets `recovers_within`.
pub const DEFAULT_LIMIT: u64 = 10 * SECOND;
