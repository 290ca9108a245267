//! Checks a run directory by its plan.

use std::path::Path;

use checker_algorithms::transactions::Consistency;
use checker_base::history::{Access, History, Tuples};
use checker_base::input::InputLimits;
use checker_base::models::Model;
use checker_base::trace::{self, Trace};
use checker_base::verdict::Verdict;
use checker_run_checks::incidents::incidents;
use checker_run_checks::warnings::warnings;
use checker_run_checks::{availability, progress};
use checker_timeline::demands::{Demands, ProgressOf};
use checker_timeline::host::Host;

use super::error::Error;
use super::evaluate::evaluate;
use super::outcome::Analysis;
use super::run_file::RunFile;
use super::run_verdict::RunVerdict;
use crate::checks::plan::JudgePlan;
use crate::checks::{self, Run};
use crate::coverage;
use crate::settings::JudgeOptions;
use crate::settings::Settings;

impl JudgePlan {
    /// The models by which the history is judged, and the consistency that transactions must have.
    ///
    /// # Errors
    ///
    /// If the model is not one of this version.
    pub fn models(&self, settings: &JudgeOptions) -> Result<(Vec<Model>, Consistency), String> {
        let model = self.model.parse()?;
        let (mut models, mut consistency) = (Vec::new(), settings.consistency);
        for task in checks::of_plan(self, model, settings.consistency) {
            match task.model {
                _ if !task.is_of_model() => {}
                own if own == model => {
                    consistency = task.consistency;
                    models.insert(0, own);
                }
                property => models.push(property),
            }
        }
        Ok((models, consistency))
    }
}

/// Reads a run directory, and runs the checks of its plan and those of every run.
pub(super) fn check(dir: &Path, settings: &Settings) -> Result<Analysis, Error> {
    let file = RunFile::read(dir)?;
    let plan = &file.plan;
    let options = file.demands.clone().unwrap_or_default().options(&plan.options);
    let settings = &Settings { options, ..settings.clone() };
    let path = dir.join("history.jsonl");
    let history = History::read_within(&path, Tuples::Detect, &settings.input_limits)?;
    let model: Model =
        plan.model.parse().map_err(|reason| Error::Run { path: dir.join("run.json"), reason })?;
    let run = read_run(dir, file, &history, &settings.input_limits)?;
    let mut checked = evaluate(&history, &path, model, settings, Some(&run))?;
    let limits = [outage_limit(&run.plan, &checked.verdict), write_limit(&run)];
    checked.verdict.incidents = incidents(&history, &run.demands);
    let found = warnings(&history, &run.demands, &run.host, &checked.verdict.incidents, limits);
    (checked.verdict.allowed_warnings, checked.verdict.warnings) =
        found.into_iter().partition(|it| run.demands.allowed_warnings.contains(&it.kind));
    checked.coverage = coverage::reached(&history, &run.traces);
    Ok(Analysis::new(checked, Vec::new(), Vec::new()))
}

/// Returns the longest outage that needs no warning: the workload allows it, or a check reports it.
fn outage_limit(plan: &JudgePlan, verdict: &RunVerdict) -> Option<u64> {
    let has_failed = |name| verdict.check(name).is_some_and(|it| it.verdict != Verdict::Valid);
    if has_failed(progress::NAME) || has_failed(availability::NAME) {
        return Some(u64::MAX);
    }
    let progress = plan.expect.progress.map(|it| it.within_ns);
    write_gap_limits(plan).chain(plan.options.gap_max).chain(progress).max()
}

/// Returns the shortest limit within which writes must return.
fn write_limit(Run { plan, demands, .. }: &Run) -> Option<u64> {
    let progress = plan.expect.progress.filter(|_| demands.progress == ProgressOf::Writes);
    let others = progress.map(|it| it.within_ns).into_iter().chain(plan.expect.recovers_within);
    write_gap_limits(plan).chain(others).min()
}

fn write_gap_limits(plan: &JudgePlan) -> impl Iterator<Item = u64> {
    let by_operation = plan.options.gap_max_by_operation.iter();
    by_operation.filter(|(f, _)| Access::of(f).may_write()).map(|(_, limit)| *limit)
}

fn read_run(
    dir: &Path,
    RunFile { plan, demands, skipped, is_simulated }: RunFile,
    history: &History,
    limits: &InputLimits,
) -> Result<Run, Error> {
    let is_running = history.phase("end").is_none();
    Ok(Run {
        traces: read_traces(&dir.join("trace"), limits)?,
        wire: if is_running { Vec::new() } else { read_traces(&dir.join("wire"), limits)? },
        host: Host::of(history, plan.options.slow_host),
        growing: is_running.then(|| dir.join("trace")),
        plan,
        demands: demands.unwrap_or_else(|| Demands::of(history)),
        skipped,
        is_simulated,
    })
}

/// Reads the traces of a run. Without any, the checks of traces are unknown.
fn read_traces(dir: &Path, limits: &InputLimits) -> Result<Vec<Trace>, Error> {
    if dir.is_dir() { Ok(trace::read_dir_with(dir, limits)?) } else { Ok(Vec::new()) }
}
