//! The latency of successful operations: quantiles by nearest rank, for each kind of operation.
//!
//! The check only informs unless a quantile has a limit. An operation that never completed has no
//! latency, so a system that hangs may look fast. Read it together with `availability`.

use std::collections::BTreeMap;

use checker_base::history::{History, Outcome, View};
use checker_base::quantiles::{self, Quantiles, duration};
use checker_base::report::findings::{Findings, evidence};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::{counted, describe_interval, describe_operation, describe_process};

/// Name of the check.
pub const NAME: &str = "latency";
/// How many slow operations a violation lists.
const SLOW_MAX: usize = 5;

/// Limits of quantiles by operation and name of the quantile, in nanoseconds.
type Limits = BTreeMap<String, BTreeMap<String, u64>>;

/// Measures a history. Reports a violation where a quantile exceeds its limit.
pub fn check(history: &History, limits: &Limits) -> CheckReport {
    let mut findings = Findings::default();
    let mut doubts = Vec::new();
    let measured = measure(history);
    let mut summaries = Vec::new();
    let mut figures = BTreeMap::new();
    for (f, quantiles) in &measured {
        if let (Some(median), Some(p99), Some(longest)) =
            (quantiles.named("p50"), quantiles.named("p99"), quantiles.named("max"))
        {
            let [median, p99, longest] = [median, p99, longest].map(duration);
            summaries.push(format!("{f}: p50 {median}, p99 {p99}, max {longest}"));
        }
        figures.insert(format!("{f}_latency_ns"), quantiles.json());
    }
    if summaries.is_empty() {
        doubts.push("no operation succeeded".into());
    }

    let all_limits = limits
        .iter()
        .flat_map(|(f, limits)| limits.iter().map(move |(name, limit)| (f, name, *limit)));
    for (f, quantile, limit) in all_limits {
        let value = measured.get(f.as_str()).and_then(|quantiles| quantiles.named(quantile));
        match value {
            Some(value) if value > limit => {
                findings.add("quantile over its limit", || {
                    too_slow(history, f, quantile, value, limit)
                });
            }
            Some(_) => {}
            None if quantiles::exists(quantile) => {
                doubts.push(format!("no {f} succeeded, so it has no {quantile}"));
            }
            None => doubts.push(format!("there is no quantile `{quantile}`")),
        }
    }

    let mut scope = summaries.join("; ");
    if limits.is_empty() {
        scope += if summaries.is_empty() { "no limit was set" } else { "; no limit was set" };
    }
    findings.report(NAME, scope, &doubts, figures)
}

/// Measures the successful operations of each kind.
fn measure(history: &History) -> BTreeMap<&str, Quantiles> {
    let mut times = history.by_function(Vec::new(), |_| Vec::new());
    for operation in history.operations() {
        if operation.outcome == Outcome::Ok {
            let begin = operation.invoked as usize;
            let end = operation.completed as usize;
            times[operation.function as usize].push(history.time(end) - history.time(begin));
        }
    }
    // No function has the id 0, so that entry is skipped.
    history.functions().zip(times.into_iter().skip(1).map(Quantiles::of)).collect()
}

/// Explains a quantile that exceeds its limit, with the slowest operations as evidence.
fn too_slow(history: &History, f: &str, quantile: &str, value: u64, limit: u64) -> Violation {
    let took = |operation: &View<'_>| {
        operation.completed_time().map_or(0, |end| end - operation.invoked_time())
    };
    let succeeded = history.views().filter(|o| o.f() == f && o.outcome() == Outcome::Ok);
    let mut slow: Vec<_> = succeeded.filter(|operation| took(operation) > limit).collect();
    slow.sort_by_key(|operation| std::cmp::Reverse(took(operation)));
    let above = slow.len();
    slow.truncate(SLOW_MAX);
    let worst = slow[0];

    let steps = vec![
        format!("{} took longer than {}.", counted(above, "operation"), duration(limit)),
        format!(
            "The slowest took {}: {}, {}, {}.",
            duration(took(&worst)),
            describe_process(worst),
            describe_operation(worst),
            describe_interval(worst)
        ),
    ];
    let summary =
        format!("the {quantile} of {f} is {}; the limit is {}", duration(value), duration(limit));
    Violation::new(fingerprint!("the {quantile} of {f} is {N}; the limit is {N}"), summary, steps)
        .with_operations(evidence(slow))
}
