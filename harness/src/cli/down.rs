//! `faultline down`: ends the cluster of `faultline up`, and reports its run.

use std::fs::File;
use std::path::{Path, PathBuf};

use anyhow::Context;
use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::err;
use faultline_base::lock::Lock;
use faultline_base::run_directory::RunInfo;
use faultline_results::report::{Outcome, RunRecord};
use faultline_results::stored::read_verdict;

use super::detached::{await_exit, show_messages};
use super::live::{default_run, end_cluster};
use super::output::ReportOutput;
use super::{Exit, run_failed};

/// Arguments of the end of a cluster.
#[derive(Debug, Args)]
#[command(after_help = super::EXIT_CODES)]
pub(super) struct DownArguments {
    /// The directory of the run, which `faultline up` has printed [default: runs/latest, unless
    /// several clusters are up]
    #[arg(long, value_name = "RUN_DIR")]
    run: Option<PathBuf>,
    #[command(flatten)]
    output: ReportOutput,
}

pub(super) fn down(DownArguments { run, output, .. }: &DownArguments) -> Exit {
    let run = run.clone().map_or_else(default_run, Ok)?;
    // Another cluster may become the latest meanwhile.
    let run = run.read_link().map_or_else(|_| run.clone(), |name| run.with_file_name(name));
    end_cluster(&run)?;
    // A cluster that has ended by itself may still be checked.
    drop(File::open(&run).map(Lock::wait));
    await_exit(&run);
    show_messages(&run);
    let record = stored(&run).map_err(run_failed)?;
    output.show(&record);
    if let Outcome::Checked { run_verdict, .. } = &record.outcome
        && record.exit_code() == ExitCode::Undecided
        && run_verdict.faults.iter().any(|fault| !fault.effective)
    {
        err!("faultline: if a fault need not have an effect, request it with --allow-no-effect");
    }
    Ok(record.exit_code())
}

fn stored(run: &Path) -> anyhow::Result<RunRecord> {
    let info = RunInfo::read(run)?;
    let run_verdict = read_verdict(run)?;
    let run_verdict =
        run_verdict.context("the run failed or was killed, and nothing was checked")?;
    let ended = run.join("verdict.json").metadata()?.modified()?;
    Ok(RunRecord {
        workload: info.workload.clone(),
        file: run.join("workload.yaml"),
        seed: info.seed,
        command: info.command.clone(),
        started: info.started.clone(),
        took: ended.duration_since(humantime::parse_rfc3339(&info.started)?).unwrap_or_default(),
        outcome: Outcome::Checked { directory: run.into(), info: info.into(), run_verdict },
        earlier: Vec::new(),
        reproduction: None,
        shortage: None,
    })
}
