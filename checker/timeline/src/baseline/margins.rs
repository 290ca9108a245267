//! When operations are worse than those of the baseline. `docs/recovery.md` has the measurements
//! behind these margins.

use std::collections::BTreeSet;

use super::tally::{Group, Tally, Window, Windows};
use super::{MEMORY, RATE_PERIOD, SECOND, SUCCESSES_MIN};

/// The fraction of errors may be so many times that of the baseline, plus [`ERRORS_EXTRA`].
const ERRORS_FACTOR: f64 = 2.0;
const ERRORS_EXTRA: f64 = 0.05;
/// The typical latency may be so many times that of the baseline, and always [`LATENCY_HARMLESS`].
const LATENCY_FACTOR: u64 = 10;
const LATENCY_HARMLESS: u64 = SECOND / 50;
/// So many responses show a typical latency.
const LATENCIES_MIN: u64 = 5;
/// About how often chance alone may give a shortfall in errors, among all groups of a window.
const CHANCE_MAX: f64 = 0.001;

/// In what operations can be worse.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Measure {
    /// Fewer succeed per second, because the system keeps its clients waiting.
    Rate,
    /// So many fail that the rate is missed, however fast the clients are.
    Successes,
    /// More of them fail.
    Errors,
    Latency,
}

/// How a group looks in one window, if only by chance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Impression {
    AsBefore,
    /// It is beyond the margin.
    Worse,
    /// The window does not show this measure of it.
    NotShown,
}

/// How the system served before an incident.
#[derive(Clone, Debug)]
pub(super) struct Baseline {
    /// Errors are compared with these. They are rare, and need many operations.
    before: Windows,
    /// Rates and latencies are compared with these: the end of `before`, and the windows since in
    /// which the system was back. So it may warm up, or slow down as its data grows.
    recent: Windows,
    /// The fraction of the rate that is enough.
    pub(super) fraction: f64,
    /// The nodes that were down even then.
    pub(super) down: BTreeSet<String>,
}

impl Measure {
    pub(super) const ALL: [Self; 4] = [Self::Rate, Self::Successes, Self::Errors, Self::Latency];

    /// Whether `recovers_to` is about it.
    pub fn lowers_rate(self) -> bool {
        matches!(self, Self::Rate | Self::Successes)
    }
}

impl Baseline {
    /// Returns nothing if too few operations succeeded.
    pub(super) fn new(before: &Windows, fraction: f64, down: &BTreeSet<String>) -> Option<Self> {
        if before.tally(&Group::All).served < SUCCESSES_MIN {
            return None;
        }
        let recent = before.last(RATE_PERIOD);
        Some(Self { before: before.clone(), recent, fraction, down: down.clone() })
    }

    /// Adds windows in which the system was back.
    pub(super) fn extend(&mut self, windows: &Windows) {
        self.recent.append(windows);
    }

    pub(super) fn recent(&self) -> &Windows {
        &self.recent
    }

    /// Returns what a group is compared with.
    pub(super) fn tally(&self, measure: Measure, group: &Group) -> Tally {
        let recent = self.recent.tally(group);
        match measure {
            Measure::Rate => recent,
            Measure::Latency if recent.served >= LATENCIES_MIN => recent,
            Measure::Latency | Measure::Successes | Measure::Errors => self.before.tally(group),
        }
    }

    /// Compares a group in a window, which is the last of the `latest` ones.
    pub(super) fn impression(
        &self,
        measure: Measure,
        group: &Group,
        window: &Window,
        latest: &Windows,
    ) -> Impression {
        let now = window.tally(group);
        let is_shown = match measure {
            // The clients choose the keys, so only errors lower the rate of a single one.
            Measure::Rate => !matches!(group, Group::Key { .. }),
            // The latency of all operations depends on their mix.
            Measure::Latency => *group != Group::All && now.served > 0,
            Measure::Successes | Measure::Errors => now.ended() > 0,
        };
        if !is_shown {
            return Impression::NotShown;
        }

        // Summing up the baseline is slow, and a healthy window needs none.
        let before = || self.tally(measure, group);
        let has_failures = now.served < now.ended();
        let is_worse = match measure {
            Measure::Rate => self.is_slow(group, window, latest),
            Measure::Latency => {
                now.latency() > LATENCY_HARMLESS && has_high_latency(&now, &before())
            }
            Measure::Successes => has_failures && self.has_few_successes(&now, &before()),
            Measure::Errors => has_failures && has_many_errors(now.errors, &now, &before()),
        };
        if is_worse { Impression::Worse } else { Impression::AsBefore }
    }

    /// Whether the operations of a series of worse windows are too many for chance. `groups` have
    /// been compared, and each of them had that chance.
    pub(super) fn is_significant(
        &self,
        measure: Measure,
        group: &Group,
        series: &Tally,
        groups: usize,
    ) -> bool {
        let before = self.tally(measure, group);
        match measure {
            Measure::Rate => expected_successes(series, &before) >= SUCCESSES_MIN as f64,
            Measure::Latency => series.served >= LATENCIES_MIN,
            Measure::Successes | Measure::Errors => {
                surprise(series, &before) > 2.0 * (groups as f64 / CHANCE_MAX).ln()
            }
        }
    }

    /// Whether a group had enough operations, and no error.
    pub(super) fn is_flawless(&self, group: &Group) -> bool {
        let before = self.before.tally(group);
        before.errors == 0 && before.served >= SUCCESSES_MIN
    }

    fn has_few_successes(&self, now: &Tally, before: &Tally) -> bool {
        fraction(now.served, now) < self.fraction * fraction(before.served, before)
    }

    /// Whether the rate is low both in a window, and over a time that spans the system's bursts.
    fn is_slow(&self, group: &Group, window: &Window, latest: &Windows) -> bool {
        if !self.has_low_rate(group, |group| window.tally(group)) {
            return false;
        }
        let longest_wait = self.recent.tally(&Group::All).slowest;
        let period = latest.last(longest_wait.saturating_mul(2).clamp(RATE_PERIOD, MEMORY));
        self.has_low_rate(group, |group| period.tally(group))
    }

    fn has_low_rate(&self, group: &Group, tally: impl Fn(&Group) -> Tally) -> bool {
        let now = tally(group);
        // Otherwise even a single client would have had the time to send more.
        let keeps_clients_waiting = now.waited >= now.length / 2;
        if !keeps_clients_waiting {
            return false;
        }
        let expected = |group: &Group| expected_successes(&tally(group), &self.recent.tally(group));
        let expected = match group {
            // Kind by kind, because clients may have stopped to send the quick ones.
            Group::All => {
                self.recent.kinds().into_iter().map(|it| expected(&Group::Kind(it.clone()))).sum()
            }
            _ => expected(group),
        };
        (now.served as f64) < self.fraction * expected
    }
}

/// Returns how many operations would have succeeded at the earlier rate. It is less if the clients
/// have spent less time on them, for example because fewer clients are pinned to the new leader.
fn expected_successes(now: &Tally, before: &Tally) -> f64 {
    let by_time = now.length as f64 / before.length.max(1) as f64;
    let by_demand = now.waited as f64 / before.waited.max(1) as f64;
    before.served as f64 * by_time.min(by_demand)
}

/// Whether so many of the operations of `now` are more errors than the margin allows.
pub(super) fn has_many_errors(errors: u64, now: &Tally, before: &Tally) -> bool {
    let allowed = ERRORS_FACTOR * fraction(before.errors, before) + ERRORS_EXTRA;
    before.ended() > 0 && fraction(errors, now) > allowed
}

fn has_high_latency(now: &Tally, before: &Tally) -> bool {
    before.served >= LATENCIES_MIN && now.latency() > allowed_latency(before)
}

pub(super) fn allowed_latency(before: &Tally) -> u64 {
    before.latency().saturating_mul(LATENCY_FACTOR).max(LATENCY_HARMLESS)
}

/// Returns the statistic of the G-test for whether both have the same chance of success. Chance
/// alone exceeds a value `g` with a probability below `exp(-g / 2)`.
pub(super) fn surprise(one: &Tally, other: &Tally) -> f64 {
    let mut both = *one;
    both += *other;
    2.0 * (log_likelihood(one) + log_likelihood(other) - log_likelihood(&both))
}

fn log_likelihood(tally: &Tally) -> f64 {
    let outcomes = [tally.served, tally.ended() - tally.served];
    let occurring = outcomes.into_iter().filter(|count| *count > 0);
    occurring.map(|count| count as f64 * fraction(count, tally).ln()).sum()
}

fn fraction(count: u64, tally: &Tally) -> f64 {
    count as f64 / tally.ended().max(1) as f64
}
