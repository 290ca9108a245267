//! One line of a history.

use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// An event: an invocation, its completion, or an action of the fault injector.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Event {
    /// Position in the file, from 0. The order of lines is the order of events.
    pub index: u64,
    /// Nanoseconds of the one recorder's monotonic clock since the run began.
    pub time: u64,
    /// The client process or the fault injector.
    #[schemars(schema_with = "process_schema")]
    pub process: Process,
    /// Invocation, or how the operation ended.
    #[serde(rename = "type")]
    pub event_type: EventType,
    /// The operation (`read`, `write`, `cas`, …) or the name of a step of a fault.
    pub f: String,
    /// The key of the object, a text or a number. A history without keys has one object.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Value>,
    /// The argument or the result. It is `null` when a read is invoked or finds no key, and
    /// `[old, new]` for a cas.
    #[serde(default)]
    pub value: Value,
    /// The node that got the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// Why an operation did not end *ok*. `mismatch` on a failed cas means that the old value was
    /// seen to differ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The id that ties the lines of one fault together (`f1`, `f2`, …). Nemesis lines only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fault: Option<String>,
    /// Which of a fault's three lines this is. Nemesis lines only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<Stage>,
}

impl Event {
    /// The names of its fields in a line, and that of the process which it continues.
    pub(super) const FIELDS: [&str; 12] = [
        "index",
        "time",
        "process",
        "type",
        "f",
        "key",
        "value",
        "node",
        "error",
        "fault",
        "stage",
        "continues",
    ];

    /// Parses a line of a history. Numbers that 64 bits cannot hold exactly become texts.
    pub fn parse(line: &[u8]) -> serde_json::Result<Self> {
        super::number::parse(line)
    }
}

/// Who caused an event: a client process, or the fault injector.
///
/// A client process has at most one operation open, and is never used again after one that ended
/// *info*.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Process {
    /// A client, by number.
    Client(u64),
    /// The fault injector, written `"nemesis"` as in Jepsen.
    Nemesis,
}

impl fmt::Display for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Client(number) => write!(f, "{number}"),
            Self::Nemesis => f.write_str("nemesis"),
        }
    }
}

fn process_schema(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "anyOf": [{ "type": "integer", "minimum": 0 }, { "const": "nemesis" }] })
}

impl Serialize for Process {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Client(number) => serializer.serialize_u64(*number),
            Self::Nemesis => serializer.serialize_str("nemesis"),
        }
    }
}

impl<'de> Deserialize<'de> for Process {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl serde::de::Visitor<'_> for Visitor {
            type Value = Process;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a process number or \"nemesis\"")
            }

            fn visit_u64<E: serde::de::Error>(self, number: u64) -> Result<Process, E> {
                Ok(Process::Client(number))
            }

            fn visit_str<E: serde::de::Error>(self, name: &str) -> Result<Process, E> {
                match name {
                    "nemesis" => Ok(Process::Nemesis),
                    _ => Err(E::invalid_value(serde::de::Unexpected::Str(name), &self)),
                }
            }
        }
        deserializer.deserialize_any(Visitor)
    }
}

/// Invocation or completion, with Jepsen's meaning.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum EventType {
    /// The operation begins.
    Invoke,
    /// It took effect and the result is known.
    Ok,
    /// It certainly did not take effect.
    Fail,
    /// Its outcome is unknown: it may have taken effect, or may take effect later.
    Info,
}

impl EventType {
    /// Whether it completes an operation.
    pub fn is_completion(self) -> bool {
        self != Self::Invoke
    }
}

/// The three lines of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Stage {
    /// The plan, before anything is done.
    Plan,
    /// The action, with every choice resolved (node, pid, links).
    Done,
    /// The end, with the evidence of what the fault did to the system.
    End,
}
