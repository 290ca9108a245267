//! Opens and closes the history of a run, with the threads that add to it or follow it.

use std::sync::Arc;

use anyhow::{Context, bail};
use checker::analysis::Settings;
use checker::nemesis::{FaultLine, Note};
use checker::online::Checker;
use faultline_base::recorder::{Line, Recorder};
use faultline_os::host_noise::HostNoise;
use faultline_spec::objects::ObjectFile;
use faultline_spec::plan::{LeftOut, Omission, PlannedFault, Schedule, derive_schedule, omissions};
use faultline_spec::workload::Workload;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::description::plan;
use super::limits::slow_host_limit;
use super::monitors::Monitors;
use super::{Options, Run};
use crate::watch::{GuaranteeRun, Reaction, Watch};

/// How much of the history of a simulation is written at once. Nobody follows it.
const SIMULATED_BUFFER: usize = 1 << 16;

/// The history of a run while it is written.
pub(super) struct OpenHistory {
    /// Checks the history as it grows, for `--fail-fast`, a gate or a search.
    watch: Option<Watch>,
    /// Is cancelled at the first certain violation of a run that then begins no further rule.
    pub(super) has_violation: CancellationToken,
    /// Ends the run early. A violation does so like an interruption: the faults are healed, and the
    /// history so far is checked.
    pub(super) stop: CancellationToken,
    /// Records when the host is slow, so that the checks do not blame the system for it.
    noise: Option<HostNoise>,
    pub(super) recorder: Arc<Recorder>,
}

impl OpenHistory {
    /// Creates the history. Also returns the fault schedule, whose omissions it records.
    pub(super) fn create(
        run: &Run<'_>,
        interrupt: &CancellationToken,
    ) -> anyhow::Result<(Self, Schedule)> {
        let recorder = create_recorder(run)?;
        let noise = measure_host(run, &recorder)?;

        // A replay needs this too, because it records which faults a swarm run left out.
        let planned = schedule(run.workload, run.seed, &recorder);
        let schedule = run.options.schedule.clone().unwrap_or(planned);

        let stop = interrupt.child_token();
        recorder.stops(stop.clone());
        let has_violation = CancellationToken::new();
        let reaction = if run.options.fail_fast {
            Some(Reaction::Stop(stop.clone()))
        } else if run.options.ends_after_violation {
            Some(Reaction::Signal(has_violation.clone(), guarantee_run(run)))
        } else {
            None
        };
        let watch = reaction.map(|it| watch(run, &recorder, it)).transpose()?;
        Ok((Self { watch, has_violation, stop, noise, recorder }, schedule))
    }

    /// Returns the value of the last line, for a shutdown that begins now.
    pub(super) fn last_line(&self, options: &Options) -> Value {
        let mut line = json!({ "phase": "end", "interrupted": self.stop.is_cancelled() });
        if !options.simulated {
            line["shutdown_ns"] = json!(self.recorder.now().as_nanos() as u64);
        }
        line
    }

    pub(super) fn stop_measuring_host(&mut self) {
        if let Some(noise) = self.noise.take() {
            noise.finish();
        }
    }

    /// Writes the last line, which marks the history as complete. Fails if any line was lost.
    pub(super) fn close(
        &mut self,
        mut last_line: Value,
        monitors: &mut Monitors,
    ) -> anyhow::Result<()> {
        if let Some((watch, feed)) = self.watch.take().zip(self.recorder.take_feed()) {
            let found_violation = watch.finish(feed) || monitors.finish_suite_watch();
            if found_violation {
                last_line["stopped_by"] = "violation".into();
            }
        }

        self.recorder.record(Line::nemesis("phase", last_line));
        self.recorder.close();
        monitors.hide_progress();

        if let Some(error) = self.recorder.finish() {
            bail!("cannot write the history: {error}");
        }
        Ok(())
    }
}

/// Records the faults of `one_of` that the run never injected.
pub(super) fn record_omissions(run: &Run<'_>, injected: &[&PlannedFault], recorder: &Recorder) {
    for Omission { rule, what, faults } in omissions(run.workload, run.seed, injected) {
        let value = FaultLine::default().rule(rule as u64).what(&what).left_out(&faults);
        recorder.record(Line::note(Note::NeverInjected, value));
    }
}

fn create_recorder(run: &Run<'_>) -> anyhow::Result<Arc<Recorder>> {
    let buffer = if run.options.simulated { SIMULATED_BUFFER } else { 0 };
    let mut recorder = Recorder::buffered(&run.directory.file("history.jsonl"), buffer)?;
    if let Some(mutant) = run.options.mutant {
        recorder.enable_mutant(mutant);
    }
    Ok(Arc::new(recorder))
}

fn measure_host(run: &Run<'_>, recorder: &Arc<Recorder>) -> anyhow::Result<Option<HostNoise>> {
    // A slow host cannot delay anything on a virtual clock.
    if run.options.simulated {
        return Ok(None);
    }
    let noise = HostNoise::start(recorder, run.directory.path(), slow_host_limit(run.workload))
        .context("cannot measure the host")?;
    Ok(Some(noise))
}

/// Derives the fault schedule from workload and seed, and records which faults a swarm run leaves
/// out.
fn schedule(workload: &Workload, seed: u64, recorder: &Recorder) -> Schedule {
    let (schedule, left_out) = derive_schedule(workload, seed);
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

fn guarantee_run(run: &Run<'_>) -> Option<Box<GuaranteeRun>> {
    if run.workload.guarantees.is_empty() {
        return None;
    }
    let mut settings = Settings::default();
    settings.limits = run.options.limits;
    settings.measure_power = false;
    Some(Box::new(GuaranteeRun { directory: run.directory.path().into(), settings }))
}

/// Starts the online checker.
fn watch(run: &Run<'_>, recorder: &Recorder, reaction: Reaction) -> anyhow::Result<Watch> {
    let Run { workload, options, directory, .. } = *run;
    let object = workload.workload.custom.as_ref().map(ObjectFile::for_checker);
    let mut check_options = Settings::default();
    check_options.limits = options.limits;
    check_options.object = object;
    let checker = Checker::of_run(&plan(workload, options), &directory.traces(), &check_options);

    let (watch, feed) = Watch::start(checker.map_err(anyhow::Error::msg)?, reaction);
    recorder.feed(feed);
    Ok(watch)
}
