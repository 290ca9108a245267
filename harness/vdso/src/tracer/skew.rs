//! Converts between the times that the processes see and real times.
//!
//! A deadline is reached when the skewed clock shows it, as on Linux. But a heal that sets a clock
//! back by an hour would prolong every pending wait by that hour, and so be a new fault that never
//! ends. Therefore deadlines from before a heal keep the *lead* that the clock had.

use std::ops::{Index, IndexMut};
use std::time::{Duration, Instant};

use crate::control::{Clock, SECOND, base};
use crate::shift::Shift;

/// How long a thread may take from reading a clock to passing a deadline to the kernel.
const DELAY_MAX: Duration = Duration::from_secs(1);

/// A time of a skewed clock.
#[derive(Clone, Copy, Debug)]
pub(super) struct Deadline {
    pub(super) clock: Clock,
    /// The number of the clock in system calls.
    pub(super) number: i32,
    pub(super) time: i64,
    /// How far heals have set the clock back since the time was computed.
    pub(super) lead: i64,
}

/// The skews of the wall clock and of the monotonic clock.
#[derive(Default)]
pub(super) struct Skews([Skew; 2]);

#[derive(Default)]
pub(super) struct Skew {
    pub(super) shift: Shift,
    /// The uses of the clock that the control pages do not count, less our own that they do.
    pub(super) calls: i64,
    /// How far the clock has been set back from its greatest lead during this fault.
    set_back: i64,
    /// When the latest heal was, and how far it left the clock set back.
    heal: Option<(Instant, i64)>,
}

impl Skew {
    /// Changes the clock. Returns the lead of the deadlines that were computed until now.
    pub(super) fn change(&mut self, shift: Shift, now: i64, heals: bool) -> i64 {
        self.set_back = (self.set_back + self.shift.at(now) - shift.at(now)).max(0);
        self.shift = shift;
        let lead = if heals { std::mem::take(&mut self.set_back) } else { 0 };
        if lead > 0 {
            self.heal = Some((Instant::now(), lead));
        }
        lead
    }
}

impl Skews {
    /// Returns what a clock shows at a real time.
    pub(super) fn shown(&self, clock: Clock, number: i32, real: i64) -> i64 {
        real.saturating_add(self[clock].shift.at(real - base(number))).max(0)
    }

    /// Returns the real time of a deadline. It is never 0, which would disarm a timer.
    pub(super) fn real(&self, deadline: Deadline) -> i64 {
        let Deadline { clock, number, time, lead } = deadline;
        let time = time.saturating_sub(lead).saturating_sub(base(number));
        self[clock].shift.reaches(time).saturating_add(base(number)).max(1)
    }

    /// Returns the lead of a deadline that may have been computed just before a heal: none unless
    /// it is too far away for a short wait.
    pub(super) fn late_lead(&self, deadline: Deadline) -> i64 {
        let Deadline { clock, number, time, .. } = deadline;
        let left = time - self.shown(clock, number, clock.now() + base(number));
        // A deadline from before the heal lies about `lead` ahead, less some slack.
        let fits = |(at, lead): &(Instant, i64)| {
            at.elapsed() < DELAY_MAX && left > lead - (lead / 2).min(2 * SECOND)
        };
        self[clock].heal.filter(fits).map_or(0, |(_, lead)| lead)
    }
}

impl Index<Clock> for Skews {
    type Output = Skew;

    fn index(&self, clock: Clock) -> &Skew {
        &self.0[clock as usize]
    }
}

impl IndexMut<Clock> for Skews {
    fn index_mut(&mut self, clock: Clock) -> &mut Skew {
        &mut self.0[clock as usize]
    }
}
