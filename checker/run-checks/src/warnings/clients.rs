//! Warnings about the operations of clients.

use checker_base::history::{History, Outcome, View};
use checker_base::text::seconds;
use checker_timeline::faults::faults;
use checker_timeline::host::Host;
use checker_timeline::pauses::{paused, rests};

use super::super::evidence::ZERO_AS_MISSING;
use super::Run;
use crate::unknown_outcomes;

/// A run tests too little if its clients reach neither this fraction of the requested rate, nor so
/// many operations per second. Waiting during faults and a busy host explain a smaller deficit.
const RATE_FRACTION_MIN: f64 = 0.1;
const RATE_ENOUGH: f64 = 10.0;

pub(super) fn timeouts_before_faults(run: &Run<'_>, host: &Host) -> Vec<String> {
    let message = unknown_outcomes::timeouts_before_faults(run.history);
    Vec::from_iter(message.filter(|_| !host.has_slowed("drive")))
}

/// Timeouts are unknown outcomes too, but need other advice. A slow host explains only those: a
/// response that no rule knows is the same on any host.
pub(super) fn unknown_outcomes(run: &Run<'_>, host: &Host) -> Vec<String> {
    let has_timeouts = unknown_outcomes::timeouts_before_faults(run.history).is_some();
    if has_timeouts || run.limits.has_not_recovered {
        return Vec::new();
    }
    Vec::from_iter(unknown_outcomes::of_most_operations(run.history, run.incidents, host))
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

/// Lists the operations of the workload's `duration`, without preparation and final reads.
fn driven(history: &History) -> Option<impl Iterator<Item = View<'_>>> {
    let start = history.phase("drive")?.time;
    let end = history.phase("heal").map_or(u64::MAX, |heal| heal.time);
    let during = start..end;
    Some(history.views().filter(move |operation| during.contains(&operation.invoked_time())))
}
