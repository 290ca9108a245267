//! Reads `run.json`.

use std::path::Path;

use checker_base::input::{self, InputLimits};
use checker_run_checks::skipped_checks::Skipped;
use checker_timeline::demands::Demands;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::error::Error;
use crate::checks::plan::JudgePlan;

/// The newest format of run directories that this version reads, and the one that it writes. A
/// change that older versions would misunderstand raises it.
pub const RUN_FORMAT: u32 = 1;

impl JudgePlan {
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
    pub(super) plan: JudgePlan,
    /// Older runs have them only in their history.
    pub(super) demands: Option<Demands>,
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
        demands: Option<Demands>,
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
    Ok(RunFile { plan, demands: run.demands, skipped: run.skipped, is_simulated })
}
