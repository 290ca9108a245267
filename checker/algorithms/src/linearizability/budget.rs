//! Limits the time, memory and steps of a search. The clock can only turn a verdict into
//! *unknown*, or leave a proof longer than it need be.

use std::time::{Duration, Instant};

/// The limits of a check.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Limits {
    /// The time limit, from the beginning of the check.
    pub time: Duration,
    /// The memory limit of all searches together.
    pub memory_bytes: u64,
}

impl Limits {
    /// Returns these limits with another time.
    pub fn with_time(self, time: Duration) -> Self {
        Self { time, ..self }
    }

    /// Returns these limits with another amount of memory.
    pub fn with_memory_bytes(self, memory_bytes: u64) -> Self {
        Self { memory_bytes, ..self }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self { time: Duration::from_secs(60), memory_bytes: 4 << 30 }
    }
}

/// The limits of a check that has begun.
#[derive(Clone, Copy, Debug)]
pub(super) struct Budget {
    /// The end of the time limit, unless only steps and memory count.
    pub(super) deadline: Option<Instant>,
    limits: Limits,
    /// The memory limit of one search. Searches that may run in parallel share the memory.
    memory_bytes_each: u64,
    /// The most steps of one search. Most searches have no such limit.
    steps: u64,
}

/// The limit that a search reached before it had a verdict.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Exhausted {
    /// The time limit.
    #[error("the time limit of {} s was reached; linearizable up to event {decided}", limit.as_secs_f64())]
    Time {
        /// The limit.
        limit: Duration,
        /// The events before this one are linearizable.
        decided: usize,
    },
    /// The memory limit.
    #[error("the memory limit of {} MiB was reached; linearizable up to event {decided}", limit >> 20)]
    Memory {
        /// The limit, in bytes.
        limit: u64,
        /// The events before this one are linearizable.
        decided: usize,
    },
    /// The limit of steps of a search that is not worth more.
    #[error("the search was abandoned")]
    Steps,
    /// The limit of operations that are open at once on one key.
    #[error("more than {limit} operations were open at once; linearizable up to event {decided}")]
    Concurrency {
        /// The limit.
        limit: u32,
        /// The events before this one are linearizable.
        decided: usize,
    },
}

impl Budget {
    /// Starts the clock.
    pub(super) fn new(limits: &Limits) -> Self {
        let searches = rayon::current_num_threads().max(1) as u64;
        Self {
            deadline: Instant::now().checked_add(limits.time),
            limits: *limits,
            memory_bytes_each: limits.memory_bytes / searches,
            steps: u64::MAX,
        }
    }

    /// Returns the same budget with a limit of steps, unless it has a lower one.
    pub(super) fn with_steps(&self, steps: u64) -> Self {
        Self { steps: steps.min(self.steps), ..*self }
    }

    /// Returns the budget of a search on which the name of a violation depends. Only steps limit
    /// it, because a fingerprint must be the same on a slow host.
    pub(super) fn for_naming(&self, steps: u64) -> Self {
        Self { deadline: None, ..self.with_steps(steps) }
    }

    /// Whether the time limit was reached.
    pub(super) fn is_late(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    /// Fails if a search that has taken `steps` and holds `bytes` reached a limit. Everything
    /// before the event `decided` is linearizable.
    pub(super) fn check(&self, steps: u64, bytes: u64, decided: usize) -> Result<(), Exhausted> {
        if steps > self.steps {
            return Err(Exhausted::Steps);
        }
        if bytes > self.memory_bytes_each {
            return Err(Exhausted::Memory { limit: self.limits.memory_bytes, decided });
        }
        if self.is_late() {
            return Err(Exhausted::Time { limit: self.limits.time, decided });
        }
        Ok(())
    }
}
