//! Probes which results a specification accepts. The states for that come from executing the first
//! operations of a history sequentially.

use std::panic::{AssertUnwindSafe, catch_unwind};

use checker_base::history::{Outcome, Row, Rows, ValueId, Values};
use checker_base::specification::{Call, Specification};
use rustc_hash::FxHashMap;
use serde_json::Value;

/// How many operations are executed to find states.
const REPLAYED_MAX: usize = 2_000;

/// How many states before and after its own are tried for an operation, which may overlap others.
const NEARBY: usize = 8;

/// A result and a name that no specification knows.
const NONSENSE: &str = "\0";

/// A specification, and the rows of a history.
pub(super) struct Probe<'a, S: Specification + ?Sized> {
    pub(super) specification: &'a S,
    pub(super) values: &'a Values,
    pub(super) rows: &'a Rows,
    /// The name that the specification has for each function.
    pub(super) names: Vec<String>,
    arguments: &'a [ValueId],
    /// The states of each key.
    states: FxHashMap<ValueId, Vec<S::State>>,
    /// The index of the state in which each replayed row was executed.
    positions: Vec<usize>,
}

/// Finds the operation with a name, or else with the same one in other capitals.
pub(super) fn same_name<'a>(operations: &'a [String], f: &str) -> Option<&'a String> {
    let exact = operations.iter().find(|own| *own == f);
    exact.or_else(|| operations.iter().find(|own| own.to_lowercase() == f.to_lowercase()))
}

impl<'a, S: Specification + ?Sized> Probe<'a, S> {
    /// Replays the first rows. `operations` has the names of the specification, if they are known.
    pub(super) fn new(
        specification: &'a S,
        operations: &[String],
        values: &'a Values,
        rows: &'a Rows,
        arguments: &'a [ValueId],
    ) -> Self {
        let (names, states, positions) = Default::default();
        let mut probe = Self { specification, values, rows, names, arguments, states, positions };
        probe.names = probe.names(operations);
        probe.replay();
        probe
    }

    /// Whether the specification rejects some result of one of these rows of a function.
    pub(super) fn checks_result(
        &self,
        function: usize,
        mut places: impl Iterator<Item = usize>,
    ) -> bool {
        let wrong = [Value::from(NONSENSE), Value::Bool(false)];
        let rejects = |place| wrong.iter().any(|result| !self.accepts(place, Some(result)));
        let declared = self.specification.checks_result(&self.names[function]);
        declared.unwrap_or_else(|| places.any(|place| self.accepts(place, None) && rejects(place)))
    }

    /// Whether a row may have a result in some state near its own.
    pub(super) fn accepts(&self, place: usize, result: Option<&Value>) -> bool {
        let f = &self.names[self.rows.all[place].function()];
        self.holds_nearby(place, |state| !self.step(state, f, place, result).is_empty())
    }

    /// Whether the argument of a row matters, so that it is no result: a `get` of a key.
    pub(super) fn uses_argument(&self, place: usize) -> bool {
        let f = &self.names[self.rows.all[place].function()];
        let argument = self.values.json(self.arguments[place]);
        self.holds_nearby(place, |state| {
            [None, Some(&Value::Null), Some(&argument)].into_iter().any(|result| {
                self.call(state, f, &argument, result) != self.call(state, f, &Value::Null, result)
            })
        })
    }

    /// Whether a condition holds in any state near that of a row. A row that was not replayed uses
    /// the last state of its key.
    fn holds_nearby(&self, place: usize, holds: impl Fn(&S::State) -> bool) -> bool {
        let row = &self.rows.all[place];
        let initial = [self.specification.initial()];
        let states = self.states.get(&row.operation.key).map_or(&initial[..], Vec::as_slice);
        let position = self.positions.get(place).copied().unwrap_or(states.len() - 1);
        states.iter().take(position + NEARBY + 1).skip(position.saturating_sub(NEARBY)).any(holds)
    }

    /// Returns the name that the specification has for each function. One in Rust has no list of
    /// them, and may expect small letters.
    fn names(&self, operations: &[String]) -> Vec<String> {
        let own = |f: &str| same_name(operations, f).map_or_else(|| f.to_string(), String::clone);
        let written: Vec<_> = self.rows.functions().map(own).collect();
        let small: Vec<_> = self.rows.functions().map(str::to_lowercase).collect();
        let known = |names: &[String]| {
            let initial = self.specification.initial();
            let is_known = |(place, row): &(usize, &Row)| {
                self.step(&initial, &names[row.function()], *place, None)
                    != self.step(&initial, NONSENSE, *place, None)
            };
            self.rows.all.iter().enumerate().take(REPLAYED_MAX).filter(is_known).count()
        };
        if operations.is_empty() && small != written && known(&small) > known(&written) {
            small
        } else {
            written
        }
    }

    /// Executes the first rows in order, and records the states that each key goes through.
    fn replay(&mut self) {
        for (place, row) in self.rows.all.iter().enumerate().take(REPLAYED_MAX) {
            let mut states = self
                .states
                .remove(&row.operation.key)
                .unwrap_or_else(|| vec![self.specification.initial()]);
            self.positions.push(states.len() - 1);
            let state = &states[states.len() - 1];
            let f = &self.names[row.function()];
            let output = self.values.json(row.output);
            // The output may not be the result, so fall back to an unknown result.
            let next = [Some(&output), None]
                .into_iter()
                .find_map(|result| self.step(state, f, place, result).pop());
            states.extend(
                next.filter(|next| next != state && row.operation.outcome != Outcome::Fail),
            );
            self.states.insert(row.operation.key, states);
        }
    }

    /// Executes a row.
    fn step(
        &self,
        state: &S::State,
        f: &str,
        place: usize,
        result: Option<&Value>,
    ) -> Vec<S::State> {
        self.call(state, f, &self.values.json(self.arguments[place]), result)
    }

    /// Returns the possible next states. An error or a panic counts as a rejection, because probes
    /// pass values that the specification does not expect.
    fn call(
        &self,
        state: &S::State,
        f: &str,
        argument: &Value,
        result: Option<&Value>,
    ) -> Vec<S::State> {
        let call = Call::new(f, argument, result);
        let step = catch_unwind(AssertUnwindSafe(|| self.specification.try_step(state, &call)));
        step.ok().and_then(Result::ok).unwrap_or_default()
    }
}
