//! The independent verifier of certificates. It trusts neither the search nor the specialised
//! algorithms, and does not depend on their crate. Of `checker_base` it uses only the history, the
//! interface of custom objects, and the formatting of its messages.
//!
//! **Valid** takes one pass over a linearization of each object (`order.rs`). **Invalid** takes a
//! small core (`core.rs`). An exhaustive search shows that it is impossible (`search.rs`), and
//! further checks that the omitted operations cannot change that (`omitted.rs`, `relaxed.rs`). For
//! transactions it takes a cycle, an anomaly, or a few of them that contradict each other in every
//! order (`transactions/`). Time and memory are limited (`limits.rs`).

// The crate is internal, so it is documented with its private items.
#![allow(rustdoc::private_intra_doc_links)]

mod core;
mod custom;
mod limits;
mod omitted;
mod order;
mod relaxed;
mod search;
mod sequential;
mod specification;
mod transactions;
mod verifier;

use std::collections::HashMap;
use std::sync::Arc;

use checker_base::history::{History, Outcome, ValueId};
use checker_base::models::{Family, Model};
use checker_base::proof::{ObjectProof, Proof};
use checker_base::specification::CustomObject;
use checker_base::text::key_name;
use checker_base::verdict::Verdict;
use rustc_hash::FxBuildHasher;

pub use self::core::Cores;
use self::custom::CustomCalls;
use self::limits::Budget;
pub use self::limits::{Limit, VerifyLimits};
pub use self::verifier::{Refusal, keys};
use self::verifier::{Verifier, refuse, too_large};

/// The claim of a certificate about a history.
#[derive(Clone, Copy, Debug)]
pub struct Claim<'a> {
    /// The model by which the history is checked.
    pub model: Model,
    /// The consistency model by Elle's name: `strict-serializable`, `serializable`, …;
    /// `linearizable` for objects.
    pub consistency: &'a str,
    /// The verdict.
    pub verdict: Verdict,
}

/// The numbers of objects in an accepted certificate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Accepted {
    /// Objects with a valid linearization.
    pub valid: usize,
    /// Objects with a proven violation.
    pub invalid: usize,
    /// Objects without a proof.
    pub unproved: usize,
}

/// Returns the default consistency model by which a model is checked.
pub fn consistency_of(model: Model) -> &'static str {
    match model.family() {
        Family::Object if model != Model::MultiRegister => "linearizable",
        Family::Object | Family::Transactions => "strict-serializable",
        Family::Property => "",
    }
}

/// Verifies that proofs prove a verdict. *Valid* needs a linearization of every object, and
/// *invalid* one proven violation. All other proofs must be right too. Nothing proves *unknown*,
/// and no proof of *valid* decides about a history that lacks its end.
pub fn verify(
    history: &History,
    claim: Claim<'_>,
    proofs: &[ObjectProof],
) -> Result<Accepted, Refusal> {
    verify_within(history, claim, None, proofs, VerifyLimits::of(history))
}

/// Like [`verify`], for custom objects.
pub fn verify_described(
    history: &History,
    object: &Arc<CustomObject>,
    verdict: Verdict,
    proofs: &[ObjectProof],
) -> Result<Accepted, Refusal> {
    let claim = Claim { model: Model::Described, consistency: object.consistency.name(), verdict };
    verify_within(history, claim, Some(object), proofs, VerifyLimits::of(history))
}

/// Like [`verify`], with other limits, and with the file that describes the objects if one does.
pub fn verify_within(
    history: &History,
    claim: Claim<'_>,
    object: Option<&Arc<CustomObject>>,
    proofs: &[ObjectProof],
    limits: VerifyLimits,
) -> Result<Accepted, Refusal> {
    let budget = Budget::new(limits);
    let custom = object.map(|object| CustomCalls::new(history, object, budget));
    let verifier = Verifier::new(history, claim.model, claim.consistency);
    let accepted = verify_each(Verifier { custom, budget, ..verifier }, proofs)?;
    conclude(history, claim.verdict, accepted)
}

/// Decides whether accepted proofs prove a verdict.
fn conclude(history: &History, verdict: Verdict, accepted: Accepted) -> Result<Accepted, Refusal> {
    let has_success = history.operations().iter().any(|operation| operation.outcome == Outcome::Ok);
    match verdict {
        Verdict::Valid if !has_success => {
            refuse("no operation of the history succeeded, so there is nothing to certify".into())
        }
        Verdict::Valid if accepted.invalid > 0 => {
            refuse(format!("it claims valid, but {} is violated", objects(accepted.invalid)))
        }
        Verdict::Valid if accepted.unproved > 0 => {
            refuse(format!("it claims valid, but {} has no proof", objects(accepted.unproved)))
        }
        Verdict::Invalid if accepted.invalid == 0 => {
            refuse("it claims invalid, but proves no violation".into())
        }
        Verdict::Unknown => refuse("it claims unknown, which proves nothing".into()),
        // The missing end of a history could add a violation, but could not undo one.
        Verdict::Valid => match history.missing_end() {
            Some(missing) => Err(Refusal::Undecided(format!(
                "it proves only the recorded part valid, and the history is incomplete: {missing}"
            ))),
            None => Ok(accepted),
        },
        Verdict::Invalid => Ok(accepted),
    }
}

fn objects(count: usize) -> String {
    if count == 1 { "1 object".into() } else { format!("{count} objects") }
}

/// Verifies each proof by itself. Fails with the first that is wrong.
pub fn verify_all(
    history: &History,
    model: Model,
    consistency: &str,
    proofs: &[ObjectProof],
) -> Result<Accepted, Refusal> {
    verify_each(Verifier::new(history, model, consistency), proofs)
}

/// Verifies every proof, and counts the objects by what was proved about them.
fn verify_each(mut verifier: Verifier<'_>, proofs: &[ObjectProof]) -> Result<Accepted, Refusal> {
    let history = verifier.history;
    if verifier.model == Model::Described && verifier.custom.is_none() {
        return Err(Refusal::Unproved("it lacks the object file".into()));
    }
    let mut violated: HashMap<ValueId, bool, FxBuildHasher> = HashMap::default();
    for ObjectProof { key, proof } in proofs {
        let name = key_name(history.values(), *key, "the history");
        verifier.object(*key, proof).map_err(|refusal| refusal.of_object(&name))?;
        let is_violated = !matches!(proof, Proof::Order(_));
        // An object may have several proofs only if all of them prove violations.
        let earlier = violated.insert(*key, is_violated);
        if earlier.is_some_and(|was_violated| !(was_violated && is_violated)) {
            return Err(Refusal::Unproved(format!(
                "{name} has an order and other proofs beside it"
            )));
        }
    }

    let invalid = violated.values().filter(|is_violated| **is_violated).count();
    let valid = violated.len() - invalid;
    let unproved = verifier.places.len() - violated.len();
    Ok(Accepted { valid, invalid, unproved })
}

impl Verifier<'_> {
    /// Checks the proof of one object.
    fn object(&mut self, key: ValueId, proof: &Proof) -> Result<(), Refusal> {
        let Some(places) = self.places.get(&key).cloned() else {
            return Err(Refusal::Unproved("the history has no operation on it".into()));
        };
        // An earlier proof of the same object may have named some of them.
        places.iter().for_each(|place| self.named[*place as usize] = false);
        self.budget.check_time().map_err(too_large)?;
        let is_order = matches!(proof, Proof::Order(_));
        if let Some(custom) = &mut self.custom {
            custom.begin(&places, is_order);
        }
        let verified = self.proof(key, &places, proof);
        match self.custom.as_ref().and_then(CustomCalls::trouble) {
            // An order that works is right, even if some next states were missing.
            Some(trouble) if !(is_order && verified.is_ok()) => {
                Err(Refusal::undecided(trouble.limit, trouble.reason.clone()))
            }
            _ => verified,
        }
    }

    fn proof(&mut self, key: ValueId, places: &[u32], proof: &Proof) -> Result<(), Refusal> {
        match (self.model.family(), proof) {
            (Family::Object, Proof::Order(order)) => Ok(self.order(key, places, order)?),
            (Family::Object, Proof::Core(core)) if self.is_sequential() => {
                self.sequential_core(key, places, core)
            }
            (Family::Object, Proof::Core(core)) => self.core(key, places, core).map(drop),
            (Family::Object | Family::Property, _) => {
                Err(Refusal::Unproved(format!("a {} has no proofs of this kind", self.model)))
            }
            (Family::Transactions, proof) => Ok(self.transactions(places, proof)?),
        }
    }
}
