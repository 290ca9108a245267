//! Checks a history file, which does not say by which model.

use std::borrow::Cow;
use std::path::Path;

use checker_base::choice::{Choice, Rival};
use checker_base::history::{History, mapping};
use checker_base::models::Model;
use checker_base::report::Report;
use checker_base::verdict::Verdict;
use checker_history_checks::lease;
use checker_run_checks::incidents::incidents;
use checker_timeline::demands::Demands;

use super::error::Error;
use super::evaluate::check_history;
use super::outcome::{Analysis, Checked};
use super::{ambiguity, readings};
use crate::prepare;
use crate::settings::Settings;

/// Reads a history file, chooses its model, and checks it.
pub(super) fn analyze(path: &Path, settings: &Settings) -> Result<Analysis, Error> {
    let history = History::read_as(path, &settings.read_options())?;
    let choice = match settings.model {
        Some(model) => Choice::given(model, &settings.options),
        None => Choice::of(&history, &settings.options),
    };
    // Another model reads outputs in its own way.
    let spare = (choice.rival.is_some() || choice.stronger.is_some()).then(|| history.clone());
    let analysis = check(history, path, &choice, settings)?;
    let (Some(history), report) = (spare, report(&analysis)) else { return Ok(analysis) };
    let guessed = choice.model;
    let reason = match (report.verdict, choice.rival, choice.stronger) {
        (Verdict::Invalid, Some(Rival { model, options, evidence, flags }), _) => {
            let settings = Settings { options, ..settings.clone() };
            match check_history(&history, path, model, &settings) {
                Ok(other) if other.of_model().verdict != Verdict::Invalid => {
                    format!(
                        "The history is not a valid {guessed}, but {evidence}. Choose --model {guessed} or {flags}"
                    )
                }
                _ => return Ok(analysis),
            }
        }
        (Verdict::Unknown, _, Some(model)) => {
            match check(history, path, &Choice::given(model, &settings.options), settings) {
                Ok(other) if self::report(&other).verdict == Verdict::Valid => return Ok(other),
                Ok(other) if self::report(&other).verdict == Verdict::Invalid => format!(
                    "The history is not a valid {model}, and as {guessed} its verdict is unknown \
                     ({}). Choose --model {model} or --model {guessed}",
                    report.detail
                ),
                _ => return Ok(analysis),
            }
        }
        _ => return Ok(analysis),
    };
    Err(Error::Operation {
        path: path.into(),
        reason: format!("the verdict depends on the model. {reason}"),
    })
}

/// Checks a history by one model.
fn check(
    mut history: History,
    path: &Path,
    choice: &Choice,
    settings: &Settings,
) -> Result<Analysis, Error> {
    let wrong = |reason| Error::Operation { path: path.into(), reason };
    let rows = history.rows.clone();
    read_outputs(&mut history, choice.model, settings).map_err(wrong)?;
    let chosen = Settings { options: choice.options.clone(), ..settings.clone() };
    let mut checked = check_history(&history, path, choice.model, &chosen)?;
    let with_advice = |cause: String| match mapping::unused_fields(&history).is_empty() {
        true => wrong(cause),
        false => wrong(cause + "; if an unused field does not matter, list it under `ignore`"),
    };
    misread_results(&history, &checked).map_or(Ok(()), Err).map_err(with_advice)?;
    ambiguity::rule_out(&history, rows.as_deref(), &checked, &chosen).map_err(with_advice)?;
    let mut warnings = Vec::from_iter(choice.assumption.clone());
    warnings.extend(history.origin.warnings.iter().cloned());
    warnings.extend(prepare::unused_fields(&history, choice.model));
    warnings.extend(prepare::unused_options(&settings.options, choice.model));
    checked.verdict.incidents = incidents(&history, &Demands::of(&history));
    Ok(Analysis::new(checked, warnings, readings::samples(&history)))
}

/// Finds a verdict that may rest on the wrong results, which needs no second check.
fn misread_results(history: &History, checked: &Checked) -> Option<String> {
    match (checked.model, checked.of_model().verdict) {
        (Model::Lease, Verdict::Valid) if history.phase("drive").is_none() => {
            lease::token_below_renewal(&*prepare::named(history, Model::Lease).ok()?)
        }
        (Model::Register | Model::CasRegister | Model::Kv, Verdict::Invalid) => {
            mapping::unused_results(history)
        }
        _ => None,
    }
}

/// Returns the report of the model, which is the first.
fn report(analysis: &Analysis) -> &Report {
    &analysis.run_verdict().checks[0]
}

fn read_outputs(history: &mut History, model: Model, settings: &Settings) -> Result<(), String> {
    let Some(object) = settings.object.as_ref().filter(|_| model == Model::Described) else {
        prepare::read_outputs(history, model);
        return Ok(());
    };
    if let Cow::Owned(read) =
        prepare::read_results(history, &*object.specification, &object.operations)?
    {
        *history = read;
    }
    Ok(())
}
