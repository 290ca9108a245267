//! Performs one run in phases: prepare, start, settle, drive, heal, final reads, stop, judge.

mod catch_up;
mod chain;
mod description;
mod digest_samples;
mod digests;
mod hold;
mod inputs;
mod limits;
mod logs;
mod phases;
mod prepared;
mod progress;
mod readiness;
mod requests;
mod secrets;
mod shortage;
mod simulate;
mod test_bed;
mod throughput;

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
use faultline_spec::plan::{LeftOut, Schedule, drawn};
use faultline_spec::workload::Workload;
use faultline_systems::load::for_seed;
use serde_json::json;
use tokio_util::sync::CancellationToken;

use self::description::{describe, judge_plan};
pub use self::hold::Held;
use self::inputs::keep_inputs;
use self::limits::{deadline, slow_host_limit};
use self::prepared::Preparation;
use self::shortage::Stops;
pub use self::simulate::{Simulated, simulate};
use self::test_bed::TestBed;
use crate::cluster::OptionalDisks;
use crate::faults::Census;
use crate::on_demand::Publication;
use crate::watch::Watch;

/// How much of the history of a simulation is written at once. Nobody follows it.
const SIMULATED_BUFFER: usize = 1 << 16;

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
    /// Whether the cluster of a failing run stays alive.
    pub hold: bool,
    /// The ports that the host can reach during a test, or while the cluster is held.
    pub publish: Vec<Publication>,
    /// For `faultline up`: gets the run directory when the cluster takes requests.
    pub ready: Option<mpsc::Sender<PathBuf>>,
    pub limits: Limits,
    /// Whether to pack the recording if the run passes, and to remove the data of the nodes.
    pub packs: bool,
    /// Whether runs that pass get a report page, too.
    pub reports_passes: bool,
    /// Whether to measure the mutation score of a run that passes.
    pub tests_mutants: bool,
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
    let has_verdict = first.as_ref().is_ok_and(|run| run.judgement.verdict != Verdict::Unknown);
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
    let stops = Stops { interrupt: interrupt.child_token(), abort: CancellationToken::new() };
    let resources = shortage::watch(workload, out, stops.clone())?;
    let recorded = record_run(disks, workload, seed, options, &stops, held).await;
    resources.check()?;
    let (directory, mut info) = recorded.map_err(|error| shortage::explain(error, &resources))?;
    let path = directory.path().to_path_buf();
    let (limits, measure_power) = (options.limits, options.tests_mutants);
    let question = JudgeOptions { limits, measure_power, ..JudgeOptions::default() };
    let judged = tokio::task::spawn_blocking(move || {
        let judgement = judge_run(&path, &mut info, &question)?;
        anyhow::Ok((info, judgement))
    });
    let (info, judgement) = judged.await.context("the checker panicked")??;
    shortage::confirm(Finished { directory, info, judgement }, &resources)
}

/// Runs a workload and records it, without a judgement.
pub(crate) async fn record_run(
    disks: &OptionalDisks,
    workload: &Workload,
    seed: u64,
    options: &Options,
    stops: &Stops,
    held: &mut Option<Held>,
) -> anyhow::Result<(RunDirectory, RunInfo)> {
    let interrupt = &stops.interrupt;
    let workload = &for_seed(workload, seed).map_err(|wrong| anyhow::anyhow!("{wrong}"))?;
    secrets::hide(workload)?;
    let directory = RunDirectory::create(&options.out, &workload.name, seed)?;
    let info = describe(workload, seed, options)?;
    keep_inputs(workload, &info, &directory)?;
    let preparation =
        Preparation { workload, options, info: &info, directory: &directory, interrupt };
    stops.unless_aborted(Box::pin(preparation.provide())).await?;
    let deadline =
        deadline(workload) + if options.hold { hold::CHECK_LIMIT } else { Duration::ZERO };
    let recorded = record(workload, seed, options, &directory, disks, interrupt);
    let recorded = stops.unless_aborted(Box::pin(recorded));
    let recorded = tokio::time::timeout(deadline, recorded).await.unwrap_or_else(|_| {
        Err(anyhow::anyhow!("the run exceeded its deadline of {} s", deadline.as_secs()))
    });
    if let Ok(Some(bed)) = recorded {
        *held = Some(Held { bed, workload: workload.clone(), directory: directory.clone() });
        return Ok((directory, info));
    }
    if stops.abort.is_cancelled() {
        // What this misses ends with the harness, which starts no further run.
        let _ = ledger::end_processes(directory.path());
    }
    clean_up(workload, &directory).await;
    recorded
        .map_err(secrets::masked)
        .with_context(|| format!("run {}", directory.path().display()))?;
    Ok((directory, info))
}

/// Removes what must not outlive the cluster.
async fn clean_up(workload: &Workload, directory: &RunDirectory) {
    if workload.system.is_existing_cluster() {
        repair(directory.path()).await;
    }
    // The keys are valid for this run only, and must not end up in build artefacts.
    let _ = std::fs::remove_dir_all(directory.certs());
    secrets::scrub(workload, directory);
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
    let judgement = analysis.run_verdict().clone();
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

/// Starts the system, runs all phases, and completes the history. Returns the cluster if it is
/// held.
async fn record(
    workload: &Workload,
    seed: u64,
    options: &Options,
    directory: &RunDirectory,
    disks: &OptionalDisks,
    interrupt: &CancellationToken,
) -> anyhow::Result<Option<Box<TestBed>>> {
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
    let faults = (&schedule, disks);
    let bed = TestBed::start(workload, seed, options, directory, &recorder, faults, &stop).await;
    let mut bed = bed.map_err(|error| with_unsupported(error, &recorder))?;
    // A test has the terminal to itself.
    let progress = (options.progress && !workload.is_test()).then(|| bed.show_progress(workload));
    let sampler =
        bed.system.sample_status(&recorder, workload.system.status_pause.unwrap_or_default());
    let suite_watch = options.fail_fast.then(|| bed.stop_at_failure(&stop)).flatten();
    let ran = run_phases(&mut bed, workload, seed, (schedule, options), &stop).await;
    let ran = ran.and_then(|()| bed.system.check_port_conflicts().map_err(anyhow::Error::msg));
    if let Some(sampler) = sampler {
        sampler.finish().await;
    }
    let mut end = json!({ "phase": "end", "interrupted": stop.is_cancelled() });
    if !options.simulated {
        end["shutdown_ns"] = json!(recorder.now().as_nanos() as u64);
    }
    let may_hold = options.hold && ran.is_ok() && !interrupt.is_cancelled();
    if may_hold {
        bed.injector.note_deaths();
    }
    let is_held = may_hold && hold::has_failed(directory, &end, options);
    if !is_held {
        bed.shut_down().await;
    }
    if let Some(noise) = noise {
        noise.finish();
    }
    ran?;
    if let Some((watch, feed)) = watch.zip(recorder.take_feed())
        && (watch.finish(feed) || suite_watch.is_some_and(|task| task.is_finished()))
    {
        end["stopped_by"] = "violation".into();
    }
    recorder.record(Line::nemesis("phase", end));
    recorder.close();
    drop(progress);
    match recorder.finish() {
        Some(error) => bail!("cannot write the history: {error}"),
        None => Ok(is_held.then(|| Box::new(bed))),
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
    plan: (Schedule, &Options),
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
        && !bed.injector.noting_deaths(suite.run_first()).await
    {
        return Ok(());
    }
    if workload.is_test() {
        bed.publish()?;
    }
    let first_digest = bed.first_digest(workload).await;
    let observed = bed.injector.network().switch().filter(|_| workload.system.observe_requests);
    let census = observed.map(Census::start).transpose().context("cannot observe requests")?;
    let driving = bed.drive(workload, seed, plan, stop).await;
    bed.injector.heal_all().await;
    let (_watch, heal) = (bed.stop_without_majority(workload, stop), bed.recorder.now());
    bed.heal(workload, driving, stop).await?;
    if let Some((census, switch)) = census.zip(bed.injector.network().switch()) {
        census.finish(switch, &bed.recorder);
    }
    if !stop.is_cancelled() && !bed.has_stalled(workload) {
        let since_heal = bed.recorder.now().saturating_sub(heal);
        bed.read_finally(workload, first_digest.as_ref(), since_heal, stop).await;
    }
    Ok(())
}

/// Derives the fault schedule from workload and seed, and records which faults a swarm run leaves
/// out.
fn schedule(workload: &Workload, seed: u64, recorder: &Recorder) -> Schedule {
    let (schedule, left_out) = drawn(workload, seed);
    if workload.swarm {
        let rules = Vec::from_iter(left_out.iter().filter_map(LeftOut::whole_rule));
        let words = Vec::from_iter(left_out.iter().map(LeftOut::to_string));
        let mut value = FaultLine::default().left_out(&words).rules_left_out(rules);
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
    let (plan, demands) = (judge_plan(workload, options), description::demands(workload));
    let judge = Judge::with_demands(&plan, &demands, &directory.traces(), &question);
    let (watch, feed) = Watch::start(judge.map_err(anyhow::Error::msg)?, stop.clone());
    recorder.feed(feed);
    Ok(Some(watch))
}
