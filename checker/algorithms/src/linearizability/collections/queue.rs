//! Checks queues (first in, first out).
//!
//! A queue with unique values is linearizable if and only if the order of its values has no cycle
//! (`queue_order.rs`) and every operation that found it empty has a possible gap (`emptiness.rs`).
//! Without peeks every cycle reduces to the pattern of Henzinger, Sezgin and Vafeiadis (CONCUR
//! 2013): two values were added in one order and removed in the other.
//!
//! A dequeue with unknown outcome may have removed one value that no other dequeue returned. If a
//! value was added before another one that was at the front later, it must have been removed by
//! then. That is its deadline. The earliest deadline gets the earliest such dequeue. If there are
//! too few of them, the queue is not linearizable. If the rest fits, it is. The algorithm leaves
//! everything in between unknown.

mod merge;

use checker_base::history::Object;
use checker_base::history::{History, NEVER};

use super::elements::{Collection, Element, NONE, Names, Observation};
use super::emptiness::{self, EmptyGaps};
use super::explain::{Argument, Contradiction, Decided, describe_at, describe_element};
use super::queue_order::{self, is_added_before, is_front_before};

const QUEUE: Names = Names { add: "enqueue", remove: "dequeue", peek: "peek" };

/// Checks a queue. Returns nothing if values are not unique, or if dequeues with unknown outcome
/// leave the verdict unknown.
pub(in crate::linearizability) fn queue(
    history: &History,
    object: &Object<'_>,
    with_order: bool,
) -> Option<Decided> {
    let decided = match Collection::of(history, object, &QUEUE)? {
        Ok(collection) => decide(&collection, with_order)?,
        Err(contradiction) => Err(contradiction),
    };
    Some(decided.map(|order| with_order.then_some(order)))
}

fn decide(
    collection: &Collection<'_>,
    with_order: bool,
) -> Option<Result<Vec<u32>, Contradiction>> {
    let elements = &collection.elements;
    if collection.unknown.is_empty() || !elements.iter().any(Element::is_left) {
        let found = find_order(collection, elements, with_order);
        return Some(found.map_err(|conflict| conflict.contradiction(collection, elements)));
    }
    let assigned = match assign(collection) {
        Ok(assigned) => assigned,
        Err(contradiction) => return Some(Err(contradiction)),
    };
    if let Ok(order) = find_order(collection, &assigned, with_order) {
        return Some(Ok(order));
    }
    // Values that may have been removed prove nothing, so only the others count.
    let certain: Vec<_> = elements.iter().filter(|element| !element.is_left()).copied().collect();
    let conflict = find_order(collection, &certain, false).err()?;
    Some(Err(conflict.contradiction(collection, &certain)))
}

/// The reason why a queue is not linearizable.
enum Conflict {
    /// Each of these values must precede the next one, and the last the first.
    Cycle(Vec<u32>),
    /// This operation found the queue empty although it was not.
    NotEmpty(Observation),
}

/// Looks for a linearization. It is empty if none is asked for.
fn find_order(
    collection: &Collection<'_>,
    elements: &[Element],
    with_order: bool,
) -> Result<Vec<u32>, Conflict> {
    let values = queue_order::order(elements, collection.events()).map_err(Conflict::Cycle)?;
    let gaps = if collection.empties.is_empty() {
        Vec::new()
    } else {
        let gaps = EmptyGaps::of(elements, collection.events());
        gaps.place(&collection.empties).map_err(Conflict::NotEmpty)?
    };
    Ok(if with_order { merge::order(collection, elements, &values, &gaps) } else { Vec::new() })
}

/// Assigns a dequeue with unknown outcome to each value that must have been removed.
fn assign(collection: &Collection<'_>) -> Result<Vec<Element>, Contradiction> {
    let mut assigned = collection.elements.clone();
    let deadlines = deadlines(collection);
    for (rank, deadline) in deadlines.iter().enumerate() {
        match collection.unknown.get(rank) {
            Some(&(from, place)) if from < deadline.at => {
                let element = &mut assigned[deadline.element as usize];
                *element = element.removed_by_unknown(from, place);
            }
            _ => return Err(too_few(collection, &deadlines[..=rank])),
        }
    }
    Ok(assigned)
}

/// The time by which a value must have been removed, although no dequeue returned it.
#[derive(Clone, Copy)]
struct Deadline {
    at: u32,
    element: u32,
    why: Why,
}

#[derive(Clone, Copy)]
enum Why {
    /// This element was added later, but was at the front by then.
    Overtaken(u32),
    /// This operation had found the queue empty by then.
    Empty(Observation),
}

/// Returns all deadlines, earliest first.
fn deadlines(collection: &Collection<'_>) -> Vec<Deadline> {
    let Collection { elements, empties, .. } = collection;
    // A value must be gone when the first operation completes that returned a value added after it,
    // or that began after its add and found the queue empty.
    let overtaken = suffix_minima(elements.iter().map(|element| element.first_end));
    let emptied = suffix_minima(empties.iter().map(|observation| observation.by));
    let deadline = |number: usize| {
        let added_by = elements[number].added_by;
        let later = elements.partition_point(|other| other.added_from < added_by);
        let looked = empties.partition_point(|observation| observation.from < added_by);
        let overtaken = overtaken.get(later).copied();
        let emptied = emptied.get(looked).copied();
        let overtaken = overtaken.map(|(at, other)| (at, Why::Overtaken(other as u32)));
        let emptied = emptied.map(|(at, observation)| (at, Why::Empty(empties[observation])));
        let first = overtaken.into_iter().chain(emptied).min_by_key(|(at, _)| *at);
        let (at, why) = first.filter(|(at, _)| *at != NEVER)?;
        Some(Deadline { at, element: number as u32, why })
    };
    let left = (0..elements.len()).filter(|number| elements[*number].is_left());
    let mut deadlines: Vec<_> = left.filter_map(deadline).collect();
    deadlines.sort_unstable_by_key(|deadline| deadline.at);
    deadlines
}

/// Returns the minimum of each suffix, with its index.
fn suffix_minima(
    numbers: impl DoubleEndedIterator<Item = u32> + ExactSizeIterator,
) -> Vec<(u32, usize)> {
    let mut least = Vec::with_capacity(numbers.len());
    for (place, number) in numbers.enumerate().rev() {
        let (later, later_place) = least.last().copied().unwrap_or((NEVER, place));
        least.push(if number < later { (number, place) } else { (later, later_place) });
    }
    least.reverse();
    least
}

/// Explains that too few dequeues with unknown outcome began in time for all deadlines.
fn too_few(collection: &Collection<'_>, deadlines: &[Deadline]) -> Contradiction {
    let Collection { history, elements, .. } = collection;
    let mut values = vec![];
    let mut others = vec![];
    let mut steps = vec![];
    let mut shown = vec![];
    for deadline in deadlines {
        let element = &elements[deadline.element as usize];
        values.push(element.value);
        shown.push(element.add);
        let since = describe_at(history, element.add);
        steps.push(match deadline.why {
            Why::Overtaken(other) => {
                let other = &elements[other as usize];
                values.push(other.value);
                shown.extend([other.add, collection.first_observer(other)]);
                format!(
                    "{since}. It was added before {}, which was at the front later: {}.",
                    describe_at(history, other.add),
                    describe_at(history, collection.first_observer(other))
                )
            }
            Why::Empty(observation) => {
                others.push(observation.place);
                shown.push(observation.place);
                format!(
                    "{since}. The queue was found empty later: {}.",
                    describe_at(history, observation.place)
                )
            }
        });
    }

    let possible = deadlines.len() - 1;
    let lost = if deadlines.len() == 1 { "it" } else { "any of them" };
    steps.push(format!(
        "No dequeue returned {lost}, and only {possible} with unknown outcome began early enough."
    ));
    let last = deadlines.last().map_or(0, |deadline| deadline.element);
    let culprit = elements[last as usize].add;
    let argument = Argument { kind: "lost value".into(), culprit, steps, shown };
    Contradiction { core: collection.closed(&values, &others), argument }
}

impl Conflict {
    fn contradiction(self, collection: &Collection<'_>, elements: &[Element]) -> Contradiction {
        match self {
            Self::Cycle(cycle) => out_of_order(collection, elements, &cycle),
            Self::NotEmpty(observation) => collection.not_empty(elements, observation),
        }
    }
}

/// Explains a cycle in the order of values.
fn out_of_order(collection: &Collection<'_>, elements: &[Element], cycle: &[u32]) -> Contradiction {
    let history = collection.history;
    let members: Vec<_> = cycle.iter().map(|number| &elements[*number as usize]).collect();
    let mut steps = Vec::new();
    let mut shown = Vec::new();
    for (place, a) in members.iter().enumerate() {
        let b = members[(place + 1) % members.len()];
        let a_words = describe_element(history, a.value);
        let b_words = describe_element(history, b.value);
        let (first, then, how) = if is_added_before(a, b) {
            (collection.proof_of_add(a), b.add, "was enqueued")
        } else {
            (collection.first_observer(a), collection.last_observer(b), "was at the front")
        };
        assert!(is_added_before(a, b) || is_front_before(a, b));
        shown.extend([first, then]);
        let is_never_dequeued = b.is_left() && then == b.add;
        steps.push(if is_never_dequeued && !is_added_before(a, b) {
            let first = describe_at(history, first);
            format!("{a_words} was at the front ({first}), but {b_words} was never dequeued.")
        } else {
            let first = describe_at(history, first);
            let then = describe_at(history, then);
            format!("{a_words} {how} before {b_words}: {first}, had completed before {then}.")
        });
    }

    let is_lost = members.iter().any(|element| element.is_left());
    let kind = if is_lost { "lost value" } else { "out of order" };

    // The culprit is the first observer of the value that reached the front last.
    let last = members.iter().max_by_key(|element| element.first_end.min(NEVER - 1));
    let last_seen = members.iter().filter(|element| element.first_end != NEVER);
    let last_seen = last_seen.max_by_key(|element| element.first_end);
    let culprit = last_seen.or(last).map_or(0, |element| collection.first_observer(element));
    let values: Vec<_> = members.iter().map(|element| element.value).collect();
    let argument = Argument { kind: kind.into(), culprit, steps, shown };
    Contradiction { core: collection.closed(&values, &[]), argument }
}

impl Collection<'_> {
    /// Explains that a collection was not empty during an operation that found it empty.
    pub(super) fn not_empty(
        &self,
        elements: &[Element],
        observation: Observation,
    ) -> Contradiction {
        let inside = emptiness::cover(elements, observation);
        let inside: Vec<_> = inside.iter().map(|number| &elements[*number as usize]).collect();
        let mut steps = vec![format!("{}.", describe_at(self.history, observation.place))];
        let mut shown = Vec::new();
        for element in &inside {
            let words = describe_element(self.history, element.value);
            let since = self.proof_of_add(element);
            shown.push(since);
            let since = describe_at(self.history, since);
            steps.push(if element.is_left() {
                format!("{words} was in it since {since}. No operation removed it.")
            } else {
                let until = self.last_observer(element);
                shown.push(until);
                format!(
                    "{words} was in it since {since}, until {}.",
                    describe_at(self.history, until)
                )
            });
        }
        let values: Vec<_> = inside.iter().map(|element| element.value).collect();
        let kind = "empty result while not empty";
        let argument = Argument { kind: kind.into(), culprit: observation.place, steps, shown };
        Contradiction { core: self.closed(&values, &[observation.place]), argument }
    }

    /// Returns the operation whose completion proves that an element was added.
    pub(super) fn proof_of_add(&self, element: &Element) -> u32 {
        if element.added_by == element.first_end {
            self.first_observer(element)
        } else {
            element.add
        }
    }

    /// Returns the first operation that completed with this element as its result, or else the add.
    pub(super) fn first_observer(&self, element: &Element) -> u32 {
        self.observer(element, |_, by| by == element.first_end)
    }

    /// Returns the last operation that began and returned this element, or else the add.
    pub(super) fn last_observer(&self, element: &Element) -> u32 {
        let last = element.last_begin();
        self.observer(element, |from, _| from == last)
    }

    /// Returns the remove or peek whose invocation and completion match, or else the add.
    fn observer(&self, element: &Element, has_interval: impl Fn(u32, u32) -> bool) -> u32 {
        if element.remove != NONE && has_interval(element.removed_from, element.removed_by) {
            return element.remove;
        }
        let mut peeks = self.peeks.iter();
        peeks.find(|peek| has_interval(peek.from, peek.by)).map_or(element.add, |peek| peek.place)
    }
}
