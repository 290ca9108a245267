//! Executes the schedule in time: one task for each occurrence of a rule waits for the start
//! conditions of its steps, then sends the commands that begin and end its faults.
//!
//! It does nothing to the system itself. The fault injector does, one command at a time.

use std::collections::BTreeMap;
use std::sync::Arc;

use faultline_spec::plan::{PlannedFault, Schedule};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;

use super::chain::{self, Chain};
use super::command::{Command, Remainder, Report};
use super::events::Events;
use super::occurrence::OccurrenceTask;
use crate::clients::Steering;

/// The tasks that follow the schedule. They end when dropped.
#[derive(Debug)]
pub(super) struct Scheduler {
    tasks: JoinSet<()>,
    reports: mpsc::UnboundedReceiver<Report>,
    /// The faults of the rules with `after`. Validation cannot know whether they fit into the run.
    chained: Vec<PlannedFault>,
    /// The faults of the rules with a time.
    timed: Vec<PlannedFault>,
}

impl Scheduler {
    /// Begins to follow a schedule. `commands` is closed when all rules have ended.
    pub(super) fn start(
        schedule: Schedule,
        around_turns: Chain,
        events: &Events,
        steering: &Arc<Steering>,
        commands: &mpsc::Sender<Command>,
    ) -> Self {
        let (report, reports) = mpsc::unbounded_channel();
        let mut tasks = JoinSet::new();
        let mut chain = Vec::new();
        let mut chained = Vec::new();
        let mut timed = Vec::new();
        let mut previous_ends = BTreeMap::new();
        for (number, occurrence) in schedule.occurrences.into_iter().enumerate() {
            let task =
                OccurrenceTask::new(number, occurrence.rule, events, steering, commands, &report);
            if occurrence.after_recovery || occurrence.after_start {
                // A storm plans more faults than a slow system gets.
                if occurrence.storm.is_none() {
                    chained.extend(occurrence.faults().cloned());
                }
                chain.push((task, occurrence));
            } else {
                if occurrence.on.is_none() {
                    timed.extend(occurrence.faults().cloned());
                }

                // The occurrences of a periodic rule must not overlap. Each waits until the
                // previous one drops its sender.
                let (ended, end) = oneshot::channel::<()>();
                let previous_end = if occurrence.is_periodic {
                    previous_ends.insert(occurrence.rule, end)
                } else {
                    None
                };
                tasks.spawn(async move {
                    task.run(occurrence, previous_end).await;
                    drop(ended);
                });
            }
        }

        if !chain.is_empty() {
            tasks.spawn(chain::follow(chain, around_turns));
        }
        Self { tasks, reports, chained, timed }
    }

    /// Ends the tasks. `is_needed` indicates whether the run must not end before a timed fault.
    pub(super) fn stop(mut self, is_needed: impl Fn(&PlannedFault) -> bool) -> Remainder {
        self.tasks.abort_all();
        let mut waiting = BTreeMap::new();
        let mut skipped = BTreeMap::new();
        let mut not_due = self.chained;
        not_due.extend(self.timed.into_iter().filter(is_needed));
        while let Ok(report) = self.reports.try_recv() {
            match report {
                Report::Waits(number, unmet) => {
                    waiting.insert(number, unmet);
                }
                Report::GoesOn(number) => {
                    waiting.remove(&number);
                }
                Report::Skipped(rule, events) => *skipped.entry(rule).or_default() += events,
                Report::Handled(id) => not_due.retain(|fault| fault.id != id),
            }
        }

        // The faults of a waiting step are reported as unmet, so do not report them twice.
        not_due.retain(|fault| waiting.values().all(|unmet| !unmet.faults.contains(fault)));
        Remainder { unmet: waiting.into_values().collect(), not_due, skipped }
    }
}
