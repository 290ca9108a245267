//! Host noise: was the host fast enough to judge the system's timing? A slow host excuses a late
//! system and nothing else. A stale read is a violation on any host.
//!
//! The harness constantly measures how late the kernel wakes a sleeping thread, how long its
//! threads wait for a processor, and how long a small write takes to reach the disk. An interval of
//! about a second is *slow* if a thread woke too late, or the 99th percentile of the syncs took too
//! long. The limit is half of the shortest election time-out: beyond it a healthy leader may be
//! deposed.
//!
//! A whole wait was slow if threads mostly waited for a processor in it. Threads that sleep still
//! wake in time on an overloaded host, but those that work fall behind.
//!
//! Slow intervals do not count as time in which the system was unavailable. A system that was
//! unavailable too long even without them is a violation. If only the slow intervals make the
//! difference, the check is undecided.
//!
//! A host that was slow for most of a run may also be why a check is unknown: too few operations
//! succeeded, a fault missed, no leader was elected. Such a run is worth repeating.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Value, json};

use super::answers::is_served;
use super::quantiles::duration;
use crate::history::{History, View};
use crate::verdict::{CheckReport, Verdict};

/// Name of the check.
pub const NAME: &str = "host";
/// The figure of a check that a slow host made undecided: the time that did not count, in
/// nanoseconds.
pub const EXCUSED: &str = "slow_host_ns";

/// The share of the time that threads may wait, for each processor. In three stalls of our own
/// making, side by side on two processors, it was at most 0.48 over eight seconds. In a run that an
/// overloaded host kept from serving, it was at least 0.76.
const WAITED_MAX: f64 = 0.7;
/// The same for a part of a run that was overloaded as a whole.
const WAITED_MAX_IF_OVERLOADED: f64 = 0.5;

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

/// The share of the time for which threads waited, for each processor. Unknown in older recordings.
#[derive(Debug, Default, Deserialize)]
struct Processors {
    waited: f64,
}

/// Quantiles of a measured time, in nanoseconds.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
struct Spread {
    p50_ns: u64,
    p99_ns: u64,
    max_ns: u64,
}

/// The measured noise of the host during a recording.
#[derive(Default)]
pub(crate) struct Host {
    noise: Vec<Noise>,
    bound: Option<u64>,
}

impl Host {
    /// Reads the measurements. `bound` is the limit in nanoseconds; without it no interval is slow.
    pub(crate) fn of(history: &History, bound: Option<u64>) -> Self {
        let lines = history.nemesis().iter().filter(|event| event.f == "host-noise");
        let noise = lines.filter_map(|event| serde_json::from_value(event.value.clone()).ok());
        Self { noise: noise.collect(), bound }
    }

    /// The slow time between two moments, in nanoseconds.
    pub(super) fn slow(&self, from: u64, to: u64) -> u64 {
        let Some(bound) = self.bound else { return 0 };
        // Averages, because other programs make single seconds slow without any harm.
        let is_run_overloaded = self.waited(0, u64::MAX) > WAITED_MAX;
        let limit = if is_run_overloaded { WAITED_MAX_IF_OVERLOADED } else { WAITED_MAX };
        let overloaded = self.waited(from, to) > limit;
        let slow = |noise: &&Noise| {
            overloaded || noise.scheduling.max_ns > bound || noise.fsync.p99_ns > bound
        };
        self.noise.iter().filter(slow).map(|noise| noise.within(from, to)).sum()
    }

    /// The average share of the time for which threads waited for a processor.
    fn waited(&self, from: u64, to: u64) -> f64 {
        let within = |noise: &Noise| noise.within(from, to) as f64;
        let waited: f64 = self.noise.iter().map(|it| it.processors.waited * within(it)).sum();
        waited / self.noise.iter().map(within).sum::<f64>().max(1.0)
    }

    /// Returns an excuse if the host was slow for most of the time between two moments.
    pub(super) fn mostly_slow(&self, from: u64, to: u64) -> Option<Excuse> {
        self.excuse(from, to, to.saturating_sub(from) / 2)
    }

    /// The same for the whole run.
    pub(super) fn mostly_slow_run(&self) -> Option<Excuse> {
        self.mostly_slow(self.noise.first()?.from, self.noise.last()?.to)
    }

    /// Returns an excuse for a wait over the limit if it was within the limit but for the slow
    /// time.
    pub(super) fn excuse(&self, from: u64, to: u64, limit: u64) -> Option<Excuse> {
        let slow = self.slow(from, to);
        let quick = to.saturating_sub(from).saturating_sub(slow);
        (slow > 0 && quick <= limit).then_some(Excuse { slow })
    }

    /// Whether a slow host may be why an operation did not succeed: it timed out in slow time, or
    /// the slow time may have deposed a leader.
    pub(super) fn explains(&self, history: &History, operation: &View<'_>) -> bool {
        let invoked = operation.invoked_time();
        let is_timeout = operation.error().is_none_or(|error| error.contains("timed out"));
        let has_leaders = || history.nemesis().iter().any(|event| event.f == "leader");
        self.mostly_slow(invoked.saturating_sub(AROUND), invoked.saturating_add(AROUND)).is_some()
            && (is_timeout || has_leaders() && !is_served(operation))
    }

    /// Builds the report. `checks` are those that the host may have made undecided.
    pub(crate) fn check(&self, checks: &[&CheckReport], has_ended: bool) -> Option<CheckReport> {
        let (first, last) = (self.noise.first()?, self.noise.last()?);
        let is_violated = checks.iter().any(|check| check.verdict == Verdict::Invalid);
        let explains_all = has_ended && !is_violated && self.mostly_slow_run().is_some();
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
        self.noise.iter().map(|noise| noise.processors.waited).fold(0.0, f64::max)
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
    /// How much of the interval lies between two moments.
    fn within(&self, from: u64, to: u64) -> u64 {
        self.to.min(to).saturating_sub(self.from.max(from))
    }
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
    slow: u64,
}

impl Excuse {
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
pub(super) mod tests {
    use super::super::{Options, availability};
    use super::*;
    use crate::history::tests::history;

    /// A `host-noise` line for one second: how late a thread woke and how long a sync took, in
    /// milliseconds.
    pub(in crate::properties) fn noise(second: u64, late: u64, sync: u64) -> (u64, String) {
        let spread = |ms: u64| json!({ "p50_ns": 0, "p99_ns": ms * 1_000_000, "max_ns": ms * 1_000_000, "samples": 9 });
        let (from, to) = (second * 1_000_000_000, (second + 1) * 1_000_000_000);
        let value = json!({ "from": from, "to": to, "phase": "heal", "scheduling": spread(late), "fsync": spread(sync) });
        (to, format!("nemesis info host-noise {value}"))
    }

    fn host(noises: &[(u64, String)], bound: Option<u64>) -> Host {
        let lines: Vec<_> = noises.iter().map(|(time, line)| (*time, line.as_str())).collect();
        Host::of(&history(&lines), bound)
    }

    #[test]
    fn only_slow_intervals_do_not_count() {
        let second = 1_000_000_000;
        let noises = [noise(0, 3, 2), noise(1, 80, 2), noise(2, 3, 90), noise(3, 3, 2)];
        let host = |bound| host(&noises, bound);
        assert_eq!(host(Some(75_000_000)).slow(0, 4 * second), 2 * second);
        assert_eq!(host(Some(75_000_000)).slow(second / 2, 3 * second / 2), second / 2);
        assert_eq!(host(Some(85_000_000)).slow(0, 4 * second), second);
        assert_eq!(host(None).slow(0, 4 * second), 0);
        let excused = |limit| host(Some(75_000_000)).excuse(0, 4 * second, limit).is_some();
        assert!(excused(2 * second) && !excused(2 * second - 1));
        // A fast host excuses nothing.
        assert!(host(None).excuse(0, second, 2 * second).is_none());
    }

    /// A host whose threads waited for these shares of each second.
    fn overloaded(waited: &[f64]) -> Host {
        let line = |(waited, number)| {
            let (time, line) = noise(number, 3, 2);
            let processors = format!(r#"{{"processors":{{"waited":{waited}}},"#);
            (time, line.replacen('{', &processors, 1))
        };
        host(&waited.iter().zip(0..).map(line).collect::<Vec<_>>(), Some(75_000_000))
    }

    #[test]
    fn a_wait_in_which_threads_mostly_waited_for_a_processor_does_not_count() {
        let second = 1_000_000_000;
        let slow = |waited, from, to| overloaded(waited).slow(from * second, to * second) / second;
        let busy = [0.9, 0.2, 0.9, 0.6, 0.9, 0.1].as_slice();
        assert_eq!(slow(busy, 2, 5), 3, "0.8 on average");
        assert_eq!(slow(busy, 0, 3), 0, "0.67 on average");
        let worse = [0.6, 0.6, 0.9, 0.9, 0.9, 0.9, 0.9, 0.2].as_slice();
        assert_eq!(slow(worse, 0, 2), 2, "a part of a run that is slow as a whole");
        assert_eq!(slow(worse, 7, 8), 0, "an idle system on an idle host");
        assert_eq!(Host { bound: None, ..overloaded(worse) }.slow(0, 8 * second), 0);
    }

    #[test]
    fn slow_host_is_undecided_only_if_it_may_explain_another_verdict() {
        let (slow, quick) = (overloaded(&[0.9; 19]), overloaded(&[0.1; 19]));
        let valid = &CheckReport::new("linearizable", Verdict::Valid, "");
        let broken = &CheckReport::invalid("linearizable", "", vec![]);
        let unknown = &CheckReport::new("operations", Verdict::Unknown, "");
        let late = &Excuse { slow: 1 }.report("recovery", "");
        for (host, checks, has_ended, verdict, words) in [
            (&slow, [valid, valid], true, Verdict::Valid, "no verdict depends on that"),
            (&slow, [valid, unknown], true, Verdict::Unknown, "too slow to check operations"),
            (&slow, [valid, unknown], false, Verdict::Valid, "19.000 s were slow"),
            (&slow, [broken, unknown], true, Verdict::Valid, "explains no violation"),
            (&quick, [valid, unknown], true, Verdict::Valid, "a thread woke at most 3"),
            (&quick, [late, unknown], true, Verdict::Unknown, "too slow to check recovery:"),
        ] {
            let report = host.check(&checks, has_ended).unwrap();
            assert!(report.verdict == verdict && report.detail.contains(words), "{report:?}");
        }
        assert!(Host::of(&History::default(), Some(1)).check(&[], true).is_none());
    }

    #[test]
    fn slow_host_excuses_timeouts_in_the_share_of_successes_and_no_refusal() {
        let verdict = |late: u64, completion: &str| {
            let (end, noise) = noise(0, late, 2);
            let lines = ["0 invoke read", "0 ok read 1", "0 invoke read", completion];
            let mut lines: Vec<_> = (0..).zip(lines).collect();
            lines.push((end, &noise));
            let (slow_host, success_share_min) = (Some(75_000_000), Some(1.0));
            let options = Options { slow_host, success_share_min, ..Options::default() };
            availability::check(&history(&lines), &options).verdict
        };
        assert_eq!(verdict(80, "0 info read"), Verdict::Unknown);
        assert_eq!(verdict(3, "0 info read"), Verdict::Invalid);
        assert_eq!(verdict(80, "0 fail read null unsupported"), Verdict::Invalid);
    }

    #[test]
    fn share_of_successes_that_is_met_exactly_but_for_a_timeout_is_unknown() {
        let ends =
            [["0 ok read 1"; 8].as_slice(), &["0 fail read null unsupported", "0 info read"]];
        let (end, noise) = noise(0, 80, 2);
        let lines = ends.concat().into_iter().flat_map(|end| ["0 invoke read", end]);
        let lines: Vec<_> = (0..).zip(lines).chain([(end, noise.as_str())]).collect();
        let (slow_host, success_share_min) = (Some(75_000_000), Some(0.9));
        let options = Options { slow_host, success_share_min, ..Options::default() };
        assert_eq!(availability::check(&history(&lines), &options).verdict, Verdict::Unknown);
    }
}
