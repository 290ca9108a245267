//! Checks a history file, which does not say by which model.

use std::borrow::Cow;
use std::path::Path;

use super::error::Error;
use super::evaluate::check_history;
use super::settings::{Analysis, Settings};
use crate::checks;
use crate::history::History;
use crate::models::{self, Choice, Model, Rival};
use crate::verdict::Verdict;

/// Reads a history file, chooses its model, and checks it.
pub(super) fn analyze(path: &Path, settings: &Settings) -> Result<Analysis, Error> {
    let mut history = History::read_as(path, &settings.read_options())?;
    let choice = match settings.model {
        Some(model) => Choice::given(model, &settings.options),
        None => Choice::of(&history, &settings.options),
    };
    // A rival reads outputs in its own way.
    let unread = (choice.rival.is_some() && history.has_outputs()).then(|| history.clone());
    let rejected = |reason| Error::Operation { path: path.into(), reason };
    read_outputs(&mut history, choice.model, settings).map_err(rejected)?;
    let chosen = Settings { options: choice.options, ..settings.clone() };
    let judged = check_history(&history, path, choice.model, &chosen)?;
    if let Some(rival) = choice.rival.filter(|_| judged.judgement.verdict == Verdict::Invalid) {
        let history = unread.as_ref().unwrap_or(&history);
        agree(history, choice.model, rival, settings).map_err(rejected)?;
    }
    let mut warnings = Vec::from_iter(choice.assumption);
    warnings.extend(models::unused_fields(&history, choice.model));
    warnings.extend(models::unused_options(&settings.options, choice.model));
    Ok(Analysis { judged, warnings })
}

fn read_outputs(history: &mut History, model: Model, settings: &Settings) -> Result<(), String> {
    let Some(object) = settings.object.as_ref().filter(|_| model == Model::Described) else {
        models::read_outputs(history, model);
        return Ok(());
    };
    if let Cow::Owned(read) =
        models::read_results(history, &*object.specification, &object.operations)?
    {
        *history = read;
    }
    Ok(())
}

/// Checks that a violation of a guessed model does not depend on the guess.
fn agree(
    history: &History,
    guessed: Model,
    rival: Rival,
    settings: &Settings,
) -> Result<(), String> {
    let Rival { model, options, evidence, flags } = rival;
    let Ok(prepared) = models::prepare(history, model, &options) else { return Ok(()) };
    match checks::check_model(&prepared, model, &Settings { options, ..settings.clone() }).verdict {
        Verdict::Invalid => Ok(()),
        _ => Err(format!(
            "the verdict depends on the model. The history is not a valid {guessed}, but {evidence}. \
             Choose --model {guessed} or {flags}"
        )),
    }
}
