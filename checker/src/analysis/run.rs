//! Checks a run directory by its plan.
//!
//! The verdict rests on the files of the run alone, so a later version can check it again.

use std::path::Path;

use checker_base::history::History;
use checker_base::input::InputLimits;
use checker_base::models::Model;
use checker_base::trace::{self, Trace};
use checker_run_checks::{incidents, warnings};
use checker_timeline::baseline::calms;
use checker_timeline::host::Host;
use checker_timeline::plan::{RunPlan, read_run_json};

use super::error::Error;
use super::evaluate::evaluate;
use super::outcome::Analysis;
use super::system_file::{Clients, Doubts};
use super::{gate, injected_statuses, lost_responses, outages, run_warnings};
use crate::checks::{Run, guard};
use crate::coverage;
use crate::settings::Settings;

/// Reads a run directory, and runs the checks of its plan and those of every run.
pub(super) fn check(directory: &Path, settings: &Settings) -> Result<Analysis, Error> {
    // The workload has decided what the system must guarantee, so the options that the run stored
    // replace those of the caller.
    let malformed = |reason| Error::Run { path: directory.join("run.json"), reason };
    let mut plan: RunPlan = read_run_json(directory).map_err(malformed)?;
    let settings = Settings { options: plan.options.clone(), ..settings.clone() };

    // Read what the clients and the nodes did.
    let path = directory.join("history.jsonl");
    let history = History::read_as(&path, &settings.input_limits.into())?;
    plan.complete_from(&history);
    let model: Model = plan.model.parse().map_err(malformed)?;
    let run = read_run(directory, plan, &history, &settings.input_limits)?;

    // This alone decides the verdict.
    let mut checked = evaluate(&history, &path, model, &settings, Some(&run))?;
    let doubts = Doubts { history: &history, model, settings: &settings, run: &run };
    let clients = doubts.apply(&mut checked.judgement);

    // The rest explains the verdict, and says what it is worth. Both refer to incidents.
    if clients == Clients::Worked {
        checked.judgement.incidents =
            incidents::of_run(&history, &run.plan.demands, &run.calms, &run.host);
        let add = || run_warnings::add(&mut checked.judgement, &history, &run);
        if let Err(report_of_limit) = guard::timed(warnings::NAME, settings.limits.time, add) {
            checked.judgement.checks.push(*report_of_limit);
            checked.judgement.merge_checks();
        }
    }
    gate::add(&mut checked.judgement, &history, &run.plan, &run.host, settings.limits.time);
    lost_responses::explain(&mut checked.judgement, &history);
    injected_statuses::mark(&mut checked.judgement, &history, model, &settings, &run);
    outages::explain(&mut checked.judgement, directory, &history);
    checked.coverage = coverage::reached(&history, &run.traces);
    Ok(checked)
}

/// Gathers what the checks need of a run besides its history.
fn read_run(
    directory: &Path,
    plan: RunPlan,
    history: &History,
    limits: &InputLimits,
) -> Result<Run, Error> {
    let trace_directory = directory.join("trace");
    let traces = read_traces(&trace_directory, limits)?;

    // A run can be checked while it goes on. The messages between its nodes count only at its end.
    let is_running = history.phase("end").is_none();
    let wire = if is_running { Vec::new() } else { read_traces(&directory.join("wire"), limits)? };

    Ok(Run {
        traces,
        wire,
        host: Host::of(history, plan.options.slow_host),
        growing: is_running.then_some(trace_directory),
        calms: calms(history, &plan.demands),
        plan,
    })
}

/// Reads the traces of a run. Without any, the checks of traces are unknown.
fn read_traces(directory: &Path, limits: &InputLimits) -> Result<Vec<Trace>, Error> {
    if !directory.is_dir() {
        return Ok(Vec::new());
    }
    Ok(trace::read_dir(directory, limits)?)
}
