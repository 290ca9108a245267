//! The last phase of a run: checks its directory, and stores the verdict there.

use std::io::IsTerminal;
use std::path::Path;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use anyhow::Context;
use checker::analysis::{Judgement, Settings};
use faultline_base::console::err;
use faultline_base::run_directory::{RunDirectory, RunInfo, write_json};
use faultline_spec::objects;

use super::{Finished, Options};

/// Checks a recorded run on a thread of its own, because that may keep a CPU busy for long.
pub(super) async fn finish(
    directory: RunDirectory,
    mut info: RunInfo,
    options: &Options,
) -> anyhow::Result<Finished> {
    let path = directory.path().to_path_buf();
    let mut check_options = Settings::default();
    check_options.limits = options.limits;
    check_options.measure_power = options.tests_mutants;
    let task = tokio::task::spawn_blocking(move || {
        let run_verdict = check_run(&path, &mut info, &check_options)?;
        anyhow::Ok((info, run_verdict))
    });
    let (info, run_verdict) = task.await.context("the checker panicked")??;
    Ok(Finished { directory, info, run_verdict })
}

/// Checks the history in a run directory. Writes the verdict into it, and what the run reached.
pub fn check_run(
    directory: &Path,
    info: &mut RunInfo,
    options: &Settings,
) -> anyhow::Result<Judgement> {
    let analysis = with_status("checking…", || objects::analyze(directory, &options.clone()))?;
    let run_verdict = analysis.judgement;

    info.coverage = analysis.coverage;
    let is_checked = |name: &String| run_verdict.check(name).is_some();
    info.blind_checks.retain(|name| !is_checked(name));

    write_json(&directory.join("run.json"), info)?;
    write_json(&directory.join("verdict.json"), &run_verdict)?;
    Ok(run_verdict)
}

/// How long something may take before its user is told.
const STATUS_AFTER: Duration = Duration::from_secs(2);

/// Does something, and says so on a terminal if it takes long.
fn with_status<T>(what: &str, work: impl FnOnce() -> T) -> T {
    let (done, ended) = mpsc::channel::<()>();
    std::thread::scope(|scope| {
        scope.spawn(move || {
            let is_slow = ended.recv_timeout(STATUS_AFTER) == Err(RecvTimeoutError::Timeout);
            if is_slow && std::io::stderr().is_terminal() {
                err!("faultline: {what}");
            }
        });
        let result = work();
        drop(done);
        result
    })
}
