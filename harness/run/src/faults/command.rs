//! What the scheduler, its tasks and the fault injector tell each other.

use std::collections::{BTreeMap, BTreeSet};

use faultline_spec::plan::{Condition, PlannedFault};
use tokio::sync::oneshot;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::effect::Effect;
use super::roles::Roles;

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
