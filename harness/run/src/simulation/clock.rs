//! The clock of a simulated machine, by which its node measures time.

use std::time::Duration;

use faultline_spec::workload::ClockChange;
use node::simulation::VirtualClock;
use vdso::Shift;

/// How far a simulated clock is ahead of the real time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SimulatedClock {
    /// Before a change, in nanoseconds.
    pub(crate) before_ns: i64,
    /// After it.
    pub(crate) after_ns: i64,
    /// How often the node had asked for the time by then.
    pub asked: u64,
}

/// A clock that can be wrong.
#[derive(Debug, Default)]
pub(super) struct HostClock {
    /// The time that the node reads.
    pub(super) shown: VirtualClock,
    /// Its difference to the real time.
    shift: Shift,
}

impl HostClock {
    /// Advances the clock. `now` is the real time since the start of the run.
    pub(super) fn set(&self, now: Duration) {
        let now = now.as_nanos() as i64;
        self.shown.set(Duration::from_nanos((now + self.shift.at(now)).max(0) as u64));
    }

    /// Changes the clock. Without a change, it goes on from where it is, at the right speed.
    pub(super) fn change(&mut self, change: Option<&ClockChange>, now: Duration) -> SimulatedClock {
        let real = now.as_nanos() as i64;
        let before_ns = self.shift.at(real);
        self.shift = match change {
            Some(ClockChange { reset: false, jump, rate, .. }) => {
                let shift = rate.map_or(self.shift, |rate| self.shift.at_rate(rate, real));
                shift.jumped(jump.map_or(0, |jump| jump.least) * 1_000_000)
            }
            _ => self.shift.at_rate(1.0, real),
        };
        self.set(now);
        SimulatedClock { before_ns, after_ns: self.shift.at(real), asked: self.shown.asked() }
    }
}
