//! Checks a history or a run directory: runs all checks that apply, and merges their verdicts.

mod active_faults;
mod ambiguity;
mod bare;
mod error;
mod evaluate;
mod outcome;
mod proof_errors;
mod readings;
mod run;
mod run_file;
mod run_verdict;
mod unknown;

use std::path::Path;

pub use self::error::Error;
pub use self::outcome::{Analysis, Judged};
pub use self::run_file::RUN_FORMAT;
pub use self::run_verdict::RunVerdict;
pub use self::unknown::Unknown;
use crate::checks;
pub use crate::checks::plan::{Expectations, JudgePlan};
pub use crate::checks::{Class, check_names};
use crate::history::History;
use crate::linearizability;
pub use crate::linearizability::Limits;
use crate::models::{InitialValues, Model};
use crate::prepare;
use crate::properties::guard;
pub use crate::properties::runs::faults_effective::RuleExpectation;
use crate::report::Report;
#[expect(deprecated, reason = "released")]
pub use crate::settings::Question;
pub use crate::settings::{JudgeOptions, Settings};
use crate::specification::{ObjectConsistency, Specification};
use crate::verdict::{CheckReport, Verdict};

/// Forwards to [`analyze`], and drops its warnings.
pub fn judge(path: &Path, settings: &JudgeOptions) -> Result<Judged, Error> {
    analyze(path, &settings.clone().into()).map(|analysis| analysis.judged)
}

/// Checks a run directory or a history file.
pub fn analyze(path: &Path, settings: &Settings) -> Result<Analysis, Error> {
    match path.is_dir() {
        true => run::check(path, settings),
        false => bare::analyze(path, &settings.merged()),
    }
}

/// Checks a history against a model, within the limits of [`Limits::default`].
///
/// Operations that the model does not have must not be in it: see [`fits`].
pub fn check(history: &History, model: Model) -> CheckReport {
    match prepare::named(history, model) {
        Ok(history) => checks::check_model(&history, model, &Settings::default()).into(),
        Err(reason) => CheckReport::new(model.name(), Verdict::Unknown, reason),
    }
}

/// Checks every object of a history against a specification of your own, within the limits of
/// [`Limits::default`]. If the specification panics, the verdict is unknown.
pub fn check_object<S: Specification + Sync>(history: &History, specification: &S) -> CheckReport {
    let (consistency, limits) = (ObjectConsistency::default(), Limits::default());
    let check = || match prepare::read_results(history, specification, &[]) {
        Ok(history) => {
            linearizability::check_custom(&history, specification, consistency, &limits, false).0
        }
        Err(reason) => Report::new(consistency.name(), Verdict::Unknown, reason),
    };
    guard::isolated(consistency.name(), check).unwrap_or_else(|report| *report).into()
}

/// Checks that the model can read every operation and its values. The error names the first line
/// that does not fit, and what to do.
pub fn fits(history: &History, model: Model) -> Result<(), String> {
    prepare::meant(history, model, &InitialValues::default()).map(drop)
}

/// Whether some model reads a field of this name, such as `owner`.
#[doc(hidden)]
pub fn is_model_field(name: &str) -> bool {
    Model::all().any(|model| prepare::uses_field(model, name))
}
