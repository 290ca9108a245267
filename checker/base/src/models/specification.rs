//! Sequential specifications, which define how an object behaves without concurrency.
//!
//! A [`SequentialSpecification`] has operations (`read`), an initial state (`initial`), and the
//! effect of each operation (`step`). That is enough for the just-in-time search of Lowe (2017) in
//! `linearizability/search/`. All other methods have a correct default. Overriding them lets the
//! search skip what cannot matter. A bug there makes verdicts wrong, so
//! `linearizability/search/oracle.rs` tests them.

use std::collections::HashMap;
use std::fmt::Debug;
use std::hash::Hash;

use crate::history::{NEVER, Outcome, ValueId, Values};
use crate::text::describe_value;

/// The sequential specification of an object.
pub trait SequentialSpecification: Sized {
    /// The state of the object, which determines its behaviour.
    type State: Clone + Eq + Hash + Debug;
    /// An operation with its result. Equal operations can be exchanged for each other.
    type Operation: Clone + Eq + Hash + Debug;

    /// Reads a recorded operation that did not fail. Returns nothing if the operation has no
    /// consequence, such as a read without a result.
    ///
    /// A specification whose operations come from elsewhere reads none.
    fn read(_recorded: &mut Recorded<'_>) -> Result<Option<Self::Operation>, Unreadable> {
        Ok(None)
    }

    /// Creates the specification of an object with these operations, which certainly or possibly
    /// happened. Each kind is given once.
    fn new(certain: &[&Self::Operation], possible: &[&Self::Operation]) -> Self;

    /// Adds the last completion of each kind of operation that certainly happened.
    fn with_ends(self, _ends: &[(&Self::Operation, u32)]) -> Self {
        self
    }

    /// Returns the initial state.
    fn initial(&self) -> Self::State;

    /// Returns the state after an operation, or nothing if the operation cannot have its result in
    /// this state.
    fn step(&self, state: &Self::State, operation: &Self::Operation) -> Option<Self::State>;

    /// Whether an observer can have its result in this state.
    fn allows(&self, state: &Self::State, observer: &Self::Operation) -> bool {
        self.step(state, observer).is_some()
    }

    /// Describes a state: `holds 3`.
    fn describe(&self, state: &Self::State, values: &Values) -> String;

    /// Whether an operation never changes the state.
    fn is_observer(_operation: &Self::Operation) -> bool {
        false
    }

    /// Whether `earlier` is possible in every state, and `later` right after it has the same result
    /// and leads to the same state as without it.
    fn hides(_later: &Self::Operation, _earlier: &Self::Operation) -> bool {
        false
    }

    /// Whether a change to the state `to` may have to take effect before an open operation, which
    /// `completes` next or later. A change that is useful to no open operation can follow later.
    fn is_useful(&self, _to: &Self::State, _waiting: &Self::Operation, _completes: bool) -> bool {
        true
    }

    /// Whether any operation that certainly happened can observe this one. If none can, every order
    /// works as well without it.
    fn is_observable(&self, _operation: &Self::Operation) -> bool {
        true
    }

    /// Returns the last event that completes an operation that can observe this one.
    fn observable_until(&self, _operation: &Self::Operation) -> u32 {
        NEVER
    }

    /// Removes from a state what no operation that completes after this event can observe.
    fn forget(&self, state: &Self::State, _event: u32) -> Self::State {
        state.clone()
    }

    /// Returns the value that an operation concerns, if the model allows leaving out all operations
    /// on a value together.
    fn group(_operation: &Self::Operation) -> Option<ValueId> {
        None
    }

    /// Estimates the memory of a state, in bytes.
    fn bytes(_state: &Self::State) -> usize {
        size_of::<Self::State>()
    }
}

/// The reason why the model cannot read an operation.
#[derive(Clone, Copy, Debug)]
pub struct Unreadable(pub &'static str);

/// A recorded operation.
pub struct Recorded<'a> {
    /// The function: `push`, `read`, …
    pub(crate) function: &'a str,
    value: ValueId,
    /// Whether the operation certainly happened with this result. Otherwise it may have had any
    /// result.
    pub(crate) is_certain: bool,
    values: &'a Values,
    canonical: &'a mut Canonical,
}

impl<'a> Recorded<'a> {
    /// Creates the operation from its parts in the history.
    pub fn new(
        function: &'a str,
        value: ValueId,
        outcome: Outcome,
        values: &'a Values,
        canonical: &'a mut Canonical,
    ) -> Self {
        Self { function, value, is_certain: outcome == Outcome::Ok, values, canonical }
    }

    /// Returns the result if there is one, or else the argument. Equal values have equal ids.
    pub(crate) fn value(&mut self) -> ValueId {
        self.canonical.of(self.values, self.value)
    }

    /// Returns an observer if its result is known.
    pub(crate) fn seen<T>(&self, operation: impl FnOnce() -> T) -> Option<T> {
        self.is_certain.then(operation)
    }

    /// Returns the value as an integer.
    pub(crate) fn integer(&self) -> Result<i64, Unreadable> {
        self.values.as_integer(self.value).ok_or(Unreadable("needs an integer"))
    }

    /// Whether it has no value.
    pub(crate) fn is_null(&self) -> bool {
        self.value == ValueId::NIL
    }

    /// Returns the value as a text. A missing value is an empty text.
    pub(crate) fn text(&self) -> Result<&'a str, Unreadable> {
        match self.value {
            ValueId::NIL => Ok(""),
            value => self.values.as_text(value).ok_or(Unreadable("needs a string")),
        }
    }

    /// Returns the elements of the value. A missing value is an empty list.
    pub(crate) fn list(&mut self) -> Result<Vec<ValueId>, Unreadable> {
        let elements = self.parts()?;
        Ok(elements.iter().map(|element| self.canonical.of(self.values, *element)).collect())
    }

    /// Returns the steps of a transaction, each as its name, key and value.
    pub(crate) fn steps(&mut self) -> Option<Vec<[ValueId; 3]>> {
        let parts = self.parts().ok()?;
        let step = |step: &ValueId| match self.values.list(*step)? {
            [f, key, rest @ ..] => {
                let value = rest.first().copied().unwrap_or(ValueId::NIL);
                Some([*f, *key, value].map(|part| self.canonical.of(self.values, part)))
            }
            _ => None,
        };
        parts.iter().map(step).collect()
    }

    fn parts(&self) -> Result<&'a [ValueId], Unreadable> {
        match self.value {
            ValueId::NIL => Ok(&[]),
            value => self.values.list(value).ok_or(Unreadable("needs a list")),
        }
    }

    /// Returns an element with the result about it: `[x, true]`.
    pub(crate) fn truth(&mut self) -> Option<(ValueId, bool)> {
        let (element, truth) = self.values.pair(self.value)?;
        let element = self.canonical.of(self.values, element);
        match truth {
            ValueId::TRUE => Some((element, true)),
            ValueId::FALSE => Some((element, false)),
            _ => None,
        }
    }

    /// Returns a text of the history.
    pub(crate) fn name(&self, value: ValueId) -> Option<&'a str> {
        self.values.as_text(value)
    }
}

/// Assigns the same id to equal values. Scalars already have one, and lists and maps are compared
/// by their text.
#[derive(Debug, Default)]
pub struct Canonical {
    structures: HashMap<String, ValueId>,
}

impl Canonical {
    fn of(&mut self, values: &Values, value: ValueId) -> ValueId {
        if value.is_scalar() {
            return value;
        }
        *self.structures.entry(values.json(value).to_string()).or_insert(value)
    }
}

/// Describes values: `1, 2, 3`. Shows only the first of many.
pub(crate) fn listed(values: &Values, elements: impl ExactSizeIterator<Item = ValueId>) -> String {
    let more = elements.len().saturating_sub(SHOWN_MAX);
    let mut words: Vec<_> =
        elements.take(SHOWN_MAX).map(|element| describe_value(&values.json(element))).collect();
    if more > 0 {
        words.push(format!("and {more} more"));
    }
    words.join(", ")
}

/// More elements of a state do not help a reader.
const SHOWN_MAX: usize = 12;
