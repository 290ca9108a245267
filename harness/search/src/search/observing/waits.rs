//! The waits for the cluster that took much longer than usual.

use std::ops::Range;

use checker::history::Event;
use checker::nemesis::{FaultLine, Note};
use checker_timeline::demands::Demands;
use checker_timeline::outages::{Gap, Selection, Success, Timeline};
use serde_json::Value;

use super::{Observed, rule_of};
use crate::search::job::Job;
use crate::shrink::{is_storm, list};

/// A wait for writes or for a node.
pub(super) struct Wait<'a> {
    pub(super) line: FaultLine<&'a Value>,
    pub(super) time: Range<u64>,
    /// The place of the last scenario that had begun.
    pub(super) scenario: usize,
    /// Whether the faults of its last rule had all healed.
    pub(super) is_after_rule: bool,
}

impl<'a> Wait<'a> {
    fn of(job: &Job, event: &'a Event) -> Option<Self> {
        let line = FaultLine::of(event);
        let is_after_rule = !Note::Waited.is(event);
        let is_for_cluster = if is_after_rule {
            // The cluster served in a wait for its baseline or its digests.
            let ends_wait = Note::RuleStarted.is(event) || Note::NoRecovery.is(event);
            ends_wait && line.what().is_none()
        } else {
            ["served", "ready"].iter().any(|key| !line.event()[key].is_null())
        };
        let time = event.time.saturating_sub(line.waited_ns()?)..event.time;
        let mut rule = rule_of(event)?;
        if is_after_rule {
            // The rules of a storm begin together, so they have all waited for what came before it.
            let rules = list(&job.workload["faults"]);
            let is_in_storm = rules.get(rule).is_some_and(is_storm);
            rule = rules.get(..rule)?.iter().rposition(|it| !is_in_storm || !is_storm(it))?;
        }
        let scenario = job.scenario_of(rule)?;
        is_for_cluster.then_some(Self { line, time, scenario, is_after_rule })
    }

    pub(super) fn has_run_out(&self) -> bool {
        self.line.missed().is_some() && self.line.cut_short().is_none()
    }

    pub(super) fn is_for_node(&self) -> bool {
        !self.line.event()["ready"].is_null()
    }

    pub(super) fn second_half(&self) -> Range<u64> {
        self.time.start.midpoint(self.time.end)..self.time.end
    }
}

impl Observed<'_> {
    pub(super) fn waits(&self) -> impl Iterator<Item = Wait<'_>> {
        let all = self.history.nemesis().iter().filter_map(|event| Wait::of(self.job, event));
        all.filter(|wait| wait.has_run_out() || self.is_long(&wait.time))
    }

    pub(super) fn is_long(&self, time: &Range<u64>) -> bool {
        u128::from(time.end.saturating_sub(time.start)) >= self.job.usual_wait.as_nanos()
    }

    /// Lists the times without an acknowledged write that end after a time.
    pub(super) fn write_gaps_after(&self, time: u64) -> &[Gap] {
        let gaps = self.write_gaps.get_or_init(|| {
            let timeline = Timeline::counting(&self.history, Success::Ok);
            timeline.gaps(Selection::Writes(&Demands::default()), 0)
        });
        gaps.overlapping(&(time..u64::MAX))
    }

    /// Returns when the first write after a time was acknowledged.
    pub(super) fn next_write(&self, time: u64) -> Option<u64> {
        self.write_gaps_after(time).iter().find(|gap| gap.after.is_some()).map(|gap| gap.to)
    }

    /// Describes a wait in whose second half no write was acknowledged. With some, the cluster is
    /// only slow.
    pub(super) fn missed_writes<'a>(&self, wait: &Wait<'a>) -> Option<&'a str> {
        let missed = wait.line.missed()?;
        let half = wait.second_half();
        let is_only_slow = self.next_write(half.start).is_some_and(|time| time < half.end);
        if is_only_slow { None } else { Some(missed) }
    }
}
