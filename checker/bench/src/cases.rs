//! The benchmark cases.

use std::io::{self, Write};

use checker::models::Model;
use serde_json::{Value, json};

use crate::services::{Broker, Leases, Logs, Replicas};
use crate::simulate::{Load, simulate};
use crate::systems::{Collection, Registers, Text, Transactions};

/// A history, and the model by which it is checked.
#[derive(Clone, Copy, Debug)]
pub struct Case {
    /// Its name on the command line and in the table.
    pub name: &'static str,
    /// The model.
    pub model: Model,
    /// The object and its parameters.
    pub object: Object,
    /// The load of the clients.
    pub load: Load,
    /// The target in seconds of wall time, from the file or for the check alone.
    pub target: Target,
    /// Whether the history is valid.
    pub is_valid: bool,
}

/// A target for the time, in seconds.
#[derive(Clone, Copy, Debug)]
pub enum Target {
    /// The check of a history in memory.
    Check(f64),
    /// Reading and checking.
    File(f64),
    /// No target.
    None,
}

/// The object of a case.
#[derive(Clone, Copy, Debug)]
pub enum Object {
    /// Registers.
    Registers {
        /// The number of keys.
        keys: usize,
        /// The number of distinct values; 0 means that every write is unique.
        domain: u64,
        /// The fraction of cas operations.
        cas: f64,
        /// Whether one read near the end is stale.
        bad: bool,
    },
    /// A queue.
    Queue,
    /// A stack.
    Stack,
    /// A text with `put`, `append` and `get`.
    Text {
        /// The number of distinct pieces of text; 0 means that each is new.
        letters: u64,
    },
    /// Registers that transactions read and write together.
    Map {
        /// Whether keys are replaced by new ones after some writes.
        rotates: bool,
    },
    /// Transactions over lists or registers.
    Transactions {
        /// Whether the keys are lists. Otherwise they are registers.
        lists: bool,
        /// Whether the steps of a transaction take effect separately, without concurrency control.
        interleaved: bool,
    },
    /// Logs with producers and consumers.
    Logs,
    /// A broker with acknowledgements.
    Broker,
    /// Leases with fencing tokens.
    Leases,
    /// A register that is read from lagging replicas.
    Replicas,
}

const UNIQUE: Object = Object::Registers { keys: 1, domain: 0, cas: 0.0, bad: false };
const FEW: Object = Object::Registers { keys: 1, domain: 5, cas: 0.3, bad: false };
const MILLION: usize = 1_000_000;

/// All cases, in the order of the table.
pub const CASES: &[Case] = &[
    register("unique-1m-100c", UNIQUE, (MILLION, 100, 0.0), Target::File(0.35)),
    register("unique-1m-100c-info", UNIQUE, (MILLION, 100, 0.05), Target::File(0.5)),
    Case {
        is_valid: false,
        ..register(
            "unique-1m-100c-stale",
            Object::Registers { keys: 1, domain: 0, cas: 0.0, bad: true },
            (MILLION, 100, 0.0),
            Target::File(0.5),
        )
    },
    register(
        "keys-1000-1m-10c",
        Object::Registers { keys: 1000, domain: 0, cas: 0.0, bad: false },
        (MILLION, 10, 0.0),
        Target::Check(0.03),
    ),
    register("unique-1m-10c", UNIQUE, (MILLION, 10, 0.0), Target::None),
    register("unique-10m-100c", UNIQUE, (10 * MILLION, 100, 0.0), Target::File(1.3)),
    register("few-100k-30c", FEW, (100_000, 30, 0.0), Target::Check(0.1)),
    register("few-100k-30c-info", FEW, (100_000, 30, 0.05), Target::Check(0.5)),
    register("few-100k-100c", FEW, (100_000, 100, 0.0), Target::Check(2.0)),
    register("unique-10k-5c", UNIQUE, (10_000, 5, 0.0), Target::None),
    register("unique-10k-10c", UNIQUE, (10_000, 10, 0.0), Target::None),
    register("unique-10k-30c", UNIQUE, (10_000, 30, 0.0), Target::None),
    collection("queue-1m-10c", Model::Queue, Object::Queue, 0.1),
    collection("stack-1m-10c", Model::Stack, Object::Stack, 0.4),
    searched("kv-100k-10c", Model::Kv, Object::Text { letters: 0 }, 0.0),
    searched("kv-100k-10c-info", Model::Kv, Object::Text { letters: 0 }, 0.01),
    Case {
        target: Target::Check(0.5),
        ..searched("kv-100k-10c-letters-info", Model::Kv, Object::Text { letters: 5 }, 0.01)
    },
    searched("map-100k-10c", Model::MultiRegister, Object::Map { rotates: false }, 0.0),
    searched("map-100k-10c-info", Model::MultiRegister, Object::Map { rotates: false }, 0.01),
    searched("map-100k-10c-rotating", Model::MultiRegister, Object::Map { rotates: true }, 0.0),
    transactions("list-append-1m", true, false, MILLION, Target::File(2.0)),
    transactions("rw-register-1m", false, false, MILLION, Target::File(3.0)),
    transactions("list-append-10k-anomalies", true, true, 10_000, Target::File(0.2)),
    service("stream-100k", Object::Logs, 100_000, 0.0),
    service("stream-1m", Object::Logs, MILLION, 0.0),
    service("stream-100k-info", Object::Logs, 100_000, 0.01),
    service("stream-1m-info", Object::Logs, MILLION, 0.01),
    service("delivery-100k", Object::Broker, 100_000, 0.0),
    service("delivery-1m", Object::Broker, MILLION, 0.0),
    service("delivery-100k-info", Object::Broker, 100_000, 0.01),
    service("delivery-1m-info", Object::Broker, MILLION, 0.01),
    service("lease-100k", Object::Leases, 100_000, 0.0),
    service("lease-1m", Object::Leases, MILLION, 0.0),
    service("lease-100k-info", Object::Leases, 100_000, 0.01),
    service("lease-1m-info", Object::Leases, MILLION, 0.01),
    service("staleness-100k", Object::Replicas, 100_000, 0.0),
    service("staleness-1m", Object::Replicas, MILLION, 0.0),
    service("staleness-100k-info", Object::Replicas, 100_000, 0.01),
    service("staleness-1m-info", Object::Replicas, MILLION, 0.01),
];

const fn register(
    name: &'static str,
    object: Object,
    (operations, clients, info): (usize, usize, f64),
    target: Target,
) -> Case {
    let load = Load { operations, clients, info, seed: 7 };
    Case { name, model: Model::CasRegister, object, load, target, is_valid: true }
}

const fn collection(name: &'static str, model: Model, object: Object, seconds: f64) -> Case {
    let load = Load { operations: MILLION, clients: 10, info: 0.0, seed: 7 };
    Case { name, model, object, load, target: Target::Check(seconds), is_valid: true }
}

/// A case that only the general search can check.
const fn searched(name: &'static str, model: Model, object: Object, info: f64) -> Case {
    let load = Load { operations: 100_000, clients: 10, info, seed: 7 };
    Case { name, model, object, load, target: Target::None, is_valid: true }
}

const fn transactions(
    name: &'static str,
    lists: bool,
    interleaved: bool,
    operations: usize,
    target: Target,
) -> Case {
    let model = if lists { Model::ListAppend } else { Model::RwRegister };
    let load = Load { operations, clients: 10, info: 0.0, seed: 7 };
    let object = Object::Transactions { lists, interleaved };
    Case { name, model, object, load, target, is_valid: !interleaved }
}

const fn service(name: &'static str, object: Object, operations: usize, info: f64) -> Case {
    let model = match object {
        Object::Logs => Model::Stream,
        Object::Broker => Model::Delivery,
        Object::Leases => Model::Lease,
        _ => Model::BoundedStaleness,
    };
    let load = Load { operations, clients: 10, info, seed: 7 };
    let target = Target::File(2.0 * operations as f64 / MILLION as f64);
    Case { name, model, object, load, target, is_valid: true }
}

impl Case {
    /// Returns a case by name.
    pub fn named(name: &str) -> Option<&'static Self> {
        CASES.iter().find(|case| case.name == name)
    }

    /// Returns the cases whose names begin with one of these, or all without any.
    pub fn chosen(names: &[String]) -> impl Iterator<Item = &'static Self> {
        let begins = |case: &Self| names.iter().any(|name| case.name.starts_with(name.as_str()));
        CASES.iter().filter(move |case| names.is_empty() || begins(case))
    }

    /// Writes the case's history with this number of operations.
    pub fn write(&self, operations: usize, out: &mut dyn Write) -> io::Result<()> {
        let load = Load { operations, ..self.load };
        match self.object {
            Object::Registers { keys, domain, cas, bad } => {
                let bad = bad.then_some(operations * 97 / 100);
                simulate(&mut Registers::new(keys, domain, cas, bad), &load, out)
            }
            Object::Queue => simulate(&mut Collection::queue(), &load, out),
            Object::Stack => simulate(&mut Collection::stack(), &load, out),
            Object::Text { letters } => simulate(&mut Text::new(letters), &load, out),
            Object::Map { rotates } => simulate(&mut Transactions::map(rotates), &load, out),
            Object::Transactions { lists, interleaved } => {
                simulate(&mut Transactions::new(lists, interleaved), &load, out)
            }
            Object::Logs => simulate(&mut Logs::new(&load), &load, out),
            Object::Broker => simulate(&mut Broker::new(&load), &load, out),
            Object::Leases => simulate(&mut Leases::new(&load), &load, out),
            Object::Replicas => simulate(&mut Replicas::default(), &load, out),
        }
    }

    /// Returns the options of the check.
    pub fn options(&self) -> Value {
        match self.object {
            Object::Broker => json!({"redelivers_within": 2 * Broker::VISIBILITY_TIMEOUT}),
            Object::Leases => json!({"ttl": Leases::TTL}),
            Object::Replicas => json!({"staleness_max": Replicas::LAG_MAX}),
            _ => json!({}),
        }
    }

    /// Returns the flags that a user must give to `faultline check`.
    pub fn flags(&self) -> Vec<String> {
        let mut flags = Vec::new();
        // Their operations alone suggest another model.
        if matches!(self.object, Object::Map { .. } | Object::Replicas) {
            flags.extend(["--model".into(), self.model.to_string()]);
        }
        if self.options() != json!({}) {
            flags.extend(["--options".into(), self.options().to_string()]);
        }
        flags
    }

    /// Returns a verdict, and marks it if it is not the right one.
    pub fn marked(&self, verdict: &str) -> String {
        let expected = if self.is_valid { "valid" } else { "invalid" };
        if verdict == expected { verdict.into() } else { format!("{verdict} (WRONG)") }
    }

    /// Whether the peer supports the object.
    pub fn has_peer(&self) -> bool {
        matches!(self.object, Object::Registers { .. })
    }
}
