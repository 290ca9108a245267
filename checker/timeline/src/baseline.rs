//! The rate at which a system served before its first fault. It has recovered when it is back at a
//! share of that rate.
//!
//! For example, 100 operations succeed per second before the first fault. With the default share of
//! a half, the system is back once 100 succeed within two seconds. The same must hold for the
//! writes alone, because reads can make up half of the rate while nearly every write fails.

use std::time::Duration;

use checker_base::history::{Access, History};
use serde::{Deserialize, Serialize};

use super::suite::read;

/// A shorter time, or fewer successes, may show only the burst with which clients begin.
const LENGTH_MIN: Duration = Duration::from_millis(500);
const SUCCESSES_MIN: u64 = 10;
/// Below this many successes per second, the count in a window is mostly chance.
const RATE_MIN: f64 = 5.0;

/// The operations that a rate counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Counted {
    /// All of them.
    #[default]
    Operations,
    /// Those that may change something.
    Writes,
}

impl Counted {
    /// The rates that must be back.
    pub const ALL: [Self; 2] = [Self::Operations, Self::Writes];

    /// Whether it counts a kind of operation.
    pub fn includes(self, access: Access) -> bool {
        self == Self::Operations || access.may_write()
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Operations => "operations",
            Self::Writes => "writes",
        }
    }
}

/// The successes per second before the first fault.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Baseline(f64);

impl Baseline {
    /// The time over which a later rate is measured. At its full rate, a system has the successes
    /// for the default share after half of it.
    pub const WINDOW: Duration = Duration::from_secs(2);

    /// Returns the baseline of so many successes, unless they are too few to compare with.
    pub fn new(successes: u64, length: Duration) -> Option<Self> {
        let rate = successes as f64 / length.as_secs_f64();
        let is_comparable = length >= LENGTH_MIN && successes >= SUCCESSES_MIN && rate >= RATE_MIN;
        is_comparable.then_some(Self(rate))
    }

    /// Whether so many successes within a time reach a share of it.
    pub fn is_reached(self, share: f64, successes: usize, length: Duration) -> bool {
        successes as f64 >= (share * self.0 * length.as_secs_f64()).floor().max(1.0)
    }

    /// Returns the successes per second.
    pub fn rate(self) -> f64 {
        self.0
    }
}

/// How a run compared the healed system with its baseline: the value of a `throughput` line.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "result", rename_all = "kebab-case")]
pub enum Throughput {
    /// Too few operations succeeded before the first fault.
    NoBaseline,
    /// A fault was still active, a node was down, or some clients had stopped.
    NotComparable,
    /// The system was back.
    Reached {
        /// The rate before the first fault.
        baseline: Baseline,
    },
    /// It stayed below for as long as the clients went on.
    Below {
        /// The rate that did.
        #[serde(default)]
        of: Counted,
        /// The rate before the first fault.
        baseline: Baseline,
        /// The successes during the wait.
        successes: u64,
        /// The length of the wait, which ends with the line.
        waited_ns: u64,
    },
}

impl Throughput {
    /// The name of its line.
    pub const F: &str = "throughput";

    /// Reads that of a run, with its time. A run without faults, or without service, has none.
    pub fn of(history: &History) -> Option<(u64, Self)> {
        read(history, Self::F).ok()?.pop()
    }
}
