//! Adds the warnings of a run to its verdict, given the limits that its workload sets on outages.

use checker_base::history::{Access, History};
use checker_base::report::CheckReport;
use checker_base::verdict::Verdict;
use checker_run_checks::warnings::{self, OutageLimits};
use checker_run_checks::{availability, progress, recovery};
use checker_timeline::demands::ProgressOf;

use super::judgement::Judgement;
use crate::checks::Run;

/// Adds the warnings and notes to a verdict that has its reports and its incidents. A warning that
/// the workload does not accept makes a pass unknown.
pub(super) fn add(verdict: &mut Judgement, history: &History, run: &Run) {
    let has_failed = |name| verdict.check(name).is_some_and(reports_outage);
    let limits = OutageLimits {
        tolerated: tolerated_outage(run),
        progress: run.plan.expect.progress,
        is_reported: has_failed(progress::NAME) || has_failed(availability::NAME),
        has_not_recovered: has_failed(recovery::NAME),
        of_writes: write_limit(run),
    };
    let found = warnings::find(run.degradation(history), &verdict.incidents, limits);
    let allowed = &run.plan.demands.allowed_warnings;
    (verdict.allowed_warnings, verdict.warnings) =
        found.warnings.into_iter().partition(|warning| allowed.contains(&warning.kind));
    verdict.notes = found.notes;
    verdict.checks.extend(warnings::report(&verdict.warnings));
    verdict.merge_checks();
}

/// An outage that a slow host may explain must not hide one that it cannot.
fn reports_outage(check: &CheckReport) -> bool {
    check.verdict != Verdict::Valid && !check.is_exempt()
}

/// Returns the longest write outage that the workload allows.
fn tolerated_outage(run: &Run) -> Option<u64> {
    let mut limits = write_gap_limits(run);
    limits.extend(run.plan.options.gap_max);
    if let Some(progress) = run.plan.expect.progress {
        limits.push(progress.within_ns);
    }
    limits.into_iter().max()
}

/// Returns the shortest limit within which writes must return.
fn write_limit(run: &Run) -> Option<u64> {
    let mut limits = write_gap_limits(run);
    limits.extend(run.plan.expect.recovers_within);
    if let Some(progress) = run.plan.expect.progress
        && run.plan.demands.progress == ProgressOf::Writes
    {
        limits.push(progress.within_ns);
    }
    limits.into_iter().min()
}

/// Lists the `gap_max` of each kind of operation that may write.
fn write_gap_limits(run: &Run) -> Vec<u64> {
    let by_operation = run.plan.options.gap_max_by_operation.iter();
    by_operation.filter(|(f, _)| Access::of(f).may_write()).map(|(_, limit)| *limit).collect()
}
