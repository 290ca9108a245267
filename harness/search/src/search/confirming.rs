//! Decides which finding gets the next run, within the time that confirming may take.

use std::collections::BTreeMap;

use serde_json::Value;

use super::data_loss::of_checker;
use super::findings::{Group, Stage};
use super::job::{Job, Jobs};
use super::record::Purpose;
use super::stalls::Stall;
use super::verdict::is_suspicion;

/// The largest share of the time for repeating, shrinking and measuring.
const CONFIRMING_SHARE: f64 = 0.25;
/// The share for runs that only describe a finding better.
const DESCRIBING_SHARE: f64 = 0.125;
/// The last share of the time, in which the other runs come first.
const CLOSING_SHARE: f64 = 0.2;

/// Returns the next run that a finding needs. With `displaces`, only one that is worth more
/// than exploring.
pub(super) fn confirming(jobs: &Jobs<'_>, displaces: bool) -> Option<Job> {
    let (state, spent) = (jobs.state, jobs.state.spent(Purpose::Confirm));
    let usual = (state.timing.t(4.0).as_secs_f64() + spent.seconds) / (1 + spent.runs) as f64;
    let running = jobs.running.iter().filter(|job| job.purpose == Purpose::Confirm).count();
    let used = spent.seconds + usual * running as f64;
    let (all, time) =
        (state.spent.values().map(|it| it.seconds).sum::<f64>(), jobs.time.as_secs_f64());
    let budget = CONFIRMING_SHARE * time * (all / state.clock.max(1.0)).max(1.0);
    // Without a finding, the exit code depends on each open outage, whatever that costs.
    let (is_open, groups) = (!jobs.has_finding(), state.findings.groups());
    let fits = |group: &Group| {
        let seconds = expected_seconds(jobs, group, usual);
        let is_due = match is_in_question(jobs, group, groups) {
            _ if !displaces => true,
            true => used < DESCRIBING_SHARE * all || jobs.left < CLOSING_SHARE * time,
            false => used + seconds / 2.0 < DESCRIBING_SHARE * all,
        };
        is_open && group.stall().is_some_and(Stall::is_decisive) && jobs.left > 0.0
            || is_due && used + seconds <= budget && seconds <= jobs.left + state.timing.start
    };
    let (_, workload) = wanted(jobs).into_iter().find(|it| fits(it))?.next.clone()?;
    Some(jobs.of_workload(Purpose::Confirm, workload))
}

/// Whether more runs decide if a group is a new finding. A timeout in the run of a violation, or
/// after its faults, is probably its consequence.
fn is_in_question(jobs: &Jobs<'_>, group: &Group, all: &[Group]) -> bool {
    let is_cause =
        |it: &Group| !it.is_timeout && (it.first == group.first || it.needs == group.needs);
    jobs.known.mentions(of_checker(&group.fingerprint))
        || is_suspicion(group)
            && group.stall().is_none_or(Stall::is_outage)
            && !all.iter().any(is_cause)
}

/// Returns the groups that need a run, the most urgent first. Kinds of violation take turns, so
/// that a frequent one cannot use up the time.
fn wanted<'a>(jobs: &Jobs<'a>) -> Vec<&'a Group> {
    let kind = |group: &Group| (group.fingerprint.clone(), group.needs.losses());
    let (mut groups, mut runs) =
        (Vec::from_iter(jobs.state.findings.groups()), BTreeMap::<_, u32>::new());
    groups.iter().for_each(|it| *runs.entry(kind(it)).or_default() += it.confirming.runs);
    let is_open = |(_, next): &(Stage, Value)| jobs.running.iter().all(|job| job.workload != *next);
    groups.retain(|it| {
        it.next.as_ref().is_some_and(is_open) && !jobs.known.contains(of_checker(&it.fingerprint))
    });
    groups.sort_by_cached_key(|group| {
        let stage = group.next.as_ref().map(|(stage, _)| *stage);
        let is_minor = stage == Some(Stage::Measure) || group.stall() == Some(Stall::Other);
        (is_minor, runs[&kind(group)] + if group.is_reproduced() { 2 } else { 0 })
    });
    groups
}

/// Estimates the next run of a group, given what a confirming run usually takes.
fn expected_seconds(jobs: &Jobs<'_>, group: &Group, usual: f64) -> f64 {
    let has_many_rules = group.next.as_ref().is_some_and(|(_, it)| it["faults"][1].is_object());
    let faults = if has_many_rules { usual.max(group.example.seconds) } else { usual };
    let may_stall = group.stall().is_some_and(Stall::is_decisive);
    faults + if may_stall { jobs.subject.recovery(&jobs.state.timing).as_secs_f64() } else { 0.0 }
}
