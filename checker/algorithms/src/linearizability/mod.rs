//! Checks linearizability: is there one order of the operations that respects real time and
//! explains every result?
//!
//! Keys are independent objects, so each is judged alone, several in parallel.
//! Registers and collections with unique values have fast algorithms (`register/`, `collections/`).
//! Everything else is searched by its sequential specification (`search/`). `judge.rs` chooses
//! among them, and `blame.rs` finds the operation at fault.
//!
//! An *info* operation may take effect at any time after its invocation, or never. Those that
//! nobody can have observed cost nothing.

mod argument;
mod blame;
mod budget;
mod collections;
mod configuration;
mod counts;
mod decision;
mod delta_debugging;
mod explain_counter;
mod explain_lock;
mod judge;
mod linearizations;
mod minimal;
#[cfg(test)]
mod oracle_history;
mod parts;
mod register;
mod search;
mod slots;
mod timeline;

use std::collections::BTreeMap;

use checker_base::history::{History, Outcome, ValueId};
use checker_base::history::{Object, Objects};
use checker_base::models::Model;
use checker_base::proof::{ObjectProof, Proof};
use checker_base::report::{Fingerprint, Report, Violation};
use checker_base::sort::SharedSort;
use checker_base::specification::{ObjectConsistency, Specification};
use checker_base::text::{counted, key_name};
use checker_base::verdict::{CheckReport, Verdict};
use rayon::prelude::*;

pub use self::budget::Limits;
use self::budget::{Budget, Exhausted};
pub(crate) use self::decision::{Decision, Refutation};
pub use self::delta_debugging::{Core, minimize};
use self::judge::Judge;
pub use self::register::explain_register;

/// The name of the check.
pub const NAME: &str = "linearizable";

/// Judges every object of a history. The model must have all operations of the history. A history
/// without a successful operation is never valid.
pub fn check(history: &History, model: Model, limits: &Limits) -> CheckReport {
    judge(history, model, limits, false).0.into()
}

/// Judges every object of a history, and returns a proof for each.
pub fn check_with_proofs(
    history: &History,
    model: Model,
    limits: &Limits,
) -> (CheckReport, Vec<ObjectProof>) {
    let (report, proofs) = judge(history, model, limits, true);
    (report.into(), proofs)
}

/// Whether an object of a history is certainly not linearizable, as far as a search of so many
/// steps can tell. Quicker than [`check`], because it explains nothing.
pub fn is_violated(history: &History, model: Model, steps: u64) -> bool {
    let judge = Judge::new(history, model);
    let budget = Budget::new(&Limits::default()).with_steps(steps);
    let objects = Objects::of(history);
    (0..objects.len()).any(|number| judge.test(&objects.get(number), &budget) == Some(false))
}

/// Checks every object of a history. Valid objects get a proof only `with_order`.
pub fn judge(
    history: &History,
    model: Model,
    limits: &Limits,
    with_order: bool,
) -> (Report, Vec<ObjectProof>) {
    unless_nothing_succeeded(history, judge_objects(history, model, limits, with_order))
}

/// Judges every object of a history by a specification from outside the crate, and returns a proof
/// for each if they are asked for.
pub fn check_custom<S: Specification + Sync + ?Sized>(
    history: &History,
    specification: &S,
    consistency: ObjectConsistency,
    limits: &Limits,
    with_proofs: bool,
) -> (Report, Vec<ObjectProof>) {
    let budget = Budget::new(limits);
    let judge = search::CustomSearch::new(history, specification, consistency);
    let decided = decide_each(history, |object| judge.judge(object, &budget, with_proofs));
    let (report, proofs) = unless_nothing_succeeded(history, decided);
    (Report { name: consistency.name().into(), ..report }, proofs)
}

/// A history without a successful operation proves nothing.
fn unless_nothing_succeeded(
    history: &History,
    (report, proofs): (Report, Vec<ObjectProof>),
) -> (Report, Vec<ObjectProof>) {
    let has_success = || history.operations().iter().any(|o| o.outcome == Outcome::Ok);
    if report.verdict == Verdict::Valid && !has_success() {
        let detail = "no operation succeeded, so the result is unknown";
        return (Report::new(NAME, Verdict::Unknown, detail), vec![]);
    }
    (report, proofs)
}

fn judge_objects(
    history: &History,
    model: Model,
    limits: &Limits,
    with_order: bool,
) -> (Report, Vec<ObjectProof>) {
    let budget = Budget::new(limits);
    let judge = Judge::new(history, model);
    if !with_order && let Some(objects) = judge.all_are_valid() {
        return summarise(history, objects, vec![]);
    }
    let (mut report, proofs) =
        decide_each(history, |object| judge.judge(object, &budget, with_order));
    judge.count_stale_reads(&mut report, &budget);
    (report, proofs)
}

/// Decides each object of a history.
fn decide_each(
    history: &History,
    judge: impl Fn(&Object<'_>) -> Result<Decision, Exhausted> + Sync,
) -> (Report, Vec<ObjectProof>) {
    let objects = Objects::of(history);
    let decide = |number| {
        let object = objects.get(number);
        let decided = judge(&object);
        let decision = decided.unwrap_or_else(|exhausted| {
            Decision::Undecided(format!(
                "{}: {exhausted}",
                key_name(history.values(), object.key, "the history")
            ))
        });
        (object.key, decision)
    };
    let decisions: Vec<_> = (0..objects.len()).into_par_iter().map(decide).collect();
    summarise(history, objects.len(), decisions)
}

fn summarise(
    history: &History,
    keys: usize,
    decisions: Vec<(ValueId, Decision)>,
) -> (Report, Vec<ObjectProof>) {
    let operations = history.operations().len();
    let (mut violations, mut undecided, mut proofs) = (Vec::new(), Vec::new(), Vec::new());
    let mut names = Vec::new();
    for (key, decision) in decisions {
        match decision {
            Decision::Valid { order } => {
                proofs.extend(order.map(|order| ObjectProof { key, proof: Proof::Order(order) }));
            }
            Decision::Invalid(refutation) => {
                let Refutation { core, violation, former_fingerprint } = *refutation;
                names.push((violation.fingerprint.clone(), former_fingerprint));
                proofs.push(ObjectProof { key, proof: Proof::Core(core) });
                violations.push(violation);
            }
            Decision::Undecided(reason) => undecided.push(reason),
        }
    }
    violations.shared_sort_by_key(|violation| violation.time);
    let scope = format!("{operations} operations on {}", counted(keys, "key"));
    let report = if !violations.is_empty() {
        let left = match undecided.len() {
            0 => String::new(),
            left => format!(", {} unknown", counted(left, "key")),
        };
        let wrong = counted(violations.len(), "key");
        let detail = format!("{scope}; {wrong} not linearizable{left}");
        Report {
            former_fingerprints: former_fingerprints(&names),
            ..report(Verdict::Invalid, detail, violations)
        }
    } else if let Some(first) = undecided.first() {
        let detail = format!("{scope}; {} unknown, first {first}", counted(undecided.len(), "key"));
        report(Verdict::Unknown, detail, vec![])
    } else {
        report(Verdict::Valid, scope, vec![])
    };
    (report, proofs)
}

/// Takes the present and the former fingerprint of each violation, and keeps those pairs that hold
/// for all violations with that fingerprint. A former name must not accept more than it did.
fn former_fingerprints(names: &[(Fingerprint, Option<Fingerprint>)]) -> BTreeMap<String, String> {
    let mut renamed = BTreeMap::new();
    for (present, former) in names {
        if let Some(former) = former {
            renamed.insert(format!("{NAME}: {present}"), format!("{NAME}: {former}"));
        }
    }
    for (present, _) in names.iter().filter(|(_, former)| former.is_none()) {
        renamed.remove(&format!("{NAME}: {present}"));
    }
    renamed
}

fn report(verdict: Verdict, detail: String, violations: Vec<Violation>) -> Report {
    Report { violations, ..Report::new(NAME, verdict, detail) }
}
