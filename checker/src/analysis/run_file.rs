//! Reads `run.json`.

use std::path::Path;

use checker_base::input::{self, InputLimits};
use checker_base::options::CheckOptions;
use checker_run_checks::skipped_checks::Skipped;
use checker_timeline::demands::Demands;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::error::Error;
use crate::checks::plan::CheckPlan;

/// The newest format of run directories that this version reads, and the one that it writes. A
/// change that older versions would misunderstand raises it.
pub const RUN_FORMAT: u32 = 1;

impl CheckPlan {
    /// Reads the plan of a run directory.
    pub fn read(dir: &Path) -> Result<Self, Error> {
        Ok(RunFile::read(dir)?.plan)
    }
}

/// Reads the demands of a run directory.
///
/// # Errors
///
/// If its `run.json` is missing or invalid.
pub fn read_demands(dir: &Path) -> Result<Demands, Error> {
    Ok(RunFile::read(dir)?.demands.unwrap_or_default())
}

/// What the checker needs of `run.json`.
pub(super) struct RunFile {
    pub(super) plan: CheckPlan,
    /// Older runs have them only in their history.
    pub(super) demands: Option<Demands>,
    pub(super) skipped: Skipped,
    pub(super) is_simulated: bool,
}

impl RunFile {
    pub(super) fn read(dir: &Path) -> Result<Self, Error> {
        let path = dir.join("run.json");
        read_file(&path).map_err(|reason| Error::Run { path, reason })
    }

    /// Returns the options that the workload has set for the checks.
    pub(super) fn options(&self) -> CheckOptions {
        self.demands.clone().unwrap_or_default().options(&self.plan.options)
    }
}

/// The largest `run.json` that is read, in bytes.
const PLAN_BYTES_MAX: u64 = 64 << 20;

/// The one field that `run.json` has in every format.
#[derive(Deserialize)]
struct Head {
    #[serde(default)]
    format: u32,
}

/// The fields of `run.json` as they are stored.
#[derive(Deserialize)]
struct Run {
    #[serde(default)]
    nodes: Vec<String>,
    #[serde(rename = "judge")]
    check_plan: CheckPlan,
    demands: Option<Demands>,
    #[serde(default)]
    skipped: Skipped,
    #[serde(default)]
    node_binary: Value,
    #[serde(default)]
    #[serde(rename = "folder")]
    directory: Value,
}

fn read_file(path: &Path) -> Result<RunFile, String> {
    let limits = InputLimits { bytes_in_memory: PLAN_BYTES_MAX, ..InputLimits::default() };
    let text = input::read(path, &limits).map_err(|error| {
        format!(
            "cannot be read: {error} (a run directory has a run.json; a bare history is given as \
             a file)"
        )
    })?;

    // The format comes first, because the other fields of a newer run may not parse.
    if let Ok(Head { format }) = serde_json::from_slice(&text)
        && format > RUN_FORMAT
    {
        return Err(format!(
            "the run has format {format}, and this version reads up to {RUN_FORMAT}: use a newer \
             faultline"
        ));
    }
    let run: Run = serde_json::from_slice(&text)
        .map_err(|error| format!("not a valid run description: {error}"))?;

    // A simulated run is the only kind that has neither a program nor a system file.
    let is_simulated =
        run.node_binary.as_object().is_some_and(Map::is_empty) && run.directory.is_null();
    let plan = CheckPlan { nodes: run.nodes, ..run.check_plan };
    Ok(RunFile { plan, demands: run.demands, skipped: run.skipped, is_simulated })
}
