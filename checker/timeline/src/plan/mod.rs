//! How to check a run: its checks, and all that the workload expects.

mod stored;
mod upgrade;

use std::collections::BTreeMap;

use checker_base::history::History;
use checker_base::options::Options;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::stored::{RUN_FORMAT, read_run_json};
use crate::baseline::DEFAULT_LIMIT;
use crate::conditions::Premise;
use crate::demands::Demands;

/// All that the checker needs of `run.json`. `stored.rs` says where each field stands there.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(remote = "Self", deny_unknown_fields)]
#[schemars(!remote, !deny_unknown_fields, transform = stored::nest_in_judge)]
pub struct RunPlan {
    /// All nodes of the run.
    #[serde(default)]
    pub nodes: Vec<String>,
    /// Whether the nodes were simulated.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub simulated: bool,
    /// The name of the model.
    pub model: String,
    /// The names of the checks.
    pub checks: Vec<String>,
    /// The names of checks that count only if they find something to check.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub optional_checks: Vec<String>,
    /// The checks that the workload leaves out. Their results are shown, and do not count.
    #[serde(default, skip_serializing_if = "Skipped::is_empty")]
    pub skipped: Skipped,
    /// The keys that must be read after the heal.
    #[serde(default)]
    pub keys: Vec<String>,
    /// The evidence that the run needs to pass.
    #[serde(default)]
    pub expect: Expectations,
    /// The guarantees of the gate. A run plays one of them, and the others have no rules.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub guarantees: Vec<GuaranteePlan>,
    /// The options of the checks of histories.
    #[serde(default, skip_serializing_if = "Options::is_default")]
    pub options: Options,
    /// The part of the plan that the history has a copy of.
    #[serde(default)]
    pub demands: Demands,
}

impl RunPlan {
    /// Lists the guarantees that are not left out.
    pub fn chosen_guarantees(&self) -> impl Iterator<Item = &GuaranteePlan> {
        self.guarantees.iter().filter(|guarantee| !guarantee.is_left_out())
    }

    /// Takes the demands from the history of the run, unless `run.json` has any.
    pub fn complete_from(&mut self, history: &History) {
        if self.demands == Demands::default() {
            self.demands = Demands::of(history);
        }
    }
}

/// The evidence that a run needs to pass.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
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

impl Expectations {
    /// Returns how long the system may take to recover, which is a default if none is stated.
    pub fn recovery_limit(&self) -> u64 {
        self.recovers_within.unwrap_or(DEFAULT_LIMIT)
    }
}

/// How often a rule of the fault schedule can fire in a run, and how often it must.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RuleExpectation {
    /// Its place in the workload, from 1.
    pub rule: usize,
    /// When it fires and with what, in words.
    pub what: String,
    /// How often it can fire; as often as its event comes, if that is not limited.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub times: Option<u64>,
    /// How often it must fire with effect for the run to prove anything. If it is 0, faults of the
    /// rule may also be without effect.
    pub at_least: u64,
    /// Whether it is part of a storm, in which other faults may have taken its targets.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub in_storm: bool,
}

/// A guarantee of a gate.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GuaranteePlan {
    /// Its name in the workload.
    pub name: String,
    /// What the system promises.
    pub promise: String,
    /// The numbers of the rules that test it.
    pub rules: Vec<u64>,
    /// Why it cannot pass in this run, such as a fault that the machine lacks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<String>,
    /// Whether it has a storm, and the settings of the system do not force snapshots in it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_snapshots: bool,
}

impl GuaranteePlan {
    /// Whether the user has chosen other guarantees for this run.
    pub fn is_left_out(&self) -> bool {
        self.rules.is_empty() && self.obstacle.is_none()
    }
}

/// How much progress a run demands: `judge.expect.progress` of `run.json`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ProgressLimit {
    /// The longest time without a success while the premise holds, in nanoseconds.
    pub within_ns: u64,
    /// What must be healthy.
    #[serde(default)]
    pub premise: Premise,
}

/// The checks that a run skips: the object `skipped` of `run.json`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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
