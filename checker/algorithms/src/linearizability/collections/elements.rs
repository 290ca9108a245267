//! Groups the operations of a queue or a stack by element.
//!
//! The algorithms have tables by event. So only the events of the object itself are numbered, or
//! each key would take as long as the whole history.

use std::collections::HashMap;

use checker_base::history::Object;
use checker_base::history::{History, NEVER, Operation, Outcome, ValueId};
use rustc_hash::FxBuildHasher;

use super::explain::{Argument, Contradiction, describe_at, describe_element, view};

/// No operation, no element.
pub(super) const NONE: u32 = u32::MAX;

/// The names of a collection's operations.
#[derive(Clone, Copy, Debug)]
pub(super) struct Names {
    /// Inserts an element.
    pub(super) add: &'static str,
    /// Removes an element and returns it, or null if there is none.
    pub(super) remove: &'static str,
    /// Returns the element that would be removed next.
    pub(super) peek: &'static str,
}

/// What an operation does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Add,
    Remove,
    Peek,
    Other,
}

/// An element, with the intervals in which its operations took effect.
#[derive(Clone, Copy, Debug)]
pub(super) struct Element {
    pub(super) value: ValueId,
    /// The operation that added it.
    pub(super) add: u32,
    /// The operation that removed it; [`NONE`] if none is known.
    pub(super) remove: u32,
    /// When the add began.
    pub(super) added_from: u32,
    /// When the add had certainly taken effect, because it completed or another operation returned
    /// the element.
    pub(super) added_by: u32,
    /// When the first operation completed that returned the element; [`NEVER`] if none did.
    pub(super) first_end: u32,
    /// When the last peek of the element began; zero if there was none.
    pub(super) peeked_from: u32,
    /// When the remove began; [`NEVER`] if there is none.
    pub(super) removed_from: u32,
    /// When the remove completed.
    pub(super) removed_by: u32,
}

/// An operation that observed the collection without changing it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Observation {
    pub(super) place: u32,
    pub(super) from: u32,
    pub(super) by: u32,
    /// The element that it returned; [`NONE`] if the collection was empty.
    pub(super) element: u32,
}

/// The operations of a collection.
#[derive(Clone)]
pub(super) struct Collection<'a> {
    pub(super) history: &'a History,
    pub(super) object: Object<'a>,
    kinds: Vec<Kind>,
    /// The positions of its events in the history, in order, unless it is the only object.
    own_events: Option<Vec<u32>>,
    /// The elements that were certainly added, in order of invocation.
    pub(super) elements: Vec<Element>,
    /// The peeks, sorted by element and invocation.
    pub(super) peeks: Vec<Observation>,
    /// The operations that found the collection empty.
    pub(super) empties: Vec<Observation>,
    /// The removes with unknown outcome, as invocation and place, in order.
    pub(super) unknown: Vec<(u32, u32)>,
}

impl Element {
    /// Returns the last moment at which the element was certainly still there, because its add, a
    /// peek or its remove began. [`NEVER`] if no operation removed it.
    pub(super) fn last_begin(&self) -> u32 {
        self.removed_from.max(self.peeked_from).max(self.added_from)
    }

    /// Whether no operation is known to have removed the element.
    pub(super) fn is_left(&self) -> bool {
        self.remove == NONE
    }

    /// Returns the element as removed by an operation with unknown outcome.
    pub(super) fn removed_by_unknown(&self, from: u32, place: u32) -> Self {
        Self { remove: place, removed_from: from, removed_by: NEVER, ..*self }
    }
}

impl<'a> Collection<'a> {
    /// Groups the operations of an object by element. Returns nothing if elements are not unique,
    /// and a contradiction if the operations on one element prove it.
    pub(super) fn of(
        history: &'a History,
        object: &Object<'a>,
        names: &Names,
    ) -> Option<Result<Self, Contradiction>> {
        let kind = |f: &str| match f {
            f if f == names.add => Kind::Add,
            f if f == names.remove => Kind::Remove,
            f if f == names.peek => Kind::Peek,
            _ => Kind::Other,
        };
        let mut collection = Self {
            history,
            object: *object,
            kinds: history.by_function(Kind::Other, kind),
            own_events: own_events(history, object),
            elements: Vec::new(),
            peeks: Vec::new(),
            empties: Vec::new(),
            unknown: Vec::new(),
        };
        let numbers = collection.collect_adds()?;
        let assigned = collection.assign_results(&numbers)?;
        let settled = assigned.and_then(|()| collection.settle());
        Some(settled.map(|()| collection))
    }

    /// Returns the number of its events.
    pub(super) fn events(&self) -> usize {
        self.own_events.as_ref().map_or_else(|| self.history.events(), Vec::len)
    }

    /// Returns the number of an event among its own.
    fn event(&self, in_history: u32) -> u32 {
        match &self.own_events {
            Some(own) if in_history != NEVER => own.partition_point(|it| *it < in_history) as u32,
            _ => in_history,
        }
    }

    fn kind(&self, operation: &Operation) -> Kind {
        self.kinds[operation.function as usize]
    }

    /// Creates an element for each add that may have happened.
    fn collect_adds(&mut self) -> Option<Numbers> {
        let mut numbers = Numbers::new(self.object.len());
        for (place, operation) in self.object.iter() {
            let kind = self.kind(operation);
            if kind == Kind::Other {
                return None;
            }
            if kind != Kind::Add || operation.outcome == Outcome::Fail {
                continue;
            }
            let value = operation.value;
            if value == ValueId::NIL || !value.is_scalar() {
                return None;
            }
            if !numbers.set_new(value, self.elements.len() as u32) {
                return None; // Added twice.
            }
            self.elements.push(Element {
                value,
                add: place,
                remove: NONE,
                added_from: self.event(operation.invoked),
                added_by: self.event(operation.completed),
                first_end: NEVER,
                peeked_from: 0,
                removed_from: NEVER,
                removed_by: NEVER,
            });
        }
        Some(numbers)
    }

    /// Assigns the removes and peeks to their elements.
    fn assign_results(&mut self, numbers: &Numbers) -> Option<Result<(), Contradiction>> {
        let mut conflict = None;
        for (place, operation) in self.object.iter() {
            let kind = self.kind(operation);
            match (kind, operation.outcome) {
                (Kind::Remove, Outcome::Info | Outcome::Open) => {
                    self.unknown.push((self.event(operation.invoked), place));
                }
                (Kind::Remove | Kind::Peek, Outcome::Ok) => {
                    if operation.value != ValueId::NIL && !operation.value.is_scalar() {
                        return None;
                    }
                    let number = numbers.of(operation.value);
                    let assigned = self.assign_result(kind, place, operation, number);
                    conflict = conflict.or_else(|| assigned.err().map(|first| (first, place)));
                }
                _ => {}
            }
        }
        // Reported only here, because the explanation needs all operations.
        Some(match conflict {
            None => Ok(()),
            Some((NONE, observer)) => Err(self.never_added(observer)),
            Some((first, second)) => Err(self.removed_twice(first, second)),
        })
    }

    /// Assigns the result of a remove or peek. Fails with the first remove if there were two, or
    /// with [`NONE`] if no such element was added.
    fn assign_result(
        &mut self,
        kind: Kind,
        place: u32,
        operation: &Operation,
        number: u32,
    ) -> Result<(), u32> {
        let from = self.event(operation.invoked);
        let by = self.event(operation.completed);
        let observation = Observation { place, from, by, element: number };
        if operation.value == ValueId::NIL {
            self.empties.push(Observation { element: NONE, ..observation });
            return Ok(());
        }
        let element = self.elements.get_mut(number as usize).ok_or(NONE)?;
        element.first_end = element.first_end.min(by);
        if kind == Kind::Peek {
            element.peeked_from = element.peeked_from.max(from);
            self.peeks.push(observation);
            return Ok(());
        }
        if element.remove != NONE {
            return Err(element.remove);
        }
        element.remove = place;
        element.removed_from = from;
        element.removed_by = by;
        Ok(())
    }

    /// Narrows the interval of each add, finds contradictions within each element, and drops adds
    /// that no operation can have observed.
    fn settle(&mut self) -> Result<(), Contradiction> {
        let mut unnoticed = false;
        for number in 0..self.elements.len() {
            let element = self.elements[number];
            if element.first_end < element.added_from {
                return Err(self.seen_early(element));
            }
            if element.removed_by < element.peeked_from {
                return Err(self.seen_late(element));
            }
            let added_by = element.added_by.min(element.first_end);
            self.elements[number].added_by = added_by;
            unnoticed |= added_by == NEVER;
        }
        if unnoticed {
            self.forget_unnoticed();
        }
        self.peeks.sort_unstable_by_key(|peek| (peek.element, peek.from));
        Ok(())
    }

    /// Drops the elements whose add has an unknown outcome and that no operation returned. Peeks
    /// refer to elements by index, so they are renumbered.
    fn forget_unnoticed(&mut self) {
        let is_noticed = |element: &Element| element.added_by != NEVER;
        let mut new_numbers = vec![NONE; self.elements.len()];
        let mut kept = 0;
        for (number, element) in self.elements.iter().enumerate() {
            if is_noticed(element) {
                new_numbers[number] = kept;
                kept += 1;
            }
        }
        self.elements.retain(is_noticed);
        for peek in &mut self.peeks {
            peek.element = new_numbers[peek.element as usize];
        }
    }

    /// Returns the peeks of an element.
    pub(super) fn peeks_of(&self, element: u32) -> &[Observation] {
        let start = self.peeks.partition_point(|peek| peek.element < element);
        let end = self.peeks.partition_point(|peek| peek.element <= element);
        &self.peeks[start..end]
    }

    /// Returns a core: all operations on these values that may have taken effect, the `others`, and
    /// the removes with unknown outcome that began before these completed.
    pub(super) fn closed(&self, values: &[ValueId], others: &[u32]) -> Vec<u32> {
        let mut values = values.to_vec();
        values.sort_unstable();
        let of_values = |operation: &Operation| {
            operation.outcome != Outcome::Fail && values.binary_search(&operation.value).is_ok()
        };
        let mut core = others.to_vec();
        core.extend(self.object.iter().filter(|(_, o)| of_values(o)).map(|(place, _)| place));
        let ends = core.iter().filter_map(|place| view(self.history, *place).completed());
        let end = self.event(ends.max().unwrap_or(0) as u32);
        let unknown = self.unknown.iter().take_while(|(from, _)| *from < end);
        core.extend(unknown.map(|(_, place)| *place));
        core
    }
}

/// Contradictions within a single element.
impl Collection<'_> {
    fn never_added(&self, observer: u32) -> Contradiction {
        let value = view(self.history, observer).id();
        let failed = |(_, o): &(u32, &Operation)| {
            self.kind(o) == Kind::Add && o.outcome == Outcome::Fail && o.value == value
        };
        let aborted = self.object.iter().find(failed).map(|(place, _)| place);
        let element = describe_element(self.history, value);
        let mut steps = vec![format!("{}.", describe_at(self.history, observer))];
        steps.push(match aborted {
            None => format!("No operation added {element}."),
            Some(add) => format!(
                "Only {} added {element}, and that operation failed: it had no effect.",
                describe_at(self.history, add)
            ),
        });
        let kind = if aborted.is_some() { "aborted read" } else { "element never added" };
        let others: Vec<_> = aborted.into_iter().chain([observer]).collect();
        let argument =
            Argument { kind: kind.into(), culprit: observer, steps, shown: others.clone() };
        Contradiction { core: self.closed(&[value], &others), argument }
    }

    /// Builds an argument of two sentences: the `first` operation, and `then` with the culprit.
    fn two_step_contradiction(
        &self,
        value: ValueId,
        kind: &'static str,
        first: u32,
        then: &str,
        culprit: u32,
    ) -> Contradiction {
        let steps = vec![
            format!("{}.", describe_at(self.history, first)),
            format!("{then} {}.", describe_at(self.history, culprit)),
        ];
        let argument = Argument { kind: kind.into(), culprit, steps, shown: vec![first] };
        Contradiction { core: self.closed(&[value], &[]), argument }
    }

    fn removed_twice(&self, first: u32, second: u32) -> Contradiction {
        let value = view(self.history, first).id();
        let then = "It was added once, but removed a second time by";
        self.two_step_contradiction(value, "removed twice", first, then, second)
    }

    fn seen_early(&self, element: Element) -> Contradiction {
        let mut observers = self.object.iter().filter(|(place, o)| {
            *place != element.add
                && o.value == element.value
                && self.event(o.completed) == element.first_end
        });
        let observer = observers.next().map_or(element.add, |(place, _)| place);
        let then = "That had completed before the element was added by";
        let mut contradiction = self.two_step_contradiction(
            element.value,
            "read from the future",
            observer,
            then,
            element.add,
        );
        // The add comes second in the text, but the observer is at fault.
        contradiction.argument.culprit = observer;
        contradiction.argument.shown = vec![element.add];
        contradiction
    }

    fn seen_late(&self, element: Element) -> Contradiction {
        let peeks = self.peeks.iter().filter(|peek| peek.from == element.peeked_from);
        let peek = peeks.map(|peek| peek.place).next().unwrap_or(element.add);
        let then = "The element had been removed, but was still returned to";
        self.two_step_contradiction(element.value, "stale read", element.remove, then, peek)
    }
}

fn own_events(history: &History, object: &Object<'_>) -> Option<Vec<u32>> {
    if object.len() == history.operations().len() {
        return None;
    }
    let events = object.iter().flat_map(|(_, operation)| [operation.invoked, operation.completed]);
    let mut events = Vec::from_iter(events.filter(|event| *event != NEVER));
    events.sort_unstable();
    Some(events)
}

/// Maps values to numbers, with a table for values with small ids.
pub(super) struct Numbers {
    small: Vec<u32>,
    large: HashMap<ValueId, u32, FxBuildHasher>,
}

impl Numbers {
    pub(super) fn new(operations: usize) -> Self {
        Self { small: vec![NONE; 2 * operations + 64], large: HashMap::default() }
    }

    /// Assigns a number to a value. Returns false if it already has one.
    pub(super) fn set_new(&mut self, value: ValueId, number: u32) -> bool {
        let slot = match self.small.get_mut(value.number() as usize) {
            Some(slot) => slot,
            None => self.large.entry(value).or_insert(NONE),
        };
        let is_new = *slot == NONE;
        if is_new {
            *slot = number;
        }
        is_new
    }

    /// Returns the number of a value, or [`NONE`].
    pub(super) fn of(&self, value: ValueId) -> u32 {
        match self.small.get(value.number() as usize) {
            Some(number) => *number,
            None => self.large.get(&value).copied().unwrap_or(NONE),
        }
    }
}
