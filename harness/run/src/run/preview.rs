//! Checks a run that has not ended, on a copy of its directory.

use std::fs;
use std::io::Write;
use std::os::unix::fs::symlink;
use std::path::Path;

use checker::analysis::{AnalysisOptions, Limits, RunVerdict};
use faultline_base::run_directory::RunDirectory;
use faultline_spec::objects;
use serde_json::{Value, json};
use tokio::task::block_in_place;

const HISTORY: &str = "history.jsonl";

/// Returns the verdict that the run would get if it ended now, with the line `end`.
pub(super) fn check(
    directory: &RunDirectory,
    end: &Value,
    limits: Limits,
) -> anyhow::Result<RunVerdict> {
    let copy = directory.file("preview");
    let check_options = AnalysisOptions { limits, ..AnalysisOptions::default() };
    let verdict = block_in_place(|| {
        copy_with_end(&directory.path().canonicalize()?, &copy, end)?;
        Ok(objects::analyze(&copy, &check_options.into())?.run_verdict().clone())
    });
    let _ = fs::remove_dir_all(&copy);
    verdict
}

/// Copies a run directory as symbolic links, except for the history, which gets the line `end`.
fn copy_with_end(run: &Path, copy: &Path, end: &Value) -> anyhow::Result<()> {
    let entries = fs::read_dir(run)?.collect::<Result<Vec<_>, _>>()?;
    fs::create_dir(copy)?;
    for entry in entries.iter().filter(|entry| entry.file_name() != HISTORY) {
        symlink(entry.path(), copy.join(entry.file_name()))?;
    }

    let mut history = fs::read(run.join(HISTORY))?;
    // Keep only complete lines, because the last one may be half written.
    history.truncate(history.iter().rposition(|byte| *byte == b'\n').unwrap_or(0));
    let last_line = history.rsplit(|byte| *byte == b'\n').next().unwrap_or_default();
    let last: Value = serde_json::from_slice(last_line)?;
    let line = json!({
        "index": last["index"].as_u64().map(|index| index + 1),
        "time": last["time"].as_u64().max(end["shutdown_ns"].as_u64()),
        "process": "nemesis", "type": "info", "f": "phase", "value": end,
    });
    writeln!(history, "\n{line}")?;
    Ok(fs::write(copy.join(HISTORY), history)?)
}
