//! The operations of clients, in the terms of the history (`docs/formats.md`).

use std::time::Duration;

use serde_json::{Value, json};

use super::{Scan, SessionAction};

/// An operation of a client.
#[derive(Clone, Debug, PartialEq)]
pub struct Operation {
    /// The object. `None` for a transaction, whose steps have their own keys.
    pub key: Option<String>,
    /// The action on the object.
    pub action: Action,
}

/// An action on an object.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// Reads the object.
    Read {
        /// The value that a read returns if the object does not exist.
        missing: Value,
    },
    /// Sets a register.
    Write(i64),
    /// Sets a register if it holds `old` (compare-and-set). `old` is the last value that the client
    /// saw. It is filled in when the operation is executed.
    Cas { old: Option<i64>, new: i64 },
    /// Adds to a counter.
    Add(i64),
    /// Adds an element to a set. With `reports_change`, the history records whether it was new.
    Insert { element: i64, reports_change: bool },
    /// Removes an element from a set.
    Remove(i64),
    /// Checks whether a set contains an element.
    Contains(i64),
    /// Appends an element to a queue.
    Enqueue(i64),
    /// Removes the first element of a queue.
    Dequeue,
    /// Appends a value to a stream, which responds with its offset.
    Send(i64),
    /// Returns entries of a stream from this offset on. It is filled in when the operation is
    /// executed, so that a client goes on where its last poll ended.
    Poll { from: Value },
    /// Says that the client has processed a stream up to this offset.
    Commit(Value),
    /// Asks for the committed offset of a stream.
    Committed,
    /// An operation on streams that names its own keys, or uses those of its consumer.
    Session(SessionAction),
    /// Publishes a message to a queue of a broker.
    Publish(i64),
    /// Receives a message from a queue of a broker.
    Receive(Consumer),
    /// Acknowledges a delivery, by the id that it has from the broker.
    Ack(Value),
    /// Acquires a lock for this owner.
    Acquire(String),
    /// Releases a lock that this owner acquired.
    Release(String),
    /// Executes all steps atomically.
    Transaction(Vec<Micro>),
    /// Moves an amount from one account to another.
    Transfer { from: u32, to: u32, amount: u32 },
    /// Reads this many accounts atomically.
    ReadAccounts(u32),
    /// Initializes this many accounts with a balance. Runs before the first operation, and is not
    /// recorded.
    FillAccounts { accounts: u32, balance: u32 },
    /// Requests a unique identifier.
    Generate,
    /// Sends a text that must be returned.
    Echo(String),
    /// Acquires, renews or releases a lease.
    Lease(Lease),
    /// An operation on an object that a file describes.
    Call { f: &'static str, argument: Value },
}

/// What a consumer does with a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consumer {
    /// Acknowledges it at once.
    Acknowledges,
    /// Does not acknowledge it, so that its time runs out.
    Forgets,
    /// Loses its connections, as a program that crashes.
    Crashes,
}

/// An operation on a lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lease {
    pub step: LeaseStep,
    /// The name of the holder. Each acquisition has one of its own, which is filled in when the
    /// operation is executed.
    pub owner: String,
    /// The time to live.
    pub ttl: Duration,
}

/// What an operation does with a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseStep {
    Acquire,
    Renew,
    Release,
}

/// A step of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Micro {
    /// `["r", key, null]`
    Read { key: String },
    /// `["scan", [from, to, limit], null]`
    Scan(Scan),
    /// `["w", key, value]`
    Write { key: String, value: i64 },
    /// `["append", key, element]`
    Append { key: String, element: i64 },
}

impl Operation {
    /// Creates an operation on one object.
    pub fn on(key: impl Into<String>, action: Action) -> Self {
        Self { key: Some(key.into()), action }
    }

    /// Returns the key and the unique value that the operation writes; of a transaction, the first
    /// one. None for a cas, which may well be refused.
    pub fn written_mut(&mut self) -> Option<(&str, &mut i64)> {
        match &mut self.action {
            Action::Write(value)
            | Action::Insert { element: value, reports_change: false }
            | Action::Enqueue(value)
            | Action::Send(value)
            | Action::Publish(value) => Some((self.key.as_deref()?, value)),
            Action::Transaction(steps) => steps.iter_mut().find_map(|step| match step {
                Micro::Read { .. } | Micro::Scan(_) => None,
                Micro::Write { key, value } | Micro::Append { key, element: value } => {
                    Some((key.as_str(), value))
                }
            }),
            _ => None,
        }
    }

    /// Returns the operation's name in the history (`f`).
    pub fn f(&self) -> &'static str {
        match self.action {
            Action::Read { .. } | Action::ReadAccounts(_) => "read",
            Action::Write(_) => "write",
            Action::Cas { .. } => "cas",
            Action::Add(_) | Action::Insert { .. } => "add",
            Action::Remove(_) => "remove",
            Action::Contains(_) => "contains",
            Action::Enqueue(_) => "enqueue",
            Action::Dequeue => "dequeue",
            Action::Send(_) => "send",
            Action::Poll { .. } => "poll",
            Action::Commit(_) => "commit",
            Action::Committed => "committed",
            Action::Session(ref action) => action.f(),
            Action::Publish(_) => "publish",
            Action::Receive(_) => "receive",
            Action::Ack(_) => "ack",
            Action::Acquire(_) => "acquire",
            Action::Release(_) => "release",
            Action::Transaction(_) => "txn",
            Action::Transfer { .. } => "transfer",
            Action::FillAccounts { .. } => "fill",
            Action::Generate => "generate",
            Action::Echo(_) => "echo",
            Action::Lease(Lease { step: LeaseStep::Acquire, .. }) => "acquire",
            Action::Lease(Lease { step: LeaseStep::Renew, .. }) => "renew",
            Action::Lease(Lease { step: LeaseStep::Release, .. }) => "release",
            Action::Call { f, .. } => f,
        }
    }

    /// Returns the value of the operation's invocation in the history.
    pub fn value(&self) -> Value {
        match &self.action {
            Action::Write(value)
            | Action::Add(value)
            | Action::Remove(value)
            | Action::Contains(value)
            | Action::Enqueue(value)
            | Action::Send(value)
            | Action::Publish(value)
            | Action::Insert { element: value, .. } => json!(value),
            Action::Call { argument: value, .. }
            | Action::Poll { from: value }
            | Action::Commit(value)
            | Action::Ack(value) => value.clone(),
            Action::Cas { old, new } => json!([old, new]),
            Action::Lease(lease) => json!(lease.owner),
            Action::Session(action) => action.value(),
            Action::Echo(text) => json!(text),
            Action::Transaction(steps) => steps.iter().map(Micro::value).collect(),
            Action::Transfer { from, to, amount } => {
                json!({ "from": from, "to": to, "amount": amount })
            }
            Action::Read { .. }
            | Action::Dequeue
            | Action::Committed
            | Action::Receive(_)
            | Action::Acquire(_)
            | Action::Release(_)
            | Action::ReadAccounts(_)
            | Action::FillAccounts { .. }
            | Action::Generate => Value::Null,
        }
    }
}

impl From<SessionAction> for Operation {
    fn from(action: SessionAction) -> Self {
        Self { key: None, action: Action::Session(action) }
    }
}

/// An operation after all faults have been healed.
#[derive(Clone, Debug, PartialEq)]
pub struct FinalStep {
    /// The operation, retried until it gets a response.
    pub operation: Operation,
    /// How often to execute it at most, until it returns nothing. `usize::MAX` means no limit.
    pub times: usize,
}

impl FinalStep {
    /// Creates a step that empties a queue.
    pub(super) fn drain(key: &str, take: Action) -> Self {
        Self { operation: Operation::on(key, take), times: usize::MAX }
    }

    /// Whether it empties a queue, however long that is.
    pub fn drains(&self) -> bool {
        self.times == usize::MAX
    }
}

impl Micro {
    /// Returns the step as the invocation records it.
    pub fn value(&self) -> Value {
        match self {
            Self::Read { key } => json!(["r", key, null]),
            Self::Scan(scan) => json!(["scan", scan.request(), null]),
            Self::Write { key, value } => json!(["w", key, value]),
            Self::Append { key, element } => json!(["append", key, element]),
        }
    }
}
