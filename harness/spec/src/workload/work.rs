//! The objects that clients use, and the options of each kind.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use checker::models::{InitialValues, Model};
use checker::properties::delivery::Guarantee;
use checker::transactions::Consistency;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::Error;
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::units;
use crate::objects::{LastingName, ObjectFile};

/// The `workload` section: the objects and the operations on them.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Work {
    /// The kind of object; needed unless `object` is given.
    #[serde(default = "undecided")]
    pub kind: ObjectKind,
    /// The object file that defines a custom object, relative to the workload.
    #[serde(default)]
    pub object: Option<PathBuf>,
    /// What that file says.
    #[serde(skip)]
    pub described: Option<Arc<ObjectFile>>,
    /// The number of independent objects, named k0, k1, …
    pub keys: u32,
    /// The relative weight of each operation, or of each step type in transactions. If `mix` is
    /// given, an operation that it leaves out has weight 0. Without `mix`, all weights are equal.
    pub mix: Option<BTreeMap<String, u32>>,
    /// `set`: the number of elements that clients contend for; default 16.
    pub elements: Option<u32>,
    /// `set-full`: whether reads may be stale until the end, when every node must return all
    /// elements.
    #[serde(default)]
    pub eventual: bool,
    /// `pn-counter`: whether clients only add, and never subtract.
    #[serde(default)]
    pub grow_only: bool,
    /// `stream`: whether consumers commit their offsets, and read them back at the end of a stream.
    #[serde(default)]
    pub commits: bool,
    /// `list-append`, `rw-register`: the maximum number of steps in a transaction; default 4.
    pub txn_length: Option<u32>,
    /// `list-append`, `rw-register`, `stream`: the maximum number of writes per key, after which
    /// the next of `keys` takes its place. If the run runs out of keys, its verdict is unknown.
    /// Default: no limit.
    pub writes_per_key: Option<u32>,
    /// With `writes_per_key`: the number of keys that are in use at a time; default 4.
    pub active_keys: Option<u32>,
    /// Whether clients write the value 0. By default they do, unless the system may have 0 for a
    /// missing value (docs/workloads.md).
    pub zero: Option<bool>,
    /// `list-append`, `rw-register`: the consistency model that transactions must satisfy, such as
    /// `snapshot-isolation` (docs/consistency.md); default `strict-serializable`.
    #[serde(default, deserialize_with = "consistency_model")]
    #[schemars(schema_with = "consistency_models")]
    pub consistency: Option<Consistency>,
    /// `bank`: the number of accounts; default 8.
    pub accounts: Option<u32>,
    /// `bank`: the initial balance of each account; default 100.
    pub balance: Option<u32>,
    /// `broker`: how often a message is delivered: `at-least-once` (default), `at-most-once`, or
    /// `exactly-once`.
    #[schemars(schema_with = "guarantees")]
    pub delivery: Option<Guarantee>,
    /// `lease`: the time to live; default 2s.
    #[serde(default, with = "units::SomeDurationText")]
    pub ttl: Option<Duration>,
    /// `lease`: how much sooner a lease may expire, to allow for clock drift; default 1% of `ttl`.
    #[serde(default, with = "units::SomeDurationText")]
    pub drift: Option<Duration>,
    /// The initial value of every object, or a map of initial values by key; default empty. For a
    /// set or a list, give a list of elements. The run initializes empty objects; if one holds
    /// another value, the verdict is unknown.
    pub initial: Option<Value>,
}

fn guarantees(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "enum": ["at-least-once", "at-most-once", "exactly-once", null] })
}

fn consistency_model<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Consistency>, D::Error> {
    let name = String::deserialize(deserializer)?;
    name.parse().map(Some).map_err(D::Error::custom)
}

fn consistency_models(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "enum": Consistency::all().map(Consistency::name).collect::<Vec<_>>() })
}

/// The kind of objects that are not known yet.
fn undecided() -> ObjectKind {
    ObjectKind::Described("")
}

/// The kinds of objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ObjectKind {
    /// A register with read, write and compare-and-set (`cas`).
    Register,
    /// A counter with add and read.
    Counter,
    /// A counter whose reads may be stale until the end, when every node must return the sum.
    PnCounter,
    /// A small set with add, remove, contains and read.
    Set,
    /// A set to which each element is added once, and which is read as a whole.
    SetFull,
    /// A queue with enqueue and dequeue, which is drained at the end.
    Queue,
    /// A queue of a message broker: consumers acknowledge messages, and unacknowledged ones are
    /// redelivered.
    Broker,
    /// A lock with fencing tokens.
    Lock,
    /// Transactions that append to lists and read them.
    ListAppend,
    /// Transactions that write registers and read them.
    RwRegister,
    /// Transfers between accounts with a constant total balance.
    Bank,
    /// A generator of unique identifiers.
    UniqueIds,
    /// Messages that the system sends back.
    Echo,
    /// A log whose entries have offsets: a stream with consumers, a change feed, a watch.
    Stream,
    /// A lock that expires, unless its holder renews it.
    Lease,
    /// An object of this name, which a file describes.
    #[serde(skip)]
    Described(LastingName),
}

impl ObjectKind {
    /// Returns the name in a workload.
    pub fn name(self) -> &'static str {
        match self {
            Self::Register => "register",
            Self::Counter => "counter",
            Self::PnCounter => "pn-counter",
            Self::Set => "set",
            Self::SetFull => "set-full",
            Self::Queue => "queue",
            Self::Broker => "broker",
            Self::Lock => "lock",
            Self::ListAppend => "list-append",
            Self::RwRegister => "rw-register",
            Self::Bank => "bank",
            Self::UniqueIds => "unique-ids",
            Self::Echo => "echo",
            Self::Stream => "stream",
            Self::Lease => "lease",
            Self::Described(name) => name,
        }
    }

    /// Returns the operations that `mix` can weigh, in the order in which they are drawn. A lock
    /// has no mix, because a client acquires and releases in turn.
    pub fn mix(self) -> &'static [&'static str] {
        match self {
            Self::Register => &["read", "write", "cas"],
            Self::Counter | Self::PnCounter | Self::SetFull => &["read", "add"],
            Self::Set => &["read", "add", "remove", "contains"],
            Self::Queue => &["enqueue", "dequeue"],
            Self::Broker => &["publish", "receive"],
            Self::Lock | Self::Described(_) => &[],
            Self::ListAppend => &["r", "append"],
            Self::RwRegister => &["r", "w"],
            Self::Bank => &["read", "transfer"],
            Self::UniqueIds => &["generate"],
            Self::Echo => &["echo"],
            Self::Stream => &["send", "poll"],
            Self::Lease => &["acquire", "renew", "release"],
        }
    }

    /// Whether clients write each number once, so that it can be followed.
    pub fn writes_numbers(self) -> bool {
        matches!(
            self,
            Self::Register
                | Self::SetFull
                | Self::Queue
                | Self::Broker
                | Self::Stream
                | Self::ListAppend
                | Self::RwRegister
        )
    }

    /// Returns the keys of `workload` that are specific to this kind.
    pub fn options(self) -> &'static [&'static str] {
        match self {
            Self::Set => &["elements"],
            Self::SetFull => &["eventual"],
            Self::PnCounter => &["grow_only"],
            Self::Stream => &["commits", "writes_per_key", "active_keys"],
            Self::ListAppend | Self::RwRegister => {
                &["txn_length", "consistency", "writes_per_key", "active_keys"]
            }
            Self::Bank => &["accounts", "balance"],
            Self::Broker => &["delivery"],
            Self::Lease => &["ttl", "drift"],
            _ => &[],
        }
    }
}

impl Work {
    /// Returns the names of the objects.
    pub fn key_names(&self) -> Vec<String> {
        (0..self.keys).map(|number| format!("k{number}")).collect()
    }

    /// Returns all operations that a mix of this kind can weigh, with their weights.
    pub fn weights(&self) -> Vec<(&'static str, u32)> {
        let weight = |name| match &self.mix {
            None => 1,
            Some(mix) => mix.get(name).copied().unwrap_or(0),
        };
        self.mixed().into_iter().map(|name| (name, weight(name))).collect()
    }

    /// Returns the operations that `mix` can weigh.
    pub fn mixed(&self) -> Vec<&'static str> {
        match &self.described {
            Some(object) => object.operations().collect(),
            None => self.kind.mix().to_vec(),
        }
    }

    /// Returns the client operations by their names in the history. Those that `mix` covers have
    /// its weights.
    pub fn functions(&self) -> Vec<(&'static str, u32)> {
        match self.kind {
            ObjectKind::Lock => vec![("acquire", 1), ("release", 1)],
            ObjectKind::ListAppend | ObjectKind::RwRegister => vec![("txn", 1)],
            ObjectKind::Broker => {
                let mut weights = self.weights();
                weights.extend(weights.last().map(|(_, weight)| ("ack", *weight)));
                weights
            }
            ObjectKind::Stream if self.commits => {
                let mut weights = self.weights();
                let polls = weights.last().map_or(0, |(_, weight)| *weight);
                weights.extend([("commit", polls), ("committed", polls)]);
                weights
            }
            _ => self.weights(),
        }
    }

    /// Returns the checker's model for the objects.
    pub fn model(&self) -> Model {
        match self.kind {
            ObjectKind::Register if self.functions().contains(&("cas", 0)) => Model::Register,
            ObjectKind::Register => Model::CasRegister,
            ObjectKind::Counter => Model::Counter,
            ObjectKind::PnCounter => Model::EventualCounter,
            ObjectKind::Set => Model::Set,
            ObjectKind::SetFull => Model::SetFull,
            ObjectKind::Queue => Model::Queue,
            ObjectKind::Broker => Model::Delivery,
            ObjectKind::Lock => Model::Lock,
            ObjectKind::ListAppend => Model::ListAppend,
            ObjectKind::RwRegister => Model::RwRegister,
            ObjectKind::Bank => Model::Bank,
            ObjectKind::UniqueIds => Model::UniqueIds,
            ObjectKind::Echo => Model::Echo,
            ObjectKind::Stream => Model::Stream,
            ObjectKind::Lease => Model::Lease,
            ObjectKind::Described(_) => Model::Described,
        }
    }

    /// Returns the value with which an object begins, unless it is empty.
    pub(crate) fn initial_state(&self, key: &str) -> Option<&Value> {
        match self.initial.as_ref()? {
            Value::Object(keys) => keys.get(key),
            all => Some(all),
        }
    }

    /// Returns the greatest number with which an object begins, or 0. Clients write greater ones,
    /// so that every value has one source.
    pub(crate) fn greatest_initial(&self) -> i64 {
        let (mut pending, mut greatest) = (Vec::from_iter(&self.initial), 0);
        while let Some(value) = pending.pop() {
            greatest = value.as_i64().unwrap_or(0).max(greatest);
            pending.extend(value.as_array().into_iter().flatten());
            pending.extend(value.as_object().into_iter().flat_map(|keys| keys.values()));
        }
        greatest
    }

    /// Whether reads may be old until the end, when every node must have everything.
    pub fn is_eventual(&self) -> bool {
        self.eventual || self.kind == ObjectKind::PnCounter
    }

    /// Returns the initial values for the checker.
    pub fn initial_values(&self) -> InitialValues {
        match self.initial.clone() {
            None => InitialValues::default(),
            Some(Value::Object(keys)) => {
                InitialValues { all: None, keys: keys.into_iter().collect() }
            }
            all => InitialValues { all, keys: BTreeMap::new() },
        }
    }

    /// Returns the number of elements that the clients of a `set` contend for.
    pub fn elements(&self) -> u32 {
        self.elements.unwrap_or(16)
    }

    /// Returns the maximum number of steps in a transaction.
    pub fn txn_length(&self) -> u32 {
        self.txn_length.unwrap_or(4)
    }

    /// Returns the number of keys that transactions, or streams with `writes_per_key`, use at a
    /// time.
    pub fn active_keys(&self) -> u32 {
        self.active_keys.unwrap_or(4).min(self.keys)
    }

    /// Returns the consistency model that transactions promise.
    pub fn consistency(&self) -> Consistency {
        self.consistency.unwrap_or_default()
    }

    /// Returns the number of accounts of a `bank`.
    pub fn accounts(&self) -> u32 {
        self.accounts.unwrap_or(8)
    }

    /// Whether the objects are emptied after the heal.
    pub fn has_queues(&self) -> bool {
        matches!(self.kind, ObjectKind::Queue | ObjectKind::Broker)
    }

    /// Returns how often a `broker` delivers a message.
    pub fn delivery(&self) -> Guarantee {
        self.delivery.unwrap_or_default()
    }

    /// Returns the initial balance of each account.
    pub fn balance(&self) -> u32 {
        self.balance.unwrap_or(100)
    }

    /// Returns the time to live of a `lease`.
    pub fn ttl(&self) -> Duration {
        self.ttl.unwrap_or(Duration::from_secs(2))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_parses_from_its_name_and_has_a_model() {
        for kind in [
            ObjectKind::Register,
            ObjectKind::Counter,
            ObjectKind::PnCounter,
            ObjectKind::Echo,
            ObjectKind::Set,
            ObjectKind::SetFull,
            ObjectKind::Queue,
            ObjectKind::Broker,
            ObjectKind::Lock,
            ObjectKind::ListAppend,
            ObjectKind::RwRegister,
            ObjectKind::Bank,
            ObjectKind::UniqueIds,
            ObjectKind::Stream,
            ObjectKind::Lease,
        ] {
            assert_eq!(serde_yaml::from_str::<ObjectKind>(kind.name()).unwrap(), kind);
            let work = format!("{{ kind: {}, keys: 1 }}", kind.name());
            let work: Work = serde_yaml::from_str(&work).unwrap();
            assert!(work.functions().iter().all(|(f, _)| work.model().has(f)), "{kind:?}");
        }
    }
}
