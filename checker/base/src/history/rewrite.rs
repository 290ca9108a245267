//! Changes a history before a model checks it. The lines and times of its events stay.

use serde_json::Value;

use super::names::NONE;
use super::operation::Lines;
use super::times::Times;
use super::{History, Operation, Outcome, Recorded, ValueId, Values, View};

/// The process of the operations that [`History::begin_with`] puts first.
pub(crate) const FIRST_PROCESS: u32 = u32::MAX;

/// An operation that ends before the history begins.
#[derive(Clone, Debug)]
pub struct EarlierOperation {
    /// The function: `write`, `add`, …
    pub(crate) f: &'static str,
    /// The key of the object.
    pub(crate) key: ValueId,
    /// Its argument or its result.
    pub(crate) value: Value,
}

impl History {
    /// Returns the table of values, to add some.
    #[doc(hidden)]
    pub fn values_mut(&mut self) -> &mut Values {
        &mut self.values
    }

    /// Turns operations that ended *fail* into *info*: they may have taken effect.
    #[doc(hidden)]
    pub fn make_indefinite(&mut self, places: &[usize]) {
        for &place in places {
            let operation = &mut self.operations[place];
            self.infos.push((place as u32, operation.completed));
            operation.outcome = Outcome::Info;
            operation.completed = super::NEVER;
        }
        self.infos.sort_unstable_by_key(|(_, completion)| *completion);
    }

    /// Gives operations another function and another value. `change` returns nothing for those that
    /// stay as they are.
    #[doc(hidden)]
    pub fn change_operations(
        &mut self,
        mut change: impl FnMut(&mut Values, &Operation) -> Option<(&'static str, ValueId)>,
    ) -> Result<(), String> {
        // The ids of the new functions, so that each name is interned only once.
        let mut numbers: Vec<(&str, u8)> = Vec::new();
        for (operation, recorded) in self.operations.iter_mut().zip(&mut self.recorded) {
            let Some((f, value)) = change(&mut self.values, operation) else { continue };
            let known = numbers.iter().find(|(name, _)| *name == f).map(|(_, number)| *number);
            operation.function = match known {
                Some(number) => number,
                None => {
                    let number =
                        self.functions.id(f).ok_or("more than 255 different operations")?;
                    numbers.push((f, number));
                    number
                }
            };
            if operation.value != value {
                operation.value = value;
                *recorded = Recorded { argument: value, response: value };
            }
        }
        Ok(())
    }

    /// Gives an operation another key and other values.
    #[doc(hidden)]
    pub fn replace_values(&mut self, place: usize, key: ValueId, recorded: Recorded) {
        let operation = &mut self.operations[place];
        let has_response = operation.outcome == Outcome::Ok && recorded.response != ValueId::NIL;
        operation.value = if has_response { recorded.response } else { recorded.argument };
        operation.key = key;
        self.recorded[place] = recorded;
    }

    /// Gives operations the values by which they are checked. Explanations still show the recorded
    /// ones.
    pub(crate) fn check_by_values(&mut self, values: Vec<ValueId>) {
        let values = self.operations.iter_mut().zip(values);
        let shown = values.map(|(operation, value)| std::mem::replace(&mut operation.value, value));
        self.shown = shown.collect();
    }

    /// Returns the same history with other ends. `end` returns the value and the outcome of an
    /// operation, or nothing if it stays as it is. A failure is recorded as a mismatch.
    #[doc(hidden)]
    pub fn with_ends(
        &self,
        mut end: impl FnMut(&mut Values, usize, &Operation) -> Option<(ValueId, Outcome)>,
    ) -> Self {
        let mut other = Self { shown: Vec::new(), rows: None, ..self.clone() };
        let mismatch = other.errors.id_or_other("mismatch");
        for (place, operation) in other.operations.iter_mut().enumerate() {
            let Some((value, outcome)) = end(&mut other.values, place, operation) else { continue };
            operation.value = value;
            operation.outcome = outcome;
            other.recorded[place].response = value;
            operation.error = if outcome == Outcome::Fail { mismatch } else { NONE };
        }
        other
    }

    /// Returns the same history with the time since its first event multiplied.
    #[doc(hidden)]
    pub fn with_scaled_times(&self, factor: f64) -> Self {
        let all = self.times();
        let mut times = Times::default();
        all.iter().for_each(|time| times.push(((time - all[0]) as f64 * factor) as u64));
        Self { times, ..self.clone() }
    }

    /// Puts operations before all others, one after another.
    pub(crate) fn begin_with(&mut self, earlier: &[EarlierOperation]) -> Result<(), String> {
        let count = earlier.len() as u32;
        let events = 2 * earlier.len();
        if self.events() + events >= super::NEVER as usize {
            return Err("the history is too long to add this many initial values".into());
        }

        let mut operations = Vec::with_capacity(self.operations.len() + earlier.len());
        for (place, first) in (0..).zip(earlier) {
            let function =
                self.functions.id(first.f).ok_or("more than 255 different operations")?;
            operations.push(Operation {
                invoked: 2 * place,
                completed: 2 * place + 1,
                process: FIRST_PROCESS,
                key: first.key,
                value: self.values.of(&first.value),
                function,
                outcome: Outcome::Ok,
                node: NONE,
                error: NONE,
            });
        }
        let first = operations
            .iter()
            .map(|first| Recorded { argument: first.value, response: first.value });
        self.recorded.splice(0..0, first);

        // All existing operations and events move back, and so must everything that refers to them.
        let later = |event: u32| if event == super::NEVER { event } else { event + 2 * count };
        operations.extend(self.operations.iter().map(|operation| Operation {
            invoked: later(operation.invoked),
            completed: later(operation.completed),
            ..*operation
        }));
        self.operations = operations;
        self.rows = None;
        for (place, event) in self.infos.iter_mut() {
            *place += count;
            *event = later(*event);
        }
        self.fields.iter_mut().for_each(|(place, _)| *place += count);
        self.causes.splice(0..0, earlier.iter().map(|_| None));
        self.last_nodes.splice(0..0, earlier.iter().map(|_| None));
        self.shift_events(events);
        Ok(())
    }

    /// Adds events at the beginning. They get line 0, because the file does not have them.
    fn shift_events(&mut self, more: usize) {
        let mut times = Times::default();
        let mut lines = Lines::default();
        let begin = if self.events() == 0 { 0 } else { self.time(0) };
        for event in 0..more {
            times.push(begin);
            lines.set(event, 0);
        }
        for event in 0..self.events() {
            times.push(self.time(event));
            lines.set(event + more, self.line(event));
        }
        self.times = times;
        self.lines = lines;
    }
}

impl View<'_> {
    /// Whether the operation stands for the state in which its object began.
    #[doc(hidden)]
    pub fn is_initial(&self) -> bool {
        self.line() == 0
    }
}
