//! Executes the schedule in time: one task for each occurrence of a rule waits for the start
//! conditions of its steps, then sends the commands that begin and end its faults.
//!
//! It does nothing to the system itself. The fault injector does, one command at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use faultline_spec::plan::{Condition, PlannedFault, Schedule};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::effect::Effect;
use super::events::Events;
use super::full_recovery::FullRecovery;
use super::occurrence::OccurrenceTask;
use super::roles::Roles;
use crate::clients::Steering;

/// What the fault injector is to do.
#[derive(Debug)]
pub(super) enum Command {
    /// Activate a fault; `done` gets the result, or is dropped if the faults end before.
    Begin { fault: Box<DueFault>, done: oneshot::Sender<Begun> },
    /// End it, if it is active.
    End { id: String, ending: Ending },
    /// Withhold scheduled faults until the token is cancelled. The sender is dropped when that
    /// holds.
    Suspend(CancellationToken, oneshot::Sender<()>),
    /// Reply with the nodes that are starting, or will be restarted.
    ListReturning(oneshot::Sender<BTreeSet<String>>),
}

/// What was done to inject a fault, or why it was not.
pub(super) type Begun = Result<String, String>;

/// A fault whose time has come.
#[derive(Clone, Debug)]
pub(super) struct DueFault {
    pub(super) planned: PlannedFault,
    /// Whether a command has requested it, and not the schedule.
    pub(super) is_requested: bool,
    /// Whether that request accepts that it has no effect.
    pub(super) is_optional: bool,
    /// When it was due.
    pub(super) at: Instant,
    /// Who led and who stood for election then, where the fault affects one of them.
    pub(super) roles: Roles,
    /// Which occurrence it belongs to, and which of its steps.
    pub(super) step: (usize, usize),
    /// Whether it stays active to the end of the run.
    pub(super) forever: bool,
    /// The condition that it waited for, if any.
    pub(super) waits_for: Option<Condition>,
    /// Why it begins although its condition was not met in time.
    pub(super) unmatched: Option<String>,
}

/// Why and since when a fault is to end.
#[derive(Debug)]
pub(super) struct Ending {
    /// When it was due.
    pub(super) at: Instant,
    /// Why it ends although its condition was not met in time.
    pub(super) unmatched: Option<String>,
    /// Whether a command has requested the end.
    pub(super) is_requested: bool,
    /// Gets the effect when the fault has healed.
    pub(super) healed: Option<oneshot::Sender<Effect>>,
}

impl Ending {
    /// Ends a fault because the run does.
    pub(super) fn now() -> Self {
        Self { at: Instant::now(), unmatched: None, is_requested: false, healed: None }
    }
}

/// A step that waits for something.
#[derive(Clone, Debug)]
pub(super) struct Unmet {
    pub(super) condition: Condition,
    /// The faults that it would activate.
    pub(super) faults: Vec<PlannedFault>,
}

/// What the cluster must do before a rule with `after`.
#[derive(Debug)]
pub(crate) struct RecoveryWait {
    pub(crate) limit: Duration,
    /// Whether every node must pass its probe, and no earlier rule may have stalled.
    pub(crate) is_strict: bool,
    pub(crate) full: Option<FullRecovery>,
    /// Is cancelled at a violation after which no further rule is to begin.
    pub(crate) has_violation: CancellationToken,
}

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

/// What the task of an occurrence reports, by the number of the occurrence.
#[derive(Debug)]
pub(super) enum Report {
    /// The task waits for a condition.
    Waits(usize, Unmet),
    /// That wait has ended.
    GoesOn(usize),
    /// Events of a rule that came while its own faults were active and that it did not fire on.
    Skipped(usize, u64),
    /// The fault with this id was passed to the injector, or recorded as not applied.
    Handled(String),
}

/// What was left to do when the scheduler stopped.
pub(super) struct Remainder {
    /// The steps that waited in vain for something that had to come.
    pub(super) unmet: Vec<Unmet>,
    /// The faults whose turn did not come.
    pub(super) not_due: Vec<PlannedFault>,
    /// How many events each rule skipped.
    pub(super) skipped: BTreeMap<usize, u64>,
}

impl Scheduler {
    /// Begins to follow a schedule. `commands` is closed when all rules have ended.
    pub(super) fn start(
        schedule: Schedule,
        recovery: RecoveryWait,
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
            let task = OccurrenceTask::new(number, events, steering, commands, &report);
            if occurrence.after_recovery || occurrence.after_start {
                chained.extend(occurrence.faults().cloned());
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

        // The rules with `after` run one after the other, in a single task.
        if !chain.is_empty() {
            tasks.spawn(async move {
                for (task, occurrence) in chain {
                    if !task.run_after_recovery(occurrence, &recovery).await {
                        break;
                    }
                }
            });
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
