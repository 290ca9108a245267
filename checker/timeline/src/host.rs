//! A slow host stretches a deadline by the time that it took from the run. It exempts nothing
//! else: a stale read is a violation on any host.
//!
//! For example, a limit of 4 s becomes one of 6 s while other programs take a third of the
//! time. A system that misses only the plain deadline is unknown, and one that misses the
//! stretched deadline fails. `noise.rs` computes the lost time, for the checks and the harness.
//!
//! Nodes that respond quickly were not held up, so their waits for a CPU exempt no outage
//! (`responses.rs`). [`crate::outages::Timeline::exemption`] says which parts of an outage count.

mod noise;
mod responses;

use std::collections::BTreeMap;
use std::ops::Range;

use checker_base::history::{Cause, History, View};
use checker_base::nemesis::Note;
use checker_base::quantiles::duration;
use checker_base::report::CheckReport;
pub use checker_base::report::EXCUSED;
use checker_base::verdict::Verdict;
use serde::Deserialize;
use serde_json::{Value, json};

use self::noise::{Loss, Noise, Spread, losses, lost};
use self::responses::Responses;
use super::responses::is_served;

/// Name of the check.
pub const NAME: &str = "host";
/// The metric of `host` with the time that the run lost, in nanoseconds.
pub const LOST: &str = "lost_ns";
/// The metric of `host` with the delay above which the host is slow.
pub const BOUND: &str = "slow_after_ns";

/// How long before and after its invocation the host matters to an operation, in nanoseconds.
const AROUND: u64 = 1_000_000_000;

/// Returns the nanoseconds that a run lost in the interval of a `host-noise` line. `bound` is the
/// option `slow_host`.
pub fn lost_time(measurement: &Value, bound: u64) -> u64 {
    Noise::deserialize(measurement)
        .map_or(0, |noise| lost(&losses(&[noise], bound, |_| true), 0, u64::MAX))
}

/// The measured noise of the host during a run.
#[derive(Default)]
pub struct Host {
    noise: Vec<Noise>,
    bound: Option<u64>,
    losses: Vec<Loss>,
    /// The losses that can exempt an outage. They omit the waits of nodes that responded quickly.
    outage_losses: Vec<Loss>,
    responses: Responses,
}

impl Host {
    /// Reads the measurements. `bound` is the limit in nanoseconds; without it no interval is slow.
    pub fn of(history: &History, bound: Option<u64>) -> Self {
        let lines = history.nemesis().iter().filter(|event| event.f == "host-noise");
        let noise: Vec<_> = lines.filter_map(|it| Noise::deserialize(&it.value).ok()).collect();
        let mut host = Self { noise, bound, ..Self::default() };
        let Some(bound) = bound else { return host };
        host.losses = losses(&host.noise, bound, |_| true);
        if !host.losses.is_empty() {
            host.responses = Responses::of(history, &host.noise, bound);
            host.outage_losses =
                losses(&host.noise, bound, |place| !host.responses.were_quick[place]);
        }
        host
    }

    /// The time that the run lost between two moments, in nanoseconds.
    pub(super) fn slow(&self, from: u64, to: u64) -> u64 {
        lost(&self.losses, from, to)
    }

    /// Lists the times of which the run lost a part.
    pub fn slow_times(&self) -> Vec<Range<u64>> {
        self.losses.iter().map(Loss::time).collect()
    }

    /// Returns an exemption if the host was slow for most of the time between two moments.
    pub fn mostly_slow(&self, from: u64, to: u64) -> Option<Exemption> {
        self.exemption(from, to, to.saturating_sub(from) / 2)
    }

    /// Returns an exemption if the host was slow for most of the end of a run, in which the harness
    /// waits for nodes to catch up.
    pub fn mostly_slow_end(&self, history: &History) -> Option<Exemption> {
        self.mostly_slow(history.phase("final-reads")?.time, self.noise.last()?.to)
    }

    /// Returns an exemption if the host was slow at all during the final reads.
    pub fn slow_final_reads(&self, history: &History) -> Option<Exemption> {
        let last = history.time(history.operations().last()?.invoked as usize);
        self.exemption(history.phase("final-reads")?.time, last, u64::MAX)
    }

    /// Returns how much time the host lost in the final reads, until consumers were replaced.
    pub fn slow_first_drain(&self, history: &History) -> u64 {
        let replaced = Note::ConsumersReplaced.lines(history).next();
        let time = history.phase("final-reads").zip(replaced);
        time.map_or(0, |(from, to)| self.slow(from.time, to.time))
    }

    /// Returns an exemption if the host was slow at any time.
    pub fn ever_slow(&self) -> Option<Exemption> {
        self.exemption(0, u64::MAX, u64::MAX)
    }

    /// How many times more operations the clients may have completed without the slow time.
    pub fn slowdown(&self) -> f64 {
        let whole: f64 = self.noise.iter().map(Noise::length).sum();
        let lost_ns = self.slow(0, u64::MAX) as f64;
        let usable = (whole - lost_ns).max(1.0); // Avoids a division by zero.
        (whole / usable).max(1.0)
    }

    /// Returns an exemption if a wait ended within its stretched limit.
    pub fn exemption(&self, from: u64, to: u64, limit: u64) -> Option<Exemption> {
        Exemption::of(self.slow(from, to), to.saturating_sub(from), limit)
    }

    /// Returns an exemption if a time in which nothing succeeded ended within its stretched limit.
    pub fn outage_exemption(&self, from: u64, to: u64, limit: u64) -> Option<Exemption> {
        let outage = from..to;
        self.exemption_for_parts(&outage, std::slice::from_ref(&outage), limit)
    }

    /// Does the same for an outage of which the host can explain only some parts. The outage counts
    /// until the last request, because nothing is known about the time after it.
    pub(crate) fn exemption_for_parts(
        &self,
        outage: &Range<u64>,
        parts: &[Range<u64>],
        limit: u64,
    ) -> Option<Exemption> {
        let last_asked = self.responses.last;
        let end = if last_asked > outage.start { outage.end.min(last_asked) } else { outage.end };
        let lost_in = |part: &Range<u64>| lost(&self.outage_losses, part.start, part.end.min(end));
        Exemption::of(parts.iter().map(lost_in).sum(), end.saturating_sub(outage.start), limit)
    }

    /// Whether the host slowed the requests of a phase down. Too few successes are its doing only
    /// then: a wrong password is refused at once.
    pub fn has_slowed(&self, phase: &str) -> bool {
        if self.responses.are_mostly_quick {
            return false;
        }
        let mut intervals = self.noise.iter().filter(|noise| noise.phase == phase);
        let Some(first) = intervals.next() else { return false };
        self.mostly_slow(first.from, intervals.next_back().unwrap_or(first).to).is_some()
    }

    /// Whether a slow host may be why an operation did not succeed: it timed out near slow time, or
    /// the slow time may have deposed a leader.
    pub fn explains(&self, history: &History, operation: &View<'_>) -> bool {
        let invoked = operation.invoked_time();
        let slow_nearby = self.slow(invoked.saturating_sub(AROUND), invoked.saturating_add(AROUND));
        if slow_nearby == 0 {
            return false;
        }
        if operation.cause() == Some(Cause::Timeout) {
            return true;
        }
        let has_leaders = history.nemesis().iter().any(|it| matches!(&*it.f, "leader" | "leaders"));
        has_leaders && !is_served(operation)
    }

    /// Builds the report. `exempt` names the checks that the host has made unknown.
    pub fn report(&self, exempt: Vec<String>, is_violated: bool) -> Option<CheckReport> {
        let first = self.noise.first()?;
        let last = self.noise.last()?;
        let slow = self.slow(first.from, last.to);
        let of = duration(last.to.saturating_sub(first.from));
        let words = format!("{}; {} of {of} were lost to waiting", self.worst(), duration(slow));
        let (verdict, detail) = if !exempt.is_empty() {
            let names = exempt.join(" and ");
            (Verdict::Unknown, format!("the host was too slow to check {names}: {words}"))
        } else if slow == 0 {
            (Verdict::Valid, words)
        } else if is_violated {
            (Verdict::Valid, format!("{words}, which explains no violation"))
        } else {
            (Verdict::Valid, format!("{words}, which decided no check"))
        };

        let mut figures = self.figures();
        figures.insert(LOST.into(), json!(slow));
        let mut report = CheckReport::new(NAME, verdict, detail);
        report.figures = figures;
        report.attachments.affected = Some(exempt);
        Some(report)
    }

    /// Describes the worst measurements of the run.
    fn worst(&self) -> String {
        let worst = |of: fn(&Noise) -> u64| duration(self.noise.iter().map(of).max().unwrap_or(0));
        let late = worst(|noise| noise.scheduling.max_ns);
        let synced = worst(|noise| noise.fsync.max_ns);
        let waited = 100.0 * self.longest_waits();
        format!(
            "a thread woke at most {late} late, a sync took at most {synced}, threads waited for a \
             CPU for at most {waited:.0} % of a second"
        )
    }

    fn longest_waits(&self) -> f64 {
        let wait = |noise: &Noise| noise.longest_wait().min(1.0);
        self.noise.iter().map(wait).fold(0.0, f64::max)
    }

    /// The worst measurements of each phase.
    fn figures(&self) -> BTreeMap<String, Value> {
        let mut phases: BTreeMap<&str, (Spread, Spread)> = BTreeMap::new();
        for noise in &self.noise {
            let (scheduling, fsync) = phases.entry(&noise.phase).or_default();
            *scheduling = scheduling.worst(noise.scheduling);
            *fsync = fsync.worst(noise.fsync);
        }

        let mut scheduling_by_phase = serde_json::Map::new();
        let mut fsync_by_phase = serde_json::Map::new();
        for (phase, (scheduling, fsync)) in phases {
            scheduling_by_phase.insert(phase.to_string(), scheduling.json());
            fsync_by_phase.insert(phase.to_string(), fsync.json());
        }
        BTreeMap::from([
            ("scheduling".to_string(), Value::Object(scheduling_by_phase)),
            ("fsync".to_string(), Value::Object(fsync_by_phase)),
            ("processors_waited".to_string(), json!(self.longest_waits())),
            (BOUND.to_string(), json!(self.bound)),
        ])
    }
}

/// Evidence that the host, and not the system, may have been slow.
#[derive(Clone, Copy, Debug)]
pub struct Exemption {
    /// By how much the deadline is stretched, in nanoseconds.
    pub slow: u64,
}

impl Exemption {
    fn of(slow: u64, length: u64, limit: u64) -> Option<Self> {
        let explains_delay = slow > 0 && length <= limit.saturating_add(slow);
        explains_delay.then_some(Self { slow })
    }

    /// Makes a violation unknown if the same check finds none with a relaxed deadline.
    pub fn apply(
        exemption: Option<Self>,
        report: CheckReport,
        relaxed: impl FnOnce(Self) -> CheckReport,
    ) -> CheckReport {
        if report.verdict != Verdict::Invalid {
            return report;
        }
        match exemption {
            Some(exemption) if relaxed(exemption).verdict != Verdict::Invalid => {
                let mut unknown = exemption.report(&report.name, &report.detail);
                unknown.groups = report.groups;
                unknown.with_figures(report.figures)
            }
            _ => report,
        }
    }

    /// Returns limits of quantiles with the slow time added, which may have delayed anything.
    pub fn relax(self, limits: &BTreeMap<String, u64>) -> BTreeMap<String, u64> {
        limits.iter().map(|(name, limit)| (name.clone(), limit.saturating_add(self.slow))).collect()
    }

    /// Says why a check is unknown.
    pub fn doubt(self, what: &str) -> String {
        format!("{what}, but the host was slow, which cost {}", duration(self.slow))
    }

    /// The report of a check that this leaves unknown.
    pub fn report(self, name: &str, what: &str) -> CheckReport {
        let mut report = CheckReport::new(name, Verdict::Unknown, self.doubt(what));
        report.exempt_ns = Some(self.slow);
        report
    }
}

#[cfg(test)]
mod tests;
