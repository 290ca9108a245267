//! Deadlines that a slow host stretches, as it does those of the checks.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::time::Instant;

/// The time that a run has lost to its host so far.
#[derive(Clone, Debug, Default)]
pub struct SlowTime(Arc<AtomicU64>);

/// A time limit that slow time extends, to twice its length at most. A wait that ended at the plain
/// limit would be waived for a single slow second, even if the system never recovers.
#[derive(Clone, Debug)]
pub struct Deadline {
    start: Instant,
    limit: Duration,
    slow: SlowTime,
    slow_at_start: Duration,
}

impl SlowTime {
    /// How often the host is measured.
    pub const INTERVAL: Duration = Duration::from_secs(1);

    /// Starts a wait.
    pub fn deadline(&self, limit: Duration) -> Deadline {
        Deadline { start: Instant::now(), limit, slow: self.clone(), slow_at_start: self.total() }
    }

    /// Adds the time that an interval has lost.
    pub fn add(&self, interval: Duration) {
        self.0.fetch_add(interval.as_nanos() as u64, Ordering::Relaxed);
    }

    pub fn total(&self) -> Duration {
        Duration::from_nanos(self.0.load(Ordering::Relaxed))
    }
}

impl Deadline {
    pub fn has_passed(&self) -> bool {
        self.has_passed_by(Duration::ZERO)
    }

    pub fn has_passed_by(&self, margin: Duration) -> bool {
        self.start.elapsed() >= self.length() + margin
    }

    /// The limit with its extension so far.
    pub fn length(&self) -> Duration {
        let lost = self.slow.total() - self.slow_at_start;
        // The checks will also know what the current interval loses.
        let unmeasured = if lost.is_zero() { lost } else { SlowTime::INTERVAL };
        self.limit + (lost + unmeasured).min(self.limit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_time_during_a_wait_extends_it_to_twice_its_limit_at_most() {
        let slow = SlowTime::default();
        let seconds = Duration::from_secs;
        slow.add(seconds(7));
        let deadline = slow.deadline(seconds(10));
        assert_eq!(deadline.length(), seconds(10));
        slow.add(seconds(3));
        assert_eq!(deadline.length(), seconds(13) + SlowTime::INTERVAL);
        slow.add(seconds(30));
        assert_eq!(deadline.length(), seconds(20));
    }
}
