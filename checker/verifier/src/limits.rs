//! Limits the time and the memory of a verification. A limit can only make it unknown.

use std::time::{Duration, Instant};

use checker_base::history::History;

/// The limits of a verification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct VerifyLimits {
    /// The time limit of all proofs together.
    pub time: Duration,
    /// The memory limit of the search for an order of one core.
    pub memory_bytes: u64,
}

impl VerifyLimits {
    /// Returns the default limits: 10 s plus 1 ms for each operation, and 256 MiB.
    pub fn of(history: &History) -> Self {
        let time = Duration::from_millis(10_000 + history.operations().len() as u64);
        Self { time, memory_bytes: 256 << 20 }
    }
}

/// One of the [`VerifyLimits`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Limit {
    /// [`VerifyLimits::time`].
    Time,
    /// [`VerifyLimits::memory_bytes`].
    Memory,
}

/// Why the verifier gave up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct GaveUp {
    pub(super) reason: String,
    /// The limit that was reached, if the user can raise it.
    pub(super) limit: Option<Limit>,
}

impl GaveUp {
    /// Gives up for a reason that no option removes.
    pub(super) fn because(reason: String) -> Self {
        Self { reason, limit: None }
    }
}

/// The limits of a verification that has begun.
#[derive(Clone, Copy, Debug)]
pub(super) struct Budget {
    limits: VerifyLimits,
    /// None if time is not limited.
    deadline: Option<Instant>,
    /// The most steps of one search.
    steps: u64,
}

impl Budget {
    /// Starts the clock.
    pub(super) fn new(limits: VerifyLimits) -> Self {
        Self { limits, deadline: Instant::now().checked_add(limits.time), steps: u64::MAX }
    }

    /// Limits the steps of each search, and replaces the deadline.
    pub(super) fn with_steps(self, steps: u64, deadline: Option<Instant>) -> Self {
        Self { deadline, steps, ..self }
    }

    /// Returns a small part of the budget, for an attempt that may be useless.
    pub(super) fn for_attempt(self) -> Self {
        let VerifyLimits { time, memory_bytes } = self.limits;
        let part = Self::new(VerifyLimits { time: time / 2, memory_bytes: memory_bytes / 16 });
        Self { deadline: part.deadline.into_iter().chain(self.deadline).min(), ..part }
    }

    /// Fails if a search that has taken `steps` and holds `bytes` reached a limit.
    pub(super) fn check(&self, steps: u64, bytes: usize) -> Result<(), GaveUp> {
        if steps > self.steps {
            return Err(GaveUp::because("it would take too many steps".into()));
        }
        if bytes as u64 > self.limits.memory_bytes {
            let limit = self.limits.memory_bytes >> 20;
            let reason = format!("the memory limit of {limit} MiB was reached");
            return Err(GaveUp { reason, limit: Some(Limit::Memory) });
        }
        self.check_time()
    }

    /// Fails if the time is over.
    pub(super) fn check_time(&self) -> Result<(), GaveUp> {
        if self.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            let limit = self.limits.time.as_secs_f64();
            let reason = format!("the time limit of {limit:.1} s was reached");
            return Err(GaveUp { reason, limit: Some(Limit::Time) });
        }
        Ok(())
    }
}
