//! Performs one run in phases: prepare, start, settle, drive, heal, final reads, stop, judge.

mod description;
mod digests;
mod logs;
mod phases;
mod prepared;
mod progress;
mod readiness;
mod secrets;
mod simulate;
mod test_bed;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use anyhow::{Context, bail};
use checker::judge::{JudgeOptions, Limits, RunVerdict};
use checker::nemesis::{FaultLine, Note};
use checker::online::Judge;
use checker::verdict::Verdict;
use faultline_base::console::err;
use faultline_base::recorder::{Line, Recorder};
use faultline_base::run_directory::{RunDirectory, RunInfo, write_json};
use faultline_base::sabotage::Sabotage;
use faultline_base::sanitize;
use faultline_os::host_noise::HostNoise;
use faultline_os::ledger;
use faultline_os::processes::Programs;
use faultline_spec::objects::{self, ObjectFile};
use faultline_spec::plan::{Schedule, drawn};
use faultline_spec::workload::Workload;
use faultline_systems::load::for_seed;
use faultline_systems::system_file::file::SystemFile;
use faultline_systems::system_file::sealed;
use serde_json::json;
use tokio_util::sync::CancellationToken;

use self::description::{describe, judge_plan};
use self::prepared::Preparation;
pub use self::simulate::{Simulated, simulate};
use self::test_bed::TestBed;
use crate::cluster::ELECTION_TIMEOUT_MS;
use crate::suite;
use crate::watch::Watch;

/// How long the cluster may take to elect its first leader.
const SETTLE_LIMIT: Duration = Duration::from_secs(15);
/// How long clients continue after the heal, waiting for the cluster to serve again. The workload
/// can override this.
const RECOVERY_LIMIT: Duration = Duration::from_secs(10);
/// How long preparing the objects may take. No fault has happened yet at that point.
const PREPARE_LIMIT: Duration = Duration::from_secs(10);
const FINAL_READS_LIMIT: Duration = Duration::from_secs(10);
/// How much of the history of a simulation is written at once. Nobody follows it.
const SIMULATED_BUFFER: usize = 1 << 16;
/// Extra time for starting, healing and stopping processes on a slow machine.
const SLACK: Duration = Duration::from_secs(30);

/// The options of a run, from the command line.
#[derive(Clone, Debug)]
pub struct Options {
    /// The parent of the run directories.
    pub out: PathBuf,
    /// The binaries under test.
    pub programs: Programs,
    /// The planted bug, if any.
    pub plant: Option<String>,
    /// The deliberate defect of the harness itself, if any.
    pub sabotage: Option<Sabotage>,
    /// The folder in which relative paths of the workload begin.
    pub folder: PathBuf,
    /// The command that repeats the run.
    pub command: String,
    /// The commit that the binary was built from, if that is known.
    pub commit: Option<&'static str>,
    /// Whether the first violation ends the run.
    pub fail_fast: bool,
    pub limits: Limits,
    /// Whether to pack the recording if the run passes, and to remove the data of the nodes.
    pub packs: bool,
    /// Whether runs that pass get a report page, too.
    pub reports_passes: bool,
    /// Whether to show progress on standard error.
    pub progress: bool,
    /// Whether the cluster is simulated. The run must then have a runtime whose clock is paused.
    pub simulated: bool,
    /// Overrides the schedule derived from workload and seed.
    pub schedule: Option<Schedule>,
    /// The folder in which runs share prepared clusters. Without it, each forms its own.
    pub prepared: Option<PathBuf>,
    /// Whether each rule of the workload must take effect. Old schedules do not name the rules of
    /// their faults.
    pub rules_must_strike: bool,
}

impl Options {
    /// Whether a run with this judgement gets a report page.
    pub fn reports(&self, judgement: &RunVerdict) -> bool {
        self.reports_passes || judgement.verdict != Verdict::Valid
    }
}

/// A run that ended in a judgement.
pub struct Finished {
    pub directory: RunDirectory,
    pub info: RunInfo,
    pub judgement: RunVerdict,
}

/// Runs a workload and judges the recording. Returns an error if the run itself failed (exit 4).
pub async fn run(
    workload: &Workload,
    seed: u64,
    options: &Options,
    interrupt: &CancellationToken,
) -> anyhow::Result<Finished> {
    let (directory, mut info) = record_run(workload, seed, options, interrupt).await?;
    let path = directory.path().to_path_buf();
    let question =
        JudgeOptions { limits: options.limits, measure_power: true, ..JudgeOptions::default() };
    let judged = tokio::task::spawn_blocking(move || {
        let judgement = judge_run(&path, &mut info, &question)?;
        anyhow::Ok((info, judgement))
    });
    let (info, judgement) = judged.await.context("the checker panicked")??;
    Ok(Finished { directory, info, judgement })
}

/// Runs a workload and records it, without a judgement.
pub(crate) async fn record_run(
    workload: &Workload,
    seed: u64,
    options: &Options,
    interrupt: &CancellationToken,
) -> anyhow::Result<(RunDirectory, RunInfo)> {
    let workload = &for_seed(workload, seed).map_err(|wrong| anyhow::anyhow!("{wrong}"))?;
    secrets::hide(workload)?;
    let directory = RunDirectory::create(&options.out, &workload.name, seed)?;
    let info = describe(workload, seed, options)?;
    keep_inputs(workload, &info, &directory)?;
    Preparation { workload, options, info: &info, directory: &directory, interrupt }
        .provide()
        .await?;
    let deadline = deadline(workload);
    let recorded =
        tokio::time::timeout(deadline, record(workload, seed, options, &directory, interrupt));
    let recorded = recorded.await.unwrap_or_else(|_| {
        Err(anyhow::anyhow!("the run exceeded its deadline of {} s", deadline.as_secs()))
    });
    if workload.system.is_existing_cluster() {
        repair(directory.path()).await;
    }
    // The keys are valid for this run only, and must not end up in build artefacts.
    let _ = std::fs::remove_dir_all(directory.certs());
    secrets::scrub(workload, &directory);
    recorded
        .map_err(secrets::masked)
        .with_context(|| format!("run {}", directory.path().display()))?;
    Ok((directory, info))
}

/// Writes into the directory of a run what is needed to repeat it.
fn keep_inputs(
    workload: &Workload,
    info: &RunInfo,
    directory: &RunDirectory,
) -> anyhow::Result<()> {
    directory.write_json("run.json", info)?;
    let copy = directory.file("workload.yaml");
    std::fs::write(&copy, &workload.text)
        .with_context(|| format!("cannot write {}", copy.display()))?;
    if let Some(object) = &workload.workload.custom {
        let copy = directory.file(objects::COPY);
        std::fs::write(&copy, &object.text)
            .with_context(|| format!("cannot write {}", copy.display()))?;
    }
    if let Some(system) = SystemFile::of(&workload.system) {
        sealed::store(system.secrets(&workload.system).iter(), directory.path());
        let copy = directory.file("system.yaml");
        std::fs::write(&copy, &system.text)
            .and_then(|()| system.keep_companions(workload, directory.path()))
            .with_context(|| format!("cannot write {}", copy.display()))?;
    }
    Ok(())
}

/// Ends the faults that are still in force on nodes that nobody stops: a command failed, or the run
/// ended in the middle of one.
async fn repair(run: &Path) {
    for repair in ledger::open_repairs(run).unwrap_or_default() {
        let done = tokio::task::spawn_blocking(move || repair.carry_out()).await;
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

/// Judges the recording in a run directory. Writes the verdict into it, and what the run reached.
pub fn judge_run(
    directory: &Path,
    info: &mut RunInfo,
    question: &JudgeOptions,
) -> anyhow::Result<RunVerdict> {
    let analysis =
        with_status("checking…", || objects::analyze(directory, &question.clone().into()))?;
    let judgement = RunVerdict::of(&analysis);
    info.coverage = analysis.judged.coverage;
    let is_judged = |name: &String| judgement.checks.iter().any(|check| check.name == *name);
    info.blind_checks.retain(|name| !is_judged(name));
    write_json(&directory.join("run.json"), info)?;
    write_json(&directory.join("verdict.json"), &judgement)?;
    Ok(judgement)
}

/// How long something may take before its user is told.
const TOLD_AFTER: Duration = Duration::from_secs(2);

/// Does something, and says so if it takes long.
fn with_status<T>(what: &str, work: impl FnOnce() -> T) -> T {
    let (done, ended) = mpsc::channel::<()>();
    std::thread::scope(|scope| {
        scope.spawn(move || {
            if ended.recv_timeout(TOLD_AFTER) == Err(RecvTimeoutError::Timeout) {
                err!("faultline: {what}");
            }
        });
        let result = work();
        drop(done);
        result
    })
}

/// Returns when a run counts as hung. Waits that a slow host extends count twice.
fn deadline(workload: &Workload) -> Duration {
    let recovery = recovery_limit(workload);
    let retrying = workload.clients.retry_for.unwrap_or_default();
    settle_limit(workload)
        + PREPARE_LIMIT
        + SystemFile::of(&workload.system).map_or(Duration::ZERO, |file| {
            let faults = workload.faults.len() as u32 + 1;
            let digests =
                if file.tells_digests() { catch_up_limit(workload) } else { Duration::ZERO };
            // At the end, nodes get the time of a start to respond, and as much to be ready.
            let start = file.start_limit(workload.system.nodes);
            // An operator may be at work when the faults end, and again after the heal.
            let nodes = workload.system.node_names().len() as u32;
            let operator = file.recover_limit(nodes).map(|it| 2 * (it + nodes * start) + recovery);
            2 * (start + recovery)
                + operator.unwrap_or_default()
                + file.setup_limit()
                + faults * file.hooks_limit()
                + 3 * digests
        })
        + workload.duration
        // A rare kind of operation may first be requested near the end of the wait.
        + 4 * recovery
        + retrying
        + final_reads_limit(workload)
        + if workload.workload.has_queues() { 2 * workload.drains_within() } else { Duration::ZERO }
        + suite::time_limit(workload)
        + SLACK
}

/// Returns how long the cluster may take to settle. Several elections must fit in, whatever their
/// timeout.
fn settle_limit(workload: &Workload) -> Duration {
    SETTLE_LIMIT + 5 * workload.system.election_timeout.unwrap_or_default()
}

/// Returns the minimum election timeout of the nodes.
fn election_timeout(workload: &Workload) -> Duration {
    workload.system.election_timeout.unwrap_or(Duration::from_millis(ELECTION_TIMEOUT_MS))
}

/// Returns the delay of a wake-up or a sync above which the host is slow.
fn slow_host_limit(workload: &Workload) -> Duration {
    election_timeout(workload) / 2
}

fn recovery_limit(workload: &Workload) -> Duration {
    workload.expect.recovers_within.unwrap_or(RECOVERY_LIMIT)
}

/// Returns how long nodes may take after the heal until all know every change.
fn catch_up_limit(workload: &Workload) -> Duration {
    recovery_limit(workload).max(FINAL_READS_LIMIT)
}

/// Returns how long the final reads may take. Where changes spread in the background, a system has
/// recovered when every node knows them.
fn final_reads_limit(workload: &Workload) -> Duration {
    match workload.workload.is_eventual() {
        true => catch_up_limit(workload),
        false => FINAL_READS_LIMIT,
    }
}

/// Starts the system, runs all phases, and completes the recording.
async fn record(
    workload: &Workload,
    seed: u64,
    options: &Options,
    directory: &RunDirectory,
    interrupt: &CancellationToken,
) -> anyhow::Result<()> {
    let buffer = if options.simulated { SIMULATED_BUFFER } else { 0 };
    let mut recorder = Recorder::buffered(&directory.file("history.jsonl"), buffer)?;
    if let Some(sabotage) = options.sabotage {
        recorder.sabotage(sabotage);
    }
    let recorder = Arc::new(recorder);
    let noise = || HostNoise::start(&recorder, directory.path(), slow_host_limit(workload));
    let noise = (!options.simulated).then(noise).transpose().context("cannot measure the host")?;
    // A replay needs this too, because it records which faults a swarm run left out.
    let planned = schedule(workload, seed, &recorder);
    let schedule = options.schedule.clone().unwrap_or(planned);
    // A violation stops a run like an interruption: the faults are healed, and the recording so far
    // is judged.
    let stop = interrupt.child_token();
    recorder.stops(stop.clone());
    let watch = watch(workload, options, directory, &recorder, &stop)?;
    let bed = TestBed::start(workload, seed, options, directory, &recorder, &schedule, &stop).await;
    let mut bed = bed.map_err(|error| with_unsupported(error, &recorder))?;
    let progress = options.progress.then(|| bed.show_progress(workload));
    let sampler = bed.system.sample_status(&recorder);
    let suite_watch = options.fail_fast.then(|| bed.stop_at_failure(&stop)).flatten();
    let ran = run_phases(&mut bed, workload, seed, schedule, &stop).await;
    if let Some(sampler) = sampler {
        sampler.finish().await;
    }
    let interrupted = ran.map(|()| stop.is_cancelled());
    let shutdown = recorder.now();
    bed.shut_down().await;
    if let Some(noise) = noise {
        noise.finish();
    }
    let mut end = json!({ "phase": "end", "interrupted": interrupted? });
    if !options.simulated {
        end["shutdown_ns"] = json!(shutdown.as_nanos() as u64);
    }
    if let Some((watch, feed)) = watch.zip(recorder.take_feed())
        && (watch.finish(feed) || suite_watch.is_some_and(|task| task.is_finished()))
    {
        end["stopped_by"] = "violation".into();
    }
    recorder.record(Line::nemesis("phase", end));
    drop(progress);
    match recorder.finish() {
        Some(error) => bail!("cannot write the history: {error}"),
        None => Ok(()),
    }
}

/// Names what the harness refused nodes, which may be why they did not start.
fn with_unsupported(error: anyhow::Error, recorder: &Recorder) -> anyhow::Error {
    match Vec::from_iter(recorder.unsupported()).join("; ") {
        what if what.is_empty() => error,
        what => error.context(format!("Faultline does not support {what}")),
    }
}

/// Runs the phases from the first leader to the final reads.
async fn run_phases(
    bed: &mut TestBed,
    workload: &Workload,
    seed: u64,
    schedule: Schedule,
    stop: &CancellationToken,
) -> anyhow::Result<()> {
    if stop.is_cancelled() || !bed.settle(workload, stop).await || !bed.prepare(workload).await {
        return Ok(());
    }
    if workload.system.sync_after_start {
        bed.injector.cluster().sync_disks()?;
    }
    // After the sync, which would hide bugs in the creation of files.
    if let Some(suite) = &bed.suite
        && !suite.run_first().await
    {
        return Ok(());
    }
    let first_digest = bed.first_digest(workload).await;
    let driving = bed.drive(workload, seed, schedule, stop).await;
    bed.injector.heal_all().await;
    let _watch = bed.stop_without_majority(workload, stop);
    bed.heal(workload, driving, stop).await?;
    if !stop.is_cancelled() && !bed.has_stalled(workload) {
        bed.read_finally(workload, first_digest.as_ref(), stop).await;
    }
    Ok(())
}

/// Derives the fault schedule from workload and seed, and records which faults a swarm run leaves
/// out.
fn schedule(workload: &Workload, seed: u64, recorder: &Recorder) -> Schedule {
    let (schedule, left_out) = drawn(workload, seed);
    if workload.swarm {
        let mut value = FaultLine::default().left_out(&left_out);
        if !workload.adapted.is_empty() {
            value = value.adapted(&workload.adapted);
        }
        recorder.record(Line::note(Note::Swarm, value));
    }
    schedule
}

/// Starts the online judge if the first violation is to end the run.
fn watch(
    workload: &Workload,
    options: &Options,
    directory: &RunDirectory,
    recorder: &Recorder,
    stop: &CancellationToken,
) -> anyhow::Result<Option<Watch>> {
    if !options.fail_fast {
        return Ok(None);
    }
    let object = workload.workload.custom.as_ref().map(ObjectFile::for_checker);
    let question = JudgeOptions { limits: options.limits, object, ..JudgeOptions::default() };
    let judge = Judge::of_run(&judge_plan(workload, options), &directory.traces(), &question);
    let (watch, feed) = Watch::start(judge.map_err(anyhow::Error::msg)?, stop.clone());
    recorder.feed(feed);
    Ok(Some(watch))
}

#[cfg(test)]
mod tests {
    use faultline_systems::load::check_text;

    use super::*;

    #[test]
    fn nodes_have_the_time_that_the_workload_gives_them_to_learn_of_changes() {
        let limit = |kind: &str, expect: &str| {
            let text = format!(
                "system: {{ kind: raft, nodes: 3 }}\n\
                 clients: {{ count: 3, rate: 10/s, follower_reads: true }}\n\
                 workload: {{ kind: {kind}, keys: 1 }}\nduration: 5s\nexpect: {{ {expect} }}\n"
            );
            final_reads_limit(&check_text(Path::new("w.yaml"), &text).unwrap()).as_secs()
        };
        assert_eq!(limit("pn-counter", "recovers_within: 1m"), 60);
        assert_eq!(limit("pn-counter", "recovers_within: 1s"), 10);
        assert_eq!(limit("counter", "recovers_within: 1m"), 10);
    }
}
