//! Lets the search use a specification from outside the crate.
//!
//! There, an operation may lead to several states, and one with an unknown result to many. So a
//! state of the search is the set of all states in which the object may be.

use std::cell::{Cell, RefCell};
use std::fmt::{self, Debug};
use std::hash::{BuildHasher, Hash, Hasher};

use checker_base::history::Values;
use checker_base::models::specification::SequentialSpecification;
use checker_base::specification::{Approximation, Call, Specification};
use rustc_hash::FxBuildHasher;
use serde_json::Value;

use super::super::super::budget::Budget;

/// The most states in which an object may be at a time.
const STATES_MAX: usize = 1_000;
/// The clock is looked at once in so many steps of the specification.
const ASKED_PER_CHECK: u64 = 64;

/// A specification, and what the search has learned while calling it.
pub(super) struct Context<'a, S: ?Sized> {
    pub(super) specification: &'a S,
    pub(super) approximation: &'a Approximation,
    /// Whether readers may be linearized as soon as a state satisfies them. They rule out some of
    /// several states, so that is right only where there is always one.
    pub(super) eager_readers: bool,
    /// Whether some operation led from one state to several.
    pub(super) branches: Cell<bool>,
    /// Why not every order was tried.
    pub(super) trouble: RefCell<Option<String>>,
    budget: &'a Budget,
    /// How often the specification was asked.
    asked: Cell<u64>,
    /// Whether the time is over.
    is_timed_out: Cell<bool>,
}

impl<'a, S: ?Sized> Context<'a, S> {
    pub(super) fn new(
        specification: &'a S,
        approximation: &'a Approximation,
        eager_readers: bool,
        budget: &'a Budget,
    ) -> Self {
        Self {
            specification,
            approximation,
            eager_readers,
            branches: false.into(),
            trouble: None.into(),
            budget,
            asked: 0.into(),
            is_timed_out: false.into(),
        }
    }

    /// Records that the search is incomplete. Only the first reason is kept.
    fn give_up(&self, reason: String) {
        self.trouble.borrow_mut().get_or_insert(reason);
    }

    /// Counts a call of the specification, and returns whether the time is up. One step of the
    /// search may call a slow specification a thousand times.
    fn poll_deadline(&self) -> bool {
        self.asked.set(self.asked.get() + 1);
        if self.asked.get().is_multiple_of(ASKED_PER_CHECK)
            && let Err(limit) = self.budget.check(0, 0, 0)
        {
            self.is_timed_out.set(true);
            self.give_up(limit.to_string());
        }
        self.is_timed_out.get()
    }
}

/// How an operation ended, as far as that says something about the object.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Ending {
    Returned(Value),
    Unknown,
    Forbidden,
}

/// What equal operations have in common.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Kind<'a> {
    pub(super) f: &'a str,
    pub(super) argument: Value,
    pub(super) ending: Ending,
}

impl Kind<'_> {
    pub(super) fn call(&self) -> Call<'_> {
        let result = match &self.ending {
            Ending::Returned(result) => Some(result),
            Ending::Unknown | Ending::Forbidden => None,
        };
        let is_refused = self.ending == Ending::Forbidden;
        Call::new(self.f, &self.argument, result).refused(is_refused)
    }
}

impl<S: Specification + ?Sized> Context<'_, S> {
    /// Whether equal operations never change the state.
    pub(super) fn is_reader(&self, kind: &Kind<'_>) -> bool {
        kind.ending == Ending::Forbidden || self.specification.is_reader(kind.f)
    }

    /// Returns the states in which an operation may leave the object.
    fn step(&self, state: &S::State, kind: &Kind<'_>) -> Vec<S::State> {
        if self.poll_deadline() {
            return Vec::new();
        }
        let next = match self.approximation.step(self.specification, state, &kind.call()) {
            Ok(next) => next,
            Err(reason) => {
                self.give_up(reason);
                return Vec::new();
            }
        };
        self.branches.set(self.branches.get() || next.len() > 1);
        match (&kind.ending, next.is_empty()) {
            // What is possible must not be refused.
            (Ending::Forbidden, true) => vec![state.clone()],
            (Ending::Forbidden, false) => Vec::new(),
            _ => next,
        }
    }
}

/// An operation with the specification that knows what it does.
pub(super) struct Step<'a, S: ?Sized> {
    pub(super) number: u32,
    pub(super) kind: &'a Kind<'a>,
    pub(super) context: &'a Context<'a, S>,
}

impl<S: ?Sized> Clone for Step<'_, S> {
    fn clone(&self) -> Self {
        Self { ..*self }
    }
}

impl<S: ?Sized> PartialEq for Step<'_, S> {
    fn eq(&self, other: &Self) -> bool {
        self.number == other.number
    }
}

impl<S: ?Sized> Eq for Step<'_, S> {}

impl<S: ?Sized> Hash for Step<'_, S> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.number.hash(state);
    }
}

impl<S: ?Sized> Debug for Step<'_, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.kind.fmt(f)
    }
}

/// The states in which an object may be, each once, and the memory that they take.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(in super::super::super) struct Possible<T> {
    pub(super) states: Vec<T>,
    bytes: usize,
}

impl<T: Clone + Eq + Hash> Possible<T> {
    /// Returns nothing if there is no state. Sorted, so that equal sets are equal.
    pub(super) fn of(mut states: Vec<T>, bytes: impl Fn(&T) -> usize) -> Option<Self> {
        if states.is_empty() {
            return None;
        }
        sort_and_dedup(&mut states);
        let bytes = states.iter().map(bytes).sum();
        Some(Self { states, bytes })
    }
}

/// Puts equal states beside each other, and keeps one of each.
fn sort_and_dedup<T: Eq + Hash>(states: &mut Vec<T>) {
    if states.len() > 1 {
        states.sort_by_cached_key(|state| FxBuildHasher.hash_one(state));
        states.dedup();
    }
}

/// The specification as the search needs it. None if there are no operations.
pub(super) struct StateSets<'a, S: ?Sized>(Option<&'a Context<'a, S>>);

impl<'a, S: Specification + ?Sized> StateSets<'a, S> {
    pub(super) fn of(context: &'a Context<'a, S>) -> Self {
        Self(Some(context))
    }
}

impl<'a, S: Specification + ?Sized> SequentialSpecification for StateSets<'a, S> {
    type State = Possible<S::State>;
    type Operation = Step<'a, S>;

    fn new(certain: &[&Step<'a, S>], possible: &[&Step<'a, S>]) -> Self {
        Self(certain.iter().chain(possible).next().map(|step| step.context))
    }

    fn initial(&self) -> Possible<S::State> {
        let initial = self.0.map(|context| context.specification.initial());
        Possible { states: Vec::from_iter(initial), bytes: 0 }
    }

    fn step(&self, state: &Possible<S::State>, step: &Step<'a, S>) -> Option<Possible<S::State>> {
        let Step { context, kind, .. } = step;
        let mut next = Vec::new();
        for state in &state.states {
            next.extend(context.step(state, kind));
            if next.len() > STATES_MAX {
                sort_and_dedup(&mut next);
            }
            if next.len() > STATES_MAX {
                context.give_up(format!("{} leads to more than {STATES_MAX} states", kind.f));
                return None;
            }
        }
        Possible::of(next, |state| context.specification.bytes(state))
    }

    fn describe(&self, state: &Possible<S::State>, _values: &Values) -> String {
        let Some(context) = self.0 else { return String::new() };
        let states = state.states.iter().map(|state| context.specification.describe(state));
        states.collect::<Vec<_>>().join(" or ")
    }

    fn is_observer(step: &Step<'a, S>) -> bool {
        step.context.eager_readers && step.context.is_reader(step.kind)
    }

    fn bytes(state: &Possible<S::State>) -> usize {
        size_of::<Possible<S::State>>() + state.bytes
    }
}
