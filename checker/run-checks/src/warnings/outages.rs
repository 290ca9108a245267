//! Warnings about times in which the system did not serve as it should, and no check fails.

use checker_base::nemesis::{FaultLine, Note};
use checker_base::quantiles::duration;
use checker_base::text::{printable, seconds};
use checker_timeline::baseline::DEFAULT_LIMIT;
use checker_timeline::conditions::SlowLeader;
use checker_timeline::demands::ProgressOf;
use checker_timeline::host::Host;
use checker_timeline::outages::Selection;
use checker_timeline::pauses::writes_held;

use super::Run;
use crate::progress::healthy_until;
use crate::progress::stalls::{Stall, Stalls};

pub(super) fn degraded(run: &Run<'_>, host: &Host) -> Vec<String> {
    Vec::from_iter(run.degradation.warning(host))
}

/// Warns if a healthy majority served no write, or nothing at all, for longer than its limit.
/// Unlike `progress`, this needs no proof: the leader may have been slowed down, or clients may not
/// have tried every node.
pub(super) fn write_outage(run: &Run<'_>, host: &Host) -> Vec<String> {
    if run.demands.progress == ProgressOf::Off || run.limits.is_reported {
        return Vec::new();
    }
    let stated = run.limits.progress.map(|limit| limit.within_ns);
    let otherwise = run.limits.tolerated.unwrap_or_default().max(DEFAULT_LIMIT);
    let of_writes = stated.filter(|_| run.demands.progress == ProgressOf::Writes);
    let writes = Selection::Writes(run.demands);
    let message = stall(run, host, writes, of_writes.unwrap_or(otherwise))
        // Clients that hang in reads attempt no write.
        .or_else(|| stall(run, host, Selection::All, stated.unwrap_or(otherwise)));
    Vec::from_iter(message)
}

/// Warns of the first step that waited in vain for writes or for a node.
pub(super) fn expired_step(run: &Run<'_>, host: &Host) -> Vec<String> {
    let mut waits = Note::Waited.lines(run.history).map(|line| (line.time, FaultLine::of(line)));
    Vec::from_iter(waits.find_map(|(ended, wait)| {
        let is_for_system = ["served", "ready"].iter().any(|key| !wait.event()[key].is_null());
        let began = ended.saturating_sub(wait.waited_ns()?);
        let counts = is_for_system && wait.cut_short().is_none();
        let missed =
            wait.missed().filter(|_| counts && host.mostly_slow(began, ended).is_none())?;
        Some(format!("from {}, rule {} {}", seconds(began), wait.rule()?, printable(missed)))
    }))
}

/// Warns if a rule never began, because the system had not recovered from the one before.
pub(super) fn expired_recovery(run: &Run<'_>, host: &Host) -> Vec<String> {
    Vec::from_iter(Note::NoRecovery.lines(run.history).find_map(|line| {
        let wait = FaultLine::of(line);
        let waited = wait.waited_ns()?;
        let is_host_fast = host.mostly_slow(line.time.saturating_sub(waited), line.time).is_none();
        let why = wait.missed().or_else(|| wait.what()).filter(|_| is_host_fast)?;
        Some(format!(
            "{}, so rule {} gave up after {}",
            printable(why),
            wait.rule()?,
            duration(waited)
        ))
    }))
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

/// Describes the longest time in which a healthy majority may have left these operations unserved
/// for longer than a limit.
fn stall(run: &Run<'_>, host: &Host, selection: Selection<'_>, limit: u64) -> Option<String> {
    if run.timeline.gaps(selection, limit).long.is_empty() {
        return None; // The healthy times are expensive to find.
    }
    // The final reads have a check of their own, and include no writes.
    let end = run.history.phase("final-reads").map_or(u64::MAX, |phase| phase.time);
    let premise = run.limits.progress.map(|it| it.premise).unwrap_or_default();
    let stretches = healthy_until(&run.periods, premise, SlowLeader::Ignored, end);
    let stalls = Stalls::new(run.history, &run.timeline, selection, &run.periods);
    let longest = stalls.longer_than(limit, &stretches).into_iter().find(|stall| {
        let suspected = stalls.suspected_time(stall);
        suspected > limit && stalls.exemption(host, stall, suspected, limit).is_none()
    })?;
    let is_of_writes = matches!(selection, Selection::Writes(_));
    let what = if is_of_writes { "no write was accepted" } else { "nothing succeeded" };
    let mut message = describe(what, &longest);
    if stalls.leaves_out_leader(&longest) {
        message += "; no client tried the leader, which a higher `clients.count` would change";
    }
    Some(message)
}

fn describe(what: &str, stall: &Stall<'_>) -> String {
    let length = duration(stall.whole.length());
    let from = seconds(stall.whole.from);
    let healthy = duration(stall.gap.length());
    let part = if healthy == length { String::new() } else { format!(" for {healthy} of that") };
    format!("{what} for {length} from {from}, although a majority was healthy{part}")
}
