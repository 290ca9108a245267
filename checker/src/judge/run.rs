//! Checks a run directory by its plan.

use std::path::Path;

use super::error::Error;
use super::evaluate::evaluate;
use super::outcome::{Analysis, Judged};
use super::run_file::RunFile;
use crate::checks::plan::JudgePlan;
use crate::checks::{self, Run};
use crate::coverage;
use crate::history::{Access, History, Tuples};
use crate::input::InputLimits;
use crate::models::Model;
use crate::properties::host::Host;
use crate::properties::incidents::incidents;
use crate::properties::warnings::warnings;
use crate::properties::{availability, progress};
use crate::settings::JudgeOptions;
use crate::settings::Settings;
use crate::trace::{self, Trace};
use crate::transactions::Consistency;
use crate::verdict::{Judgement, Verdict};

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
    let settings = &Settings { options: plan.options.clone().into(), ..settings.clone() };
    let path = dir.join("history.jsonl");
    let history = History::read_within(&path, Tuples::Detect, &settings.input_limits)?;
    let model: Model =
        plan.model.parse().map_err(|reason| Error::Run { path: dir.join("run.json"), reason })?;
    let run = read_run(dir, file, &history, &settings.input_limits)?;
    let judged = evaluate(&history, &path, model, settings, Some(&run))?;
    Ok(Analysis {
        incidents: incidents(&history),
        run_warnings: warnings(&history, outage_limit(&run.plan, &judged.judgement)),
        judged: Judged { coverage: coverage::reached(&history, &run.traces), ..judged },
        warnings: Vec::new(),
        readings: Vec::new(),
    })
}

/// Returns the longest outage that needs no warning: the workload allows it, or a check reports it.
fn outage_limit(plan: &JudgePlan, judgement: &Judgement) -> Option<u64> {
    let mut open = judgement.checks.iter().filter(|check| check.verdict != Verdict::Valid);
    if open.any(|check| [progress::NAME, availability::NAME].contains(&check.name.as_str())) {
        return Some(u64::MAX);
    }
    let by_operation = plan.options.gap_max_by_operation.iter();
    let of_writes = by_operation.filter(|(f, _)| Access::of(f).may_write()).map(|(_, it)| *it);
    of_writes.chain(plan.options.gap_max).chain(plan.expect.progress.map(|it| it.within_ns)).max()
}

fn read_run(
    dir: &Path,
    RunFile { plan, skipped, is_simulated }: RunFile,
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
        skipped,
        is_simulated,
    })
}

/// Reads the traces of a run. Without any, the checks of traces are unknown.
fn read_traces(dir: &Path, limits: &InputLimits) -> Result<Vec<Trace>, Error> {
    if dir.is_dir() { Ok(trace::read_dir_with(dir, limits)?) } else { Ok(Vec::new()) }
}
