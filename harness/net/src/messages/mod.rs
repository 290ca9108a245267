//! Single messages between nodes: faults on them, events that wait for them, and their record.
//!
//! Whoever carries the messages of a run offers each of them to [`MessageLinks`], which says
//! whether it passes now, and returns those that were late. That is the message relay of our own
//! node (`faultline_systems::raft`) or a simulation.
//!
//! `link` applies faults on one directed link, `journal` writes `messages.jsonl`.

mod journal;
mod link;
mod shared;

use std::time::Duration;

use faultline_spec::workload::MessageKind;
use serde::{Serialize, Serializer};
use serde_json::Value;

pub use self::journal::Journal;
pub use self::link::{MessageCounters, Occurrence};
pub use self::shared::{MessageLinks, MessageWatch};

/// A message between two nodes, as far as faults and the record are concerned.
#[derive(Clone, Debug, PartialEq)]
pub struct Message {
    pub kind: MessageKind,
    /// The term of its sender, if the protocol has terms.
    pub term: Option<u64>,
    /// What a reader of the journal may want to know besides.
    pub details: Details,
    /// Whether no fault can duplicate it, because its receiver takes a copy for another message.
    pub single: bool,
}

/// The names of some fields of a message, and their values.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Details(pub Vec<(&'static str, Value)>);

impl Serialize for Details {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, value)| (name, value)))
    }
}

/// A message that was delayed, held or duplicated.
#[derive(Clone, Debug)]
struct LateMessage {
    message: Message,
    /// Its bytes, as its carrier gave them.
    frame: Vec<u8>,
    sent: Duration,
}
