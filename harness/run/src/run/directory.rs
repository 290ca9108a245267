//! Creates the directory of a run, records the run into it within a deadline, and cleans up.

use std::path::Path;

use anyhow::{Context, anyhow};
use faultline_base::console::err;
use faultline_base::run_directory::{RunDirectory, RunInfo};
use faultline_base::sanitize;
use faultline_os::ledger;
use faultline_spec::workload::Workload;
use faultline_systems::load::for_seed;
use faultline_systems::system_file::file::SystemFile;

use super::description::describe;
use super::inputs::keep_inputs;
use super::limits::deadline;
use super::prepared::Preparation;
use super::shortage::Stops;
use super::{Held, Options, Run, hold, secrets};
use crate::cluster::OptionalDisks;

/// Creates the directory of a gate, and stores its inputs there as a run does.
pub fn create_gate(
    workload: &Workload,
    seed: u64,
    options: &Options,
) -> anyhow::Result<RunDirectory> {
    secrets::hide(workload)?;
    let info = describe(workload, seed, options)?;
    std::fs::create_dir_all(&options.out).with_context(|| {
        format!("cannot write to the output directory {}", options.out.display())
    })?;
    let directory = RunDirectory::for_gate(&options.out, &workload.name, seed)?;
    keep_inputs(workload, &info, &directory)?;
    if let Some(file) = SystemFile::of(&workload.system) {
        file.admit_users(directory.path())?;
    }
    Ok(directory)
}

/// Runs a workload and records it, without checking it.
pub(super) async fn record_run(
    disks: &OptionalDisks,
    workload: &Workload,
    seed: u64,
    options: &Options,
    stops: &Stops,
    held: &mut Option<Held>,
) -> anyhow::Result<(RunDirectory, RunInfo)> {
    let interrupt = &stops.interrupt;
    let workload = &for_seed(workload, seed).map_err(|wrong| anyhow!("{wrong}"))?;
    secrets::hide(workload)?;

    // The inputs are stored first, so that even a run that breaks off can be repeated.
    let directory = if options.is_in_gate {
        RunDirectory::within_gate(&options.out, &workload.name)?
    } else {
        RunDirectory::create(&options.out, &workload.name, seed)?
    };
    let info = describe(workload, seed, options)?;
    keep_inputs(workload, &info, &directory)?;
    let preparation =
        Preparation { workload, options, info: &info, directory: &directory, interrupt };
    // The preparation is interrupted but never aborted, because it has to remove its own directory.
    Box::pin(preparation.provide()).await?;

    let mut deadline = deadline(workload);
    if options.hold {
        // Only a run that fails is held, so it is checked once before its nodes stop.
        deadline += hold::CHECK_LIMIT;
    }
    let run = Run { workload, seed, options, directory: &directory, disks, defers_setup: false };
    let phases = stops.unless_aborted(Box::pin(run.record(interrupt)));
    let recorded = match tokio::time::timeout(deadline, phases).await {
        Ok(recorded) => recorded,
        Err(_) => Err(anyhow!("the run exceeded its deadline of {} s", deadline.as_secs())),
    };

    // A held cluster still needs its keys. `Held` cleans up when it is released.
    if let Ok(Some(bed)) = recorded {
        *held = Some(Held { bed, workload: workload.clone(), directory: directory.clone() });
        return Ok((directory, info));
    }

    if stops.abort.is_cancelled() {
        // Ignore errors: remaining processes end with the harness, which starts no further run.
        let _ = ledger::end_processes(directory.path());
    }
    clean_up(workload, &directory).await;
    recorded
        .map_err(secrets::masked)
        .with_context(|| format!("run {}", directory.path().display()))?;
    Ok((directory, info))
}

/// Removes what must not outlive the cluster.
pub(super) async fn clean_up(workload: &Workload, directory: &RunDirectory) {
    if workload.system.is_existing_cluster() {
        repair(directory.path()).await;
    }
    // The keys are valid for this run only, and must not end up in build artefacts.
    let _ = std::fs::remove_dir_all(directory.certs());
    secrets::scrub(workload, directory);
}

/// Ends the faults that are still active in an existing cluster, because a fault command failed or
/// the run ended during a fault.
async fn repair(run: &Path) {
    for repair in ledger::open_repairs(run).unwrap_or_default() {
        let done = tokio::task::spawn_blocking(move || repair.execute()).await;
        match done {
            Ok(Ok(done)) => {
                err!("faultline: {}", sanitize::line(&sanitize::secrets::masked(&done)))
            }
            Ok(Err(why)) => {
                let why = sanitize::line(&sanitize::secrets::masked(&why));
                err!("faultline: STILL BROKEN: {why}; `faultline cleanup` tries again");
            }
            Err(error) => err!("faultline: {error}"),
        }
    }
}
