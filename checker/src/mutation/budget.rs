//! Limits the time of mutation testing.

use std::time::{Duration, Instant};

use checker_algorithms::linearizability::Limits;

/// The most operations that are measured, from the beginning of the history on.
const OPERATIONS_MAX: usize = 100_000;
/// The fewest, however slow their check is.
const OPERATIONS_MIN: usize = 500;
/// The time that is granted however quick the checks were. Unoptimised builds are so much slower,
/// and would report less than the others.
const TIME_MIN: Duration = Duration::from_millis(if cfg!(debug_assertions) { 5_000 } else { 200 });

/// The time for mutants, and how much of the history they are made in.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Budget {
    begun: Instant,
    time: Duration,
    /// How many operations can be checked in that time.
    affordable: f64,
    /// The limits of the search for an order of the operations.
    pub(super) search: Limits,
}

/// How long the checks took.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Spent {
    /// All checks.
    pub(crate) all: Duration,
    /// The checks of the operations.
    pub(crate) on_history: Duration,
}

impl Budget {
    /// Grants the whole time limit. The same mutants are tried on every host, unless it is reached.
    pub(crate) fn full(limits: &Limits) -> Self {
        let begun = Instant::now();
        let time = limits.time;
        Self { begun, time, affordable: f64::INFINITY, search: *limits }
    }

    /// Grants a quarter of what the checks took or [`TIME_MIN`], within what they left of the time
    /// limit. `operations` is the length of the history.
    pub(crate) fn after(spent: Spent, operations: usize, limits: &Limits) -> Self {
        let granted = (spent.all / 4).max(TIME_MIN).min(limits.time.saturating_sub(spent.all));
        let time = granted * 3 / 4; // The rest is for the mutants that have begun by then.
        let each = spent.on_history.max(Duration::from_nanos(1));
        let affordable = operations as f64 * time.div_duration_f64(each);
        let search = limits.with_time(time / 2);
        Self { begun: Instant::now(), time, affordable, search }
    }

    /// Returns how many operations to measure, so that the time suffices for so many checks.
    pub(super) fn operations(&self, checks: u32) -> usize {
        ((self.affordable / f64::from(checks)) as usize).clamp(OPERATIONS_MIN, OPERATIONS_MAX)
    }

    /// Returns the time that is left.
    pub(crate) fn left(&self) -> Duration {
        self.time.saturating_sub(self.begun.elapsed())
    }

    /// Whether no time is left.
    pub(crate) fn is_over(&self) -> bool {
        self.left().is_zero()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(seconds: u64, limit: u64) -> Budget {
        let all = Duration::from_secs(seconds);
        let limits = Limits::default().with_time(Duration::from_secs(limit));
        Budget::after(Spent { all, on_history: all }, 64_000, &limits)
    }

    #[test]
    fn time_is_a_quarter_of_the_checks_within_the_limit() {
        assert_eq!(after(0, 60).time, TIME_MIN * 3 / 4);
        assert_eq!(after(32, 60).time, Duration::from_secs(6));
        assert_eq!(after(56, 60).time, Duration::from_secs(3));
        assert!(after(61, 60).is_over());
    }

    #[test]
    fn slow_check_shortens_the_part_that_is_measured() {
        assert_eq!(after(0, 60).operations(6), OPERATIONS_MAX);
        assert_eq!(after(32, 60).operations(6), 2_000);
        assert_eq!(after(61, 60).operations(6), OPERATIONS_MIN);
    }
}
