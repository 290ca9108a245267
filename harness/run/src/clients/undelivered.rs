//! Tracks the messages that a broker has acknowledged, and has given to no client yet.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard};

use checker::history::EventType;
use faultline_spec::plan::{Action, Operation};
use faultline_systems::Outcome;

/// The values of the messages, which are unique in a run.
#[derive(Debug, Default)]
pub(crate) struct Undelivered(Mutex<Messages>);

#[derive(Debug, Default)]
struct Messages {
    waiting: BTreeSet<i64>,
    /// The process that got each message last. A message may be delivered before its publish is
    /// acknowledged.
    delivered: BTreeMap<i64, u64>,
}

impl Undelivered {
    pub(super) fn note(&self, process: u64, operation: &Operation, outcome: &Outcome) {
        if outcome.event_type != EventType::Ok {
            return;
        }
        if let Action::Publish(value) = operation.action {
            let mut messages = self.messages();
            if !messages.delivered.contains_key(&value) {
                messages.waiting.insert(value);
            }
        } else if let Action::Receive(_) = operation.action
            && let Some(value) = outcome.value[1].as_i64()
        {
            let mut messages = self.messages();
            messages.waiting.remove(&value);
            messages.delivered.insert(value, process);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.messages().waiting.is_empty()
    }

    /// Returns the process that got a message last.
    pub(super) fn last_receiver(&self, message: i64) -> Option<u64> {
        self.messages().delivered.get(&message).copied()
    }

    fn messages(&self) -> MutexGuard<'_, Messages> {
        self.0.lock().expect("no client panics")
    }
}
