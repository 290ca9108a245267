//! Mutants of objects and transactions.
//!
//! A valid history has an order of operations that explains it. So it can be replayed as if the
//! system had one anomaly, with all later responses in agreement (`inject.rs`). Only the part
//! that differs is checked.

use std::borrow::Cow;
use std::collections::BTreeMap;

use checker_algorithms::linearizability::{self, Limits};
use checker_algorithms::transactions::{self, Consistency};
use checker_base::history::{History, ValueId};
use checker_base::history::{Object, Objects};
use checker_base::models::{Family, Model};
use checker_base::proof::{ObjectProof, Proof};
use rayon::prelude::*;

use super::Subject;
use super::anomaly::Anomaly;
use super::inject::{Mutant, inject, sites};
use super::object::State;
use super::sample::{MUTANTS, Series};
use super::serial::{in_order_of_completion, replay_serially};
use super::spread::spread;
use super::witness::Witness;
use crate::prepare;

/// The most operations and elements that all mutants of a kind may go through. Where a mutant
/// changes much, fewer are tried.
const WORK_MAX: usize = 3_200_000;
/// The cost of checking one operation, in replayed operations.
const WORK_PER_CHECKED: usize = 16;
/// The cost of checking one transaction if stale reads are permitted, which allows many orders.
const WORK_PER_WEAK_TRANSACTION: usize = 128;

/// Explains each object of a history, and lets `measure` use the explanations. There are none if no
/// serial system is known for the model.
pub(super) fn with_witnesses<T>(
    history: &History,
    model: Model,
    consistency: Consistency,
    limits: &Limits,
    measure: impl FnOnce(&[Witness<'_>]) -> T,
) -> T {
    let object_model = object_of(model);
    let Ok(history) = prepare::named(history, object_model) else { return measure(&[]) };
    let expanded = if model == Model::RwRegister {
        transactions::with_point_reads(&history, consistency)
    } else {
        None
    };
    let history = expanded.map_or(history, Cow::Owned);

    // Only these checks ask for an order that explains everything.
    let has_order = match model.family() {
        Family::Object => true,
        Family::Transactions => consistency == Consistency::StrictSerializable,
        Family::Property => false,
    };
    let orders = if has_order { orders(&history, model, limits) } else { BTreeMap::new() };
    if !orders.is_empty() {
        return measure(&witnesses(&history, |object, _| {
            Some((State::new(object_model)?, orders.get(&object.key)?.clone()))
        }));
    }

    // Without a linearization, execute the operations serially, in the order of their completions.
    let Some((history, beginnings)) = replay_serially(&history, object_model) else {
        return measure(&[]);
    };
    let mut witnesses = witnesses(&history, |object, number| {
        Some((beginnings[number].clone(), in_order_of_completion(&history, object)))
    });
    for witness in &mut witnesses {
        witness.permits_old_reads = model.family() == Family::Transactions;
    }
    measure(&witnesses)
}

/// Returns the mutants of one kind.
pub(super) fn series<'a>(
    witnesses: &'a [Witness<'a>],
    subject: &'a Subject<'a>,
    anomaly: Anomaly,
) -> Series<'a> {
    Series::new(anomaly, move || {
        let of_object = |witness| {
            sites(witness, subject.model, anomaly).into_iter().map(move |place| (witness, place))
        };
        let all: Vec<_> = witnesses.iter().flat_map(of_object).collect();
        let mut work = 0;
        let mut has_any = false;
        spread(&all, MUTANTS).into_iter().map_while(move |(witness, place)| {
            // Go on beyond the limit until at least one mutant counts.
            if work > WORK_MAX && has_any {
                return None;
            }
            let result = try_mutant(witness, subject, anomaly, place, &mut work);
            has_any |= result.is_some();
            Some(result)
        })
    })
}

/// Returns whether a mutant is detected, or nothing if it changes nothing.
fn try_mutant(
    witness: &Witness<'_>,
    subject: &Subject<'_>,
    anomaly: Anomaly,
    place: u32,
    work: &mut usize,
) -> Option<bool> {
    match inject(witness, subject.model, anomaly, place, work) {
        Mutant::Equivalent => None,
        Mutant::Unobserved => Some(false),
        Mutant::Observed(history) => {
            let each = if witness.permits_old_reads {
                WORK_PER_WEAK_TRANSACTION
            } else {
                WORK_PER_CHECKED
            };
            *work += each * history.operations().len() + history.values().size();
            Some((subject.detects)(&history))
        }
    }
}

/// Follows the operations on each object. `explained` returns the state in which it begins, and an
/// order of its operations.
fn witnesses(
    history: &History,
    explained: impl Fn(&Object<'_>, usize) -> Option<(State, Vec<u32>)> + Sync,
) -> Vec<Witness<'_>> {
    let objects = Objects::of(history);
    let witness = |number: usize| {
        let object = objects.get(number);
        let (state, order) = explained(&object, number)?;
        let places = object.iter().map(|(place, _)| place).collect();
        Some(Witness::new(history, state, places, order))
    };
    (0..objects.len()).into_par_iter().filter_map(witness).collect()
}

/// Returns the object whose responses a property is about.
pub(super) fn object_of(model: Model) -> Model {
    match model {
        Model::SetFull => Model::Set,
        Model::TotalQueue => Model::Queue,
        Model::CounterBounds => Model::Counter,
        Model::LongFork => Model::RwRegister,
        Model::MonotonicReads | Model::SessionGuarantees | Model::BoundedStaleness => {
            Model::CasRegister
        }
        Model::MonotonicIds => Model::UniqueIds,
        model => model,
    }
}

/// Returns an order of the operations that explains each object, by key.
pub(super) fn orders(
    history: &History,
    model: Model,
    limits: &Limits,
) -> BTreeMap<ValueId, Vec<u32>> {
    let proofs = match model.family() {
        Family::Object => {
            let (_, proofs) = linearizability::check_with_proofs(history, model, limits);
            proofs
        }
        Family::Transactions => {
            let findings = transactions::check(history, model, Consistency::default(), limits);
            findings.map(|findings| findings.proofs).unwrap_or_default()
        }
        Family::Property => Vec::new(),
    };
    let order = |ObjectProof { key, proof }| match proof {
        Proof::Order(order) => Some((key, order)),
        _ => None,
    };
    proofs.into_iter().filter_map(order).collect()
}
