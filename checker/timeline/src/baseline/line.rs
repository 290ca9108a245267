//! The `throughput` line, in which the harness says how its last wait for the baseline has ended.

use checker_base::history::History;
use serde::{Deserialize, Serialize};

use crate::suite::read;

/// The value of the line. It is about the rate of all operations, in successes per second. The
/// baseline is that of the last incident, or that of the whole run: with `recovers_to`, or if the
/// rate stayed below it.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "result", rename_all = "kebab-case")]
pub enum Throughput {
    /// Too few operations succeeded before the last incident.
    NoBaseline,
    /// A node was down, a permanent fault had begun, or the clients did too little.
    NotComparable,
    /// The rate was back.
    Reached {
        baseline: f64,
        /// Whether the clients stopped during another shortfall, such as one of a single key.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        shortfall: bool,
    },
    /// It stayed below for as long as the clients went on.
    Below {
        baseline: f64,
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

    /// Combines the result of the whole run with that of its last incident.
    pub fn with_shortfall_of(self, incident: Self) -> Self {
        match (self, incident) {
            (Self::Reached { baseline, .. }, Self::Below { .. })
            | (Self::Reached { baseline, .. }, Self::Reached { shortfall: true, .. }) => {
                Self::Reached { baseline, shortfall: true }
            }
            _ => self,
        }
    }
}
