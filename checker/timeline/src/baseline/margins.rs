//! When operations are worse than those of the baseline.
//!
//! The margins are wide because correct systems vary much. They come from 190 incidents in 99
//! passing runs of the built-in systems, with a debug build on two cores. About half of the runs
//! shared the host with other work. The table compares the last two seconds of each calm time with
//! the two seconds before its incident:
//!
//! | measure | lowest | 5th percentile | median | 95th percentile | highest |
//! |---|---|---|---|---|---|
//! | rate, as a ratio | 0.22 | 0.44 | 1.00 | 1.88 | 4.24 |
//! | latency, as a ratio | 0.24 | 0.35 | 0.98 | 3.14 | 12.4 |
//! | share of errors, in points | -18 | -1 | 0 | 0 | +10 |
//!
//! Nodes change their roles, so each is compared with the one that did worst before. Aborted
//! transactions are errors only if none had aborted before, and the refusals of followers only if
//! followers served before. A lower rate does not count if the clients just sent less.

use std::collections::BTreeSet;
use std::sync::Arc;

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
    /// The window looks well, but the time before it does not. The next windows will show whether
    /// that was a recovery or a burst.
    Undecided,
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

    /// Whether it is about the number of successes.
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
        if let Group::Node { kind, .. } = group {
            return self.worst_node(measure, kind).unwrap_or_default();
        }
        let recent = self.recent.tally(group);
        match measure {
            Measure::Rate => recent,
            Measure::Latency if recent.served >= LATENCIES_MIN => recent,
            Measure::Latency | Measure::Successes | Measure::Errors => self.before.tally(group),
        }
    }

    /// Returns the fraction of a group's rate that is enough. The rate of one node depends on its
    /// role, so it gets the margin of the latency.
    pub(super) fn fraction_of(&self, group: &Group) -> f64 {
        match group {
            Group::Node { .. } => self.fraction.min(1.0 / LATENCY_FACTOR as f64),
            Group::All | Group::Kind(_) | Group::Key { .. } => self.fraction,
        }
    }

    /// Compares a group, with its tally `now`, in a window that is the last of the `latest` ones.
    pub(super) fn impression(
        &self,
        measure: Measure,
        (group, now): (&Group, Tally),
        window: &Window,
        latest: &Windows,
    ) -> Impression {
        let is_shown = match (measure, group) {
            // The clients choose the keys, so only errors lower the rate of a single one.
            (Measure::Rate, Group::Key { .. }) => false,
            // A node that hangs gets few requests, of any kind.
            (Measure::Rate, Group::Node { kind, .. }) => kind.is_none(),
            (Measure::Rate, _) => true,
            // The latency of all operations depends on their mix.
            (Measure::Latency, Group::All | Group::Node { kind: None, .. }) => false,
            (Measure::Latency, _) => now.served > 0,
            // A node that only refuses may be a follower. If it is not, its kind has many errors.
            (Measure::Errors, Group::Node { kind, .. }) => kind.is_some() && now.served > 0,
            (Measure::Successes, Group::Node { .. }) => false,
            (Measure::Successes | Measure::Errors, _) => now.ended() > 0,
        };
        if !is_shown {
            return Impression::NotShown;
        }

        // Summing up the baseline is slow, and a healthy window needs none.
        let before = || self.tally(measure, group);
        let has_failures = now.served < now.ended();
        let is_worse = match measure {
            Measure::Rate => return self.impression_of_rate(group, window, latest),
            Measure::Latency => {
                now.latency() > LATENCY_HARMLESS && has_high_latency(&now, &before())
            }
            Measure::Successes => has_failures && self.has_few_successes(&now, &before()),
            Measure::Errors => has_failures && has_many_errors(&now, &before()),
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

    /// Whether a request has been open for longer than any took before. Its key or its node may
    /// hang, which only its timeout will show.
    pub(super) fn has_overdue_request(&self, window: &Window) -> bool {
        if window.longest_open <= LATENCY_HARMLESS {
            return false;
        }
        let all = self.recent.tally(&Group::All);
        window.longest_open > allowed_latency(&all).max(all.slowest)
    }

    /// Whether a group had no error, among enough operations. A key may be rare, so all operations
    /// of its kind count for it.
    pub(super) fn is_flawless(&self, group: &Group) -> bool {
        let before = self.before.tally(group);
        match group {
            Group::Key { kind, .. } if before.served < SUCCESSES_MIN => {
                before.served > 0 && self.is_flawless(&Group::Kind(kind.clone()))
            }
            _ => before.errors == 0 && before.served >= SUCCESSES_MIN,
        }
    }

    /// Nodes change their roles, so each is compared with the one that did worst before.
    fn worst_node(&self, measure: Measure, kind: &Option<Arc<str>>) -> Option<Tally> {
        match measure {
            Measure::Rate => self.recent.by_node(kind).min_by_key(|it| it.served),
            Measure::Latency => {
                let all = self.before.by_node(kind).chain(self.recent.by_node(kind));
                all.filter(|it| it.served >= LATENCIES_MIN).max_by_key(Tally::latency)
            }
            Measure::Successes | Measure::Errors => {
                let errors = |it: &Tally| (fraction(it.ended() - it.served, it), it.ended());
                let is_worse = |a: &Tally, b: &Tally| errors(a) > errors(b);
                self.before.by_node(kind).reduce(|a, b| if is_worse(&b, &a) { b } else { a })
            }
        }
    }

    fn has_few_successes(&self, now: &Tally, before: &Tally) -> bool {
        fraction(now.served, now) < self.fraction * fraction(before.served, before)
    }

    /// A rate is worse if it is low both in a window, and over a time that spans any bursts.
    fn impression_of_rate(&self, group: &Group, window: &Window, latest: &Windows) -> Impression {
        let longest_wait = self.recent.tally(&Group::All).slowest;
        let period = latest.last(longest_wait.saturating_mul(2).clamp(RATE_PERIOD, MEMORY));
        if !self.has_low_rate(group, |group| period.tally(group)) {
            Impression::AsBefore
        } else if self.has_low_rate(group, |group| window.tally(group)) {
            Impression::Worse
        } else {
            Impression::Undecided
        }
    }

    fn has_low_rate(&self, group: &Group, tally: impl Fn(&Group) -> Tally) -> bool {
        let now = tally(group);
        // Otherwise even a single client would have had the time to send more.
        let keeps_clients_waiting = now.waited >= now.length / 2;
        if !keeps_clients_waiting {
            return false;
        }
        let expected =
            |group: &Group| expected_successes(&tally(group), &self.tally(Measure::Rate, group));
        let expected = match group {
            // Kind by kind, because clients may have stopped to send the quick ones.
            Group::All => {
                self.recent.kinds().into_iter().map(|it| expected(&Group::Kind(it.clone()))).sum()
            }
            _ => expected(group),
        };
        (now.served as f64) < self.fraction_of(group) * expected
    }
}

/// Returns how many operations would have succeeded at the earlier rate. It is less if the clients
/// have spent less time on them, for example because fewer clients are pinned to the new leader.
fn expected_successes(now: &Tally, before: &Tally) -> f64 {
    let by_time = now.length as f64 / before.length.max(1) as f64;
    let by_demand = now.waited as f64 / before.waited.max(1) as f64;
    before.served as f64 * by_time.min(by_demand)
}

/// Whether `now` has more errors than the margin allows. Once transactions have had conflicts,
/// their share depends on timing, so aborts count only if there were none before.
fn has_many_errors(now: &Tally, before: &Tally) -> bool {
    let errors = if before.aborted == 0 { now.errors + now.aborted } else { now.errors };
    is_beyond_margin(errors, now, before)
}

/// Whether so many of the operations of `now` are more errors than the margin allows.
pub(super) fn is_beyond_margin(errors: u64, now: &Tally, before: &Tally) -> bool {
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
