//! Commands, queries and responses of the store, as they stand in the log and in the client
//! protocol.
//!
//! The order of the variants is part of the formats on disk and on the wire. Append new variants at
//! the end, or raise the version of the protocol.

use serde::{Deserialize, Serialize};

use super::limits::{ELEMENT_BYTES, Limits, SLOT_BYTES};
use super::object::Object;
use super::refusal::Refusal;

/// A log entry of the state machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Proposal {
    /// A command that is executed each time it is in the log.
    Plain(Command),
    /// Opens a session whose id is the index of this entry.
    Register,
    /// A command that is executed at most once, even if it is in the log several times.
    Once {
        /// The client's session.
        session: u64,
        /// The command's number within the session.
        sequence: u64,
        /// The client acknowledges the responses to all numbers below this one.
        answered: u64,
        /// The command.
        command: Command,
    },
}

/// A command that changes the state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Sets a register.
    Write {
        /// The register.
        key: String,
        /// Its new value.
        value: i64,
    },
    /// Compare-and-set. Refused with [`Refusal::Mismatch`] if the register holds another value.
    Cas {
        /// The register.
        key: String,
        /// The expected value; `None` stands for a missing register.
        old: Option<i64>,
        /// The new value.
        new: i64,
    },
    /// Deletes an object of any kind. Returns whether it existed.
    Delete {
        /// The object.
        key: String,
    },
    /// Adds to a counter that starts at 0. Returns the new sum.
    Add {
        /// The counter.
        key: String,
        /// The amount, which may be negative.
        amount: i64,
    },
    /// Appends to a list.
    Append {
        /// The list.
        key: String,
        /// The new element.
        element: i64,
    },
    /// Inserts an element into a set. Returns whether it was new.
    Insert {
        /// The set.
        key: String,
        /// The element.
        element: i64,
    },
    /// Removes an element from a set. Returns whether it was present.
    Remove {
        /// The set.
        key: String,
        /// The element.
        element: i64,
    },
    /// Appends an element to a queue.
    Enqueue {
        /// The queue.
        key: String,
        /// The element.
        element: i64,
    },
    /// Removes the first element of a queue. Returns nothing if the queue is empty.
    Dequeue {
        /// The queue.
        key: String,
    },
    /// Acquires a lock. Refused with [`Refusal::Held`] while anybody holds it, the same owner
    /// included. Returns a fencing token, the index of this entry.
    Acquire {
        /// The lock.
        key: String,
        /// The client's name. A lock outlives the connection of its owner, who may release it later
        /// under the same name.
        owner: String,
    },
    /// Releases a lock. Refused with [`Refusal::NotHeld`] unless this owner holds it.
    Release {
        /// The lock.
        key: String,
        /// The name of the client.
        owner: String,
    },
    /// Transfers an amount between two registers. Refused with [`Refusal::Insufficient`] if the
    /// balance is too low.
    Transfer {
        /// The account to debit.
        from: String,
        /// The account to credit.
        to: String,
        /// The amount.
        amount: u32,
    },
    /// Executes all steps atomically, or none if one is refused. Each step sees the effects of
    /// those before it.
    Transaction {
        /// The steps, in order.
        steps: Vec<Step>,
    },
    /// Appends to a list. Returns the offset of the element, from 0.
    Send {
        /// The list.
        key: String,
        /// The new element.
        element: i64,
    },
}

/// A step of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// Reads an object of any kind.
    Read {
        /// The object.
        key: String,
    },
    /// Sets a register.
    Write {
        /// The register.
        key: String,
        /// Its new value.
        value: i64,
    },
    /// Appends to a list.
    Append {
        /// The list.
        key: String,
        /// The new element.
        element: i64,
    },
}

/// A read of the state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    /// Reads an object.
    Read {
        /// The object.
        key: String,
    },
    /// Reads several objects atomically.
    Snapshot {
        /// The objects.
        keys: Vec<String>,
    },
    /// Tests whether a set contains an element. A missing set is empty.
    Contains {
        /// The set.
        key: String,
        /// The element.
        element: i64,
    },
    /// Returns elements of a list with their offsets. A missing list is empty.
    Poll {
        /// The list.
        key: String,
        /// The offset of the first one.
        from: u64,
        /// The most elements to return.
        limit: u32,
    },
}

/// The response to a command or a query.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    /// The command took effect.
    Done,
    /// A boolean.
    Flag(bool),
    /// The value of a counter.
    Integer(i64),
    /// An element, if there was one.
    Element(Option<i64>),
    /// A fencing token. The tokens of a lock always grow.
    Token(u64),
    /// An object, if it exists.
    Object(Option<Object>),
    /// An object for each key of a snapshot or each step of a transaction. Steps that do not read
    /// have none.
    Objects(Vec<Option<Object>>),
    /// The id of a new session.
    Session(u64),
    /// Elements of a list, each with its offset.
    Entries(Vec<(u64, i64)>),
}

/// The response to a command or a query, or the reason for refusing it.
pub type Outcome = Result<Answer, Refusal>;

impl Proposal {
    /// Refuses a command whose response is too large in any state, so that it need not enter the
    /// log.
    ///
    /// # Errors
    ///
    /// [`Refusal::AnswerTooLarge`].
    pub fn check(&self) -> Result<(), Refusal> {
        check_response(&Limits::CURRENT, SLOT_BYTES * self.steps())
    }

    /// The number of steps, 1 for anything but a transaction.
    pub fn steps(&self) -> usize {
        match self {
            Self::Plain(Command::Transaction { steps })
            | Self::Once { command: Command::Transaction { steps }, .. } => steps.len(),
            _ => 1,
        }
    }
}

impl Query {
    /// The number of objects that are asked for.
    pub fn keys(&self) -> usize {
        match self {
            Self::Snapshot { keys } => keys.len(),
            Self::Read { .. } | Self::Contains { .. } | Self::Poll { .. } => 1,
        }
    }
}

impl Answer {
    /// The size that counts towards [`ANSWER_BYTES_MAX`](super::ANSWER_BYTES_MAX).
    pub fn bytes(&self) -> usize {
        let bytes = |object: &Option<Object>| SLOT_BYTES + object.as_ref().map_or(0, Object::bytes);
        match self {
            Self::Object(object) => bytes(object),
            Self::Objects(objects) => objects.iter().map(bytes).sum(),
            Self::Entries(entries) => SLOT_BYTES + 2 * entries.len() * ELEMENT_BYTES,
            _ => SLOT_BYTES,
        }
    }
}

/// Checks the size of a response before it is built.
pub(super) fn check_response(limits: &Limits, bytes: usize) -> Result<(), Refusal> {
    if bytes > limits.response_bytes { Err(Refusal::AnswerTooLarge) } else { Ok(()) }
}
