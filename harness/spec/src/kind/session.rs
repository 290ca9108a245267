//! The operations on streams that depend on the state of a client, as those of
//! `jepsen.tests.kafka` do: its consumer has keys and positions, and its producer a transaction.
//!
//! A `txn` has at least one send, and is *fail* if its client aborts it. `assign` and `subscribe`
//! take up to four random keys. A consumer begins with all keys, in the group if the mix has
//! `subscribe`. A `crash` is *info*.
//!
//! These parts differ from Jepsen's workload:
//!
//! * No transaction only polls, and no operation has both sends and polls outside a transaction.
//! * The built-in Kafka has a topic for each key, not several keys as partitions of one topic.
//! * A subscriber commits after every poll only with `commits`, which a group with transactions
//!   cannot have.
//! * `assign` and `subscribe` do not prefer keys with unread entries.
//! * The final polls come from one new client, which begins each key at offset 0.
//! * Rebalances are not recorded, nor the partial results of a transaction that ends in an error.
//! * There are no plots of consumer lag or of unseen entries.

use serde_json::{Value, json};

/// An operation of a client that has a consumer of its own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SessionAction {
    /// Gives the consumer these keys. It keeps its position in those that it had.
    Assign(Vec<String>),
    /// Joins the consumer group, whose members share these keys.
    Subscribe(Vec<String>),
    /// Returns the next entries of all keys that the consumer has.
    Poll,
    /// Executes the steps, and then commits or aborts.
    Transaction { steps: Vec<StreamStep>, aborts: bool },
    /// Kills the client's program.
    Crash,
}

/// A step of a transaction on streams.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StreamStep {
    Send { key: String, value: i64 },
    Poll,
}

impl SessionAction {
    /// Returns the keys that it names.
    pub fn keys_mut(&mut self) -> Vec<&mut String> {
        match self {
            Self::Assign(keys) | Self::Subscribe(keys) => keys.iter_mut().collect(),
            Self::Transaction { steps, .. } => {
                steps.iter_mut().filter_map(StreamStep::key).collect()
            }
            Self::Poll | Self::Crash => Vec::new(),
        }
    }

    /// Returns its sends and polls, in the order in which its completion has their results.
    pub fn steps(&self) -> &[StreamStep] {
        match self {
            Self::Poll => &[StreamStep::Poll],
            Self::Transaction { steps, .. } => steps,
            Self::Assign(_) | Self::Subscribe(_) | Self::Crash => &[],
        }
    }

    pub(super) fn f(&self) -> &'static str {
        match self {
            Self::Assign(_) => "assign",
            Self::Subscribe(_) => "subscribe",
            Self::Poll => "poll",
            Self::Transaction { .. } => "txn",
            Self::Crash => "crash",
        }
    }

    /// Returns the value of its invocation in the history.
    pub fn value(&self) -> Value {
        match self {
            Self::Assign(keys) | Self::Subscribe(keys) => json!(keys),
            Self::Poll | Self::Transaction { .. } => {
                self.steps().iter().map(StreamStep::value).collect()
            }
            Self::Crash => Value::Null,
        }
    }
}

impl StreamStep {
    fn key(&mut self) -> Option<&mut String> {
        match self {
            Self::Send { key, .. } => Some(key),
            Self::Poll => None,
        }
    }

    fn value(&self) -> Value {
        match self {
            Self::Send { key, value } => json!(["send", key, value]),
            Self::Poll => json!(["poll"]),
        }
    }
}
