//! Warnings about times in which the system did not serve as it should, and no check fails.

use checker_base::quantiles::duration;
use checker_base::text::seconds;
use checker_timeline::conditions::{HealthyStretch, Premise};
use checker_timeline::demands::ProgressOf;
use checker_timeline::host::Host;
use checker_timeline::outages::Selection;
use checker_timeline::pauses::writes_held;

use super::Run;
use crate::progress::stalls::{Stall, Stalls};
use crate::progress::{goal, healthy_until, none_of};

/// How long a healthy majority may accept no write, in nanoseconds, unless the workload allows
/// more. It is the reference node's default for `progress`.
const OUTAGE_MAX: u64 = 5_000_000_000;

pub(super) fn degraded(run: &Run<'_>, host: &Host) -> Vec<String> {
    Vec::from_iter(run.degradation.warning(host))
}

/// Warns of a long write outage in a run that sets no limit on those.
pub(super) fn without_limit(run: &Run<'_>, host: &Host) -> Vec<String> {
    if run.demands.progress != ProgressOf::Operations && run.limits.progress.is_some() {
        return Vec::new();
    }
    let mut message = write_outage(run, host);
    // Clients that hang in reads attempt no write.
    if run.history.views().any(|it| run.demands.is_write(&it)) && run.limits.progress.is_none() {
        message = message.or_else(|| stall(run, host, Selection::All, tolerated(run)));
    }
    Vec::from_iter(message)
}

/// Warns of an outage over the limit of `progress`, in which clients tried too little to prove it.
pub(super) fn that_progress_missed(run: &Run<'_>, host: &Host) -> Vec<String> {
    let Some(limit) = run.limits.progress else { return Vec::new() };
    let is_of_writes = run.demands.progress == ProgressOf::Writes;
    let message = if is_of_writes { write_outage(run, host) } else { None };
    let message = message.or_else(|| stall(run, host, goal(run.demands), limit.within_ns));
    Vec::from_iter(message.or_else(|| stall(run, host, Selection::All, limit.within_ns)))
}

/// Warns if the harness held back writes for longer than their limit. No client could see then
/// whether the system would accept them.
pub(super) fn limit_during_held_writes(run: &Run<'_>) -> Option<String> {
    let held = writes_held(run.history);
    let length = held.end.saturating_sub(held.start);
    let limit = run.limits.of_writes?;
    if length <= limit {
        return None;
    }

    let resumed =
        run.history.views().any(|it| it.invoked_time() >= held.end && run.demands.is_write(&it));
    if !resumed {
        return None;
    }
    Some(format!(
        "clients sent no write for {} while the nodes caught up, so the run does not show that \
         writes return within {}",
        duration(length),
        duration(limit)
    ))
}

/// Describes the longest time without a write in which a majority was healthy for too long.
fn write_outage(run: &Run<'_>, host: &Host) -> Option<String> {
    let limit = tolerated(run);
    let selection = Selection::Writes(run.demands);
    let stretches = stretches(run, selection, limit, Premise::Majority)?;
    let stalls = Stalls::new(run.history, &run.timeline, selection, &run.periods);
    let mut all = stalls.longer_than(limit, &stretches);
    all.retain(|it| stalls.exemption(host, it, it.gap.length(), limit).is_none());
    let longest = all.iter().max_by_key(|it| (it.whole.length(), it.gap.length()))?;
    Some(describe("no write was accepted", longest))
}

/// Describes the longest stall in which clients tried healthy nodes for longer than a limit.
fn stall(run: &Run<'_>, host: &Host, selection: Selection<'_>, limit: u64) -> Option<String> {
    let premise = run.limits.progress.map(|it| it.premise).unwrap_or_default();
    let stretches = stretches(run, selection, limit, premise)?;
    let stalls = Stalls::new(run.history, &run.timeline, selection, &run.periods);
    let longest = stalls.longer_than(limit, &stretches).into_iter().find(|stall| {
        let tried = stalls.suspected_time(stall);
        tried > limit && stalls.exemption(host, stall, tried, limit).is_none()
    })?;
    Some(describe(&format!("{} succeeded", none_of(selection)), &longest))
}

fn tolerated(run: &Run<'_>) -> u64 {
    run.limits.tolerated.unwrap_or_default().max(OUTAGE_MAX)
}

/// Returns the healthy times, unless no gap needs a warning. They are expensive to find.
fn stretches(
    run: &Run<'_>,
    selection: Selection<'_>,
    limit: u64,
    premise: Premise,
) -> Option<Vec<HealthyStretch>> {
    let is_accepted = run.demands.progress == ProgressOf::Off || run.limits.is_reported;
    if is_accepted || run.timeline.gaps(selection, limit).long.is_empty() {
        return None;
    }
    // The final reads have a check of their own, and include no writes.
    let end = run.history.phase("final-reads").map_or(u64::MAX, |phase| phase.time);
    Some(healthy_until(&run.periods, premise, end))
}

fn describe(what: &str, stall: &Stall<'_>) -> String {
    let length = duration(stall.whole.length());
    let from = seconds(stall.whole.from);
    let healthy = duration(stall.gap.length());
    let part = if healthy == length { String::new() } else { format!(" for {healthy} of that") };
    format!("{what} for {length} from {from}, although a majority was healthy{part}")
}
