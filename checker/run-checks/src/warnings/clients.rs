//! Warnings about the operations of clients.

use checker_base::history::{History, Outcome, View};
use checker_base::quantiles::duration;
use checker_base::text::seconds;
use checker_timeline::conditions::{Premise, healthy_stretches};
use checker_timeline::demands::ProgressOf;
use checker_timeline::faults::faults;
use checker_timeline::gaps::{self, Gap};
use checker_timeline::pauses::{paused, rests, without_writes, writes_held};
use checker_timeline::responses::is_served;

use super::super::evidence::ZERO_AS_MISSING;
use super::Run;

/// How long a healthy majority may accept no write, in nanoseconds, unless the workload allows
/// more. It is the reference node's default for `progress`.
const OUTAGE_MAX: u64 = 5_000_000_000;

/// A run tests too little if its clients reach neither this fraction of the requested rate, nor so
/// many operations per second. Waiting during faults and a busy host explain a smaller deficit.
const RATE_FRACTION_MIN: f64 = 0.1;
const RATE_ENOUGH: f64 = 10.0;

pub(super) fn degraded(run: &Run<'_>) -> Vec<String> {
    Vec::from_iter(run.degradation.warning())
}

/// Warns of a long write outage in a run that sets no limit on those.
pub(super) fn outage_without_limit(run: &Run<'_>) -> Option<String> {
    if limits_write_outages(run) { None } else { write_outage(run) }
}

/// Warns of a long write outage in a run that limits those. `progress` can miss it, because it
/// counts only the time in which clients tried every node that may lead.
pub(super) fn outage_that_progress_missed(run: &Run<'_>) -> Option<String> {
    if limits_write_outages(run) { write_outage(run) } else { None }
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

/// Warns if no write was acknowledged before the last fault, so that there was no data to lose.
pub(super) fn no_write_before_faults(run: &Run<'_>) -> Option<String> {
    let last_fault = faults(run.history).iter().filter_map(|fault| fault.began).max()?;
    let mut has_writes = false;
    for write in driven(run.history)?.filter(|it| run.demands.is_write(it)) {
        if write.outcome() == Outcome::Ok && write.completed_time() <= Some(last_fault) {
            return None;
        }
        has_writes = true;
    }
    if !has_writes {
        return None;
    }
    let began = seconds(last_fault);
    Some(format!("no write was acknowledged before the last fault began at {began}"))
}

pub(super) fn low_rate(run: &Run<'_>) -> Option<String> {
    let drive = run.history.phase("drive")?;
    let heal = run.history.phase("heal")?;
    let rested = paused(&rests(run.history), &(drive.time..heal.time));
    let length = (heal.time.checked_sub(drive.time)? - rested) as f64 / 1e9;

    let requested = run.demands.rate;
    let enough = (RATE_FRACTION_MIN * requested).min(RATE_ENOUGH) * length;
    let begun = driven(run.history)?.count() as f64;
    if begun >= enough.floor() {
        return None;
    }

    let reached = begun / length;
    Some(format!(
        "the clients reached {reached:.1} of the requested {requested} operations per second"
    ))
}

pub(super) fn zero_as_missing(run: &Run<'_>) -> Option<String> {
    run.history.error(ZERO_AS_MISSING)?;
    Some(ZERO_AS_MISSING.into())
}

fn limits_write_outages(run: &Run<'_>) -> bool {
    run.demands.progress == ProgressOf::Writes && run.limits.tolerated.is_some()
}

fn write_outage(run: &Run<'_>) -> Option<String> {
    if run.demands.progress == ProgressOf::Off {
        return None;
    }
    let (gap, healthy) = longest_outage(run)?;
    let length = duration(gap.length());
    let from = seconds(gap.from);
    let healthy = duration(healthy);
    let part = if healthy == length { String::new() } else { format!(" for {healthy} of that") };
    Some(format!(
        "no write was accepted for {length} from {from}, although a majority was healthy{part}"
    ))
}

/// Returns the longest time without a write in which a majority was healthy for longer than is
/// allowed, and for how long it was healthy.
fn longest_outage(run: &Run<'_>) -> Option<(Gap, u64)> {
    let allowed = run.limits.tolerated.unwrap_or_default().max(OUTAGE_MAX);
    let mut gaps = gaps::among_writes(run.history, |it| run.demands.tests_writing(it), is_served);
    gaps.retain(|gap| gap.length() > allowed);
    if gaps.is_empty() {
        return None; // Most runs have none, and healthy majorities are expensive to find.
    }

    let pauses = without_writes(run.history);
    let mut outages = Vec::new();
    for stretch in healthy_stretches(&run.periods, Premise::Majority, u64::MAX) {
        for gap in gaps::overlapping(&gaps, stretch.from, stretch.to) {
            let healthy = gap.within(stretch.from, stretch.to, &pauses);
            let limit = allowed.saturating_add(healthy.paused);
            if healthy.length() > allowed
                && run.host.outage_exemption(healthy.from, healthy.to, limit).is_none()
            {
                outages.push((*gap, healthy.length()));
            }
        }
    }
    outages.into_iter().max_by_key(|(gap, healthy)| (gap.length(), *healthy))
}

/// Lists the operations of the workload's `duration`, without preparation and final reads.
fn driven(history: &History) -> Option<impl Iterator<Item = View<'_>>> {
    let start = history.phase("drive")?.time;
    let end = history.phase("heal").map_or(u64::MAX, |heal| heal.time);
    let during = start..end;
    Some(history.views().filter(move |operation| during.contains(&operation.invoked_time())))
}
