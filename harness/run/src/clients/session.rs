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
}

impl Session {
    pub(super) fn new(planned: SessionAction) -> Self {
        Self { planned, current: None }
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
                *self = Self::new(action);
                self.provide_keys(runner, keys).await;
            }
            SessionAction::Poll | SessionAction::Transaction { .. } => {
                let polls = action.steps().contains(&StreamStep::Poll);
                if !polls || self.provide_keys(runner, keys).await {
                    runner.perform_as_consumer(keys.assign(action.into())).await;
                }
            }
        }
    }

    /// Gives the consumer its keys, unless it has them. Returns whether it has them now.
    async fn provide_keys(&mut self, runner: &mut ClientProcess, keys: &ActiveKeys) -> bool {
        let wanted = (runner.process(), keys.assign(self.planned.clone().into()));
        if self.current.as_ref() != Some(&wanted) {
            let outcome = runner.perform(wanted.1.clone()).await;
            self.current = (outcome.event_type == EventType::Ok).then_some(wanted);
        }
        self.current.is_some()
    }
}
