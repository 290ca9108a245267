//! Checks a history or a run directory: runs all checks that apply, and merges their verdicts.

mod active_faults;
mod ambiguity;
mod bare;
mod error;
mod evaluate;
mod options;
pub(crate) mod plan;
mod readings;
mod run;
pub(crate) mod settings;

use std::path::Path;

pub use self::error::Error;
#[expect(deprecated, reason = "released")]
pub use self::options::Question;
pub use self::options::{JudgeOptions, Judged};
pub use self::plan::{Expectations, JudgePlan, RUN_FORMAT};
pub use self::settings::{Analysis, Settings};
use crate::checks;
use crate::history::History;
use crate::linearizability;
pub use crate::linearizability::Limits;
use crate::models::{self, InitialValues, Model};
pub use crate::properties::faults_effective::RuleExpectation;
use crate::specification::{ObjectConsistency, Specification};
use crate::verdict::{CheckReport, Verdict};

/// Judges a run directory or a bare history file.
pub fn judge(path: &Path, settings: &JudgeOptions) -> Result<Judged, Error> {
    analyze(path, &settings.clone().into()).map(|analysis| analysis.judged)
}

/// Checks a run directory or a history file.
pub fn analyze(path: &Path, settings: &Settings) -> Result<Analysis, Error> {
    match path.is_dir() {
        true => Ok(Analysis {
            judged: run::check(path, settings)?,
            warnings: Vec::new(),
            readings: Vec::new(),
        }),
        false => bare::analyze(path, settings),
    }
}

/// Judges a history as one model, within the limits of [`Limits::default`].
///
/// Operations that the model does not have must not be in it: [`fits`] tells.
pub fn check(history: &History, model: Model) -> CheckReport {
    match models::named(history, model) {
        Ok(history) => checks::check_model(&history, model, &Settings::default()),
        Err(reason) => CheckReport::new(model.name(), Verdict::Unknown, reason),
    }
}

/// Judges every object of a history by a specification of your own, within the limits of
/// [`Limits::default`]. If the specification panics, the verdict is unknown.
pub fn check_object<S: Specification + Sync>(history: &History, specification: &S) -> CheckReport {
    let (consistency, limits) = (ObjectConsistency::default(), Limits::default());
    let check = || match models::read_results(history, specification, &[]) {
        Ok(history) => {
            linearizability::check_described(&history, specification, consistency, &limits, false).0
        }
        Err(reason) => CheckReport::new(consistency.name(), Verdict::Unknown, reason),
    };
    checks::isolated(consistency.name(), check).unwrap_or_else(|report| *report)
}

/// Checks that the model can read every operation and its values. The error names the first line
/// that does not fit, and what to do.
pub fn fits(history: &History, model: Model) -> Result<(), String> {
    models::meant(history, model, &InitialValues::default()).map(drop)
}
