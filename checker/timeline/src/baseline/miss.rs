//! Decides whether a system was back in time.
//!
//! One good second is no recovery. The system must serve as before for as long as it has served
//! badly, and twice as long after a relapse. One bad moment is no failure either. A warning needs a
//! third of the last ten seconds below the baseline, or of `recovers_within` if that is longer. A
//! violation needs two thirds.

use std::ops::Range;

use super::calm::{Calm, covered};
use super::shortfall::Shortfall;
use super::{MEMORY, Scope, WINDOW};
use crate::host::Host;
use crate::pauses::united;

/// A system that was not back in time.
#[derive(Clone, Debug)]
pub struct Miss {
    /// When its limit began.
    pub healed: u64,
    /// From the start of its first shortfall after that to the end of its last.
    pub time: Range<u64>,
    /// For how long it was below its baseline in that time.
    pub below: u64,
    pub shortfall: Shortfall,
}

impl Miss {
    /// Finds out whether a system was still below its baseline after `limit`, or fell below it
    /// again. `parts` are the calm times of one recovery, between which the clients rested.
    ///
    /// The shortfalls that a slow host explains are left out. It also stretches the limit for those
    /// that it may have prolonged, to twice its length at most.
    pub fn of(parts: &[Calm], limit: u64, host: &Host) -> Option<Self> {
        let is_unexplained = |shortfall: &Shortfall| !shortfall.is_explained_by(host);
        let is_missed =
            is_late(parts, Shortfall::is_errors_beside_successes, limit, &Host::default())
                || is_late(parts, is_unexplained, limit, host);
        if !is_missed {
            return None;
        }
        let shortfalls = parts.iter().flat_map(|part| &part.shortfalls);
        Self::describe(parts.first()?, shortfalls.filter(|it| is_unexplained(it)))
    }

    /// Describes the last shortfalls of a calm time, if the clients stopped during one.
    pub fn unfinished(calm: &Calm, host: &Host) -> Option<Self> {
        // Its very last window is incomplete, and may be too short to show anything.
        let last = calm.shortfalls.iter().filter(|it| calm.time.end - it.time.end < WINDOW);
        Self::describe(calm, last.filter(|shortfall| !shortfall.is_explained_by(host)))
    }

    fn describe<'a>(first: &Calm, shortfalls: impl Iterator<Item = &'a Shortfall>) -> Option<Self> {
        let healed = first.limit_from;
        let shortfalls = Vec::from_iter(shortfalls.filter(|it| it.time.end >= healed));
        let below = united(shortfalls.iter().map(|it| it.time.start.max(healed)..it.time.end));
        Some(Self {
            healed,
            time: below.first()?.start..below.last()?.end,
            below: covered(&below, u64::MAX),
            shortfall: Shortfall::clearest(shortfalls)?,
        })
    }
}

/// Whether some shortfalls last beyond the limit, and fill too much of the time before their end.
fn is_late(parts: &[Calm], counts: impl Fn(&Shortfall) -> bool, limit: u64, host: &Host) -> bool {
    // These times count from the start of the limit, and leave out the rests.
    let mut below = Vec::new();
    let mut before_part = 0;
    let mut slow_before_part = 0;

    for part in parts {
        let elapsed = |time: u64| before_part + time.saturating_sub(part.limit_from);
        let slow = |time: u64| slow_before_part + host.slow(part.limit_from, time);
        let counting = part.shortfalls.iter().filter(|it| counts(it));
        for time in united(counting.map(|shortfall| shortfall.time.clone())) {
            let end = elapsed(time.end);
            below.push(elapsed(time.start)..end);
            let stretched = limit.saturating_add(slow(time.end).min(limit));
            let period = limit.max(MEMORY).min(end);
            if end > stretched && covered(&below, period) > tolerated(part.scope, period) {
                return true;
            }
        }
        (before_part, slow_before_part) = (elapsed(part.time.end), slow(part.time.end));
    }
    false
}

/// Returns for how much of a period the system may be below its baseline. A single election is
/// normal, so one bad moment is not enough, and a violation needs more than a warning.
fn tolerated(scope: Scope, period: u64) -> u64 {
    match scope {
        Scope::Incident => period / 3,
        Scope::Run => period / 3 * 2,
    }
}
