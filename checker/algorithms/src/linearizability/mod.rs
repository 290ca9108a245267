//! Checks linearizability: is there one order of the operations that respects real time and
//! explains every result?
//!
//! Keys are independent objects, so each is checked alone, several in parallel.
//! Registers and collections with unique values have fast algorithms (`register/`, `collections/`).
//! Everything else is searched by its sequential specification (`search/`). `checker.rs` chooses
//! among them, `blame.rs` finds the operation at fault, and `summary.rs` writes the report.
//!
//! An *info* operation may take effect at any time after its invocation, or never. Those that no
//! operation can have observed cost nothing.

mod argument;
mod blame;
mod budget;
mod checker;
mod collections;
mod configuration;
mod counts;
mod decision;
mod delta_debugging;
mod explain_counter;
mod explain_lock;
mod linearizations;
mod minimal;
#[cfg(test)]
mod oracle_history;
mod parts;
mod register;
mod search;
mod slots;
mod summary;
mod timeline;

use checker_base::history::{History, Object, Objects};
use checker_base::models::Model;
use checker_base::proof::ObjectProof;
use checker_base::report::CheckReport;
use checker_base::specification::{ObjectConsistency, Specification};
use checker_base::text::key_name;
use rayon::prelude::*;

pub use self::budget::Limits;
use self::budget::{Budget, Exhausted};
use self::checker::Checker;
pub(crate) use self::decision::{Decision, Refutation};
pub use self::delta_debugging::{Core, Reducer};
use self::summary::Summary;

/// The name of the check.
pub const NAME: &str = "linearizable";

/// Checks every object of a history. The model must have all operations of the history. A history
/// without a successful operation is never valid.
pub fn check(history: &History, model: Model, limits: &Limits) -> CheckReport {
    evaluate(history, model, limits, false).0
}

/// Checks every object of a history, and returns a proof for each.
pub fn check_with_proofs(
    history: &History,
    model: Model,
    limits: &Limits,
) -> (CheckReport, Vec<ObjectProof>) {
    evaluate(history, model, limits, true)
}

/// Whether an object of a history is certainly not linearizable, as far as a search of so many
/// steps can determine. Quicker than [`check`], because it explains nothing.
pub fn is_violated(history: &History, model: Model, steps: u64) -> bool {
    let checker = Checker::new(history, model);
    let budget = Budget::new(&Limits::default()).with_steps(steps);
    let objects = Objects::of(history);
    (0..objects.len()).any(|number| checker.test(&objects.get(number), &budget) == Some(false))
}

/// Checks every object of a history. Valid objects get a proof only `with_order`.
pub fn evaluate(
    history: &History,
    model: Model,
    limits: &Limits,
    with_order: bool,
) -> (CheckReport, Vec<ObjectProof>) {
    // The limits hold for all objects together.
    let budget = Budget::new(limits);
    let checker = Checker::new(history, model);

    // Most histories are valid. A quick test can show that for registers, but gives no proof.
    if !with_order && let Some(objects) = checker.all_are_valid() {
        return Summary::new(objects).conclude(history);
    }

    // A history is linearizable exactly if each of its objects is (Herlihy and Wing).
    let summary = decide_each(history, |object| checker.evaluate(object, &budget, with_order));
    let (mut report, proofs) = summary.conclude(history);

    // One violation of each object decides the verdict. The count shows how common they are.
    checker.count_stale_reads(&mut report, &budget);
    (report, proofs)
}

/// Checks every object of a history by a specification from outside the crate, and returns a proof
/// for each if they are asked for.
pub fn check_custom<S: Specification + Sync + ?Sized>(
    history: &History,
    specification: &S,
    consistency: ObjectConsistency,
    limits: &Limits,
    with_proofs: bool,
) -> (CheckReport, Vec<ObjectProof>) {
    let budget = Budget::new(limits);
    let search = search::CustomSearch::new(history, specification, consistency);
    let summary = decide_each(history, |object| search.evaluate(object, &budget, with_proofs));
    let (mut report, proofs) = summary.conclude(history);
    report.name = consistency.name().into();
    (report, proofs)
}

/// Decides the objects of a history in parallel.
fn decide_each(
    history: &History,
    decide: impl Fn(&Object<'_>) -> Result<Decision, Exhausted> + Sync,
) -> Summary {
    let objects = Objects::of(history);
    let decide_one = |number| {
        let object = objects.get(number);
        let decision = match decide(&object) {
            Ok(decision) => decision,
            // A limit leaves only this object unknown. Another may still show a violation.
            Err(exhausted) => {
                let name = key_name(history.values(), object.key, "the history");
                Decision::Unknown(format!("{name}: {exhausted}"))
            }
        };
        (object.key, decision)
    };
    let decisions: Vec<_> = (0..objects.len()).into_par_iter().map(decide_one).collect();

    let mut summary = Summary::new(objects.len());
    for (key, decision) in decisions {
        summary.add(key, decision);
    }
    summary
}
