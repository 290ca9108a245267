//! Matches pops of unknown outcome with the values that no other pop returned.
//!
//! Such a value has a *deadline* if a later operation saw what lay beneath it. A pop that began
//! earlier can do whatever a later one can, so the earliest deadline gets the earliest pop. If the
//! pops do not suffice, the stack is not linearizable. Otherwise peeling tests the match. In the
//! rare case that it fails, one of the values in conflict needs an earlier pop, and each is tried.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use checker_base::history::{NEVER, ValueId};
use checker_base::text::counted;

use super::super::elements::{Collection, Element, NONE, Observation};
use super::super::explain::{Argument, Contradiction, describe_at, describe_element, view};
use super::{Conflict, find_order, minimize};
use crate::linearizability::argument::IMPOSSIBLE;

/// The most matches that are tested.
const ATTEMPTS_MAX: usize = 64;

/// The most values that an explanation names.
const SHOWN_MAX: usize = 8;

/// When a value must have been popped. Deadlines are ordered by time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Deadline {
    /// The event before which the value was popped.
    by: u32,
    /// The number of the value.
    number: u32,
}

/// Decides a stack. Returns nothing if no match that was tested fits.
pub(super) fn decide(
    collection: &Collection<'_>,
    with_order: bool,
) -> Option<Result<Vec<u32>, Contradiction>> {
    let observers = Observers::of(collection);
    let left = collection.elements.iter().zip(0..).filter(|(element, _)| element.is_left());
    let deadline =
        |(element, number): (&Element, u32)| Deadline { by: observers.last(element).by, number };
    let mut deadlines: Vec<_> = left.map(deadline).collect();
    match first_missed(collection, &mut deadlines) {
        Some(missed) => Some(Err(too_few_pops(collection, &observers, &deadlines[..=missed]))),
        None => search(collection, &deadlines, with_order, &mut 0).map(Ok),
    }
}

/// Sorts the deadlines, and finds the first for which no pop is left.
fn first_missed(collection: &Collection<'_>, deadlines: &mut [Deadline]) -> Option<usize> {
    deadlines.sort_unstable();
    let begun = collection.unknown.iter().map(|(from, _)| *from).chain(std::iter::repeat(NEVER));
    deadlines
        .iter()
        .zip(begun)
        .position(|(deadline, from)| deadline.by != NEVER && deadline.by <= from)
}

/// Searches for a linearization that keeps these sorted deadlines.
fn search(
    collection: &Collection<'_>,
    deadlines: &[Deadline],
    with_order: bool,
    attempts: &mut usize,
) -> Option<Vec<u32>> {
    *attempts += 1;
    let suspects = match test_match(collection, deadlines, with_order) {
        Ok(order) => return Some(order),
        Err(suspects) => suspects,
    };

    // Give each value of the conflict an earlier pop in turn, by moving its deadline to the
    // invocation of the pop that it has now.
    let mut ranks =
        (0..deadlines.len()).rev().filter(|at| suspects.contains(&deadlines[*at].number));
    ranks.find_map(|rank| {
        if *attempts >= ATTEMPTS_MAX {
            return None;
        }
        let mut earlier = deadlines.to_vec();
        earlier[rank].by = collection.unknown.get(rank).map_or(NEVER - 1, |(from, _)| *from);
        if first_missed(collection, &mut earlier).is_some() {
            return None;
        }
        search(collection, &earlier, with_order, attempts)
    })
}

/// Gives the values their pops in order. Fails with the values of a conflict.
fn test_match(
    collection: &Collection<'_>,
    deadlines: &[Deadline],
    with_order: bool,
) -> Result<Vec<u32>, Vec<u32>> {
    let mut matched = collection.clone();
    for (deadline, &(from, place)) in deadlines.iter().zip(&collection.unknown) {
        if deadline.by == NEVER {
            continue;
        }
        let element = &mut matched.elements[deadline.number as usize];
        *element = element.removed_by_unknown(from, place);
    }
    let all: Vec<u32> = (0..matched.elements.len() as u32).collect();
    find_order(&matched, &all, with_order).map_err(|conflict| match conflict {
        Conflict::Stuck(values) => minimize(&matched, values),
        Conflict::NotEmpty(Observation { from, by, .. }, elements) => {
            let overlaps = |element: &Element| element.added_by < by && from < element.last_begin();
            all.into_iter().filter(|number| overlaps(&elements[*number as usize])).collect()
        }
    })
}

/// An operation that saw beneath a value. Observers are ordered by their completions.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Observer {
    /// The event of its completion.
    by: u32,
    /// Its place in the history.
    place: u32,
}

/// Stands for the absence of an observer.
const NO_OBSERVER: Observer = Observer { by: NEVER, place: NONE };

/// For each gap, the first operation to complete that saw beneath a value pushed there.
struct Observers {
    by_gap: Vec<Observer>,
}

impl Observers {
    fn of(collection: &Collection<'_>) -> Self {
        let popped = collection.elements.iter().zip(0..).filter(|(element, _)| !element.is_left());
        let pops = popped.map(|(it, element)| Observation {
            place: it.remove,
            from: it.removed_from,
            by: it.removed_by,
            element,
        });
        let others = collection.peeks.iter().chain(&collection.empties).copied();
        // The bottom of the stack is there from the beginning.
        let since = |seen: &Observation| {
            collection.elements.get(seen.element as usize).map_or(0, |element| element.added_by)
        };
        let mut waiting: Vec<_> = pops.chain(others).collect();
        waiting.sort_unstable_by_key(|seen| Reverse(since(seen)));

        // Sweep over the gaps. An operation sees beneath a value pushed in a gap if its own element
        // had been pushed by then, and if it began after the gap.
        let mut later = BinaryHeap::new();
        let first_after = |gap: u32| {
            while let Some(seen) = waiting.pop_if(|seen| since(seen) <= gap) {
                later.push(Reverse((seen.by, seen.place, seen.from)));
            }
            while later.peek().is_some_and(|Reverse((.., from))| *from <= gap) {
                later.pop();
            }
            later.peek().map_or(NO_OBSERVER, |&Reverse((by, place, _))| Observer { by, place })
        };
        Self { by_gap: (0..collection.events() as u32).map(first_after).collect() }
    }

    /// Returns the observer for each gap in which a value may have been pushed.
    fn all(&self, element: &Element) -> &[Observer] {
        &self.by_gap[element.added_from as usize..element.added_by as usize]
    }

    /// Returns the observer that sets the deadline of a value.
    fn last(&self, element: &Element) -> Observer {
        self.all(element).iter().copied().max().unwrap_or(NO_OBSERVER)
    }
}

/// Explains that there is one pop too few for these deadlines.
fn too_few_pops(
    collection: &Collection<'_>,
    observers: &Observers,
    deadlines: &[Deadline],
) -> Contradiction {
    let history = collection.history;
    let gone = || deadlines.iter().map(|deadline| &collection.elements[deadline.number as usize]);
    let mut steps = Vec::new();
    let mut shown = Vec::new();
    let mut culprit = NONE;
    for element in gone().skip(deadlines.len().saturating_sub(SHOWN_MAX)) {
        culprit = observers.last(element).place;
        shown.extend([element.add, culprit]);
        let push = describe_at(history, element.add);
        let observer = describe_at(history, culprit);
        let value = describe_element(history, element.value);
        steps.push(format!("{value} was pushed by {push}, and was gone by the end of {observer}."));
    }
    steps.push(format!(
        "By then the stack had lost {} that no pop returned, but {} of unknown outcome had begun.",
        counted(deadlines.len(), "element"),
        counted(deadlines.len() - 1, "pop")
    ));

    let all_observers = gone().flat_map(|element| observers.all(element));
    let mut places: Vec<_> = all_observers.map(|observer| observer.place).collect();
    places.sort_unstable();
    places.dedup();
    let seen = |place: &u32| view(history, *place).id();
    let (empties, others): (Vec<_>, Vec<_>) =
        places.into_iter().partition(|place| seen(place) == ValueId::NIL);
    let values: Vec<_> = others.iter().map(seen).chain(gone().map(|it| it.value)).collect();
    let argument = Argument { kind: IMPOSSIBLE.into(), culprit, steps, shown };
    Contradiction { core: collection.closed(&values, &empties), argument }
}
