//! Explains why a queue, a stack, a set, a counter or a list is not linearizable. Each algorithm
//! gives the argument; here it becomes a counterexample with a minimal core.

use checker_base::history::Object;
use checker_base::history::{History, ValueId, View};
use checker_base::models::Model;
use checker_base::text::{describe, describe_value};

use crate::linearizability::argument::SHOWN_MAX;
pub(super) use crate::linearizability::argument::{Argument, Contradiction};
use crate::linearizability::budget::Budget;
use crate::linearizability::explain_lock::explain_lock;
use crate::linearizability::minimal::{Minimal, minimal};

/// A linearization if one is asked for, or what contradicts any.
pub(super) type Decided = Result<Option<Vec<u32>>, Contradiction>;

/// Returns the same contradiction with a minimal core.
pub(super) fn reduced(
    history: &History,
    model: Model,
    object: &Object<'_>,
    Contradiction { mut core, mut argument }: Contradiction,
    budget: &Budget,
) -> Contradiction {
    core.sort_unstable();
    core.dedup();
    let Minimal { core, culprit } = minimal(history, model, object, core, argument.culprit, budget);
    if model == Model::Mutex {
        argument = explain_lock(history, object, &core, culprit);
    }
    argument.shown.truncate(SHOWN_MAX);
    Contradiction { core, argument }
}

/// Returns an operation by its place.
pub(super) fn view(history: &History, place: u32) -> View<'_> {
    history.view(place as usize)
}

/// Describes an operation by its place.
pub(super) fn describe_at(history: &History, place: u32) -> String {
    describe(view(history, place))
}

/// Describes an element by its value.
pub(super) fn describe_element(history: &History, value: ValueId) -> String {
    describe_value(&history.values().json(value))
}
