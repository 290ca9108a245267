//! Decides whether a fault can have reached an execution through its requests.

use std::collections::BTreeMap;
use std::time::Duration;

use super::operation::{Operation, Sender, TIMEOUT_MIN};
use crate::protocols::Outcome;

/// What the requests of an execution show. Each variant outweighs those before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Reach {
    /// None was seen. It may use a Unix socket, or only files.
    #[default]
    Unseen,
    /// Each got a result.
    Untouched,
    /// Some could not be read, or may have been those of another process.
    Unread,
    /// One was refused, reset, timed out or got a server error.
    Troubled,
}

/// The executions that run, by their numbers.
#[derive(Debug, Default)]
pub(super) struct Executions(BTreeMap<u64, Running>);

#[derive(Debug, Default)]
struct Running {
    place: String,
    reach: Reach,
    /// When it opened its first connection.
    first_contact: Option<Duration>,
}

impl Executions {
    pub(super) fn begin(&mut self, execution: u64, place: &str) {
        self.0.insert(execution, Running { place: place.into(), ..Running::default() });
    }

    pub(super) fn end(&mut self, execution: u64) {
        self.0.remove(&execution);
    }

    pub(super) fn run_in(&self, place: &str) -> bool {
        self.0.values().any(|running| running.place == place)
    }

    pub(super) fn reach(&self, execution: u64) -> Reach {
        self.0.get(&execution).map(|running| running.reach).unwrap_or_default()
    }

    pub(super) fn first_contact(&self, execution: u64) -> Option<Duration> {
        self.0.get(&execution)?.first_contact
    }

    pub(super) fn add(&mut self, operation: &Operation<'_>, now: Duration) {
        let is_cut_short = now < operation.began() + TIMEOUT_MIN;
        let shown = match operation.answer.outcome {
            _ if operation.is_unanswered() && is_cut_short => Reach::Untouched,
            _ if operation.is_trouble() => Reach::Troubled,
            Outcome::Unread => Reach::Unread,
            _ => Reach::Untouched,
        };
        for (execution, running) in &mut self.0 {
            let certain = match operation.sender {
                Sender::Execution(sender) if sender == execution => shown,
                Sender::Within(node) if *node == running.place => shown.min(Reach::Unread),
                _ => continue,
            };
            running.reach = running.reach.max(certain);
            running.first_contact.get_or_insert(operation.opened);
        }
    }
}
