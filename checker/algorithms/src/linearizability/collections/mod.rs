//! Exact and nearly linear algorithms for collections with unique elements and similar objects:
//! queues, stacks, sets, mutexes, counters and lists.
//!
//! An algorithm returns `None` if it does not apply, for example because an element was added
//! twice. It never guesses.
//!
//! Time is counted in *gaps*: gap `g` lies between event `g` and the next one. An operation takes
//! effect in one of the gaps `invoked..completed`. The *critical interval* of an element contains
//! the gaps in which it is certainly in the collection: from the last moment at which its add can
//! take effect to the first at which its remove can.

mod counter;
mod elements;
mod emptiness;
mod explain;
mod list;
mod queue;
mod queue_order;
mod stack;
mod two_state;

#[cfg(test)]
mod oracle;

use checker_base::history::History;
use checker_base::history::Object;
use checker_base::models::Model;

use self::explain::{Contradiction, Decided, reduced};
use super::budget::Budget;
use super::decision::Decision;

/// Checks an object if there is an algorithm that applies. Returns a linearization if one is asked
/// for.
pub(super) fn decide(
    history: &History,
    model: Model,
    object: &Object<'_>,
    budget: &Budget,
    with_order: bool,
) -> Option<Decision<Contradiction>> {
    Some(match specialised(model)?(history, object, with_order)? {
        Ok(order) => Decision::Valid { order },
        Err(found) => Decision::Invalid(Box::new(reduced(history, model, object, found, budget))),
    })
}

/// Whether an object is not linearizable, if there is an algorithm that applies.
pub(super) fn is_violated(history: &History, model: Model, object: &Object<'_>) -> Option<bool> {
    Some(specialised(model)?(history, object, false)?.is_err())
}

/// Checks an object if the algorithm applies. Returns a linearization if one is asked for.
type Specialised = fn(&History, &Object<'_>, bool) -> Option<Decided>;

/// Returns the specialised algorithm of a model.
fn specialised(model: Model) -> Option<Specialised> {
    match model {
        Model::Queue => Some(queue::queue),
        Model::Stack => Some(stack::stack),
        Model::Set => Some(two_state::set),
        Model::Mutex => Some(two_state::mutex),
        Model::Counter => Some(counter::counter),
        Model::List => Some(list::list),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
