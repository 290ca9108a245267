//! The part of the plan of a run that its history has a copy of.

use std::collections::BTreeSet;

use checker_base::history::{Cause, History, View};
use checker_base::report::WarningKind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The object `demands` of `run.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Demands {
    /// The requested operations per second.
    pub rate: f64,
    /// What must succeed while a majority is healthy.
    pub progress: ProgressOf,
    /// The operations of a custom object that change nothing.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub reads: BTreeSet<String>,
    /// Whether clients use only the leader that the harness sees, instead of trying every node.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub routed: bool,
    /// The fraction of the rate before the first fault that the system must reach in the end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recovers_to: Option<f64>,
    /// Whether the workload has guarantees.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_gate: bool,
    /// How the run of a guarantee keeps data that nobody overwrites.
    #[serde(skip_serializing_if = "OldData::is_none")]
    pub old_data: OldData,
    /// The warnings that the workload accepts.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub allowed_warnings: BTreeSet<WarningKind>,
    /// How the system file defines the clients, if it does.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client: Option<ClientKind>,
}

/// Where a run keeps writes that it only reads again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OldData {
    /// It keeps none.
    #[default]
    None,
    /// Its objects keep every write, as lists do.
    InObjects,
    /// Each such write has a key of its own.
    InNewKeys {
        /// Whether the workload lets a read lack an acknowledged write for a while.
        may_be_stale: bool,
    },
}

impl OldData {
    fn is_none(&self) -> bool {
        *self == Self::None
    }
}

/// What decides the outcome of an operation, in a run with a system file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ClientKind {
    /// The rules `ok`, `mismatch` and `fail` of the file.
    Rules,
    /// A built-in client or a client adapter.
    Program,
}

/// What counts as progress.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProgressOf {
    /// Any operation.
    #[default]
    Operations,
    /// Only writes.
    Writes,
    /// The workload expects no progress during faults.
    Off,
}

impl Demands {
    /// The `f` of a line with a copy, for a history that is checked without its run.
    pub const F: &str = "workload";

    /// Reads that copy, if the history has one.
    pub fn of(history: &History) -> Self {
        let line = history.nemesis().iter().find(|line| line.f == Self::F);
        line.and_then(|line| Self::deserialize(&line.value).ok()).unwrap_or_default()
    }

    /// Whether an operation may change its object. A custom object lists the ones that do not.
    pub fn is_write(&self, operation: &View<'_>) -> bool {
        if self.reads.is_empty() {
            operation.access().may_write()
        } else {
            !self.reads.contains(operation.f())
        }
    }

    /// Whether its outcome shows if writes work. A `cas` of the wrong value does not, because a
    /// read-only replica can refuse it too.
    pub fn tests_writing(&self, operation: &View<'_>) -> bool {
        self.is_write(operation) && operation.cause() != Some(Cause::State)
    }
}
