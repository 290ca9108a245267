//! Decides which violation a search repeats next, and whether there is time for that.
//!
//! A [`Group`] has the violations with one fingerprint and the same faults. *Confirming* runs
//! repeat it, and remove the faults that it does not need. They compete with *exploring* runs,
//! which look for other bugs.
//!
//! They get an eighth of the time so far, or a quarter if they decide whether a violation counts.
//! None starts while they have more than a quarter of the running clusters. Only a run that decides
//! the exit code is exempt, and one that takes nothing from exploring.

use std::collections::BTreeMap;

use crate::search::job::{Job, Jobs};
use crate::search::state::findings::{Group, Stage};
use crate::search::state::record::Purpose;
use crate::search::state::stalls::Stall;

/// The fraction of the time for confirming. One early bug must not stop the exploring.
const FRACTION: f64 = 0.125;

/// Returns a confirming run that is worth more than an exploring one.
pub(crate) fn before_exploring(jobs: &Jobs<'_>) -> Option<Job> {
    most_urgent(jobs, |group| ends_in_time(jobs, group) && is_within_budget(jobs, group))
}

/// Returns a confirming run for a cluster that has nothing to explore.
pub(crate) fn when_idle(jobs: &Jobs<'_>) -> Option<Job> {
    most_urgent(jobs, |group| ends_in_time(jobs, group))
}

fn most_urgent(jobs: &Jobs<'_>, is_affordable: impl Fn(&Group) -> bool) -> Option<Job> {
    let mut groups = by_urgency(jobs).into_iter();
    let group = groups.find(|group| decides_exit_code(jobs, group) || is_affordable(group))?;
    let (_, workload) = group.next.clone()?;
    let repeats_stall = group.stall().is_some();
    Some(Job { repeats_stall, ..jobs.of_workload(Purpose::Confirm, workload) })
}

/// Without a finding, a stall that is only suspected leaves the search unknown. So no budget
/// applies to it, except the end of the search.
fn decides_exit_code(jobs: &Jobs<'_>, group: &Group) -> bool {
    has_decisive_stall(group) && group.awaits_repetition() && !jobs.has_finding() && jobs.left > 0.0
}

fn has_decisive_stall(group: &Group) -> bool {
    group.stall().is_some_and(Stall::is_decisive)
}

fn ends_in_time(jobs: &Jobs<'_>, group: &Group) -> bool {
    // The estimate includes the start of a cluster, which has been subtracted from `left`.
    seconds_of_next_run(jobs, group) <= jobs.left + jobs.state.timing.start
}

/// Whether the next run of a group comes before exploring.
fn is_within_budget(jobs: &Jobs<'_>, group: &Group) -> bool {
    let running = jobs.running.iter().filter(|job| job.purpose == Purpose::Confirm).count();
    // A run may stall for minutes, and its time counts only when it has ended.
    let has_enough_clusters = running as f64 > 2.0 * FRACTION * jobs.running.len() as f64;
    if has_enough_clusters {
        return false;
    }
    let used = jobs.state.spent(Purpose::Confirm).seconds + running as f64 * mean_seconds(jobs);
    let total: f64 = jobs.state.spent.values().map(|spent| spent.seconds).sum();
    if may_become_finding(jobs, group) {
        return used < 2.0 * FRACTION * total;
    }
    // The run only improves a description, so it waits until half of it fits.
    used + seconds_of_next_run(jobs, group) / 2.0 < FRACTION * total
}

/// Returns how long a confirming run takes. A guess counts as one more run.
fn mean_seconds(jobs: &Jobs<'_>) -> f64 {
    let ended = jobs.state.spent(Purpose::Confirm);
    (jobs.state.timing.scenario_seconds() + ended.seconds) / (1 + ended.runs) as f64
}

fn seconds_of_next_run(jobs: &Jobs<'_>, group: &Group) -> f64 {
    let mut seconds = mean_seconds(jobs);
    // With several scenarios, it can take as long as the run that showed the violation.
    if group.next.as_ref().is_some_and(|(_, workload)| workload["faults"][1].is_object()) {
        seconds = seconds.max(group.example.seconds);
    }
    // If the stall repeats, the run waits out the whole limit for a recovery.
    if has_decisive_stall(group) {
        seconds += jobs.subject.recovery(&jobs.state.timing).as_secs_f64();
    }
    seconds
}

/// Whether more runs decide if a group counts as a new finding.
fn may_become_finding(jobs: &Jobs<'_>, group: &Group) -> bool {
    // `--allow-known` accepts it only after certain faults, so it matters which ones it needs.
    if group.is_mentioned(jobs.known) {
        return true;
    }
    // It is a finding already.
    if !group.is_suspicion() {
        return false;
    }
    // A stall that is no outage stays a suspicion, however often it repeats.
    group.stall().is_none_or(Stall::is_outage)
}

/// Returns the groups that need a run, the most urgent first. Kinds of violation take turns, so
/// that a frequent one cannot use up the time.
fn by_urgency<'a>(jobs: &Jobs<'a>) -> Vec<&'a Group> {
    let all = jobs.state.findings.groups();
    let kind = |group: &Group| (group.title.clone(), group.needs.losses());
    let mut runs_of_kind = BTreeMap::<_, u32>::new();
    for group in all {
        *runs_of_kind.entry(kind(group)).or_default() += group.confirming.runs;
    }
    let mut waiting = Vec::from_iter(all.iter().filter(|group| needs_run(jobs, group)));
    waiting.sort_by_key(|it| (comes_last(it), runs_of_kind[&kind(it)], it.is_reproduced()));
    waiting
}

fn needs_run(jobs: &Jobs<'_>, group: &Group) -> bool {
    let Some((_, workload)) = &group.next else { return false };
    let is_running = jobs.running.iter().any(|job| job.workload == *workload);
    let is_accepted = jobs.known.contains(&group.printed_fingerprint());
    !is_running && !is_accepted
}

/// Neither a further try of an outage nor a stall that breaks no guarantee changes the result.
fn comes_last(group: &Group) -> bool {
    matches!(group.next, Some((Stage::Retry, _))) || group.stall() == Some(Stall::Other)
}
