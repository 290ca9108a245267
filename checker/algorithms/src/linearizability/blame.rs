//! Chooses the operation that a violation accuses, and the operations that it lists.
//!
//! A core is a contradiction between several responses, and an algorithm accuses the one at which
//! it noticed that. This may be a correct response that only follows a wrong one. The rest of the
//! history distinguishes them:
//!
//! * A response is *the only fault* if the object is linearizable once its outcome is unknown.
//! * It is *the first fault* if the object is linearizable until just before it, and then no more.

use std::cell::Cell;
use std::cmp::Reverse;
use std::collections::BTreeMap;

use checker_base::history::{History, NEVER, Operation, OtherEnd, Outcome, View};
use checker_base::history::{Object, Objects};
use checker_base::text::describe;

use super::argument::{Argument, Contradiction, IMPOSSIBLE, SHOWN_MAX};

/// The most operations that all tests of one object together may look at.
const WORK_MAX: usize = 2_000_000;
/// Fewer tests would rarely reach the operation at fault.
const TESTS_MIN: usize = 8;
/// How many operations before the end of a core are searched for other suspects.
const NEAR_MAX: usize = 100;

/// Whether an object is linearizable. Returns nothing if that takes too long to decide.
pub(super) type Test<'a> = &'a dyn Fn(&History, &Object<'_>) -> Option<bool>;

/// Tests variants of an object that is not linearizable.
pub(super) struct Blame<'a> {
    history: &'a History,
    object: &'a Object<'a>,
    test: Test<'a>,
    /// Each call of `is_linearizable` uses up one test. After the last, its result is unknown.
    tests_left: Cell<usize>,
}

impl<'a> Blame<'a> {
    pub(super) fn new(history: &'a History, object: &'a Object<'a>, test: Test<'a>) -> Self {
        let affordable = WORK_MAX / object.len();
        let tests = if affordable >= TESTS_MIN { affordable } else { 0 };
        Self { history, object, test, tests_left: tests.into() }
    }

    /// Accuses another operation of the core if the history shows that it is at fault, and names
    /// operations outside the core that may be.
    pub(super) fn assign(&self, Contradiction { core, argument }: &mut Contradiction) {
        let near = self.changes_near(core);
        let others = [self.others_with_results(core, argument.culprit), near.clone()].concat();
        if let Some(better) = self.better_argument(core, argument, &others) {
            *argument = better;
        }
        let near: Vec<_> = near.into_iter().filter(|place| *place != argument.culprit).collect();
        for place in passing(&near, |place| self.is_only_fault(place)) {
            let other = describe(self.view(place));
            argument.steps.push(format!("Or this result is the wrong one: {other}."));
            argument.shown.push(place);
        }
    }

    /// Builds an argument against one of `others`, if that is at fault and the accused is not.
    fn better_argument(&self, core: &[u32], old: &Argument, others: &[u32]) -> Option<Argument> {
        // Each `?` keeps the old argument if a test cannot decide.
        if others.is_empty() || self.is_only_fault(old.culprit)? {
            return None;
        }

        if let Some(culprit) = passing(others, |place| self.is_only_fault(place)).next() {
            let is_stale = self.may_lag(core, old, culprit) && self.is_first_fault(old.culprit)?;
            if is_stale {
                return None;
            }
            let reason = "Without this result the object is linearizable.";
            return Some(self.accuse(culprit, reason, old));
        }

        // No suspect is the only fault. Only the generic argument gives way to a first fault.
        if old.kind != IMPOSSIBLE || self.is_first_fault(old.culprit)? {
            return None;
        }
        let culprit = passing(others, |place| self.is_first_fault(place)).next()?;
        Some(self.accuse(culprit, "Up to this result the object is linearizable.", old))
    }

    /// Returns the other operations of a core that have a result, the last to complete first.
    fn others_with_results(&self, core: &[u32], accused: u32) -> Vec<u32> {
        let mut others = core.to_vec();
        others.retain(|place| *place != accused && has_result(self.view(*place)));
        others.sort_unstable_by_key(|place| Reverse(self.view(*place).completed()));
        others.truncate(SHOWN_MAX);
        others
    }

    /// Returns the last operations up to the end of a core whose result says what they changed. If
    /// it is wrong, the core lacks them, and shows only that their effect is missing.
    fn changes_near(&self, core: &[u32]) -> Vec<u32> {
        let end = core.iter().filter_map(|place| self.view(*place).completed()).max();
        let places = self.object.iter().map(|(place, _)| place);
        let begun = places.take_while(|place| Some(self.view(*place).invoked()) < end);
        let is_change = |place: &u32| {
            let view = self.view(*place);
            matches!(view.f(), "add" | "remove" | "dequeue" | "pop")
                && view.outcome() == Outcome::Ok
                && !core.contains(place)
                && has_result(view)
        };
        let begun: Vec<_> = begun.collect();
        begun.into_iter().rev().take(NEAR_MAX).filter(is_change).take(SHOWN_MAX).collect()
    }

    /// Whether the accused read misses a change that another read saw while it was open. All
    /// reads of a lagging replica do that, and the other read is correct nevertheless.
    fn may_lag(&self, core: &[u32], argument: &Argument, other: u32) -> bool {
        let is_read = |place| matches!(self.view(place).f(), "read" | "get");
        let are_reads = is_read(argument.culprit) && is_read(other) && argument.kind != IMPOSSIBLE;
        let end = self.view(other).operation().completed;
        let is_open =
            |view: &View<'_>| (view.operation().invoked..view.operation().completed).contains(&end);
        let changes = core.iter().map(|place| self.view(*place)).filter(|view| !has_result(*view));
        let changes: Vec<_> = changes.collect();
        // The core of a counter needs no add.
        are_reads && (changes.is_empty() || changes.iter().any(is_open))
    }

    /// Whether the object is linearizable once the outcome of this operation is unknown.
    fn is_only_fault(&self, place: u32) -> Option<bool> {
        let value = self.view(place).value();
        let unknown = OtherEnd { value, outcome: Outcome::Info, completed: NEVER };
        self.is_linearizable(NEVER - 1, &BTreeMap::from([(place, unknown)]))
    }

    /// Whether the object is linearizable until just before this response, but not with it.
    fn is_first_fault(&self, place: u32) -> Option<bool> {
        let end = self.view(place).completed()? as u32;
        let until = |event| self.is_linearizable(event, &BTreeMap::new());
        Some(until(end - 1)? && !until(end)?)
    }

    /// Tests the object up to an event, with other ends for some operations.
    fn is_linearizable(&self, until: u32, others: &BTreeMap<u32, OtherEnd>) -> Option<bool> {
        self.tests_left.set(self.tests_left.get().checked_sub(1)?);
        // An operation that fails later has no effect before either.
        let is_included = |operation: &Operation| match operation.outcome {
            Outcome::Fail => operation.completed <= until,
            _ => operation.invoked <= until,
        };
        let included = self.object.iter().filter(|(_, operation)| is_included(operation));
        let places: Vec<_> = included.map(|(place, _)| place).collect();
        let excerpt = self.history.excerpt(&places, until, others);
        let objects = Objects::of(&excerpt);
        if objects.is_empty() { Some(true) } else { (self.test)(&excerpt, &objects.get(0)) }
    }

    /// Builds the argument against another operation than the one that an algorithm accused.
    fn accuse(&self, culprit: u32, reason: &str, argument: &Argument) -> Argument {
        let view = self.view(culprit);
        let other = self.view(argument.culprit);
        let conflict = format!("No order explains both this result and {}.", describe(other));
        let steps = vec![format!("{}.", describe(view)), conflict, reason.into()];
        Argument { kind: IMPOSSIBLE.into(), culprit, steps, shown: argument.listed() }
    }

    fn view(&self, place: u32) -> View<'a> {
        self.history.view(place as usize)
    }
}

/// Lists the core too, unless it is large and the listed operations need no more.
pub(super) fn complete_list(
    history: &History,
    object: &Object<'_>,
    test: Test<'_>,
    Contradiction { core, argument }: &mut Contradiction,
) {
    if core.len() <= SHOWN_MAX || test(history, &object.part(&argument.listed())) == Some(true) {
        argument.shown.extend(core.iter());
    }
}

/// Returns the operations that pass a test. Stops at the first one whose result is unknown.
fn passing(places: &[u32], test: impl Fn(u32) -> Option<bool>) -> impl Iterator<Item = u32> {
    let results = places.iter().map_while(move |place| Some((*place, test(*place)?)));
    results.filter_map(|(place, passes)| passes.then_some(place))
}

/// Whether the response of an operation says something about the state that it found.
fn has_result(operation: View<'_>) -> bool {
    let value = operation.value();
    let is_read = |step: &serde_json::Value| step[0] == "r" || step[0] == "read";
    let observes = match operation.f() {
        "put" | "append" | "enqueue" | "push" => false,
        "add" | "remove" => value[1].is_boolean(),
        "txn" | "write" => value.as_array().is_some_and(|steps| steps.iter().any(is_read)),
        _ => true,
    };
    observes && operation.completed().is_some() && !operation.is_initial()
}
