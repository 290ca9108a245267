//! `faultline runs`

use std::path::PathBuf;

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::{Screen, out};
use faultline_base::sanitize;
use faultline_results::old_runs::{OldRun, list};
use faultline_results::report::table;
use faultline_results::state::State;
use serde_json::json;

use super::detached::is_detached;
use super::{Exit, usage};

/// Arguments of the list of runs.
#[derive(Debug, Args)]
pub(super) struct RunsArguments {
    /// The directory of runs
    #[arg(long, value_name = "DIR", default_value = "runs")]
    out: PathBuf,
    /// Print each run as JSON on a line of its own
    #[arg(long)]
    json: bool,
}

pub(super) fn runs(arguments: &RunsArguments) -> Exit {
    let runs = list(&arguments.out).map_err(usage)?;
    if arguments.json {
        runs.iter().for_each(|run| out!("{}", json(run)))
    } else {
        out!("{}", text(&runs))
    }
    Ok(ExitCode::Valid)
}

/// Formats runs as a table, newest first.
pub(super) fn text(runs: &[OldRun]) -> String {
    let mut table = table(&["result", "seed", "size", "run"], &Screen::of(&std::io::stdout()));
    for run in runs {
        let size = format!("{:.1} MB", run.bytes() as f64 / 1e6);
        let path = sanitize::line(&run.path.display());
        let result = if is_up(run) { "UP" } else { run.state.word() };
        table.add_row([format!("{result}{}", run.part()), run.info.seed.to_string(), size, path]);
    }
    table.trim_fmt()
}

/// Whether the run is a cluster of `faultline up`, which waits for `faultline down`.
fn is_up(run: &OldRun) -> bool {
    run.state == State::Running && is_detached(&run.path)
}

fn json(run: &OldRun) -> serde_json::Value {
    json!({
        "path": run.path,
        "workload": run.info.workload,
        "seed": run.info.seed,
        "started": run.info.started,
        "command": run.info.command,
        "result": if is_up(run) { "up" } else { run.state.key() },
        "bytes": run.bytes(),
    })
}
