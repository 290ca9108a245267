//! Keeps the consumer of a stream's client supplied with keys. A new process has a new consumer,
//! so it repeats the last `assign` or `subscribe` before it polls.

use checker::history::EventType;
use faultline_spec::plan::{Operation, SessionAction, StreamStep};

use super::active_keys::ActiveKeys;
use super::runner::ClientProcess;

/// What the consumer of a client should have, and what it has.
pub(super) struct Session {
    /// The last `assign` or `subscribe` of the plan, with the keys of the plan.
    planned: SessionAction,
    /// The last one that was performed, if it succeeded, and its process.
    current: Option<(u64, Operation)>,
    /// Whether the workload has a consumer group, in which every consumer then begins.
    has_group: bool,
}

impl Session {
    pub(super) fn new(planned: SessionAction) -> Self {
        let has_group = matches!(planned, SessionAction::Subscribe(_));
        Self { planned, current: None, has_group }
    }

    pub(super) async fn perform(
        &mut self,
        runner: &mut ClientProcess,
        keys: &ActiveKeys,
        action: SessionAction,
    ) {
        match action {
            SessionAction::Crash => runner.crash_as_operation(),
            SessionAction::Assign(_) | SessionAction::Subscribe(_) => {
                self.planned = action;
                self.current = None;
                self.provide_keys(runner, keys).await;
            }
            SessionAction::Poll | SessionAction::Transaction { .. } => {
                let polls = action.steps().contains(&StreamStep::Poll);
                if polls {
                    let has_keys = self.provide_keys(runner, keys).await;
                    if !has_keys {
                        return;
                    }
                }
                let outcome = runner.perform_as_consumer(keys.assign(action.into())).await;
                if self.shows_progress()
                    && let Some(acknowledged) = &runner.acknowledged
                {
                    acknowledged.note_consumed(&outcome.value);
                }
            }
        }
    }

    /// A consumer outside the group gets entries even if the group hangs.
    fn shows_progress(&self) -> bool {
        !self.has_group || matches!(self.planned, SessionAction::Subscribe(_))
    }

    /// Gives the consumer its keys, unless it has them. Returns whether it has them now.
    async fn provide_keys(&mut self, runner: &mut ClientProcess, keys: &ActiveKeys) -> bool {
        let wanted = (runner.process(), keys.assign(self.planned.clone().into()));
        if self.current.as_ref() != Some(&wanted) {
            let (_, operation) = &wanted;
            let outcome = runner.perform(operation.clone()).await;
            self.current = if outcome.event_type == EventType::Ok { Some(wanted) } else { None };
        }
        self.current.is_some()
    }
}
