//! The checks and expectations of a run.

use std::collections::BTreeMap;

use checker_run_checks::faults_effective::RuleExpectation;
use checker_run_checks::progress::ProgressLimit;
use serde::{Deserialize, Serialize};

use crate::properties;

/// How to check a run: the object `judge` of `run.json`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CheckPlan {
    /// The name of the model.
    pub model: String,
    /// The names of the checks.
    pub checks: Vec<String>,
    /// The names of checks that count only if they find something to check.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub optional_checks: Vec<String>,
    /// The keys that must be read after the heal.
    #[serde(default)]
    pub keys: Vec<String>,
    /// The evidence that the run needs to pass.
    #[serde(default)]
    pub expect: Expectations,
    /// The options of the checks of histories.
    #[serde(default, skip_serializing_if = "properties::Options::is_default")]
    pub options: properties::Options,
    /// All nodes of the run. They stand in `run.json` beside the plan.
    #[serde(skip)]
    pub nodes: Vec<String>,
}

/// The evidence that a run needs to pass.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expectations {
    /// The minimum number of successful operations of each kind.
    #[serde(default)]
    pub ok: BTreeMap<String, u64>,
    /// How often each rule of the fault schedule must have fired with effect.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<RuleExpectation>,
    /// How soon after the heal an operation must succeed, in nanoseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovers_within: Option<u64>,
    /// The minimum number of terms with several candidates and no leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub split_votes: Option<u64>,
    /// The minimum number of reads that followers served.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub follower_reads: Option<u64>,
    /// The minimum number of disks on which a write must be durable when it is acknowledged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copies: Option<u64>,
    /// The maximum number of messages between servers for each operation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub messages_per_operation: Option<f64>,
    /// How soon something must succeed while a majority is healthy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<ProgressLimit>,
    /// The fraction of the mutants of each kind that the run must detect, in percent.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub notices: BTreeMap<String, f64>,
}
