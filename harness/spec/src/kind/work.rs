//! The section `workload` of a workload file.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use checker::Options;
use checker::history_checks::delivery::Guarantee;
use checker::models::{InitialValues, Model};
use checker::transactions::Consistency;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::Error;
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::generator::key_name;
use super::{MayFail, Names, ObjectKind, Suite};
use crate::objects::ObjectFile;
use crate::template::Template;
use crate::yaml::units;

/// The `workload` section: the objects and the operations on them.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Work {
    /// The kind of object; needed unless `object` is given.
    #[serde(default = "unknown")]
    pub kind: ObjectKind,
    /// The object file that defines a custom object, relative to the workload. It needs a system
    /// file.
    #[serde(default)]
    pub object: Option<PathBuf>,
    /// What that file says.
    #[serde(skip)]
    pub custom: Option<Arc<ObjectFile>>,
    /// The number of independent objects, named k0, k1, …; default 8, or 1 for a Maelstrom
    /// workload with a single object.
    #[serde(default = "default_keys")]
    pub keys: u32,
    /// The relative weight of each operation, or of each step type in transactions. If `mix` is
    /// given, an operation that it leaves out has weight 0. Without `mix`, all weights are equal,
    /// but `rw-register` has no `scan`, and `stream` has only `send` and `poll`.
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
    /// The built-in Redis, PostgreSQL and MySQL clients do not support that.
    #[serde(default)]
    pub commits: bool,
    /// `stream`: whether the log may drop any entry but its last.
    #[serde(default)]
    pub compacted: bool,
    /// `stream`: the most sends that a client has in flight at a time; default 1. The acknowledged
    /// ones must keep their order, unless `delivery` is `at-least-once`. It needs a client adapter.
    pub in_flight: Option<u32>,
    /// `stream`: the fraction of transactions that their client aborts; default 10%.
    pub aborts: Option<units::Share>,
    /// `stream`, `set-full`: whether a poll or read must return everything that was acknowledged
    /// before it began. That is the default for a set that is not `eventual`, and for a stream of
    /// the reference node. If it is false for such a set, only one node is read in the end.
    pub linearizable: Option<bool>,
    /// `list-append`, `rw-register`, `stream`: the most steps in a transaction; default 4.
    pub txn_length: Option<u32>,
    /// `list-append`, `rw-register`, `stream`: the maximum number of writes per key, after which
    /// the next of `keys` takes its place. If the run runs out of keys, its verdict is unknown.
    /// Default: no limit.
    pub writes_per_key: Option<u32>,
    /// With `writes_per_key`: the number of keys that are in use at a time; default 4.
    pub active_keys: Option<u32>,
    /// Whether clients write the value 0, once per register and once per run to other objects. By
    /// default they do, with some exceptions. With a system file, a `register` gets it only in `k0`
    /// after the final reads, and an `rw-register` or `queue` never. Transactions and streams of
    /// Maelstrom programs do not get it either. With `initial` or `expect.copies`, it is never
    /// written, and `true` is an error.
    pub zero: Option<bool>,
    /// `list-append`, `rw-register`: the consistency model that transactions must satisfy, such as
    /// `snapshot-isolation` (docs/checks.md); default `strict-serializable`.
    #[serde(default, deserialize_with = "consistency_model")]
    #[schemars(schema_with = "consistency_models")]
    pub consistency: Option<Consistency>,
    /// `bank`: the number of accounts; default 8.
    pub accounts: Option<u32>,
    /// `bank`: the initial balance of each account; default 100.
    pub balance: Option<u32>,
    /// `bank`: whether a balance may be below zero. By default, a transfer must be rejected if the
    /// funds are insufficient.
    #[serde(default)]
    pub negative_balances: bool,
    /// `broker`: how often a message is delivered: `at-least-once` (default), `at-most-once`, or
    /// `exactly-once`. `stream`: with `at-least-once`, one send may add several entries. With
    /// `exactly-once`, a consumer group must commit each entry once, and skip none.
    #[serde(default)]
    #[schemars(schema_with = "guarantees")]
    pub delivery: Option<Guarantee>,
    /// `lease`: the time to live, from 100ms to 5s; default 2s. Clients let half of their leases
    /// expire.
    #[serde(default, with = "units::SomeDurationText")]
    pub ttl: Option<Duration>,
    /// `lease`: how much sooner a lease may expire, to allow for clock drift; default 1% of `ttl`.
    #[serde(default, with = "units::SomeDurationText")]
    pub drift: Option<Duration>,
    /// The initial value of every object, or a map of initial values by key; default empty. For a
    /// set or a list, give a list of elements. The run initializes empty objects; if one holds
    /// another value, the verdict is unknown. A `counter` takes a sum. `queue`, `broker`, `lock`,
    /// `lease`, `pn-counter`, `unique-ids` and `stream` always start empty.
    pub initial: Option<Value>,
    /// `commands`: an Antithesis test template, or a directory of templates of which the seed picks
    /// one. It replaces `first`, `drivers` and `eventually`. An absolute path is looked up in the
    /// images and mounts of the nodes first.
    pub(super) template: Option<Template>,
    /// `commands`: commands that run once, in order, before the faults. Each command is a list of
    /// words, and each word is a template.
    pub(super) first: Option<Vec<Vec<Template>>>,
    /// `commands`: commands that run repeatedly and concurrently, under faults. `clients.count` of
    /// them run at a time, and `clients.rate` limits how often they start, by default to `100/s`.
    pub(super) drivers: Option<Vec<Vec<Template>>>,
    /// `commands`: commands that run once, in order, after the final heal and the drivers.
    pub(super) eventually: Option<Vec<Vec<Template>>>,
    /// `commands`: in place of drivers, one command that runs once and requests its own faults. Its
    /// words are no templates, and `duration` is its time limit.
    pub(super) test: Option<Vec<String>>,
    /// `commands`: the kinds of fault for which nodes are prepared at their start, so that commands
    /// can request them. `disk`, `power_loss`, `messages`, `members` and `replace` must be listed.
    /// For an existing cluster, list every kind that commands request.
    pub(super) prepare_for: Option<Vec<String>>,
    /// `commands`: the roles or nodes in which they run, and whose faults they share. By default
    /// they run in the nodes whose image has the `template`, or else beside the cluster. With
    /// several nodes, each driver runs in a random one that is up, and the first and final commands
    /// run in the first.
    pub(super) on: Option<Names>,
    /// `commands`: the base of relative paths and of `{{ here }}`. Commands that run beside the
    /// cluster start there. The default is the directory of the file that names them.
    pub(super) directory: Option<PathBuf>,
    /// `commands`: more environment variables. Their values are templates.
    pub(super) environment: Option<BTreeMap<String, Template>>,
    /// `commands`: how long to wait for the record of an SDK that setup is complete, after the
    /// system file's `ready` and `setup`. By default none is needed.
    #[serde(default, with = "units::SomeDurationText")]
    pub(super) await_setup: Option<Duration>,
    /// `commands`: `during-incidents` allows any exit code of a driver that a fault can have
    /// reached, but no crash. The default is `never`.
    pub(super) drivers_may_fail: Option<MayFail>,
    /// `commands`: the exit codes that are *info*, such as that of a broken connection.
    pub(super) info_exits: Option<Vec<u8>>,
    /// `commands`: a nonzero exit is *info* if the output matches this regular expression.
    pub(super) info_output: Option<String>,
    /// `commands`: a driver or final command succeeds only if its output matches this regex. It is
    /// ignored for a driver that never matches it, if another one does, and for a final command
    /// that prints nothing.
    pub(super) ok_output: Option<String>,
    /// `commands`: the messages of the assertions that every run must reach, or `all`. A run that
    /// misses one is unknown. By default none is required.
    pub(super) require: Option<Names>,
    /// These keys, merged with those of the system file.
    #[serde(skip)]
    pub suite: Option<Arc<Suite>>,
}

fn default_keys() -> u32 {
    8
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

/// Returns the placeholder for a section without `kind`: a custom kind with an empty name.
pub(super) fn unknown() -> ObjectKind {
    ObjectKind::Custom("")
}

impl Work {
    /// Returns the commands of `kind: commands`.
    pub fn suite(&self) -> Option<&Suite> {
        self.suite.as_deref()
    }

    /// Returns the names of the objects.
    pub fn key_names(&self) -> Vec<String> {
        let count = if self.kind == ObjectKind::Commands { 0 } else { self.keys };
        (0..count.into()).map(key_name).collect()
    }

    /// Returns all operations that a mix of this kind can weigh, with their weights.
    pub fn weights(&self) -> Vec<(&'static str, u32)> {
        self.mixed().into_iter().map(|name| (name, self.weight(name))).collect()
    }

    /// Returns the weight of an operation that `mix` can weigh.
    pub(super) fn weight(&self, name: &str) -> u32 {
        let is_optional = self.kind.profile().optional.contains(&name);
        match &self.mix {
            Some(mix) => mix.get(name).copied().unwrap_or(0),
            None if is_optional => 0,
            None => 1,
        }
    }

    /// Whether transactions read ranges of keys.
    pub fn has_scans(&self) -> bool {
        self.kind == ObjectKind::RwRegister && self.weight("scan") > 0
    }

    /// Returns the operations that `mix` can weigh.
    pub fn mixed(&self) -> Vec<&'static str> {
        match &self.custom {
            Some(object) => object.operations().collect(),
            None => self.kind.profile().mix.to_vec(),
        }
    }

    /// Returns the client operations by their names in the history. Those that `mix` covers have
    /// its weights.
    pub fn functions(&self) -> Vec<(&'static str, u32)> {
        self.kind.definition().functions(self)
    }

    /// Returns the checker's model for the objects.
    pub fn model(&self) -> Model {
        self.kind.definition().model(self)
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
    pub fn greatest_initial(&self) -> i64 {
        let mut pending = Vec::from_iter(&self.initial);
        let mut greatest = 0;
        while let Some(value) = pending.pop() {
            greatest = value.as_i64().unwrap_or(0).max(greatest);
            pending.extend(value.as_array().into_iter().flatten());
            pending.extend(value.as_object().into_iter().flat_map(|keys| keys.values()));
        }
        greatest
    }

    /// Whether reads may be old until the end, when every node must have everything.
    pub fn is_eventual(&self) -> bool {
        self.eventual || self.kind.profile().is_eventual
    }

    /// Whether the objects are emptied after the heal.
    pub fn has_queues(&self) -> bool {
        self.kind.profile().quiet_time.is_some()
    }

    /// Returns the options of the checks that follow from this section.
    pub fn checker_options(&self, is_reference_node: bool) -> Options {
        let initial = match self.initial.clone() {
            Some(Value::Object(keys)) => InitialValues::new(None, keys.into_iter().collect()),
            all => InitialValues::new(all, BTreeMap::new()),
        };
        let mut options = self.kind.definition().options(self, is_reference_node);
        options.initial = initial;
        options
    }

    /// Returns the number of keys that transactions, or streams with `writes_per_key`, use at a
    /// time.
    pub fn active_keys(&self) -> u32 {
        self.active_keys.unwrap_or(4).min(self.keys)
    }

    /// Returns the consistency model that transactions guarantee.
    pub fn consistency(&self) -> Consistency {
        self.consistency.unwrap_or_default()
    }
}
