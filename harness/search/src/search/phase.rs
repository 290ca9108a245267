//! The phases of a search, which decide what kinds of runs may start.

use super::state::State;

/// After so many clusters in a row have failed, the search gives up.
pub(super) const FAILURES_MAX: u32 = 10;

/// How far a search has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    /// A run without faults must show how fast the system starts and serves. Nothing else can run
    /// yet, because every other workload takes its durations and its load from that.
    Baseline,
    /// Runs that learn, explore and confirm take turns.
    Searching,
    /// Clusters keep failing, so no more are started. One that is still running and does not fail
    /// lets the search go on.
    GivenUp,
}

impl Phase {
    pub(super) fn of(state: &State, failures_in_a_row: u32) -> Self {
        if !state.has_baseline() {
            Self::Baseline
        } else if failures_in_a_row >= FAILURES_MAX {
            Self::GivenUp
        } else {
            Self::Searching
        }
    }
}
