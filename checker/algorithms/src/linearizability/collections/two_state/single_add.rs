//! Checks an element that was added once. It was out, then in, and out again if any operation
//! removed it.
//!
//! The first remove after the add ends the period in which the element is in the set. All other
//! removes, and every operation that found the element missing, must fit outside that period. The
//! best remove to end it is the one that began first. The period can be as short as the critical
//! interval, so no other choice needs to be tried.

use checker_base::history::Object;
use checker_base::history::{History, NEVER, Operation, Outcome, ValueId};

use super::action::{Action, Conflict, Placement, Step};
use crate::linearizability::collections::explain::{describe_at, describe_element};

// Ranks order the operations that take effect at the same time.
/// Before the element is added.
const RANK_BEFORE: u32 = 0;
/// The add.
const RANK_ADD: u32 = 1;
/// While the element is in the set.
const RANK_IN: u32 = 2;
/// The remove that ends the period.
const RANK_REMOVE: u32 = 3;
/// After the element was removed.
const RANK_AFTER: u32 = 4;

/// Checks the operations on one element. Returns those that take effect, with their positions.
pub(super) fn evaluate<'a>(
    history: &'a History,
    object: &'a Object<'a>,
    value: ValueId,
    actions: &'a [Action],
) -> Result<Vec<Placement>, Conflict> {
    let element = ElementActions::of(history, object, value, actions);
    let Some(add) = element.add else {
        return match element.seen_in().next() {
            None => Ok(element.never_in()),
            Some(observer) => Err(element.never_added(observer)),
        };
    };
    if let Some(early) = element.seen_in().find(|observer| observer.by < add.from) {
        return Err(element.conflict(
            "read from the future",
            early,
            add,
            "That had completed before the element was added",
        ));
    }
    let mut removed = element.actions.iter().filter(|a| a.step == Step::Remove && a.is_change);
    if let (Some(first), Some(second)) = (removed.next(), removed.next()) {
        return Err(element.conflict(
            "removed twice",
            second,
            first,
            "The element was added once, and had been removed already",
        ));
    }
    element.place(add)
}

struct ElementActions<'a> {
    history: &'a History,
    object: &'a Object<'a>,
    value: ValueId,
    actions: &'a [Action],
    /// The add, if it certainly took effect or was observed.
    add: Option<&'a Action>,
}

impl<'a> ElementActions<'a> {
    fn of(
        history: &'a History,
        object: &'a Object<'a>,
        value: ValueId,
        actions: &'a [Action],
    ) -> Self {
        let mut element = Self { history, object, value, actions, add: None };
        let add = actions.iter().find(|action| action.step == Step::Add);
        element.add = add.filter(|add| add.by != NEVER || element.seen_in().next().is_some());
        element
    }

    /// Returns the operations that found the element in the set.
    fn seen_in(&self) -> impl Iterator<Item = &'a Action> {
        let finds = |action: &&Action| {
            let has_removed = action.step == Step::Remove && action.is_change;
            action.step == Step::Is(true) || has_removed
        };
        self.actions.iter().filter(finds)
    }

    /// Returns the positions of all operations if the element was never in the set.
    fn never_in(&self) -> Vec<Placement> {
        let certain = self.actions.iter().filter(|action| action.by != NEVER);
        certain.map(|action| (action.from, RANK_BEFORE, action.place)).collect()
    }

    /// Returns the remove that ended the period, if there was one. `since` is the last time at
    /// which the element was certainly in the set.
    fn ending_remove(&self, since: u32) -> Option<&'a Action> {
        let removes = self.actions.iter().filter(|action| action.step == Step::Remove);
        let known = removes.clone().find(|remove| remove.is_change);
        known
            .or_else(|| removes.filter(|remove| remove.by > since).min_by_key(|remove| remove.from))
    }

    /// Places each operation before, in or after the period that `add` begins.
    fn place(&self, add: &'a Action) -> Result<Vec<Placement>, Conflict> {
        let seen = || self.actions.iter().filter(|action| action.step == Step::Is(true));
        let last_seen = seen().map(|observer| observer.from).max().unwrap_or(0).max(add.from);
        let first_seen = self
            .seen_in()
            .min_by_key(|observer| observer.by)
            .filter(|observer| observer.by < add.by);
        let added_by = first_seen.map_or(add.by, |observer| observer.by);
        let end = self.ending_remove(last_seen);
        if let Some(end) = end
            && end.by <= last_seen
        {
            let late = seen().max_by_key(|observer| observer.from).unwrap_or(add);
            return Err(self.conflict("stale read", late, end, "The element had been removed"));
        }

        // Make the period as short as possible: end it as early and begin it as late as allowed.
        let out_from = end.map_or(NEVER, |end| end.from.max(last_seen));
        let in_from = if added_by < out_from { added_by - 1 } else { out_from };
        let mut placements = Vec::with_capacity(self.actions.len());
        for action in self.actions {
            let is_end = end.is_some_and(|end| end.place == action.place);
            let is_add = action.place == add.place;
            let (time, rank) = if is_add {
                (in_from, RANK_ADD)
            } else if is_end {
                (out_from, RANK_REMOVE)
            } else if action.step == Step::Is(true) {
                (action.from.max(in_from), RANK_IN)
            } else if action.by == NEVER {
                continue;
            } else if action.from <= in_from {
                (action.from, RANK_BEFORE)
            } else if action.by > out_from {
                (action.from.max(out_from), RANK_AFTER)
            } else {
                return Err(self.covered(action, add, first_seen, end));
            };
            placements.push((time, rank, action.place));
        }
        Ok(placements)
    }

    /// Explains that the element was in the set during an operation that did not find it.
    fn covered(
        &self,
        culprit: &Action,
        add: &Action,
        first_seen: Option<&Action>,
        end: Option<&Action>,
    ) -> Conflict {
        let description = |action: &Action| describe_at(self.history, action.place);
        let proof = first_seen.unwrap_or(add);
        let last_seen = self.actions.iter().filter(|action| action.step == Step::Is(true));
        let last_seen = last_seen.max_by_key(|action| action.from);
        let later = last_seen.into_iter().chain(end).max_by_key(|action| action.from);
        let mut steps = vec![format!("{}.", description(culprit))];
        steps.push(match later {
            Some(later) if end.is_some() => {
                format!(
                    "The element was in the set since {}, until {}.",
                    description(proof),
                    description(later)
                )
            }
            _ => format!(
                "The element was in the set since {}. No operation removed it.",
                description(proof)
            ),
        });
        let shown = [Some(add), first_seen, later]
            .into_iter()
            .flatten()
            .map(|action| action.place)
            .collect();
        let is_remove = culprit.step == Step::Remove;
        let kind = if is_remove { "remove without effect" } else { "stale read" };
        Conflict { kind, culprit: culprit.place, steps, shown, core: self.core(culprit) }
    }

    fn never_added(&self, observer: &Action) -> Conflict {
        let add = self.history.function("add");
        let failed = |(_, operation): &(u32, &Operation)| {
            Some(operation.function) == add
                && operation.outcome == Outcome::Fail
                && operation.value == self.value
        };
        let aborted = self.object.iter().find(failed).map(|(place, _)| place);
        let words = describe_element(self.history, self.value);
        let mut steps = vec![format!("{}.", describe_at(self.history, observer.place))];
        steps.push(match aborted {
            None => format!("No operation added {words}."),
            Some(add) => {
                let add = describe_at(self.history, add);
                format!("Only {add} added {words}, and that operation failed.")
            }
        });
        let kind = if aborted.is_some() { "aborted read" } else { "element never added" };
        let shown: Vec<_> = aborted.into_iter().collect();
        let mut core = self.core(observer);
        core.extend(&shown);
        Conflict { kind, culprit: observer.place, steps, shown, core }
    }

    fn conflict(
        &self,
        kind: &'static str,
        culprit: &Action,
        other: &Action,
        why: &str,
    ) -> Conflict {
        let steps = vec![
            format!("{}.", describe_at(self.history, culprit.place)),
            format!("{why}: {}.", describe_at(self.history, other.place)),
        ];
        Conflict {
            kind,
            culprit: culprit.place,
            steps,
            shown: vec![other.place],
            core: self.core(culprit),
        }
    }

    /// Returns a core: all changes, the culprit, and the first and last observation of the element
    /// in the set.
    fn core(&self, culprit: &Action) -> Vec<u32> {
        let changes = self.actions.iter().filter(|action| !matches!(action.step, Step::Is(_)));
        let seen = || self.actions.iter().filter(|action| action.step == Step::Is(true));
        let first = seen().min_by_key(|action| action.by);
        let last = seen().max_by_key(|action| action.from);
        let all = changes.chain(first).chain(last).chain([culprit]);
        all.map(|action| action.place).collect()
    }
}
