//! Measures the longest time without a success (over all operations, by operation and by node), and
//! the time from the end of each fault to the next success.
//!
//! The check only informs unless a limit is given. A limit of time holds for all operations or for
//! one kind of operation, never for one node: an isolated node cannot serve. A slow host
//! ([`checker_timeline::host`]) stretches it. Another limit is the fraction of operations that must
//! succeed, which a slow host lowers too.

use std::collections::BTreeMap;
use std::ops::Range;

use checker_base::history::{History, Outcome, View};
use checker_base::options::Options;
use checker_base::quantiles::duration;
use checker_base::report::findings::{Findings, evidence};
use checker_base::report::{CheckReport, Outage, Violation, fingerprint};
use checker_base::text::{
    counted, describe_interval, describe_operation, describe_process, seconds,
};
use checker_base::verdict::FaultReport;
use checker_timeline::faults::until_healed;
use checker_timeline::host::{Exemption, Host};
use checker_timeline::last_reads::before_final_reads;
use checker_timeline::outages::{Gap, Gaps, Selection, Service, Success, Timeline};
use serde_json::{Map, Value, json};

/// Name of the check.
pub const NAME: &str = "availability";

/// How many operations without success are shown.
const FAILURES_SHOWN: usize = 5;

/// Measures a history. Reports a violation where a gap or a recovery was longer than the options
/// allow.
pub fn check(history: &History, options: &Options) -> CheckReport {
    let timeline = Timeline::counting(history, Success::Ok);
    let gaps = AllGaps::of(&timeline, options);
    let recoveries = recoveries(history, &timeline);

    let mut limits = Limits::new(history, &timeline, options);
    if gaps.all.last_success.is_none() {
        limits.doubts.push("no operation succeeded".into());
    }
    limits.check_gaps(None, &gaps.all, options.gap_max);
    for OfKind { kind, limit, gaps } in &gaps.by_kind {
        limits.check_gaps(Some(kind), gaps, *limit);
    }
    if let Some(limit) = options.recovery_max {
        recoveries.iter().for_each(|recovery| limits.check_recovery(recovery, limit));
    }
    let fraction = success_fraction(history);
    if let Some(least) = options.success_share_min {
        limits.check_successes(fraction, least);
    }

    let after = |recovery: &Recovery| (recovery.fault.id.clone(), json!(recovery.after()));
    let recovery_times: Map<_, _> = recoveries.iter().map(after).collect();
    let mut figures = gaps.figures();
    figures.insert("recovery_ns".to_string(), recovery_times.into());
    figures.insert("success_share".to_string(), json!(fraction));
    let scope = scope(&gaps, &recoveries, options);
    let exempt_ns = limits.exemption.map(|exemption| exemption.slow);
    let mut report = limits.findings.report(NAME, scope, &limits.doubts, figures);
    report.exempt_ns = exempt_ns;
    report
}

/// Describes the longest gaps and the slowest recovery.
fn scope(gaps: &AllGaps<'_>, recoveries: &[Recovery], options: &Options) -> String {
    let mut scope = gaps.describe();
    if let Some(slowest) = recoveries.iter().filter_map(|recovery| recovery.after()).max() {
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
struct Limits<'a> {
    history: &'a History,
    timeline: &'a Timeline<'a>,
    host: Host,
    findings: Findings,
    doubts: Vec<String>,
    /// The slowness of the host that last exempted an exceeded limit.
    exemption: Option<Exemption>,
}

impl<'a> Limits<'a> {
    fn new(history: &'a History, timeline: &'a Timeline<'a>, options: &Options) -> Self {
        let host = Host::of(history, options.slow_host);
        let findings = Findings::default();
        Self { history, timeline, host, findings, doubts: Vec::new(), exemption: None }
    }

    /// Reports the long gaps of one kind of operation, or of all.
    fn check_gaps(&mut self, kind: Option<&str>, gaps: &Gaps, limit: Option<u64>) {
        let Some(limit) = limit else { return };
        let selection = kind.map_or(Selection::All, Selection::Kind);
        let name = kind.unwrap_or("operation");
        for gap in &gaps.long {
            let exemption = self.timeline.exemption_of_gap(&self.host, selection, gap, limit);
            if let Some(exemption) = exemption {
                let length = duration(gap.length());
                self.doubt(exemption, &format!("no {name} succeeded for {length}"));
            } else {
                let violation = || gap_violation(gap, self.history, name, limit);
                self.findings.add("gap over the limit", violation);
            }
        }
    }

    /// Reports a fraction of successes below `least`, unless a slow host explains the shortfall.
    fn check_successes(&mut self, fraction: f64, least: f64) {
        let history = self.history;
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
            return self.doubt(exemption, "too few operations of the run succeeded");
        }

        let describe_first = |first| {
            format!(
                "The first that did not was {} by {}, {}.",
                describe_operation(first),
                describe_process(first),
                describe_interval(first)
            )
        };
        self.findings.add("too few successes", || {
            Violation::new(
                fingerprint!(
                    "{N} of {} succeeded, which is {N}; the limit is {N}",
                    counted(operations, "operation")
                ),
                format!(
                    "{} of {} succeeded, which is {:.2} %; the limit is {} %",
                    operations - failed().count(),
                    counted(operations, "operation"),
                    100.0 * fraction,
                    100.0 * least
                ),
                failed().take(1).map(describe_first).collect(),
            )
            .with_operations(evidence(failed().take(FAILURES_SHOWN).collect()))
        });
    }

    fn check_recovery(&mut self, recovery: &Recovery, limit: u64) {
        match recovery.is_in_time(limit) {
            Ok(true) => {}
            Ok(false) => match self.exemption(&recovery.time, limit) {
                Some(exemption) => {
                    let id = &recovery.fault.id;
                    self.doubt(exemption, &format!("too slow to recover after {id}"));
                }
                None => self.findings.add("slow recovery", || recovery.violation(limit)),
            },
            Err(doubt) => self.doubts.push(doubt),
        }
    }

    fn exemption(&self, outage: &Range<u64>, limit: u64) -> Option<Exemption> {
        self.timeline.exemption(&self.host, Selection::All, outage, limit)
    }

    fn doubt(&mut self, exemption: Exemption, what: &str) {
        self.doubts.push(exemption.doubt(what));
        self.exemption = Some(exemption);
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
        None if gap.to < history.time(history.events() - 1) => {
            format!("No {name} succeeded until the clients gave up.")
        }
        None => format!("No {name} succeeded until the history ended."),
    });
    if gap.paused > 0 {
        let paused = duration(gap.paused);
        steps.push(format!("The {paused} in which no client tried do not count."));
    }

    let length = duration(gap.length());
    let from = seconds(gap.from);
    let to = seconds(gap.to);
    let limit = duration(limit);
    Violation::new(
        fingerprint!("no {name} succeeded for {N}, from {N} to {N}; the limit is {N}"),
        format!("no {name} succeeded for {length}, from {from} to {to}; the limit is {limit}"),
        steps,
    )
    .at(gap.to)
    .with_operations(evidence([before, Some(attempt), after].into_iter().flatten().collect()))
    .with_outage(Outage::during(gap.from..gap.to))
}

/// The gaps of all operations, by kind of operation and by node.
struct AllGaps<'a> {
    all: Gaps,
    /// In the order of their first operations.
    by_kind: Vec<OfKind<'a>>,
    by_node: BTreeMap<&'a str, Gaps>,
}

struct OfKind<'a> {
    kind: &'a str,
    limit: Option<u64>,
    gaps: Gaps,
}

impl<'a> AllGaps<'a> {
    fn of(timeline: &Timeline<'a>, options: &Options) -> Self {
        let of_kind = |kind, first: &View<'a>| {
            (Selection::Kind(kind), limit_of_kind(first, options).unwrap_or(u64::MAX))
        };
        let mut gaps_by_kind = timeline.gaps_by(|operation| Some(operation.kind()), of_kind);
        let mut by_kind = Vec::new();
        for (operation, _) in timeline.waits(Selection::All) {
            if let Some((kind, gaps)) = gaps_by_kind.remove_entry(operation.kind()) {
                by_kind.push(OfKind { kind, limit: limit_of_kind(&operation, options), gaps });
            }
        }
        Self {
            all: timeline.gaps(Selection::All, options.gap_max.unwrap_or(u64::MAX)),
            by_kind,
            by_node: timeline.gaps_by(View::node, |node, _| (Selection::Node(node), u64::MAX)),
        }
    }

    fn describe(&self) -> String {
        let Some(longest) = self.all.longest else {
            return "no client invoked an operation".into();
        };
        let length = duration(longest.length());
        let from = seconds(longest.from);
        let mut text = format!("longest time without a success: {length}, from {from}");
        for lengths in [self.lengths_by_kind(), self.lengths_by_node()] {
            let each = lengths.iter().map(|(name, length)| format!("{name} {}", duration(*length)));
            if !lengths.is_empty() {
                text += &format!("; {}", Vec::from_iter(each).join(", "));
            }
        }
        text
    }

    fn figures(&self) -> BTreeMap<String, Value> {
        let by_kind = BTreeMap::from_iter(self.lengths_by_kind());
        let by_node = BTreeMap::from_iter(self.lengths_by_node());
        BTreeMap::from([
            ("longest_gap_ns".to_string(), json!(self.all.length())),
            ("longest_gap_from_ns".to_string(), json!(self.all.longest.map(|gap| gap.from))),
            ("longest_gap_by_operation_ns".to_string(), json!(by_kind)),
            ("longest_gap_by_node_ns".to_string(), json!(by_node)),
        ])
    }

    fn lengths_by_kind(&self) -> Vec<(&str, u64)> {
        self.by_kind.iter().map(|it| (it.kind, it.gaps.length())).collect()
    }

    fn lengths_by_node(&self) -> Vec<(&str, u64)> {
        self.by_node.iter().map(|(node, gaps)| (*node, gaps.length())).collect()
    }
}

/// The limit of `txn` also holds for read-only transactions, whose kind is `read`.
fn limit_of_kind(operation: &View<'_>, options: &Options) -> Option<u64> {
    let limits = &options.gap_max_by_operation;
    limits.get(operation.kind()).or_else(|| limits.get(operation.f())).copied()
}

/// The time from the end of a fault to the next success.
struct Recovery {
    fault: FaultReport,
    /// From its end until the first success of an operation that began afterwards, or else until
    /// the history ends.
    time: Range<u64>,
    /// That time without rests.
    length: u64,
    service: Service,
}

/// Measures the recovery after each fault that ended.
fn recoveries(history: &History, timeline: &Timeline<'_>) -> Vec<Recovery> {
    let faults = until_healed(history);
    if faults.is_empty() {
        return Vec::new();
    }

    let requests = timeline.requests(Selection::All);
    let recovery = |fault: FaultReport| {
        let ended = fault.ended?;
        let service = requests.since(ended);
        let time = ended..service.time().unwrap_or_else(|| timeline.end());
        let length = time.end - ended - timeline.paused(Selection::All, &time);
        Some(Recovery { fault, time, length, service })
    };
    faults.into_iter().filter_map(recovery).collect()
}

impl Recovery {
    /// Returns the time until the first success, if there was one.
    fn after(&self) -> Option<u64> {
        self.service.time().map(|_| self.length)
    }

    /// Whether the system recovered in time, or why that is unknown.
    fn is_in_time(&self, limit: u64) -> Result<bool, String> {
        let id = &self.fault.id;
        match self.service {
            Service::Served(_) => Ok(self.length <= limit),
            Service::NotRequested => Err(format!("no operation began after {id}")),
            Service::NeverServed if self.length <= limit => {
                let waited = duration(self.time.end - self.time.start);
                Err(format!("the history ends {waited} after {id}"))
            }
            Service::NeverServed => Ok(false),
        }
    }

    fn violation(&self, limit: u64) -> Violation {
        let FaultReport { id, action, .. } = &self.fault;
        let seen = self.after().map_or_else(
            || "nothing succeeded".to_string(),
            |after| format!("the first success came {} later", duration(after)),
        );
        let time = self.time.start.saturating_add(self.after().unwrap_or(limit));
        Violation::new(
            match self.after() {
                Some(_) => {
                    fingerprint!("after {id} the first success came {N} later; the limit is {N}")
                }
                None => fingerprint!("after {id} nothing succeeded; the limit is {N}"),
            },
            format!("after {id} ({action}) {seen}; the limit is {}", duration(limit)),
            vec![format!("{id} ended at {}.", seconds(self.time.start))],
        )
        .at(time)
        .with_outage(Outage::during(self.time.start..time))
    }
}
