//! Prepares a history for its model, runs its checks, and merges what they return.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::path::Path;

use checker_base::history::History;
use checker_base::models::{Family, InitialValues, Model};
use checker_base::report::CheckReport;
use checker_base::verdict::Verdict;
use checker_run_checks::durability;
use checker_timeline::faults::faults;

use super::error::Error;
use super::judgement::Judgement;
use super::other_keys::{self, Writes};
use super::outcome::Analysis;
use super::{active_faults, certify, proof_errors};
use crate::checks::{self, Input, Run};
use crate::prepare;
use crate::settings::Settings;

/// Checks the history that was read from `path`, alone or as that of a run.
pub(super) fn evaluate(
    history: &History,
    path: &Path,
    model: Model,
    settings: &Settings,
    run: Option<&Run>,
) -> Result<Analysis, Error> {
    if run.is_none()
        && let Some(reason) = settings.options.initial.unknown_key(history, model)
    {
        return Err(Error::Operation { path: path.into(), reason });
    }

    // Readers keep what a line says. Only the model decides what it means.
    let prepared = prepare(history, path, model, settings)?;
    let mut input = Input::new(history, &prepared, settings);

    // A run names its checks, and has more for them to read, such as traces.
    let tasks = match run {
        Some(run) => {
            input = input.in_run(run);
            checks::of_run(run, model, settings.consistency)
        }
        None => checks::of_history(model, settings.consistency),
    };
    let mut results = checks::compose(&tasks, &input).map_err(|error| malformed(path, error))?;
    let certificate = certify::certificate(&prepared, path, model, settings, &results)?;

    let has_foreign_value = match results.reports.first_mut() {
        Some(of_model) => other_keys::explain(of_model, &prepared, model),
        None => false,
    };

    // A history file may begin with objects that are not empty. That looks like a violation of
    // the model, whose report is the first, so the user learns what they seem to have held.
    let violates_model = results.reports.first().is_some_and(|it| it.verdict == Verdict::Invalid);
    let may_lack_initial_values = run.is_none() && settings.options.initial.is_empty();
    let initial = if violates_model && may_lack_initial_values {
        // What has come from another key was not there at the start.
        let writes =
            if has_foreign_value { Writes::of(&prepared, |_| true) } else { Writes::default() };
        InitialValues::seen(&prepared, model, |read, it| writes.on_other_key(read, it).is_some())
    } else {
        InitialValues::default()
    };

    Ok(Analysis {
        model,
        judgement: merge(history, results.reports, run.is_some()),
        certificate,
        drawings: results.drawings,
        coverage: BTreeSet::new(),
        initial,
        warnings: Vec::new(),
        readings: Vec::new(),
    })
}

/// Returns the history as the model reads it.
fn prepare<'a>(
    history: &'a History,
    path: &Path,
    model: Model,
    settings: &Settings,
) -> Result<Cow<'a, History>, Error> {
    let wrong = |reason| Error::Operation { path: path.into(), reason };
    let prepared = prepare::for_model(history, model, &settings.options).map_err(wrong)?;
    if let Some(object) = settings.object_of(model) {
        object.check_operations(history).map_err(wrong)?;
    }
    if settings.certify && model.family() == Family::Property {
        return Err(Error::NoProofs { model });
    }
    Ok(prepared)
}

fn malformed(path: &Path, error: checks::Error) -> Error {
    match error {
        checks::Error::Trace(error) => error.into(),
        other => Error::Operation { path: path.into(), reason: other.to_string() },
    }
}

/// Merges the reports into one verdict: a violation outweighs unknown, which outweighs a pass.
fn merge(history: &History, mut checks: Vec<CheckReport>, is_run: bool) -> Judgement {
    // The model calls a read of lost data stale, which says less. So the loss comes first.
    checks.sort_by_key(|it| !(it.name == durability::NAME && it.verdict == Verdict::Invalid));
    let mut verdict = Judgement {
        faults: faults(history),
        operations: history.counts(),
        failures: history.failures(),
        ..Judgement::of_checks(checks)
    };

    // A check explains a violation in terms of its model. To debug it, a user also needs the
    // errors and the faults around it.
    proof_errors::explain(&mut verdict.checks, history, is_run);
    active_faults::explain(&mut verdict);
    verdict
}
