//! Checks an object by searching with the specification of its model.

use checker_base::history::Object;
use checker_base::history::{History, NEVER};
use checker_base::models::Model;
use checker_base::models::counter::Counter;
use checker_base::models::kv::Kv;
use checker_base::models::list::List;
use checker_base::models::lock::Lock;
use checker_base::models::multi_register::MultiRegister;
use checker_base::models::mutex::Mutex;
use checker_base::models::sequence::{Queue, Stack};
use checker_base::models::set::Set;
use checker_base::models::specification::SequentialSpecification;

use super::super::argument::Contradiction;
use super::super::budget::{Budget, Exhausted};
use super::super::decision::Decision;
use super::super::explain_lock::explain_lock;
use super::super::minimal::{Minimal, minimal};
use super::calls::Calls;
use super::explain::{Evidence, explain};
use super::passes::{SearchResult, search};
use super::shrink;

/// Evaluates `known` with a type alias for the specification of a model, or `unknown` if the model
/// has none. For `Model::Queue`, `with_specification!(model, S => f::<S>(), None)` is
/// `f::<Queue>()`.
macro_rules! with_specification {
    ($model:expr, $s:ident => $known:expr, $unknown:expr) => {
        with_specification!(@ $model, $s, $known, $unknown,
            MultiRegister, Kv, Counter, Set, Queue, Stack, Lock, Mutex, List)
    };
    (@ $model:expr, $s:ident, $known:expr, $unknown:expr, $($name:ident),*) => {
        match $model {
            $(Model::$name => {
                type $s = $name;
                $known
            })*
            _ => $unknown,
        }
    };
}

/// The most steps of the search that finds the culprit within a core.
const STEPS_PER_CULPRIT: u64 = 200_000;

/// Checks objects of one history and model.
pub(in super::super) struct ObjectChecker<'a> {
    history: &'a History,
    model: Model,
}

impl<'a> ObjectChecker<'a> {
    /// Prepares to check a history by a model.
    pub(in super::super) fn new(history: &'a History, model: Model) -> Self {
        Self { history, model }
    }

    /// Checks one object. Returns a linearization if one is asked for.
    pub(in super::super) fn evaluate(
        &self,
        object: &Object<'_>,
        budget: &Budget,
        with_order: bool,
    ) -> Result<Decision<Contradiction>, Exhausted> {
        with_specification!(self.model, S => decide::<S>(self, object, budget, with_order), {
            let reason = format!("a {} has no sequential specification", self.model);
            Ok(Decision::Unknown(reason))
        })
    }

    /// Whether an object is linearizable. Returns nothing if that is unknown.
    pub(in super::super) fn test(&self, object: &Object<'_>, budget: &Budget) -> Option<bool> {
        with_specification!(self.model, S => test::<S>(self, object, budget), None)
    }
}

fn test<S: SequentialSpecification>(
    checker: &ObjectChecker<'_>,
    object: &Object<'_>,
    budget: &Budget,
) -> Option<bool> {
    let calls = Calls::<S>::read(checker.history, object).ok()?;
    Some(matches!(search(&calls, budget, false).ok()?, SearchResult::Linearizable(_)))
}

fn decide<S: SequentialSpecification>(
    checker: &ObjectChecker<'_>,
    object: &Object<'_>,
    budget: &Budget,
    with_order: bool,
) -> Result<Decision<Contradiction>, Exhausted> {
    let whole = match Calls::<S>::read(checker.history, object) {
        Ok(whole) => whole,
        Err(reason) => return Ok(Decision::Unknown(reason)),
    };
    let place = |call: u32| whole.calls[call as usize].operation;
    Ok(match search(&whole, budget, with_order)? {
        SearchResult::Linearizable(order) => {
            Decision::Valid { order: with_order.then(|| order.into_iter().map(place).collect()) }
        }
        SearchResult::NotLinearizable { at, possible } => {
            let core = shrink::shrink(&whole, at, budget);
            let contradiction =
                build_contradiction(checker, object, &whole, at, &possible, core, budget);
            Decision::Invalid(Box::new(contradiction))
        }
    })
}

/// Builds the contradiction from a core. If the core ends at the same operation as the whole
/// object, it reports the possible states of the whole, which are fewer.
fn build_contradiction<S: SequentialSpecification>(
    checker: &ObjectChecker<'_>,
    object: &Object<'_>,
    whole: &Calls<S>,
    at: u32,
    possible: &[S::State],
    core: Calls<S>,
    budget: &Budget,
) -> Contradiction {
    let stuck = whole.calls[at as usize].operation;
    let places = core.calls.iter().map(|call| call.operation).collect();
    let found = minimal(checker.history, checker.model, object, places, stuck, budget);
    let Minimal { core: places, culprit } = found;
    if matches!(checker.model, Model::Lock | Model::Mutex) {
        let argument = explain_lock(checker.history, object, &places, culprit);
        return Contradiction { core: places, argument };
    }

    let states = if culprit == stuck {
        describe_states(checker, whole, possible)
    } else {
        // The minimal core ends at another operation, so its states need a search of their own.
        let kept =
            core.calls.iter().filter(|call| places.binary_search(&call.operation).is_ok()).copied();
        let core = core.only(kept.collect());
        match search(&core, &budget.with_steps(STEPS_PER_CULPRIT), false) {
            Ok(SearchResult::NotLinearizable { at, possible })
                if core.calls[at as usize].operation == culprit =>
            {
                describe_states(checker, &core, &possible)
            }
            _ => Vec::new(),
        }
    };

    let is_open = |place: &u32| {
        let operation = &checker.history.operations()[*place as usize];
        let end = checker.history.operations()[culprit as usize].completed;
        operation.completed > end || operation.completed == NEVER
    };
    let open = places.iter().copied().filter(is_open).collect();
    let evidence = Evidence { model: checker.model, culprit, states, core: &places, open };
    let argument = explain(checker.history, object, &evidence);
    Contradiction { core: places, argument }
}

fn describe_states<S: SequentialSpecification>(
    checker: &ObjectChecker<'_>,
    of: &Calls<S>,
    states: &[S::State],
) -> Vec<String> {
    let values = checker.history.values();
    states.iter().map(|state| of.specification.describe(state, values)).collect()
}

/// Returns what each pass alone can prove: that there is a linearization, that there is none, or
/// nothing.
#[cfg(test)]
pub(super) fn each_pass(
    model: Model,
    history: &History,
    object: &Object<'_>,
    budget: &Budget,
) -> [Option<bool>; 6] {
    with_specification!(model, S => {
        super::passes::each_pass(&Calls::<S>::read(history, object).unwrap(), budget)
    }, [None; 6])
}

/// Whether any closed part around one or two witnesses is not linearizable. In a linearizable
/// history none may be.
#[cfg(test)]
pub(super) fn some_part_is_impossible(
    model: Model,
    history: &History,
    object: &Object<'_>,
    budget: &Budget,
) -> bool {
    with_specification!(model, S => {
        let whole = Calls::<S>::read(history, object).unwrap();
        shrink::some_part_is_impossible(&whole, budget)
    }, false)
}
