//! Measures the longest time without a success (over all operations, by operation and by node), and
//! the time from the end of each fault to the next success.
//!
//! The check only informs unless a limit is given. A limit of time holds for all operations or for
//! one kind of operation, never for one node: an isolated node cannot serve. A slow host
//! ([`checker_timeline::host`]) stretches it. Another limit is the fraction of operations that must
//! succeed, which a slow host lowers too.

use std::collections::BTreeMap;
use std::ops::Range;

use checker_base::history::{Access, History, NEVER, Outcome, View};
use checker_base::options::Options;
use checker_base::quantiles::duration;
use checker_base::report::findings::{Findings, evidence};
use checker_base::report::{Outage, Report, Violation, fingerprint};
use checker_base::sort::SharedSort;
use checker_base::text::{
    counted, describe_interval, describe_operation, describe_process, seconds,
};
use checker_base::verdict::FaultReport;
use checker_timeline::faults::until_healed;
use checker_timeline::gaps::{Gap, GapTracker, steps};
use checker_timeline::host::{Exemption, Host};
use checker_timeline::last_reads::before_final_reads;
use checker_timeline::pauses::{paused, rests, without_writes};
use serde_json::{Map, Value, json};

/// Name of the check.
pub const NAME: &str = "availability";

/// How many operations without success are shown.
const FAILURES_SHOWN: usize = 5;

/// Measures a history. Reports a violation where a gap or a recovery was longer than the options
/// allow.
pub fn check(history: &History, options: &Options) -> Report {
    let gaps = Gaps::of(history, options);
    let recoveries = recoveries(history);

    let mut limits = Limits { host: Host::of(history, options.slow_host), ..Limits::default() };
    if gaps.all.last_success.is_none() {
        limits.doubts.push("no operation succeeded".into());
    }
    for (name, tracker) in gaps.limited() {
        limits.check_gaps(history, name, tracker);
    }
    if let Some(limit) = options.recovery_max {
        recoveries.iter().for_each(|recovery| limits.check_recovery(history, recovery, limit));
    }
    let fraction = success_fraction(history);
    if let Some(least) = options.success_share_min {
        limits.check_successes(history, fraction, least);
    }

    let after = |recovery: &Recovery| (recovery.fault.id.clone(), json!(recovery.after));
    let recovery_times: Map<_, _> = recoveries.iter().map(after).collect();
    let mut metrics = gaps.metrics();
    metrics.insert("recovery_ns".to_string(), recovery_times.into());
    metrics.insert("success_share".to_string(), json!(fraction));
    let scope = scope(&gaps, &recoveries, options);
    let exempt_ns = limits.exemption.map(|exemption| exemption.slow);
    Report { exempt_ns, ..limits.findings.report(NAME, scope, &limits.doubts, metrics) }
}

/// Describes the longest gaps and the slowest recovery.
fn scope(gaps: &Gaps<'_>, recoveries: &[Recovery], options: &Options) -> String {
    let mut scope = gaps.describe();
    if let Some(slowest) = recoveries.iter().filter_map(|recovery| recovery.after).max() {
        let faults = counted(recoveries.len(), "fault");
        scope += &format!("; slowest recovery after {faults}: {}", duration(slowest));
    }
    if !options.limits_availability() {
        scope += "; no limit was set";
    }
    scope
}

/// Returns the fraction of operations that succeeded, or 1 if there are none.
fn success_fraction(history: &History) -> f64 {
    let operations = attempts(history).count();
    let succeeded = attempts(history).filter(|it| it.outcome() == Outcome::Ok).count();
    if operations == 0 { 1.0 } else { succeeded as f64 / operations as f64 }
}

/// Lists the operations before the final reads that were expected to succeed.
fn attempts(history: &History) -> impl Iterator<Item = View<'_>> {
    history.views().take(before_final_reads(history).len()).filter(|it| !it.failed_as_planned())
}

/// Compares gaps, recoveries and successes with their limits.
#[derive(Default)]
struct Limits {
    host: Host,
    findings: Findings,
    doubts: Vec<String>,
    /// The slowness of the host that last exempted an exceeded limit.
    exemption: Option<Exemption>,
}

impl Limits {
    fn check_gaps(&mut self, history: &History, name: &str, tracker: &GapTracker) {
        let Some(limit) = tracker.limit else { return };
        for gap in &tracker.too_long {
            match self.host.outage_exemption(gap.from, gap.to, limit.saturating_add(gap.paused)) {
                None => self
                    .findings
                    .add("gap over the limit", || gap_violation(gap, history, name, limit)),
                Some(exemption) => {
                    let length = duration(gap.length());
                    self.doubts.push(exemption.doubt(&format!("no {name} succeeded for {length}")));
                    self.exemption = Some(exemption);
                }
            }
        }
    }

    /// Reports a fraction of successes below `least`, unless a slow host explains the shortfall.
    fn check_successes(&mut self, history: &History, fraction: f64, least: f64) {
        if fraction >= least {
            return;
        }
        let operations = attempts(history).count();
        let failed = || attempts(history).filter(|view| view.outcome() != Outcome::Ok);
        // A slow host also completes fewer operations, among which a few failures weigh more.
        let expected = operations as f64 * self.host.slowdown();
        // In floating point, 1 - 0.9 is less than 0.1.
        let allowed = ((1.0 - least) * expected + 1e-9) as usize;
        let mut not_exempt = failed().filter(|operation| !self.host.explains(history, operation));
        let is_within_limit = not_exempt.nth(allowed).is_none();
        if is_within_limit && let Some(exemption) = self.host.ever_slow() {
            self.doubts.push(exemption.doubt("too few operations of the run succeeded"));
            self.exemption = Some(exemption);
            return;
        }

        let describe_first = |first| {
            format!(
                "The first that did not was {} by {}, {}.",
                describe_operation(first),
                describe_process(first),
                describe_interval(first)
            )
        };
        self.findings.add("too few successes", || Violation {
            fingerprint: fingerprint!(
                "{N} of {} succeeded, which is {N}; the limit is {N}",
                counted(operations, "operation")
            ),
            summary: format!(
                "{} of {} succeeded, which is {:.2} %; the limit is {} %",
                operations - failed().count(),
                counted(operations, "operation"),
                100.0 * fraction,
                100.0 * least
            ),
            time: None,
            key: None,
            explanation: failed().take(1).map(describe_first).collect(),
            operations: evidence(failed().take(FAILURES_SHOWN).collect()),
            cycle: vec![],
            outage: None,
        });
    }

    fn check_recovery(&mut self, history: &History, recovery: &Recovery, limit: u64) {
        match recovery.is_in_time(history, limit) {
            Ok(true) => {}
            Ok(false) => {
                let allowed = limit.saturating_add(recovery.rested);
                match self.host.outage_exemption(recovery.ended, recovery.served(history), allowed)
                {
                    None => self.findings.add("slow recovery", || recovery.violation(limit)),
                    Some(exemption) => {
                        let late = format!("too slow to recover after {}", recovery.fault.id);
                        self.doubts.push(exemption.doubt(&late));
                        self.exemption = Some(exemption);
                    }
                }
            }
            Err(doubt) => self.doubts.push(doubt),
        }
    }
}

/// Describes a gap over its limit. `name` is the kind of operation, or `operation` for all.
fn gap_violation(gap: &Gap, history: &History, name: &str, limit: u64) -> Violation {
    let before = gap.before.map(|place| history.view(place as usize));
    let attempt = history.view(gap.attempt as usize);
    let after = gap.after.map(|place| history.view(place as usize));

    let mut steps = Vec::new();
    if let Some(last) = before {
        steps.push(format!(
            "The last success was {} by {}, {}.",
            describe_operation(last),
            describe_process(last),
            describe_interval(last)
        ));
    }
    steps.push(format!(
        "After that {} invoked {}, {}.",
        describe_process(attempt),
        describe_operation(attempt),
        describe_interval(attempt)
    ));
    steps.push(match after {
        Some(next) => {
            format!(
                "The next success was {} by {}, {}.",
                describe_operation(next),
                describe_process(next),
                describe_interval(next)
            )
        }
        None if gap.to < end_time(history) => format!("No {name} succeeded until it gave up."),
        None => format!("No {name} succeeded until the history ended."),
    });
    if gap.paused > 0 {
        let paused = duration(gap.paused);
        steps.push(format!("The {paused} in which clients were not allowed to send do not count."));
    }

    let length = duration(gap.length());
    let from = seconds(gap.from);
    let to = seconds(gap.to);
    let limit = duration(limit);
    Violation {
        fingerprint: fingerprint!("no {name} succeeded for {N}, from {N} to {N}; the limit is {N}"),
        summary: format!(
            "no {name} succeeded for {length}, from {from} to {to}; the limit is {limit}"
        ),
        time: Some(gap.to),
        key: None,
        explanation: steps,
        operations: evidence([before, Some(attempt), after].into_iter().flatten().collect()),
        cycle: vec![],
        outage: Some(Outage::during(gap.from..gap.to)),
    }
}

/// The gaps of all operations, by kind of operation and by node.
struct Gaps<'a> {
    all: GapTracker,
    by_function: Vec<(&'a str, GapTracker)>,
    by_node: Vec<(&'a str, GapTracker)>,
    rests: Vec<Range<u64>>,
    without_writes: Vec<Range<u64>>,
}

impl<'a> Gaps<'a> {
    fn of(history: &'a History, options: &Options) -> Self {
        let mut gaps = Self {
            all: GapTracker::new(options.gap_max).without(rests(history)),
            by_function: Vec::new(),
            by_node: Vec::new(),
            rests: rests(history),
            without_writes: without_writes(history),
        };
        let ends = history.ends();
        for (event, place) in steps(history, &ends) {
            if history.view(place as usize).failed_as_planned() {
                continue;
            }
            let operation = &history.operations()[place as usize];
            let time = history.time(event as usize);
            for tracker in gaps.trackers(history.view(place as usize), options) {
                if event == operation.invoked {
                    tracker.begin(time, place, ends[place as usize]);
                } else {
                    tracker.end(time, place, operation.outcome == Outcome::Ok);
                }
            }
        }
        let end = end_time(history);
        let Self { all, by_function, by_node, .. } = &mut gaps;
        let grouped = by_function.iter_mut().chain(by_node).map(|(_, tracker)| tracker);
        grouped.chain([all]).for_each(|tracker| tracker.close(end, None));
        gaps.by_node.shared_sort_by_key(|(node, _)| *node);
        gaps
    }

    /// The trackers that may have a limit, with the name of their operations.
    fn limited(&self) -> impl Iterator<Item = (&str, &GapTracker)> {
        let by_function = self.by_function.iter().map(|(f, tracker)| (*f, tracker));
        [("operation", &self.all)].into_iter().chain(by_function)
    }

    /// Returns the trackers for an operation: overall, of its kind and of its node. Adds any that
    /// are missing.
    fn trackers(
        &mut self,
        operation: View<'a>,
        options: &Options,
    ) -> impl Iterator<Item = &mut GapTracker> {
        let kind = operation.kind();
        // The limit of `txn` also holds for read-only transactions, whose kind is `read`.
        let limits = &options.gap_max_by_operation;
        let of_kind = || {
            let limit = limits.get(kind).or_else(|| limits.get(operation.f())).copied();
            let pauses =
                if Access::of(kind).may_write() { &self.without_writes } else { &self.rests };
            GapTracker::new(limit).without(pauses.clone())
        };
        let of_node = || GapTracker::default().without(self.rests.clone());
        let by_node = operation.node().map(|node| tracker(&mut self.by_node, node, of_node));
        [&mut self.all, tracker(&mut self.by_function, kind, of_kind)].into_iter().chain(by_node)
    }

    fn describe(&self) -> String {
        let Some(longest) = self.all.longest else {
            return "no client invoked an operation".into();
        };
        let length = duration(longest.length());
        let from = seconds(longest.from);
        let mut text = format!("longest time without a success: {length}, from {from}");
        let each =
            |(name, tracker): &(&str, GapTracker)| format!("{name} {}", duration(tracker.length()));
        for trackers in [&self.by_function, &self.by_node] {
            if !trackers.is_empty() {
                text += &format!("; {}", trackers.iter().map(each).collect::<Vec<_>>().join(", "));
            }
        }
        text
    }

    fn metrics(&self) -> BTreeMap<String, Value> {
        let entry =
            |(name, tracker): &(&str, GapTracker)| (name.to_string(), json!(tracker.length()));
        let map =
            |trackers: &[(&str, GapTracker)]| Value::Object(trackers.iter().map(entry).collect());
        BTreeMap::from([
            ("longest_gap_ns".to_string(), json!(self.all.length())),
            ("longest_gap_from_ns".to_string(), json!(self.all.longest.map(|gap| gap.from))),
            ("longest_gap_by_operation_ns".to_string(), map(&self.by_function)),
            ("longest_gap_by_node_ns".to_string(), map(&self.by_node)),
        ])
    }
}

/// Returns the tracker of a name, and adds it if it is new.
fn tracker<'a, 'b>(
    all: &'b mut Vec<(&'a str, GapTracker)>,
    name: &'a str,
    new: impl FnOnce() -> GapTracker,
) -> &'b mut GapTracker {
    let place = all.iter().position(|(known, _)| *known == name).unwrap_or_else(|| {
        all.push((name, new()));
        all.len() - 1
    });
    let (_, tracker) = &mut all[place];
    tracker
}

/// Returns the time of the last event.
fn end_time(history: &History) -> u64 {
    history.events().checked_sub(1).map_or(0, |last| history.time(last))
}

/// The time from the end of a fault to the next success.
struct Recovery {
    fault: FaultReport,
    /// When the fault ended.
    ended: u64,
    /// The time until the first success of an operation that began after the fault, if any.
    after: Option<u64>,
    /// The time that `after` leaves out, or that has passed without a success, because the clients
    /// rested.
    rested: u64,
    /// Whether any operation began after it.
    asked: bool,
}

/// Measures the recovery after each fault that ended.
fn recoveries(history: &History) -> Vec<Recovery> {
    let faults = until_healed(history);
    let operations = history.operations();
    if faults.is_empty() {
        return Vec::new();
    }

    // For each position: the first success among the operations from there on.
    let mut first = vec![NEVER; operations.len() + 1];
    for (place, operation) in operations.iter().enumerate().rev() {
        let end = if operation.outcome == Outcome::Ok { operation.completed } else { NEVER };
        first[place] = end.min(first[place + 1]);
    }

    let rests = rests(history);
    let recovery = |fault: FaultReport| {
        let ended = fault.ended?;
        let place = operations.partition_point(|o| history.time(o.invoked as usize) < ended);
        let served = match first[place] {
            NEVER => None,
            success => Some(history.time(success as usize)),
        };
        let rested = paused(&rests, &(ended..served.unwrap_or_else(|| end_time(history))));
        let after = served.map(|served| served - ended - rested);
        Some(Recovery { fault, ended, after, rested, asked: place < operations.len() })
    };
    faults.into_iter().filter_map(recovery).collect()
}

impl Recovery {
    /// When something succeeded again, or the history ended.
    fn served(&self, history: &History) -> u64 {
        self.after.map_or_else(|| end_time(history), |after| self.ended + self.rested + after)
    }

    /// Whether the system recovered in time, or why that is unknown.
    fn is_in_time(&self, history: &History, limit: u64) -> Result<bool, String> {
        let id = &self.fault.id;
        let end = end_time(history);
        match self.after {
            Some(after) => Ok(after <= limit),
            None if !self.asked => Err(format!("no operation began after {id}")),
            None if end - self.ended - self.rested <= limit => {
                Err(format!("the history ends {} after {id}", duration(end - self.ended)))
            }
            None => Ok(false),
        }
    }

    fn violation(&self, limit: u64) -> Violation {
        let FaultReport { id, action, .. } = &self.fault;
        let seen = self.after.map_or_else(
            || "nothing succeeded".to_string(),
            |after| format!("the first success came {} later", duration(after)),
        );
        let time = self.ended.saturating_add(self.after.unwrap_or(limit));
        Violation {
            fingerprint: match self.after {
                Some(_) => {
                    fingerprint!("after {id} the first success came {N} later; the limit is {N}")
                }
                None => fingerprint!("after {id} nothing succeeded; the limit is {N}"),
            },
            summary: format!("after {id} ({action}) {seen}; the limit is {}", duration(limit)),
            time: Some(time),
            key: None,
            explanation: vec![format!("{id} ended at {}.", seconds(self.ended))],
            operations: vec![],
            cycle: vec![],
            outage: Some(Outage::during(self.ended..time)),
        }
    }
}
