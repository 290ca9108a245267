//! Checks stacks (last in, first out).
//!
//! A stack with unique values is linearizable if and only if every operation that found it empty
//! has a possible gap (`emptiness.rs`) and all values can be *peeled* (Lee and Mathur, OOPSLA
//! 2025). A value can be peeled if each of its operations has a gap that no other remaining value's
//! critical interval covers. Such a value can lie at the bottom. `stack/peel.rs` peels all values
//! in near-linear time, and `stack/order.rs` derives a linearization.
//!
//! A pop with unknown outcome may have had no effect. If the history is linearizable without these
//! pops, it is linearizable. If it is not linearizable without the values that they may have
//! removed, it is not. In between, `stack/unknown_pops.rs` matches these pops with values.

mod coverage;
mod order;
mod peel;
mod unknown_pops;
mod unplaced;

use checker_base::history::Object;
use checker_base::history::{History, NEVER};

use self::peel::peel;
use super::elements::{Collection, Element, Names, Observation};
use super::emptiness::EmptyGaps;
use super::explain::{Argument, Contradiction, Decided, describe_at, describe_element};

const STACK: Names = Names { add: "push", remove: "pop", peek: "peek" };

/// The most values that may be peeled while looking for a small core.
const PEELED_FOR_CORE_MAX: usize = 4_000_000;

/// Checks a stack. Returns nothing if values are not unique, or if pops with unknown outcome leave
/// the verdict unknown.
pub(in crate::linearizability) fn stack(
    history: &History,
    object: &Object<'_>,
    with_order: bool,
) -> Option<Decided> {
    let decided = match Collection::of(history, object, &STACK)? {
        Ok(collection) => decide(&collection, with_order)?,
        Err(contradiction) => Err(contradiction),
    };
    Some(decided.map(|order| with_order.then_some(order)))
}

fn decide(
    collection: &Collection<'_>,
    with_order: bool,
) -> Option<Result<Vec<u32>, Contradiction>> {
    let all: Vec<u32> = (0..collection.elements.len() as u32).collect();
    let conflict = match find_order(collection, &all, with_order) {
        Ok(order) => return Some(Ok(order)),
        Err(conflict) => conflict,
    };

    // The conflict is certain unless a pop with unknown outcome may have removed a value.
    let is_left = |number: &u32| collection.elements[*number as usize].is_left();
    if collection.unknown.is_empty() || !all.iter().any(is_left) {
        return Some(Err(conflict.contradiction(collection)));
    }

    // A conflict among the values that known pops returned is certain too.
    let certain: Vec<u32> = all.into_iter().filter(|number| !is_left(number)).collect();
    match find_order(collection, &certain, false) {
        Ok(_) => unknown_pops::decide(collection, with_order),
        Err(conflict) => Some(Err(conflict.contradiction(collection))),
    }
}

/// The reason why a stack is not linearizable.
enum Conflict {
    /// None of these values can lie at the bottom.
    Stuck(Vec<u32>),
    /// This operation found the stack empty although these elements were in it.
    NotEmpty(Observation, Vec<Element>),
}

/// Looks for a linearization of the operations on these values. It is empty if none is asked for.
fn find_order(
    collection: &Collection<'_>,
    values: &[u32],
    with_order: bool,
) -> Result<Vec<u32>, Conflict> {
    let empties = if collection.empties.is_empty() {
        Vec::new()
    } else {
        let elements: Vec<Element> =
            values.iter().map(|number| collection.elements[*number as usize]).collect();
        let gaps = EmptyGaps::of(&elements, collection.events());
        gaps.place(&collection.empties)
            .map_err(|observation| Conflict::NotEmpty(observation, elements))?
    };
    let peeled = peel(collection, values, with_order).map_err(Conflict::Stuck)?;
    Ok(if with_order { order::order(collection, values, &peeled, &empties) } else { Vec::new() })
}

impl Conflict {
    fn contradiction(self, collection: &Collection<'_>) -> Contradiction {
        match self {
            Self::NotEmpty(observation, elements) => collection.not_empty(&elements, observation),
            Self::Stuck(values) => wrong_nesting(collection, &minimize(collection, values)),
        }
    }
}

/// Reduces values that cannot be peeled to a small set. Values that stay long cover many others, so
/// they are tried first.
fn minimize(collection: &Collection<'_>, mut values: Vec<u32>) -> Vec<u32> {
    // Once the work is used up, no candidate counts as stuck, so the values stay as they are.
    let mut work = 0;
    let mut is_stuck = |values: &[u32]| {
        work += values.len();
        work <= PEELED_FOR_CORE_MAX && peel(collection, values, false).is_err()
    };
    let longest_stay_first = |number: &u32| {
        let element = &collection.elements[*number as usize];
        std::cmp::Reverse(element.last_begin() - element.added_by)
    };
    values.sort_by_cached_key(longest_stay_first);

    // Keep the shortest prefix that is stuck, among those whose length is a power of two.
    let mut prefix_len = 2;
    while prefix_len < values.len() {
        if is_stuck(&values[..prefix_len]) {
            values.truncate(prefix_len);
        }
        prefix_len *= 2;
    }

    // Remove ever smaller pieces, as long as the rest is stuck.
    let mut piece = values.len().div_ceil(2);
    loop {
        let mut start = 0;
        while start < values.len() {
            let end = (start + piece).min(values.len());
            let rest = [&values[..start], &values[end..]].concat();
            if is_stuck(&rest) { values = rest } else { start = end }
        }
        if piece == 1 {
            return values;
        }
        piece = piece.div_ceil(2);
    }
}

/// Explains that no nesting of these values is possible.
fn wrong_nesting(collection: &Collection<'_>, values: &[u32]) -> Contradiction {
    let history = collection.history;
    let mut members: Vec<Element> =
        values.iter().map(|number| collection.elements[*number as usize]).collect();
    members.sort_by_key(|element| element.added_from);
    let mut steps = Vec::new();
    let mut shown = Vec::new();
    for element in &members {
        let words = describe_element(history, element.value);
        let since = collection.proof_of_add(element);
        shown.extend([element.add, since]);
        let pushed = format!("{words} was pushed by {}", describe_at(history, element.add));
        let seen = if since == element.add {
            String::new()
        } else {
            format!(", was seen by {}", describe_at(history, since))
        };
        steps.push(if element.is_left() {
            format!("{pushed}{seen}, and was never popped.")
        } else {
            shown.push(element.remove);
            format!("{pushed}{seen}, and was popped by {}.", describe_at(history, element.remove))
        });
    }

    let pair = match members.as_slice() {
        [first, second] => popped_before(history, first, second),
        _ => None,
    };
    steps.push(pair.unwrap_or_else(|| {
        "Whichever of them lies at the bottom, another was above it while it was pushed, seen or popped.".into()
    }));

    // The culprit is the pop that completed last, or a peek if none of the values was popped.
    let last = members.iter().filter(|element| element.first_end != NEVER);
    let last = last.max_by_key(|element| if element.is_left() { 0 } else { element.removed_by });
    let culprit = last.map_or(0, |element| {
        if element.is_left() { collection.first_observer(element) } else { element.remove }
    });
    let values: Vec<_> = members.iter().map(|element| element.value).collect();
    let argument = Argument { kind: "out of order".into(), culprit, steps, shown };
    Contradiction { core: collection.closed(&values, &[]), argument }
}

/// Explains the usual case: the lower of two values was popped while the upper one was above it.
fn popped_before(history: &History, first: &Element, second: &Element) -> Option<String> {
    let is_above = first.added_by < second.added_from
        && first.removed_by != NEVER
        && second.added_by < first.removed_from.max(first.peeked_from)
        && first.removed_by <= second.last_begin();
    let words = |element: &Element| describe_element(history, element.value);
    let lower = words(first);
    let upper = words(second);
    is_above.then(|| format!("{upper} was above {lower} all the time while {lower} was popped."))
}
