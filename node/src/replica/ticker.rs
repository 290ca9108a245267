//! Turns the run's clock into Raft's ticks.

use std::ops::Range;
use std::time::Duration;

use crate::trace_file::RunClock;

/// The length of a tick. It is short against election timeouts and long against a scheduler's time
/// slice.
const TICK: Duration = Duration::from_millis(10);
/// The heartbeat interval: 50 ms.
pub(crate) const HEARTBEAT_TICKS: u32 = 5;

/// The range of election timeouts in ticks, from the shortest to twice as much (5.2). It is always
/// long enough for a heartbeat to arrive.
pub(crate) fn election_timeout_ticks(shortest: Duration) -> Range<u32> {
    let ticks = (shortest.as_nanos() / TICK.as_nanos()) as u32;
    let ticks = ticks.max(2 * HEARTBEAT_TICKS);
    ticks..2 * ticks
}

/// Determines when the next tick is due. Missed ticks are skipped, because a burst of them after a
/// pause would only start elections.
pub(crate) struct Ticker {
    clock: RunClock,
    /// The time of the next tick on the run's clock, in nanoseconds.
    next: u64,
    first_election_ticks: Option<u32>,
}

impl Ticker {
    /// Creates a ticker. With `first_election_at`, one tick falls on exactly that time on every
    /// node.
    pub(crate) fn new(clock: RunClock, first_election_at: Option<u64>) -> Self {
        let tick = TICK.as_nanos() as u64;
        let now = clock.now();
        let ahead = first_election_at.map(|at| at.saturating_sub(now));
        let next = now + ahead.map_or(tick, |ahead| ahead % tick);
        let first_election_ticks = ahead.map(|ahead| (ahead / tick + 1) as u32);
        Self { clock, next, first_election_ticks }
    }

    /// The first election timeout in ticks, if it was set.
    pub(crate) fn first_election_ticks(&self) -> Option<u32> {
        self.first_election_ticks
    }

    pub(crate) fn until_next(&self) -> Duration {
        Duration::from_nanos(self.next.saturating_sub(self.clock.now()))
    }

    /// Whether a tick is due. If so, schedules the next one.
    pub(crate) fn is_due(&mut self) -> bool {
        let now = self.clock.now();
        let tick = TICK.as_nanos() as u64;
        if now < self.next {
            return false;
        }
        let missed = (now - self.next) / tick;
        self.next += (missed + 1) * tick;
        true
    }
}
