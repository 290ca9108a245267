//! The models by which a history can be checked: linearizability of an object, isolation of
//! transactions, or a single property.
//!
//! Each object except for plain registers has a file with its sequential specification.

pub mod counter;
mod found;
mod guess;
pub(crate) mod initial;
pub mod kv;
pub mod list;
pub mod lock;
pub mod multi_register;
pub mod mutex;
pub mod names;
mod prefixes;
pub mod sequence;
pub mod set;
pub mod specification;

use std::fmt;
use std::str::FromStr;

use strum::EnumMessage;

pub(crate) use self::guess::appends_to_strings;
pub use self::initial::InitialValues;

/// The model against which a history is checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumMessage)]
#[non_exhaustive]
pub enum Model {
    /// A register: `read` and `write`.
    Register,
    /// A register that also has `cas`.
    CasRegister,
    /// Several registers that are read and written atomically, strictly serializable: `txn` of
    /// `["r", k, v]` and `["w", k, v]`.
    MultiRegister,
    /// A string with `get`, `put` and `append`.
    Kv,
    /// A counter: `add` and `read`.
    Counter,
    /// A set: `add`, `remove`, `contains`, and `read` of all elements.
    Set,
    /// A queue, first in, first out: `enqueue` and `dequeue`.
    Queue,
    /// A stack, last in, first out: `push` and `pop`.
    Stack,
    /// A lock whose `acquire` returns an increasing fencing token.
    Lock,
    /// A lock without tokens: `acquire` and `release`.
    Mutex,
    /// A list: `append` of an element and `read` of all.
    List,
    /// Transactions that append to lists and read them: `txn` of `["append", k, v]` and
    /// `["r", k, [..]]`.
    ListAppend,
    /// Transactions over registers, checked by their dependencies: `txn` of `["r", k, v]` and
    /// `["w", k, v]`.
    RwRegister,
    /// A set that is read as a whole: lost, stale and unread elements.
    SetFull,
    /// A queue that is drained at the end: lost and unexpected elements.
    TotalQueue,
    /// A counter whose reads must lie between the sums of acknowledged and attempted adds.
    CounterBounds,
    /// Transfers between accounts: the total must not change.
    Bank,
    /// Generated identifiers: none may repeat.
    UniqueIds,
    /// Writes that two readers observe in opposite orders.
    LongFork,
    /// Reads of a process never return an older value than before.
    MonotonicReads,
    /// Read your writes, monotonic reads, monotonic writes, writes follow reads.
    SessionGuarantees,
    /// How long no operation succeeded, for any operations.
    Availability,
    /// How long operations took, for any operations.
    Latency,
    /// Whether the states of nodes agree when they are quiescent, for any operations.
    StateDigests,
    /// Logs whose entries have offsets, and their consumers: streams, change feeds, watches.
    Stream,
    /// A message broker with acknowledgements: lost, repeated and unexpected messages.
    Delivery,
    /// A lock that expires: one client at a time may rely on it, and fencing tokens increase.
    Lease,
    /// Identifiers and timestamps: each is greater than those that were received before.
    MonotonicIds,
    /// A register whose reads may be stale, within a bound.
    BoundedStaleness,
    /// A counter whose reads may be stale, but whose final reads must all return the sum.
    EventualCounter,
    /// An echo service: `echo` returns its argument.
    Echo,
    /// A custom object, defined in a file
    /// ([`CustomObject`](crate::specification::CustomObject)).
    Described,
}

/// The part of the checker that handles a model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Family {
    /// Linearizability of objects.
    Object,
    /// Isolation of transactions.
    Transactions,
    /// A single property.
    Property,
}

/// Marks a model that accepts any operation.
const ANY: &[&str] = &[];

/// The name, the family and the operations of each model.
const TABLE: [(Model, &str, Family, &[&str]); 32] = [
    (Model::Register, "register", Family::Object, &["read", "write"]),
    (Model::CasRegister, "cas-register", Family::Object, &["read", "write", "cas"]),
    (Model::MultiRegister, "multi-register", Family::Object, &["txn", "read", "write"]),
    (Model::Kv, "kv", Family::Object, &["get", "put", "append"]),
    (Model::Counter, "counter", Family::Object, &["add", "read"]),
    (Model::Set, "set", Family::Object, &["add", "remove", "contains", "read"]),
    (Model::Queue, "queue", Family::Object, &["enqueue", "dequeue", "peek"]),
    (Model::Stack, "stack", Family::Object, &["push", "pop", "peek"]),
    (Model::Lock, "lock", Family::Object, &["acquire", "release"]),
    (Model::Mutex, "mutex", Family::Object, &["acquire", "release"]),
    (Model::List, "list", Family::Object, &["append", "read"]),
    (Model::ListAppend, "list-append", Family::Transactions, &["txn"]),
    (Model::RwRegister, "rw-register", Family::Transactions, &["txn"]),
    (Model::SetFull, "set-full", Family::Property, &["add", "read"]),
    (Model::TotalQueue, "total-queue", Family::Property, &["enqueue", "dequeue", "drain"]),
    (Model::CounterBounds, "counter-bounds", Family::Property, &["add", "read"]),
    (Model::EventualCounter, "eventual-counter", Family::Property, &["add", "read"]),
    (Model::Bank, "bank", Family::Property, &["transfer", "read"]),
    (Model::UniqueIds, "unique-ids", Family::Property, &["generate"]),
    (Model::Echo, "echo", Family::Property, &["echo"]),
    (
        Model::Stream,
        "stream",
        Family::Property,
        &["send", "poll", "txn", "assign", "subscribe", "commit", "committed"],
    ),
    (Model::Delivery, "delivery", Family::Property, &["publish", "receive", "ack", "nack"]),
    (Model::LongFork, "long-fork", Family::Property, &["read", "write", "txn"]),
    (
        Model::MonotonicReads,
        "monotonic-reads",
        Family::Property,
        &["read", "write", "cas", "append", "txn"],
    ),
    (
        Model::SessionGuarantees,
        "session-guarantees",
        Family::Property,
        &["read", "write", "cas", "append", "txn"],
    ),
    (Model::Lease, "lease", Family::Property, &["acquire", "renew", "release", "write"]),
    (Model::MonotonicIds, "monotonic-ids", Family::Property, &["generate"]),
    (Model::BoundedStaleness, "bounded-staleness", Family::Property, &["read", "write", "cas"]),
    (Model::Availability, "availability", Family::Property, ANY),
    (Model::Latency, "latency", Family::Property, ANY),
    (Model::StateDigests, "state-digests", Family::Property, ANY),
    (Model::Described, "described-object", Family::Object, ANY),
];

impl Model {
    /// Returns every model that can be chosen by its name. [`Model::Described`] needs a file.
    pub fn all() -> impl Iterator<Item = Self> {
        TABLE.iter().map(|(model, ..)| *model).filter(|model| *model != Self::Described)
    }

    fn row(self) -> &'static (Self, &'static str, Family, &'static [&'static str]) {
        TABLE.iter().find(|(model, ..)| *model == self).expect("every model is in the table")
    }

    /// Returns the name on the command line and in `run.json`.
    pub fn name(self) -> &'static str {
        let (_, name, _, _) = *self.row();
        name
    }

    /// Returns what the model is: the doc comment of the variant.
    pub fn description(self) -> &'static str {
        self.get_documentation().unwrap_or_default()
    }

    /// Returns the operations of the model; none if it accepts any.
    pub fn operations(self) -> &'static [&'static str] {
        let (_, _, _, operations) = *self.row();
        operations
    }

    /// Returns the part of the checker that handles the model.
    pub fn family(self) -> Family {
        let (_, _, family, _) = *self.row();
        family
    }

    /// Whether a history of this model may have the operation.
    pub fn has(self, f: &str) -> bool {
        self.operations() == ANY || self.names(f)
    }

    /// Whether the operation is characteristic of the model.
    pub fn names(self, f: &str) -> bool {
        self.operations().contains(&f)
    }
}

impl fmt::Display for Model {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Model {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        TABLE.iter().map(|(model, ..)| *model).find(|model| model.name() == name).ok_or_else(|| {
            let known: Vec<_> = Self::all().map(Self::name).collect();
            format!("unknown model `{name}`; expected one of {}", known.join(", "))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_model_is_found_by_its_name() {
        assert!(Model::all().all(|model| model.name().parse() == Ok(model)));
        assert!("regster".parse::<Model>().unwrap_err().contains("expected one of register, "));
    }
}
