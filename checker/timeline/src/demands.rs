//! What a workload asks of the checks, beyond the released `JudgePlan`. A new setting goes here.

use std::collections::BTreeSet;

use checker_base::history::{Cause, History, View};
use checker_base::options::{CheckOptions, Options, StreamOptions};
use checker_base::report::WarningKind;
use serde::{Deserialize, Serialize};

/// The object `demands` of `run.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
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
    /// It is part of the released `run.json`, although no check needs it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub routed: bool,
    /// The fraction of the rate before the first fault that the system must reach in the end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recovers_to: Option<f64>,
    /// The warnings that the workload accepts.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub allowed_warnings: BTreeSet<WarningKind>,
    /// `stream`: whether one send may add several entries.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub at_least_once: bool,
    /// `stream`: whether the log may drop any entry but its last.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub compacted: bool,
    /// How the system file defines the clients, if it does. Older runs do not say.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client: Option<ClientKind>,
}

/// What decides the outcome of an operation, in a run with a system file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClientKind {
    /// The rules `ok`, `mismatch` and `fail` of the file.
    Rules,
    /// A built-in client or a client adapter.
    Program,
}

/// What counts as progress.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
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
    /// Returns the options of a run, whose plan cannot hold all of them.
    pub fn options(&self, of_plan: &Options) -> CheckOptions {
        let stream = StreamOptions {
            at_least_once: self.at_least_once,
            compacted: self.compacted,
            ..StreamOptions::default()
        };
        CheckOptions::with_stream(of_plan, stream)
    }

    /// The `f` of a line with a copy, for a history that is checked without its run.
    pub const F: &str = "workload";

    /// Reads that copy, which is also all that older runs have. The oldest have none.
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

/// The checks that a run skips: the object `skipped` of `run.json`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
#[serde(default)]
pub struct Skipped {
    /// Their names.
    pub checks: Vec<String>,
    /// The names of those that are shown only if they find something to check.
    pub optional_checks: Vec<String>,
}

impl Skipped {
    /// Whether no check is skipped.
    pub fn is_empty(&self) -> bool {
        self.checks.is_empty() && self.optional_checks.is_empty()
    }
}
