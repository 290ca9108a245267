//! Checks a history or a run directory: runs all checks that apply, and merges their verdicts.
//!
//! [`analyze`] is the entry. `run.rs` reads a run directory, which names its model and its checks.
//! `bare.rs` reads a history file, whose model may have to be guessed. Both go on to `evaluate.rs`,
//! which runs the checks.

mod active_faults;
mod ambiguity;
mod bare;
mod certify;
mod error;
mod evaluate;
mod gate;
mod injected_statuses;
mod judgement;
mod lost_responses;
mod other_keys;
mod outages;
mod outcome;
mod proof_errors;
mod readings;
mod recheck;
mod run;
mod run_warnings;
mod system_file;
mod unknown;

use std::path::Path;

use checker_algorithms::linearizability;
pub use checker_algorithms::linearizability::Limits;
use checker_base::history::History;
use checker_base::models::{InitialValues, Model};
use checker_base::options::Options;
use checker_base::report::CheckReport;
use checker_base::specification::{ObjectConsistency, Specification};
use checker_base::verdict::Verdict;

pub use self::error::Error;
pub use self::gate::GuaranteeResult;
pub use self::judgement::Judgement;
pub use self::outages::Outages;
pub use self::outcome::Analysis;
pub use self::unknown::Unknown;
use crate::checks::{self, guard};
pub use crate::checks::{Class, check_names, violation_groups};
use crate::prepare;
pub use crate::settings::Settings;

/// Checks a run directory or a history file.
pub fn analyze(path: &Path, settings: &Settings) -> Result<Analysis, Error> {
    if path.is_dir() { run::check(path, settings) } else { bare::analyze(path, settings) }
}

/// Checks a history against a model, within the limits of [`Limits::default`].
///
/// Operations that the model does not have must not be in it: see [`fits`].
pub fn check(history: &History, model: Model) -> CheckReport {
    check_with(history, model, &Options::default())
}

/// Like [`check`], with options such as the total of a bank or the time to live of a lease.
pub fn check_with(history: &History, model: Model, options: &Options) -> CheckReport {
    let settings = Settings { options: options.clone(), ..Settings::default() };
    match prepare::named(history, model) {
        Ok(history) => checks::check_model(&history, model, &settings),
        Err(reason) => CheckReport::new(model.name(), Verdict::Unknown, reason),
    }
}

/// Checks every object of a history against a specification of your own, within the limits of
/// [`Limits::default`]. If the specification panics, the verdict is unknown.
///
/// ```
/// use checker::{Call, Recorder, Specification, Verdict, check_object};
/// use serde_json::{Value, json};
///
/// /// Money may not be spent twice.
/// struct Ledger;
///
/// impl Specification for Ledger {
///     type State = i64; // The balance.
///
///     fn initial(&self) -> i64 {
///         0
///     }
///
///     fn step(&self, balance: &i64, call: &Call<'_>) -> Vec<i64> {
///         let amount = call.argument.as_i64().unwrap_or_default();
///         match call.f {
///             "deposit" => vec![balance + amount],
///             "withdraw" if amount <= *balance => vec![balance - amount],
///             "balance" if call.may_return(*balance) => vec![*balance],
///             _ => vec![], // It must be refused, or cannot have returned that.
///         }
///     }
/// }
///
/// let mut recorder = Recorder::new();
/// let deposit = recorder.invoke(0, "deposit", json!(30));
/// recorder.ok(deposit, Value::Null);
/// let one = recorder.invoke(0, "withdraw", json!(20));
/// let two = recorder.invoke(1, "withdraw", json!(20));
/// recorder.ok(one, Value::Null);
/// recorder.ok(two, Value::Null); // This should have been refused.
///
/// let report = check_object(&recorder.history(), &Ledger);
/// assert_eq!(report.verdict, Verdict::Invalid);
/// ```
pub fn check_object<S: Specification + Sync>(history: &History, specification: &S) -> CheckReport {
    let consistency = ObjectConsistency::default();
    let limits = Limits::default();
    let check = || match prepare::read_results(history, specification, &[]) {
        Ok(history) => {
            linearizability::check_custom(&history, specification, consistency, &limits, false).0
        }
        Err(reason) => CheckReport::new(consistency.name(), Verdict::Unknown, reason),
    };
    guard::isolated(consistency.name(), check).unwrap_or_else(|report| *report)
}

/// Checks that the model can read every operation and its values. The error names the first line
/// that does not fit, and what to do.
pub fn fits(history: &History, model: Model) -> Result<(), String> {
    prepare::with_initial_values(history, model, &InitialValues::default()).map(drop)
}

/// Whether some model reads a field of this name, such as `owner`.
pub fn is_model_field(name: &str) -> bool {
    Model::all().any(|model| prepare::uses_field(model, name))
}
