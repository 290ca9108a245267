//! Host noise: was the host fast enough to judge the system's timing? A slow host excuses a late
//! system and nothing else. A stale read is a violation on any host.
//!
//! The harness measures the host for each interval of about a second. An interval is *slow* if
//!
//! * a sleeping thread woke too late, or the 99th percentile of small syncs took too long. The
//!   limit is half of the shortest election timeout: beyond it a healthy leader may be deposed.
//! * a thread of the harness or of a node waited for a CPU for most of it. Threads that sleep still
//!   wake in time on an overloaded host, but those that work fall behind.
//! * the nodes waited far longer than they ran. That shows work that passes through many threads.
//!
//! That is decided once, so every check with a deadline and the report see the same slow time.
//!
//! Slow intervals do not count as time in which the system was unavailable. A system that was
//! unavailable too long even without them is a violation. If only the slow intervals make the
//! difference, the check is undecided.
//!
//! A host that was slow for most of a run or of its faults may also be why a check is unknown: too
//! few operations succeeded, a fault missed, no leader was elected. Such a run is worth repeating.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Value, json};

use super::answers::is_served;
use super::quantiles::duration;
use crate::history::{Cause, History, View};
use crate::verdict::{CheckReport, Verdict};

/// Name of the check.
pub const NAME: &str = "host";
/// The figure of a check that a slow host made undecided: the time that did not count, in
/// nanoseconds.
pub const EXCUSED: &str = "slow_host_ns";

/// The fraction of an interval that a thread may wait for a CPU. In runs of the reference node it
/// is below 0.4 beside three busy processes on two CPUs, and above 0.8 where nodes stop responding.
const LONGEST_WAIT_MAX: f64 = 0.5;
/// How many times longer than they run the nodes may wait. Beside four busy loops it is 7.
const SLOWDOWN_MAX: f64 = 10.0;
/// Nodes that wait for a smaller fraction of an interval are idle, whatever that ratio is.
const IDLE_WAIT_MAX: f64 = 0.05;

/// The limit for histories that have only the waits of the harness, for each CPU.
const WAITED_MAX: f64 = 0.7;
/// The same in a run that exceeds that limit as a whole.
const WAITED_MAX_IF_OVERLOADED: f64 = 0.5;
/// Those waits vary much, so their average with this many intervals before and after counts too.
const NEIGHBOURS: usize = 2;

/// How long before and after its invocation the host matters to an operation, in nanoseconds.
const AROUND: u64 = 1_000_000_000;

/// The value of a `host-noise` line: the measurements of one interval.
#[derive(Debug, Deserialize)]
struct Noise {
    from: u64,
    to: u64,
    phase: String,
    scheduling: Spread,
    fsync: Spread,
    #[serde(default)]
    processors: Processors,
}

/// The fractions of an interval for which threads waited for a CPU. Older histories lack them.
#[derive(Debug, Default, Deserialize)]
struct Processors {
    /// The sum over the threads of the harness, for each CPU.
    waited: f64,
    /// The maximum over the threads of the harness and the nodes.
    longest: Option<f64>,
    #[serde(default)]
    nodes: Nodes,
}

/// The sums over the threads of the nodes.
#[derive(Debug, Default, Deserialize)]
struct Nodes {
    ran: f64,
    waited: f64,
}

/// Quantiles of a measured time, in nanoseconds.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
struct Spread {
    p50_ns: u64,
    p99_ns: u64,
    max_ns: u64,
}

/// Whether the value of a `host-noise` line is that of a slow interval. `bound` is the option
/// `slow_host`.
pub fn is_slow(measurement: &Value, bound: u64) -> bool {
    Noise::deserialize(measurement).is_ok_and(|noise| noise.is_slow(bound))
}

/// The measured noise of the host during a recording.
#[derive(Default)]
pub(crate) struct Host {
    noise: Vec<Noise>,
    bound: Option<u64>,
    /// The start and the end of each slow interval.
    slow: Vec<(u64, u64)>,
}

impl Host {
    /// Reads the measurements. `bound` is the limit in nanoseconds; without it no interval is slow.
    pub(crate) fn of(history: &History, bound: Option<u64>) -> Self {
        let lines = history.nemesis().iter().filter(|event| event.f == "host-noise");
        let noise: Vec<_> = lines.filter_map(|it| Noise::deserialize(&it.value).ok()).collect();
        let slow = bound.map(|bound| slow_intervals(&noise, bound)).unwrap_or_default();
        Self { noise, bound, slow }
    }

    /// The slow time between two moments, in nanoseconds.
    pub(super) fn slow(&self, from: u64, to: u64) -> u64 {
        let within = |(start, end): &(u64, u64)| to.min(*end).saturating_sub(from.max(*start));
        self.slow.iter().map(within).fold(0, u64::saturating_add)
    }

    /// Returns an excuse if the host was slow for most of the time between two moments.
    pub(super) fn mostly_slow(&self, from: u64, to: u64) -> Option<Excuse> {
        self.excuse(from, to, to.saturating_sub(from) / 2)
    }

    /// Whether it was for most of the whole run, or of the phase with the faults.
    fn was_mostly_slow(&self) -> bool {
        let is_slow = |noise: Vec<&Noise>| {
            let ends = noise.first().zip(noise.last());
            ends.is_some_and(|(first, last)| self.mostly_slow(first.from, last.to).is_some())
        };
        is_slow(self.noise.iter().collect())
            || is_slow(self.noise.iter().filter(|noise| noise.phase == "drive").collect())
    }

    /// The same for the end of a run, in which the harness waits for nodes to catch up.
    pub(super) fn mostly_slow_end(&self, history: &History) -> Option<Excuse> {
        self.mostly_slow(history.phase("final-reads")?.time, self.noise.last()?.to)
    }

    /// Returns an excuse if the host was slow at all during the final reads.
    pub(super) fn slow_final_reads(&self, history: &History) -> Option<Excuse> {
        let last = history.time(history.operations().last()?.invoked as usize);
        self.excuse(history.phase("final-reads")?.time, last, u64::MAX)
    }

    /// Returns an excuse if the host was slow at any time.
    pub(super) fn ever_slow(&self) -> Option<Excuse> {
        self.excuse(0, u64::MAX, u64::MAX)
    }

    /// How many times more operations the clients may have completed without the slow time.
    pub(super) fn slowdown(&self) -> f64 {
        let whole: f64 = self.noise.iter().map(Noise::length).sum();
        (whole / (whole - self.slow(0, u64::MAX) as f64).max(1.0)).max(1.0)
    }

    /// Returns an excuse for a wait over the limit if it was within the limit but for the slow
    /// time.
    pub(super) fn excuse(&self, from: u64, to: u64, limit: u64) -> Option<Excuse> {
        let slow = self.slow(from, to);
        let quick = to.saturating_sub(from).saturating_sub(slow);
        (slow > 0 && quick <= limit).then_some(Excuse { slow })
    }

    /// Whether a slow host may be why an operation did not succeed: it timed out near slow time, or
    /// the slow time may have deposed a leader.
    pub(super) fn explains(&self, history: &History, operation: &View<'_>) -> bool {
        let invoked = operation.invoked_time();
        let is_timeout = operation.cause() == Some(Cause::Timeout);
        let has_leaders = || history.nemesis().iter().any(|event| event.f == "leader");
        self.slow(invoked.saturating_sub(AROUND), invoked.saturating_add(AROUND)) > 0
            && (is_timeout || has_leaders() && !is_served(operation))
    }

    /// Builds the report. `checks` are those that the host may have made undecided.
    pub(crate) fn check(&self, checks: &[&CheckReport], has_ended: bool) -> Option<CheckReport> {
        let (first, last) = (self.noise.first()?, self.noise.last()?);
        let is_violated = checks.iter().any(|check| check.verdict == Verdict::Invalid);
        let explains_all = has_ended && !is_violated && self.was_mostly_slow();
        let excused = checks.iter().filter(|check| {
            check.verdict == Verdict::Unknown
                && (explains_all || check.figures.contains_key(EXCUSED))
        });
        let excused: Vec<_> = excused.map(|check| check.name.as_str()).collect();
        let slow = self.slow(first.from, last.to);
        let of = duration(last.to.saturating_sub(first.from));
        let words = format!("{}; {} of {of} were slow", self.worst(), duration(slow));
        let (verdict, detail) = if !excused.is_empty() {
            let names = excused.join(" and ");
            (Verdict::Unknown, format!("the host was too slow to check {names}: {words}"))
        } else if slow == 0 {
            (Verdict::Valid, words)
        } else if is_violated {
            (Verdict::Valid, format!("{words}, which explains no violation"))
        } else {
            (Verdict::Valid, format!("{words}, and no verdict depends on that"))
        };
        Some(CheckReport { figures: self.figures(), ..CheckReport::new(NAME, verdict, detail) })
    }

    fn worst(&self) -> String {
        let worst = |of: fn(&Noise) -> u64| duration(self.noise.iter().map(of).max().unwrap_or(0));
        let (late, synced) =
            (worst(|noise| noise.scheduling.max_ns), worst(|noise| noise.fsync.max_ns));
        let waited = 100.0 * self.longest_waits();
        format!(
            "a thread woke at most {late} late, a sync took at most {synced}, threads waited for a \
             CPU for at most {waited:.0} % of a second"
        )
    }

    fn longest_waits(&self) -> f64 {
        let wait =
            |noise: &Noise| noise.processors.longest.unwrap_or(noise.processors.waited).min(1.0);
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
        let each = |of: fn(&(Spread, Spread)) -> Spread| -> Value {
            phases
                .iter()
                .map(|(phase, both)| (phase.to_string(), of(both).json()))
                .collect::<serde_json::Map<_, _>>()
                .into()
        };
        BTreeMap::from([
            ("scheduling".to_string(), each(|both| both.0)),
            ("fsync".to_string(), each(|both| both.1)),
            ("processors_waited".to_string(), json!(self.longest_waits())),
            ("slow_after_ns".to_string(), json!(self.bound)),
        ])
    }
}

impl Noise {
    fn length(&self) -> f64 {
        self.to.saturating_sub(self.from) as f64
    }

    fn is_slow(&self, bound: u64) -> bool {
        let Nodes { ran, waited } = self.processors.nodes;
        self.scheduling.max_ns > bound
            || self.fsync.p99_ns > bound
            || self.processors.longest.is_some_and(|wait| wait > LONGEST_WAIT_MAX)
            || waited > IDLE_WAIT_MAX.max(SLOWDOWN_MAX * ran)
    }
}

/// Returns the slow times, without overlaps.
fn slow_intervals(noise: &[Noise], bound: u64) -> Vec<(u64, u64)> {
    let limit = if mean_wait(noise) > WAITED_MAX { WAITED_MAX_IF_OVERLOADED } else { WAITED_MAX };
    let is_slow = |(place, interval): &(usize, &Noise)| {
        let around = place.saturating_sub(NEIGHBOURS)..noise.len().min(place + NEIGHBOURS + 1);
        let waited = interval.processors.waited.max(mean_wait(&noise[around]));
        interval.is_slow(bound) || interval.processors.longest.is_none() && waited > limit
    };
    let (mut slow, mut next) = (Vec::new(), u64::MAX);
    for (_, interval) in noise.iter().enumerate().filter(is_slow).rev() {
        // The kernel reports a wait when it ends, so it may have begun before its interval.
        let wait = interval.processors.longest.unwrap_or_default() * interval.length();
        let from = interval.from.min(interval.to.saturating_sub(wait as u64));
        slow.push((from, interval.to.min(next)));
        next = next.min(from);
    }
    slow
}

/// The average fraction of the time for which the harness waited, for each CPU.
fn mean_wait(noise: &[Noise]) -> f64 {
    let waited: f64 = noise.iter().map(|it| it.processors.waited * it.length()).sum();
    waited / noise.iter().map(Noise::length).sum::<f64>().max(1.0)
}

impl Spread {
    fn worst(self, other: Self) -> Self {
        Self {
            p50_ns: self.p50_ns.max(other.p50_ns),
            p99_ns: self.p99_ns.max(other.p99_ns),
            max_ns: self.max_ns.max(other.max_ns),
        }
    }

    fn json(self) -> Value {
        json!({ "p50_ns": self.p50_ns, "p99_ns": self.p99_ns, "max_ns": self.max_ns })
    }
}

/// Evidence that the host, and not the system, may have been slow.
#[derive(Clone, Copy, Debug)]
pub(super) struct Excuse {
    /// The time that does not count, in nanoseconds.
    pub(super) slow: u64,
}

impl Excuse {
    /// Makes a violation unknown if the same check finds none with a relaxed deadline.
    pub(super) fn apply(
        excuse: Option<Self>,
        report: CheckReport,
        relaxed: impl FnOnce(Self) -> CheckReport,
    ) -> CheckReport {
        match excuse.filter(|_| report.verdict == Verdict::Invalid) {
            Some(excuse) if relaxed(excuse).verdict != Verdict::Invalid => {
                let mut unknown = excuse.report(&report.name, &report.detail);
                unknown.figures.extend(report.figures);
                unknown
            }
            _ => report,
        }
    }

    /// Returns limits of quantiles with the slow time added, which may have delayed anything.
    pub(super) fn relax(self, limits: &BTreeMap<String, u64>) -> BTreeMap<String, u64> {
        limits.iter().map(|(name, limit)| (name.clone(), limit.saturating_add(self.slow))).collect()
    }

    /// Says why a check is undecided.
    pub(super) fn doubt(self, what: &str) -> String {
        format!("{what}, but the host was slow for {} of that", duration(self.slow))
    }

    /// The report of a check that this leaves unknown.
    pub(super) fn report(self, name: &str, what: &str) -> CheckReport {
        let report = CheckReport::new(name, Verdict::Unknown, self.doubt(what));
        CheckReport { figures: [self.figure()].into(), ..report }
    }

    /// The figure of the undecided check.
    pub(super) fn figure(self) -> (String, Value) {
        (EXCUSED.to_string(), json!(self.slow))
    }
}

#[cfg(test)]
pub(super) mod tests;
