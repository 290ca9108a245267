//! The time and the memory that all searches of one check share.

use std::cell::Cell;
use std::time::Instant;

use checker_algorithms::linearizability::Limits;
use checker_base::text::seconds;

/// The limits of a check that has begun.
pub(crate) struct Budget {
    start: Instant,
    limits: Limits,
    lacked_memory: Cell<bool>,
}

impl Budget {
    pub(crate) fn start(limits: &Limits) -> Self {
        Self { start: Instant::now(), limits: *limits, lacked_memory: Cell::new(false) }
    }

    /// Returns the limits for a search that begins now.
    pub(crate) fn left(&self) -> Limits {
        self.limits.with_time(self.limits.time.saturating_sub(self.start.elapsed()))
    }

    /// Names the limit at which the last search gave up, at this time of the history. `remedy` is
    /// that for too much work.
    pub(crate) fn describe_limit(&self, time: u64, remedy: &str) -> String {
        let (limit, remedy) = if self.is_late() {
            ("the time limit", "raise --time-limit")
        } else if self.lacked_memory.get() {
            ("the memory limit", "raise --memory-limit")
        } else {
            ("its limit", remedy)
        };
        format!("{limit} at {}: {remedy}", seconds(time))
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.start.checked_add(self.limits.time)
    }

    pub(super) fn is_late(&self) -> bool {
        self.left().time.is_zero()
    }

    /// Whether a search that uses this much memory may go on.
    pub(super) fn allows(&self, bytes: usize) -> bool {
        if bytes as u64 > self.limits.memory_bytes {
            self.lacked_memory.set(true);
            return false;
        }
        !self.is_late()
    }

    /// Begins the searches of another object.
    pub(super) fn free_memory(&self) {
        self.lacked_memory.set(false);
    }
}
