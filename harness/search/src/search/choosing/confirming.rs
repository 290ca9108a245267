//! Decides which violation a search repeats next, and whether there is time for that.
//!
//! A [`Group`] has the violations with one fingerprint and the same faults. *Confirming* runs
//! repeat it, and remove the faults that it does not need. They compete with *exploring* runs,
//! which look for other bugs.
//!
//! Budgets are in cluster seconds. A search of 600 s with four clusters at once has 2,400. It may
//! spend 600 of them on confirming, and normally stays below 300. Only a run that decides the exit
//! code is exempt.

use std::collections::BTreeMap;

use checker::sort::SharedSort;

use crate::search::job::{Job, Jobs};
use crate::search::state::findings::{Group, Stage};
use crate::search::state::record::Purpose;
use crate::search::state::stalls::Stall;

/// The most that confirming gets, as a fraction of the whole search.
const FRACTION_MAX: f64 = 0.25;
/// Its usual fraction of the time so far. One early bug must not stop the exploring.
const FRACTION_USUAL: f64 = 0.125;
/// In this last fraction of a search, runs that decide the result may exceed the usual fraction.
const LAST_PART: f64 = 0.2;
/// The assumed length of a confirming run before any has ended, in failover times.
const FIRST_ESTIMATE: f64 = 4.0;
/// A group that has reproduced lets other groups get ahead by this many runs.
const HEAD_START: u32 = 2;

/// Returns a confirming run that is worth more than an exploring one.
pub(crate) fn before_exploring(jobs: &Jobs<'_>) -> Option<Job> {
    let budget = Budget::of(jobs);
    most_urgent(jobs, |group| budget.has_room_for(group) && budget.is_turn_of(group))
}

/// Returns a confirming run for a cluster that has nothing to explore.
pub(crate) fn when_idle(jobs: &Jobs<'_>) -> Option<Job> {
    let budget = Budget::of(jobs);
    most_urgent(jobs, |group| budget.has_room_for(group))
}

fn most_urgent(jobs: &Jobs<'_>, is_affordable: impl Fn(&Group) -> bool) -> Option<Job> {
    let mut groups = by_urgency(jobs).into_iter();
    let group = groups.find(|group| decides_exit_code(jobs, group) || is_affordable(group))?;
    let (_, workload) = group.next.clone()?;
    Some(jobs.of_workload(Purpose::Confirm, workload))
}

/// Without a finding, a stall that is only suspected leaves the search unknown. So no budget
/// applies to it, except the end of the search.
fn decides_exit_code(jobs: &Jobs<'_>, group: &Group) -> bool {
    has_decisive_stall(group) && group.awaits_repetition() && !jobs.has_finding() && jobs.left > 0.0
}

fn has_decisive_stall(group: &Group) -> bool {
    group.stall().is_some_and(Stall::is_decisive)
}

/// The cluster seconds of a search so far.
struct Budget<'a> {
    jobs: &'a Jobs<'a>,
    /// The seconds of all runs that have ended.
    total: f64,
    /// The seconds of confirming runs, with an estimate for those in progress.
    confirming: f64,
    /// The seconds of an average confirming run.
    per_run: f64,
}

impl<'a> Budget<'a> {
    fn of(jobs: &'a Jobs<'a>) -> Self {
        let ended = jobs.state.spent(Purpose::Confirm);
        let first_estimate = jobs.state.timing.t(FIRST_ESTIMATE).as_secs_f64();
        let per_run = (first_estimate + ended.seconds) / (1 + ended.runs) as f64;
        let running = jobs.running.iter().filter(|job| job.purpose == Purpose::Confirm).count();
        Self {
            jobs,
            total: jobs.state.spent.values().map(|spent| spent.seconds).sum(),
            confirming: ended.seconds + per_run * running as f64,
            per_run,
        }
    }

    /// Whether the next run of a group stays within [`FRACTION_MAX`], and ends before the search
    /// does.
    fn has_room_for(&self, group: &Group) -> bool {
        let Jobs { state, time, left, .. } = self.jobs;
        let clusters_at_once = (self.total / state.clock.max(1.0)).max(1.0);
        let limit = FRACTION_MAX * time.as_secs_f64() * clusters_at_once;
        let seconds = self.next_run(group);
        // `seconds` includes the start of a cluster, which has been subtracted from `left`.
        let ends_in_time = seconds <= left + state.timing.start;
        self.confirming + seconds <= limit && ends_in_time
    }

    /// Whether the next run of a group comes before exploring.
    fn is_turn_of(&self, group: &Group) -> bool {
        let usual = FRACTION_USUAL * self.total;
        if !may_become_finding(self.jobs, group) {
            // The run only improves a description, so it waits until half of it fits.
            return self.confirming + self.next_run(group) / 2.0 < usual;
        }
        let is_last_chance = self.jobs.left < LAST_PART * self.jobs.time.as_secs_f64();
        self.confirming < usual || is_last_chance
    }

    /// Estimates the seconds of the next run of a group.
    fn next_run(&self, group: &Group) -> f64 {
        let mut seconds = self.per_run;
        // With several scenarios, it can take as long as the run that showed the violation.
        if group.next.as_ref().is_some_and(|(_, workload)| workload["faults"][1].is_object()) {
            seconds = seconds.max(group.example.seconds);
        }
        // If the stall repeats, the run waits out the whole limit for a recovery.
        if has_decisive_stall(group) {
            seconds += self.jobs.subject.recovery(&self.jobs.state.timing).as_secs_f64();
        }
        seconds
    }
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
    waiting.shared_sort_by_key(|group| {
        let delay = if group.is_reproduced() { HEAD_START } else { 0 };
        (comes_last(group), runs_of_kind[&kind(group)] + delay)
    });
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
