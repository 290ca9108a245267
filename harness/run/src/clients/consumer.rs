//! Consumers: those of a message broker acknowledge most messages, and let it deliver others again.
//! Those of a stream may commit how far they got.

use checker::history::EventType;
use faultline_spec::plan::{Action, Consumer, Operation, SessionAction};
use faultline_systems::Outcome;
use serde_json::Value;

use super::runner::ClientProcess;

/// A delivery that a consumer has not acknowledged, although it lives on.
pub(super) struct Forgotten {
    message: i64,
    /// The process that got it, and has done nothing since.
    process: u64,
    node: String,
    ack: Operation,
}

impl ClientProcess {
    /// Performs an operation, and what a consumer does with the response.
    pub(super) async fn perform_as_consumer(&mut self, operation: Operation) -> Outcome {
        let key = operation.key.clone();
        let action = operation.action.clone();
        let outcome = self.perform(operation).await;
        match action {
            Action::Receive(consumer) => self.dispose(key, consumer, &outcome).await,
            Action::Poll { .. } if self.commits => {
                if let Some(commit) = commit(key, &outcome) {
                    self.perform(commit).await;
                }
            }
            Action::Session(SessionAction::Poll) if self.commits => self.commit_all(&outcome).await,
            _ => {}
        }
        outcome
    }

    /// Acknowledges the oldest forgotten delivery that the broker has not repeated. Returns whether
    /// there was one.
    pub(super) async fn settle_oldest_forgotten(&mut self) -> bool {
        while let Some(Forgotten { message, process, node, ack }) = self.forgotten.pop_front() {
            if self.undelivered.last_receiver(message) == Some(process) {
                self.turn_to(Some(&node));
                // Without a response, the connection that knew the other tags may be gone.
                if self.perform_as(process, ack).await.event_type == EventType::Info {
                    self.forgotten.retain(|delivery| delivery.node != node);
                }
                return true;
            }
        }
        false
    }

    /// Commits the last entry that a consumer got from each of its keys, and reads the offset back.
    async fn commit_all(&mut self, polled: &Outcome) {
        for (key, entries) in polled.value[0][1].as_object().into_iter().flatten() {
            if let Some(last) = entries.as_array().and_then(|entries| entries.last()) {
                self.perform(Operation::on(key, Action::Commit(last[0].clone()))).await;
                self.perform(Operation::on(key, Action::Committed)).await;
            }
        }
    }

    /// Polls several streams in one request, and commits likewise.
    pub(super) async fn poll_together(&mut self, mut polls: Vec<Operation>) {
        let outcomes = self.perform_together(&mut polls).await;
        if !self.commits {
            return;
        }
        let next = polls.into_iter().zip(&outcomes).filter_map(|(poll, it)| commit(poll.key, it));
        let (mut questions, mut commits): (Vec<_>, Vec<_>) =
            next.partition(|operation| operation.action == Action::Committed);
        self.perform_together(&mut commits).await;
        self.perform_together(&mut questions).await;
    }

    /// Acknowledges a message, or does what else was planned.
    async fn dispose(&mut self, key: Option<String>, consumer: Consumer, outcome: &Outcome) {
        if outcome.event_type != EventType::Ok {
            return;
        }
        // A queue that was empty returned null.
        let Some(delivery) = outcome.value.get(0) else { return };
        let ack = Operation { key, action: Action::Ack(delivery.clone()) };
        match consumer {
            Consumer::Acknowledges => _ = self.perform(ack).await,
            Consumer::Forgets => self.forget(&outcome.value[1], ack),
            Consumer::Crashes => self.crash(),
        }
    }

    /// Keeps an ack for the end of the run. Each connection may count its own tags, so the process
    /// gets no further delivery: the tag of its ack then means this one.
    fn forget(&mut self, message: &Value, ack: Operation) {
        let Some(message) = message.as_i64() else { return };
        let node = self.target().to_string();
        let process = self.set_process_aside();
        self.forgotten.push_back(Forgotten { message, process, node, ack });
    }
}

/// Returns the commit of the last entry that a poll got. At the end of a stream, returns the
/// question for the committed offset.
fn commit(key: Option<String>, polled: &Outcome) -> Option<Operation> {
    if polled.event_type != EventType::Ok {
        return None;
    }
    let entries = polled.value.as_array()?;
    let action = entries.last().map_or(Action::Committed, |last| Action::Commit(last[0].clone()));
    Some(Operation { key, action })
}
