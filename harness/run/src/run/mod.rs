//! One run, phase by phase.
//!
//! 1. *Start* opens the history and the links, and starts the nodes.
//! 2. *Settle* waits for a leader, and creates what the clients need.
//! 3. *Drive* lets the clients work while faults are injected.
//! 4. *Heal* ends the faults, and waits until the cluster serves again.
//! 5. *Final reads* read everything once more. *Final requests* then ask for all that has worked.
//! 6. *Stop* ends the nodes, and completes the history.
//! 7. *Check* derives the verdict from the run directory.
//!
//! This file has their order: `run_on` records and checks, `Run::record` starts and stops, and
//! `Run::exercise` has the phases in between. `run_on` reaches `Run::record` through `record_run`
//! in `directory.rs`, which creates the run directory. `test_bed`, `phases` and `check` have the
//! details.

mod agreement;
mod baseline;
mod binaries;
mod catch_up;
mod chain;
mod check;
mod description;
mod digest_samples;
mod directory;
mod doctor;
mod failover;
mod history;
mod hold;
mod inputs;
mod limits;
mod logs;
mod memory;
mod monitors;
mod options;
#[cfg(test)]
mod oracle;
mod phases;
mod prepared;
mod progress;
mod readiness;
mod requests;
mod secrets;
mod shortage;
mod simulate;
mod test_bed;

use anyhow::Context;
use checker::analysis::Judgement;
use checker::verdict::Verdict;
use faultline_base::console::err;
use faultline_base::recorder::Recorder;
use faultline_base::run_directory::{RunDirectory, RunInfo};
use faultline_spec::plan::Schedule;
use faultline_spec::workload::Workload;
use serde_json::Value;
use tokio_util::sync::CancellationToken;

pub use self::check::check_run;
pub use self::directory::create_gate;
use self::directory::{clean_up, record_run};
pub use self::doctor::{Checkup, Diagnosis};
use self::history::{OpenHistory, record_omissions};
pub use self::hold::Held;
use self::monitors::Monitors;
pub use self::options::Options;
use self::shortage::Stops;
pub use self::simulate::{Simulated, simulate};
use self::test_bed::TestBed;
use crate::cluster::OptionalDisks;

/// A run that ended in a verdict.
pub struct Finished {
    pub directory: RunDirectory,
    pub info: RunInfo,
    pub run_verdict: Judgement,
}

/// Runs a workload and checks its history. Returns an error if the run itself failed (exit 4).
/// `held` gets the cluster if that is still alive.
///
/// No rename or link can cross the mount of a FUSE disk. If a node tries that, and the run ends
/// without a verdict, it starts again without the disks that no power loss needs.
pub async fn run(
    workload: &Workload,
    seed: u64,
    options: &Options,
    interrupt: &CancellationToken,
    held: &mut Option<Held>,
) -> anyhow::Result<Finished> {
    let blocked_by_mount = CancellationToken::new();
    let disks = OptionalDisks::Mount(blocked_by_mount.clone());
    let first = run_on(&disks, workload, seed, options, interrupt, held).await;

    // A second run must not hide a violation, and a pass on the FUSE disk has tested more.
    let has_verdict = first.as_ref().is_ok_and(|run| run.run_verdict.verdict != Verdict::Unknown);
    // A test may be the user's shell, which must not be started again.
    let may_start_again = !workload.is_test() && !interrupt.is_cancelled() && held.is_none();
    if has_verdict || !blocked_by_mount.is_cancelled() || !may_start_again {
        return first;
    }

    drop(first);
    err!(
        "faultline: a node could not move or link files across the boundary of its data directory, \
         so the run starts again without the FUSE disk"
    );
    run_on(&OptionalDisks::Omit, workload, seed, options, interrupt, held).await
}

/// Records one run on these disks, and checks it.
async fn run_on(
    disks: &OptionalDisks,
    workload: &Workload,
    seed: u64,
    options: &Options,
    interrupt: &CancellationToken,
    held: &mut Option<Held>,
) -> anyhow::Result<Finished> {
    let out = &options.out;
    std::fs::create_dir_all(out)
        .with_context(|| format!("cannot write to the output directory {}", out.display()))?;

    // Record. If the host runs out of a resource, the history says nothing about the system.
    let stops = Stops { interrupt: interrupt.child_token(), abort: CancellationToken::new() };
    let resources = shortage::watch(workload, out, stops.clone())?;
    let recorded = record_run(disks, workload, seed, options, &stops, held).await;
    resources.check()?;
    let (directory, info) = recorded.map_err(|error| shortage::explain(error, &resources))?;

    // Check. The checker reads only the directory, so anyone can check the run again later.
    let finished = check::finish(directory, info, options).await?;
    shortage::confirm(finished, &resources)
}

/// The inputs of a run, and the directory that it writes to.
struct Run<'a> {
    workload: &'a Workload,
    seed: u64,
    options: &'a Options,
    directory: &'a RunDirectory,
    disks: &'a OptionalDisks,
    /// Whether the doctor runs the steps of `setup`.
    defers_setup: bool,
}

impl Run<'_> {
    /// Records the history, from the start of the nodes to their stop. Returns the cluster if it is
    /// held.
    async fn record(&self, interrupt: &CancellationToken) -> anyhow::Result<Option<Box<TestBed>>> {
        // Start.
        let (mut history, schedule) = OpenHistory::create(self, interrupt)?;
        let mut bed = TestBed::start(self, &schedule, &history.recorder, &history.stop)
            .await
            .map_err(|error| with_unsupported(error, &history.recorder))?;
        bed.has_violation = history.has_violation.clone();
        let mut monitors = Monitors::start(self, &bed, &history.stop);

        // An error waits until the nodes have stopped.
        let mut outcome = self.exercise(&mut bed, schedule, &history.stop).await;
        // They write, which would hide from the user of a held cluster what made its run fail.
        if outcome.is_ok()
            && !self.should_hold(&mut bed, &history.last_line(self.options), interrupt)
        {
            bed.send_final_requests(self.workload, &history.stop).await;
        }
        bed.violation_watch = None;
        bed.explain_missing_address();
        if outcome.is_ok() {
            outcome = bed.system.check_port_conflicts().map_err(anyhow::Error::msg);
        }

        // Stop, unless the user wants to inspect the cluster.
        monitors.finish_sampling().await;
        let last_line = history.last_line(self.options);
        let is_held = outcome.is_ok() && self.should_hold(&mut bed, &last_line, interrupt);
        if !is_held {
            bed.shut_down().await;
        }
        history.stop_measuring_host();

        // The history of a run that broke off gets no last line, so it can never pass.
        outcome?;
        history.close(last_line, &mut monitors)?;
        if is_held { Ok(Some(Box::new(bed))) } else { Ok(None) }
    }

    /// Takes a started cluster through the phases from the first leader to the final reads.
    async fn exercise(
        &self,
        bed: &mut TestBed,
        schedule: Schedule,
        stop: &CancellationToken,
    ) -> anyhow::Result<()> {
        let Self { workload, seed, options, .. } = *self;

        // Settle. A cluster that never gets ready is no error of the harness: the checks report it.
        let has_settled = !stop.is_cancelled() && bed.settle(workload, stop).await;
        bed.prepare_leader_address();
        if !has_settled || !bed.set_up(workload).await? {
            return Ok(());
        }
        let first_digest = bed.first_digest(workload).await;
        if workload.system.observe_requests {
            bed.requests.begin_census();
        }

        // Drive. The clients go on afterwards, because their requests show the recovery.
        let driving = bed.drive(workload, seed, schedule.clone(), options, stop).await;

        // Heal, even if the run was stopped: the end of a fault records what it did.
        bed.injector.heal_all().await;
        let injected = Vec::from_iter(schedule.faults().filter(|it| bed.injector.has_injected(it)));
        record_omissions(self, &injected, &bed.recorder);
        let _majority_watch = bed.stop_without_majority(workload, stop);
        if options.ends_after_violation {
            bed.stop_after_violation(stop);
        }
        let healed_at = bed.recorder.now();
        bed.heal(workload, driving, options, stop).await?;
        bed.requests.finish_census();

        // Final reads. They expose lost writes that no client happened to read.
        if !stop.is_cancelled() && !bed.has_stalled(workload) {
            let since_heal = bed.recorder.now().saturating_sub(healed_at);
            bed.read_finally(workload, first_digest.as_ref(), since_heal, stop).await;
        }
        bed.clients.close_consumers();
        Ok(())
    }

    /// Decides whether `--hold` keeps the cluster alive, by checking the history so far.
    fn should_hold(
        &self,
        bed: &mut TestBed,
        last_line: &Value,
        interrupt: &CancellationToken,
    ) -> bool {
        if !self.options.hold || interrupt.is_cancelled() {
            return false;
        }
        // A crash that is not yet in the history may be the only failure.
        bed.injector.note_deaths();
        hold::has_failed(self.directory, last_line, self.options)
    }
}

/// Names what the harness refused nodes, which may be why they did not start.
fn with_unsupported(error: anyhow::Error, recorder: &Recorder) -> anyhow::Error {
    let what = Vec::from_iter(recorder.unsupported()).join("; ");
    if what.is_empty() {
        return error;
    }
    error.context(format!("Faultline does not support {what}"))
}
