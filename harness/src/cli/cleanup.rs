//! `faultline cleanup`

use std::path::{Path, PathBuf};

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::{err, out};
use faultline_base::sanitize;
use faultline_os::ledger::{CleanupReport, cleanup as undo};

use super::trust;
use super::{Exit, usage};

/// Arguments of a cleanup.
#[derive(Debug, Args)]
#[command(after_help = EXIT_CODES)]
pub(super) struct CleanupArguments {
    /// The directory of runs
    #[arg(long, value_name = "DIR", default_value = "runs")]
    out: PathBuf,
    /// Run the system files' commands that heal the faults of killed runs, without asking for
    /// confirmation
    #[arg(long)]
    trust: bool,
}

const EXIT_CODES: &str = "Exit codes: 0 nothing is left to undo, 2 there is no such directory, 4 \
    something could not be undone";

pub(super) fn cleanup(arguments: &CleanupArguments) -> Exit {
    let report = undo(&arguments.out).map_err(usage)?;
    let is_repaired = trust::execute(&report.repairs, arguments.trust);
    let failed = !report.failed.is_empty() || !is_repaired;
    if report.undone.is_empty() && report.repairs.is_empty() && !failed {
        out!("faultline: nothing is left to undo in {}", arguments.out.display());
    }
    print(&report);
    for run in &report.running {
        out!("faultline: {}: still running; skipped", sanitize::line(&run.display()));
    }
    Ok(if failed { ExitCode::RunFailed } else { ExitCode::Valid })
}

/// Cleans up before a run. Prints only what was done, and never keeps the run from starting.
pub(super) fn clean_before_run(out: &Path) {
    if !out.is_dir() {
        return;
    }
    match undo(out) {
        Ok(report) => {
            print(&report);
            if !report.repairs.is_empty() {
                let out = out.display();
                err!(
                    "faultline: a killed run may have left faults active on a cluster: see \
                     `faultline cleanup --out {out}`"
                );
            }
        }
        Err(error) => err!("faultline: {error:#}"),
    }
}

fn print(report: &CleanupReport) {
    for undone in &report.undone {
        out!("faultline: left behind by {}", sanitize::line(undone));
    }
    for failed in &report.failed {
        err!("faultline: {}", sanitize::line(failed));
    }
}
