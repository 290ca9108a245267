//! Options of the checks of histories.

mod stream;

use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

pub use self::stream::StreamOptions;
use crate::models::initial::InitialValues;

/// The options of the checks of histories. Assign to its fields, as in `options.total = Some(100)`,
/// or parse the JSON of `--options`. Without any, a check reports only what is wrong for every
/// system.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Options {
    /// Every model: the states in which objects begin: `{"all": 0, "keys": {"x": 1}}`.
    #[serde(skip_serializing_if = "InitialValues::is_empty")]
    pub initial: InitialValues,
    /// `set-full`: reads must be linearizable, so a stale read is a violation (Jepsen's
    /// `:linearizable?`). `stream`: the same for polls, and later sends have greater offsets.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub linearizable: bool,
    /// `set-full`: reads may be old until the end. Then each node must return everything. If the
    /// model is guessed, final reads imply this unless it is false.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub eventual: Option<bool>,
    /// `set-full`: limits of the time from when an element is known until every read has it, by
    /// quantile (`p50`, `p90`, `p95`, `p99`, `p99.9`, `max`), in nanoseconds.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub stable_latency_max: BTreeMap<String, u64>,
    /// `bank`: balances may be below zero (Jepsen's `:negative-balances?`).
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub negative_balances: bool,
    /// `bank`: the total of all balances. By default the total of the first read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub total: Option<i64>,
    /// `delivery`: how often the broker guarantees to deliver a message; by default at least once.
    /// `stream`: how often one send may add an entry; by default once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delivery: Option<Guarantee>,
    /// `stream`: the log may drop entries that later ones replace.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub compacted: bool,
    /// `delivery`: how soon the broker delivers a message again that no consumer acknowledges, in
    /// nanoseconds. Without it, such a message is never missing for certain.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub redelivers_within: Option<u64>,
    /// `lease`: the time to live, in nanoseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl: Option<u64>,
    /// `lease`: how much sooner a lease may expire, because clocks differ, in nanoseconds. By
    /// default 1 % of the time to live.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drift: Option<u64>,
    /// `bounded-staleness`: how long ago the value of a read may have been replaced, in
    /// nanoseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub staleness_max: Option<u64>,
    /// `bounded-staleness`: how many later writes a read may miss.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub versions_behind_max: Option<u64>,
    /// `availability`: the limit of the time without a success, in nanoseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gap_max: Option<u64>,
    /// `availability`: the same for one kind of operation, by its name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub gap_max_by_operation: BTreeMap<String, u64>,
    /// `availability`: how soon after the end of each fault something must succeed, in nanoseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recovery_max: Option<u64>,
    /// `availability`: the fraction of operations that must succeed, from 0 to 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub success_share_min: Option<f64>,
    /// `availability`, `progress`, `recovery`, and the last reads of eventually consistent objects:
    /// the host is slow if a thread wakes later than this, or a sync takes longer, in nanoseconds.
    /// Such time does not count. By default all time counts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slow_host: Option<u64>,
    /// `latency`: limits of quantiles (`p50`, `p90`, `p95`, `p99`, `p99.9`, `max`) by operation, in
    /// nanoseconds: `{"read": {"p99": 5000000}}`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub latency_max: BTreeMap<String, BTreeMap<String, u64>>,
}

impl Options {
    /// Whether every option has its default.
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// Lists the names of the options that differ from their defaults.
    pub fn names(&self) -> BTreeSet<String> {
        // Serialization skips every field that has its default.
        let fields: Map<String, Value> =
            serde_json::to_value(self).and_then(serde_json::from_value).unwrap_or_default();
        fields.into_iter().map(|(name, _)| name).collect()
    }

    /// Whether reads may be old until the end.
    pub fn is_eventual(&self) -> bool {
        self.eventual == Some(true)
    }

    /// Returns what a broker guarantees.
    pub fn guarantee(&self) -> Guarantee {
        self.delivery.unwrap_or_default()
    }

    /// Returns what a log guarantees.
    pub fn stream(&self) -> StreamOptions {
        StreamOptions {
            linearizable: self.linearizable,
            at_least_once: self.delivery == Some(Guarantee::AtLeastOnce),
            exactly_once: self.delivery == Some(Guarantee::ExactlyOnce),
            compacted: self.compacted,
        }
    }

    /// Whether `availability` has a limit, and so can report a violation.
    pub fn limits_availability(&self) -> bool {
        self.gap_max.is_some()
            || self.recovery_max.is_some()
            || self.success_share_min.is_some()
            || !self.gap_max_by_operation.is_empty()
    }
}

impl FromStr for Options {
    type Err = String;

    fn from_str(json: &str) -> Result<Self, String> {
        serde_json::from_str(json).map_err(|error| error.to_string())
    }
}

/// How often a broker guarantees to deliver a message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Guarantee {
    /// Until a consumer has acknowledged it, and possibly again.
    #[default]
    AtLeastOnce,
    /// Once or never.
    AtMostOnce,
    /// Until a consumer has acknowledged it, and never after that.
    ExactlyOnce,
}
