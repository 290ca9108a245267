//! Checks objects with two states: an element of a set is in or out, and a mutex is held or free.
//!
//! If every change certainly changed the state (`acquire`, `remove -> true`), `two_state/sweep.rs`
//! decides, however often that happened. If an add may have found the element already in the set,
//! `two_state/single_add.rs` decides, provided that the element was added only once.
//!
//! A read of the whole set couples its elements. If nothing is ever removed, the reads must form a
//! growing chain (`list.rs`). Otherwise they are only checked against each element separately,
//! which can refute linearizability but not prove it.

mod action;
mod single_add;
mod sweep;

use checker_base::history::Object;
use checker_base::history::{History, NEVER, Operation, Outcome, ValueId};

use self::action::{Action, Placement, Step, action};
use super::elements::Numbers;
use super::explain::Decided;
use super::list;

/// The most elements times reads of the whole set that are compared.
const COUPLED_MAX: usize = 20_000_000;

/// Checks a mutex. Any process may release it, and a failed operation proves nothing.
pub(in crate::linearizability) fn mutex(
    history: &History,
    object: &Object<'_>,
    with_order: bool,
) -> Option<Decided> {
    let acquire = history.function("acquire");
    let release = history.function("release");
    let mut actions = Vec::with_capacity(object.len());
    for (place, operation) in object.iter() {
        let step = match Some(operation.function) {
            function if function == acquire => Step::Add,
            function if function == release => Step::Remove,
            _ => return None,
        };
        if operation.outcome != Outcome::Fail {
            let is_change = operation.outcome == Outcome::Ok;
            actions.push(Action { is_change, ..action(place, operation, step) });
        }
    }
    Some(match sweep::sweep(history, &actions) {
        Ok(placements) => Ok(with_order.then(|| in_order(placements))),
        Err(conflict) => Err(conflict.contradiction(None)),
    })
}

/// Checks a set. Returns nothing if an element was added twice and the adds may have changed
/// nothing, or if reads of the whole set leave the verdict unknown.
pub(in crate::linearizability) fn set(
    history: &History,
    object: &Object<'_>,
    with_order: bool,
) -> Option<Decided> {
    let set = Set::of(history, object)?;
    if !set.reads.is_empty() && set.only_grows() {
        return list::growing_set(history, object, with_order);
    }

    // Each element is checked alone. That cannot prove reads of the whole set right, but any
    // element may still show a violation.
    let mut placements = Vec::new();
    let mut is_unproved = !set.reads.is_empty();
    let suits_sweep = |action: &Action| {
        action.is_change || action.by == NEVER || matches!(action.step, Step::Is(_))
    };
    for (element, actions) in set.elements.iter().zip(set.by_element()?) {
        let adds = actions.iter().filter(|action| action.step == Step::Add).count();
        let checked = if adds <= 1 {
            single_add::evaluate(history, object, *element, &actions)
        } else if actions.iter().all(suits_sweep) {
            sweep::sweep(history, &actions)
        } else {
            is_unproved = true;
            continue;
        };
        match checked {
            Ok(more) => placements.extend(more),
            Err(conflict) => {
                let core = set.closed(&conflict.core);
                return Some(Err(conflict.contradiction(Some(core))));
            }
        }
    }
    if is_unproved {
        return None;
    }
    Some(Ok(with_order.then(|| in_order(placements))))
}

/// Merges the orders of all elements by time. The elements are independent of each other.
fn in_order(mut placements: Vec<Placement>) -> Vec<u32> {
    placements.sort_unstable();
    placements.into_iter().map(|(_, _, place)| place).collect()
}

/// The operations of a set, grouped by element.
struct Set<'a> {
    history: &'a History,
    /// Each operation with the index of its element.
    actions: Vec<(u32, Action)>,
    elements: Vec<ValueId>,
    numbers: Numbers,
    /// The reads of the whole set.
    reads: Vec<(u32, &'a Operation)>,
}

impl<'a> Set<'a> {
    fn of(history: &'a History, object: &Object<'a>) -> Option<Self> {
        // The positions of the functions in `names`.
        const ADD: usize = 0;
        const REMOVE: usize = 1;
        const CONTAINS: usize = 2;
        const READ: usize = 3;
        let names = ["add", "remove", "contains", "read"].map(|name| history.function(name));
        let mut set = Self {
            history,
            actions: Vec::with_capacity(object.len()),
            elements: Vec::new(),
            numbers: Numbers::new(object.len()),
            reads: Vec::new(),
        };
        for (place, operation) in object.iter() {
            let kind = names.iter().position(|name| *name == Some(operation.function))?;
            let is_ok = operation.outcome == Outcome::Ok;
            let is_read_without_result = matches!(kind, CONTAINS | READ) && !is_ok;
            if operation.outcome == Outcome::Fail || is_read_without_result {
                continue;
            }
            if kind == READ {
                set.reads.push((place, operation));
                continue;
            }
            let (element, result) = match history.values().pair(operation.value) {
                Some((element, ValueId::TRUE)) => (element, Some(true)),
                Some((element, ValueId::FALSE)) => (element, Some(false)),
                _ => (operation.value, None),
            };
            let result = if is_ok { result } else { None };
            // An add or remove that returned false changed nothing, so it only observed the state.
            let step = match (kind, result) {
                (ADD, Some(false)) => Step::Is(true),
                (ADD, _) => Step::Add,
                (REMOVE, Some(false)) => Step::Is(false),
                (REMOVE, _) => Step::Remove,
                (_, result) => Step::Is(result?),
            };
            let is_change = result == Some(true) && step != Step::Is(true);
            let action = Action { is_change, ..action(place, operation, step) };
            let element = set.intern(element)?;
            set.actions.push((element, action));
        }
        Some(set)
    }

    /// Returns the index of an element, and registers it if it is new. Returns nothing for null,
    /// lists and maps.
    fn intern(&mut self, element: ValueId) -> Option<u32> {
        if element == ValueId::NIL || !element.is_scalar() {
            return None;
        }
        let next = self.elements.len() as u32;
        if self.numbers.set_new(element, next) {
            self.elements.push(element);
        }
        Some(self.numbers.of(element))
    }

    /// Whether there are only adds and reads of the whole set.
    fn only_grows(&self) -> bool {
        self.actions.iter().all(|(_, action)| action.step == Step::Add && !action.is_change)
    }

    /// Returns the operations on each element in order of invocation, or nothing if that is too
    /// much work.
    fn by_element(&self) -> Option<Vec<Vec<Action>>> {
        let mut all: Vec<Vec<Action>> = vec![Vec::new(); self.elements.len()];
        for (element, action) in &self.actions {
            all[*element as usize].push(*action);
        }
        if self.reads.is_empty() {
            return Some(all);
        }
        if self.reads.len().saturating_mul(self.elements.len()) > COUPLED_MAX {
            return None;
        }
        for (place, read) in &self.reads {
            for (element, actions) in self.elements.iter().zip(&mut all) {
                let is_in = self.listed(read)?.contains(element);
                actions.push(action(*place, read, Step::Is(is_in)));
            }
        }
        all.iter_mut().for_each(|actions| actions.sort_by_key(|action| action.from));
        Some(all)
    }

    fn listed(&self, read: &Operation) -> Option<&'a [ValueId]> {
        if read.value == ValueId::NIL { Some(&[]) } else { self.history.values().list(read.value) }
    }

    /// Adds all changes of the elements that the core's reads contain. Without them the reads would
    /// prove nothing.
    fn closed(&self, core: &[u32]) -> Vec<u32> {
        let reads = self.reads.iter().filter(|(place, _)| core.contains(place));
        let listed: Vec<u32> = reads
            .filter_map(|(_, read)| self.listed(read))
            .flatten()
            .map(|element| self.numbers.of(*element))
            .collect();
        let changes = self.actions.iter().filter(|(element, action)| {
            !matches!(action.step, Step::Is(_)) && listed.contains(element)
        });
        core.iter().copied().chain(changes.map(|(_, action)| action.place)).collect()
    }
}
