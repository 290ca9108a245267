//! Reads how to judge a run: `run.json`.

use std::collections::BTreeMap;
use std::path::Path;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::error::Error;
use crate::input::{self, InputLimits};
use crate::properties;
use crate::properties::faults_effective::RuleExpectation;
use crate::properties::progress::ProgressLimit;
use crate::properties::skipped_checks::Skipped;

/// The newest format of run directories that this version reads, and the one that it writes. A
/// change that older versions would misunderstand raises it.
pub const RUN_FORMAT: u32 = 1;

/// How to judge a run: the object `judge` of `run.json`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JudgePlan {
    /// The name of the model.
    pub model: String,
    /// The names of the checks.
    pub checks: Vec<String>,
    /// The names of checks that count only if they find something to judge.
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
    /// How often each rule of the fault schedule must have struck with effect.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<RuleExpectation>,
    /// How soon after the heal an operation must succeed, in nanoseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovers_within: Option<u64>,
    /// The minimum number of terms with several candidates and no leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub split_votes: Option<u64>,
    /// The minimum number of reads that followers answered.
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
    /// The share of mistakes of each kind that the run must notice, in percent ([`crate::power`]).
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub notices: BTreeMap<String, f64>,
}

impl JudgePlan {
    /// Reads the plan of a run directory.
    pub fn read(dir: &Path) -> Result<Self, Error> {
        Ok(RunFile::read(dir)?.plan)
    }
}

/// What the checker needs of `run.json`.
pub(super) struct RunFile {
    pub(super) plan: JudgePlan,
    pub(super) skipped: Skipped,
    pub(super) is_simulated: bool,
}

impl RunFile {
    pub(super) fn read(dir: &Path) -> Result<Self, Error> {
        read_file(&dir.join("run.json"))
    }
}

/// The largest `run.json` that is read, in bytes.
const PLAN_BYTES_MAX: u64 = 64 << 20;

fn read_file(path: &Path) -> Result<RunFile, Error> {
    #[derive(Deserialize)]
    struct Head {
        #[serde(default)]
        format: u32,
    }
    #[derive(Deserialize)]
    struct Run {
        #[serde(default)]
        nodes: Vec<String>,
        judge: JudgePlan,
        #[serde(default)]
        skipped: Skipped,
        #[serde(default)]
        node_binary: Value,
        #[serde(default)]
        folder: Value,
    }
    let wrong = |reason| Error::Run { path: path.to_path_buf(), reason };
    let limits = InputLimits { bytes_in_memory: PLAN_BYTES_MAX, ..InputLimits::default() };
    let text = input::read(path, &limits).map_err(|error| {
        wrong(format!("cannot be read: {error} (a run directory has a run.json; a bare history is given as a file)"))
    })?;
    if let Ok(Head { format }) = serde_json::from_slice(&text)
        && format > RUN_FORMAT
    {
        return Err(wrong(format!(
            "the run has format {format}, and this version reads up to {RUN_FORMAT}: use a newer \
             faultline"
        )));
    }
    let run: Run = serde_json::from_slice(&text)
        .map_err(|error| wrong(format!("not a valid run description: {error}")))?;
    // Every other run has a program or a system file.
    let is_simulated =
        run.node_binary.as_object().is_some_and(Map::is_empty) && run.folder.is_null();
    let plan = JudgePlan { nodes: run.nodes, ..run.judge };
    Ok(RunFile { plan, skipped: run.skipped, is_simulated })
}
