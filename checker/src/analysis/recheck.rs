//! Checks a history again, to learn whether its verdict rests on something doubtful.

use std::path::Path;

use checker_base::history::History;
use checker_base::models::Model;

use super::evaluate::evaluate;
use super::outcome::Analysis;
use crate::checks::Run;
use crate::settings::Settings;

/// Checks a changed history, or the same one by another model, alone or as that of a run. Returns
/// nothing if the model cannot read it.
pub(super) fn recheck(
    history: &History,
    model: Model,
    settings: &Settings,
    run: Option<&Run>,
) -> Option<Analysis> {
    // The result is only compared with the first, and no file has this history.
    let settings = Settings { certify: false, measure_power: false, ..settings.clone() };
    evaluate(history, Path::new(""), model, &settings, run).ok()
}
