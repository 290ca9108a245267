//! Checks a history file, which does not say by which model.

use std::path::Path;

use super::{Analysis, Error, Settings, check_history};
use crate::history::{History, Tuples};
use crate::models::Model;

/// Reads a history file, chooses its model, and checks it.
pub(super) fn analyze(path: &Path, settings: &Settings) -> Result<Analysis, Error> {
    let history = History::read_within(path, Tuples::Detect, &settings.input_limits)?;
    let model = settings.model.unwrap_or_else(|| Model::guess(&history));
    let judged = check_history(&history, path, model, settings)?;
    Ok(Analysis { judged, warnings: Vec::new() })
}
