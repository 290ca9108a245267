//! Runs a workload on a clock that jumps from one event to the next, in the caller's thread.

use std::time::Duration;

use anyhow::Context;
use checker::analysis::Settings;
use faultline_spec::workload::Workload;
use rustix::time::{ClockId, clock_gettime};
use tokio_util::sync::CancellationToken;

use super::{Finished, Options, Stops, check_run, record_run};
use crate::cluster::OptionalDisks;

/// A simulated run, and what it took.
pub struct Simulated {
    pub finished: Finished,
    /// The time that passed in the simulation.
    pub virtual_time: Duration,
    /// The CPU time that recording the run took.
    pub recording: Duration,
}

/// Simulates a workload and checks the history. Writes no report.
pub fn simulate(workload: &Workload, seed: u64, options: &Options) -> anyhow::Result<Simulated> {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_time().start_paused(true).build();
    let runtime = runtime.context("cannot start the clock of the simulation")?;
    let start = thread_time();
    let (recorded, virtual_time) = runtime.block_on(async {
        let start = tokio::time::Instant::now();
        let disks = OptionalDisks::Mount(CancellationToken::new());
        let never = Stops::default();
        let recorded = record_run(&disks, workload, seed, options, &never, &mut None).await;
        (recorded, start.elapsed())
    });
    drop(runtime); // Tasks that are left hold files open.
    let (directory, mut info) = recorded?;
    let recording = thread_time() - start;
    // Thousands of runs without a report are not the place to measure each.
    let mut check_options = Settings::default();
    check_options.limits = options.limits;
    check_options.measure_power = options.tests_mutants;
    let run_verdict = check_run(directory.path(), &mut info, &check_options)?;
    Ok(Simulated { finished: Finished { directory, info, run_verdict }, virtual_time, recording })
}

/// Returns the CPU time that this thread has used. Others do not prolong it.
fn thread_time() -> Duration {
    let now = clock_gettime(ClockId::ThreadCPUTime);
    Duration::new(now.tv_sec as u64, now.tv_nsec as u32)
}
