//! Limits the searches of a check. Steps divide the work among them, alike on every machine. The
//! clock only ends a check that reaches its time limit before its steps are spent.

use std::time::Instant;

use crate::linearizability::Limits;

/// How many steps a search may take for each second of the time limit.
const STEPS_PER_SECOND: f64 = 20_000_000.0;

/// The clock is read once in so many steps.
const STEPS_PER_CHECK: u64 = 1 << 14;

/// What a search may still use.
#[derive(Clone, Copy, Debug)]
pub(super) struct Budget {
    pub(super) steps: u64,
    pub(super) memory_bytes: u64,
    pub(super) deadline: Option<Instant>,
}

/// The search ended because its budget was exhausted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LimitReached;

impl Budget {
    /// Starts the clock.
    pub(super) fn new(limits: &Limits) -> Self {
        Self { deadline: Instant::now().checked_add(limits.time), ..Self::untimed(limits) }
    }

    /// Limits only steps and memory, so that the result is reproducible.
    pub(super) fn untimed(limits: &Limits) -> Self {
        let steps = (limits.time.as_secs_f64() * STEPS_PER_SECOND) as u64;
        Self { steps, memory_bytes: limits.memory_bytes, deadline: None }
    }

    #[cfg(test)]
    pub(super) fn of_steps(steps: u64) -> Self {
        Self { steps, memory_bytes: u64::MAX, deadline: None }
    }

    /// Returns the same budget with no more than these steps.
    pub(super) fn at_most(self, steps: u64) -> Self {
        Self { steps: steps.min(self.steps), ..self }
    }

    /// Returns the same budget with half of the time that is left, for a search that cannot refute.
    pub(super) fn for_shortcut(self) -> Self {
        let halfway = |end: Instant| end - end.saturating_duration_since(Instant::now()) / 2;
        Self { deadline: self.deadline.map(halfway), ..self }
    }

    /// Spends steps. After a failure none are left.
    #[inline]
    pub(super) fn spend(&mut self, steps: u64) -> Result<(), LimitReached> {
        let is_check_due = steps > self.steps % STEPS_PER_CHECK;
        if is_check_due && (steps > self.steps || self.is_late()) {
            self.steps = 0;
            return Err(LimitReached);
        }
        self.steps -= steps;
        Ok(())
    }

    /// Whether the time limit was reached.
    pub(super) fn is_late(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deadline_ends_a_search_that_has_steps_left() {
        let spend = |mut budget: Budget| (0..STEPS_PER_CHECK).try_for_each(|_| budget.spend(1));
        let ample = Budget::of_steps(u64::MAX);
        assert_eq!(spend(Budget { deadline: Some(Instant::now()), ..ample }), Err(LimitReached));
        assert_eq!(spend(ample.at_most(STEPS_PER_CHECK)), Ok(()));
        assert_eq!(spend(ample.at_most(STEPS_PER_CHECK - 1)), Err(LimitReached));
    }
}
