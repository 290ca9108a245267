//! Checks a history file. Unlike a run, it does not name its model, so that may have to be guessed.

use std::borrow::Cow;
use std::path::Path;

use checker_base::choice::{Choice, Rival};
use checker_base::history::History;
use checker_base::import::mapping;
use checker_base::models::Model;
use checker_base::verdict::Verdict;
use checker_history_checks::lease;
use checker_run_checks::incidents::incidents;
use checker_timeline::demands::Demands;

use super::error::Error;
use super::evaluate::evaluate;
use super::outcome::Analysis;
use super::recheck::recheck;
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
    if choice.rival.is_none() && choice.stronger.is_none() {
        return check(history, path, &choice, settings);
    }

    // The model is a guess, on which no verdict may depend. Another model reads outputs in its
    // own way, so it needs the history as it was read.
    let analysis = check(history.clone(), path, &choice, settings)?;
    match (analysis.of_model().verdict, choice.rival, choice.stronger) {
        (Verdict::Invalid, Some(rival), _) => {
            confirm_by_rival(analysis, rival, &history, path, settings)
        }
        (Verdict::Unknown, _, Some(stronger)) => {
            decide_by_stronger(analysis, stronger, history, path, settings)
        }
        _ => Ok(analysis),
    }
}

/// Keeps a violation, unless a weaker model that the user may mean does not find one.
fn confirm_by_rival(
    analysis: Analysis,
    rival: Rival,
    history: &History,
    path: &Path,
    settings: &Settings,
) -> Result<Analysis, Error> {
    let Rival { model, options, evidence, flags } = rival;
    let settings = Settings { options, ..settings.clone() };
    let Some(other) = recheck(history, model, &settings, None) else {
        return Ok(analysis); // A model that cannot read the history is the wrong one.
    };
    if other.of_model().verdict == Verdict::Invalid {
        return Ok(analysis);
    }

    let guessed = analysis.model;
    let reason = format!(
        "The history is not a valid {guessed}, but {evidence}. Choose --model {guessed} or {flags}"
    );
    Err(depends_on_model(path, &reason))
}

/// Tries a stronger model after an unknown verdict. Its pass counts, but its violation need not be
/// one of the guessed model.
fn decide_by_stronger(
    analysis: Analysis,
    model: Model,
    history: History,
    path: &Path,
    settings: &Settings,
) -> Result<Analysis, Error> {
    let choice = Choice::given(model, &settings.options);
    let Ok(other) = check(history, path, &choice, settings) else { return Ok(analysis) };
    match other.of_model().verdict {
        Verdict::Valid => Ok(other),
        Verdict::Unknown => Ok(analysis),
        Verdict::Invalid => {
            let guessed = analysis.model;
            let reason = format!(
                "The history is not a valid {model}, and as {guessed} its verdict is unknown \
                 ({}). Choose --model {model} or --model {guessed}",
                analysis.of_model().detail
            );
            Err(depends_on_model(path, &reason))
        }
    }
}

fn depends_on_model(path: &Path, reason: &str) -> Error {
    let reason = format!("the verdict depends on the model. {reason}");
    Error::Operation { path: path.into(), reason }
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
    let mut checked = evaluate(&history, path, choice.model, &chosen, None)?;

    // A file that may have been misread gets an error instead of a verdict.
    let with_advice = |mut cause: String| {
        if !mapping::unused_fields(&history).is_empty() {
            cause += "; if an unused field does not matter, list it under `ignore`";
        }
        wrong(cause)
    };
    if let Some(cause) = misread_results(&history, &checked) {
        return Err(with_advice(cause));
    }
    ambiguity::rule_out(&history, rows.as_deref(), &checked, &chosen).map_err(with_advice)?;

    // The user must learn what was assumed, and what no check has read.
    let mut warnings = Vec::from_iter(choice.assumption.clone());
    warnings.extend(history.origin.warnings.iter().cloned());
    warnings.extend(prepare::unused_fields(&history, choice.model));
    warnings.extend(prepare::unused_options(&settings.options, choice.model));

    checked.judgement.incidents = incidents(&history, &Demands::of(&history));
    Ok(Analysis { warnings, readings: readings::samples(&history), ..checked })
}

/// Finds a verdict that may rest on the wrong results, which needs no second check.
fn misread_results(history: &History, checked: &Analysis) -> Option<String> {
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

/// Interprets the recorded outputs in place, by the rules of the model or of its custom object.
fn read_outputs(history: &mut History, model: Model, settings: &Settings) -> Result<(), String> {
    let Some(object) = settings.object_of(model) else {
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
