//! A time in which some operations were worse than in the baseline.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use checker_base::quantiles::duration;
use checker_base::text::printable;

use super::margins::{Measure, allowed_latency, is_beyond_margin, surprise};
use super::tally::{Group, Tally};
use super::{SECOND, Throughput};
use crate::host::Host;

/// It is shown as `writes of k0: 0 of 112 succeeded; before, 40 of 40`.
#[derive(Clone, Debug)]
pub struct Shortfall {
    pub measure: Measure,
    pub time: Range<u64>,
    pub(super) group: Group,
    pub(super) during: Tally,
    pub(super) before: Tally,
    /// For how much of `during` anything succeeded.
    pub(super) serving_time: u64,
    /// The fraction of the rate that would have been enough.
    pub(super) fraction: f64,
}

impl Shortfall {
    /// Returns what describes these best: of the groups that fell short for about the longest
    /// time, the one with the clearest evidence. That is a single key if only that one fails.
    pub fn clearest<'a>(shortfalls: impl IntoIterator<Item = &'a Self>) -> Option<Self> {
        let mut sums = BTreeMap::<(Measure, &Group), Self>::new();
        for shortfall in shortfalls {
            let sum = sums.entry((shortfall.measure, &shortfall.group));
            sum.and_modify(|sum| sum.join(shortfall)).or_insert_with(|| shortfall.clone());
        }
        let longest = sums.values().map(|sum| sum.during.length).max()?;
        let lasting = sums.into_values().filter(|sum| sum.during.length >= longest / 4);
        // Of equally clear ones, the broadest group comes first.
        lasting.rev().max_by(|a, b| a.evidence().total_cmp(&b.evidence()))
    }

    /// Whether the system responded with errors while it served other operations. No slow host
    /// explains that, or the time that it lasts.
    pub(super) fn is_errors_beside_successes(&self) -> bool {
        let is_about_errors = matches!(self.measure, Measure::Successes | Measure::Errors);
        is_about_errors && !self.is_about_delays() && self.serving_time > self.during.length / 2
    }

    /// Whether it would be within its margin without the time that the host took from the run.
    pub fn is_explained_by(&self, host: &Host) -> bool {
        let Range { start, end } = self.time;
        let lost_fraction = host.slow(start, end) as f64 / (end - start).max(1) as f64;
        if lost_fraction == 0.0 {
            return false;
        }
        match self.measure {
            Measure::Rate => {
                self.during.rate() >= (1.0 - lost_fraction) * self.fraction * self.before.rate()
                    || lost_fraction > 0.5
            }
            Measure::Latency => {
                let excess = self.during.latency().saturating_sub(allowed_latency(&self.before));
                excess as f64 <= lost_fraction * SECOND as f64
            }
            Measure::Successes | Measure::Errors => self.is_about_delays() && lost_fraction > 0.5,
        }
    }

    /// Returns it as a `throughput` line, if it is about the rate of all operations.
    pub(super) fn line(&self) -> Option<Throughput> {
        if self.group != Group::All || !self.measure.lowers_rate() {
            return None;
        }
        Some(Throughput::Below {
            baseline: self.before.rate(),
            successes: self.during.served,
            waited_ns: self.during.length,
        })
    }

    /// Whether its failures are timeouts, or conflicts of transactions, which delays cause too.
    fn is_about_delays(&self) -> bool {
        let Tally { errors, timeouts, aborted, served, .. } = self.during;
        // Conflicts let at least one of their transactions commit.
        let conflicts = if served > 0 { aborted } else { 0 };
        let responses = errors - timeouts + aborted - conflicts;
        timeouts + conflicts > 0 && !is_beyond_margin(responses, &self.during, &self.before)
    }

    fn join(&mut self, later: &Self) {
        self.time.end = self.time.end.max(later.time.end);
        self.during += later.during;
        self.serving_time += later.serving_time;
    }

    /// Failures say more than a rate, which they lower too. A rate says more than a latency.
    fn evidence(&self) -> f64 {
        let weight = self.during.length as f64 / (self.during.length as f64 + SECOND as f64);
        match (self.measure, &self.group) {
            (Measure::Successes | Measure::Errors, _) => 4.0 + surprise(&self.during, &self.before),
            (Measure::Rate, Group::All) => 3.0 + weight,
            (Measure::Rate, _) => 2.0 + weight,
            (Measure::Latency, Group::Kind(_)) => 1.0 + weight,
            (Measure::Latency, _) => weight,
        }
    }
}

impl fmt::Display for Shortfall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { during, before, .. } = self;
        match &self.group {
            Group::All => write!(f, "operations: ")?,
            Group::Kind(kind) => write!(f, "{}: ", plural(kind))?,
            Group::Key { kind, key } => write!(f, "{} of {}: ", plural(kind), printable(key))?,
            Group::Node { kind, node } => {
                let what = kind.as_deref().map_or_else(|| "operations".into(), plural);
                write!(f, "{what} at {}: ", printable(node))?
            }
        }
        match self.measure {
            Measure::Rate => {
                write!(f, "{:.1} succeeded per second; before, {:.1}", during.rate(), before.rate())
            }
            Measure::Successes | Measure::Errors => write!(
                f,
                "{} of {} succeeded; before, {} of {}",
                during.served,
                during.ended(),
                before.served,
                before.ended()
            ),
            Measure::Latency => write!(
                f,
                "the typical latency was {}; before, {}",
                duration(during.latency()),
                duration(before.latency())
            ),
        }
    }
}

/// Only the commonest kinds are nouns. Others may be verbs, or the names of test commands.
fn plural(kind: &str) -> String {
    match kind {
        "read" | "write" => format!("{kind}s"),
        _ => format!("{} operations", printable(kind)),
    }
}
