//! Reads the outputs of one-line operations as a user-defined model means them.
//!
//! An output is the result as it is written. But a file may wrap results (`{"value": 1}`), keep
//! them in the column of the arguments, or have outcomes in their place. The specification decides:
//! another reading counts only if it accepts none of a function's outputs as they are written.

use std::borrow::Cow;
use std::panic::{AssertUnwindSafe, catch_unwind};

use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::Value;

use crate::history::wrapper::{Wrappers, outcome};
use crate::history::{
    Completion, EventType, History, Layout, OUTPUT, Outcome, Reading, Row, Rows, ValueId, Values,
    field_name, is_observer,
};
use crate::specification::{Call, Specification};

/// How many operations are executed to find states in which to try outputs.
const REPLAYED_MAX: usize = 2_000;

/// How many operations of each function are tried.
const TRIED_MAX: usize = 100;

/// How many states before and after its own are tried for an operation, which may overlap others.
const NEARBY: usize = 8;

/// A result and a name that no specification knows.
const NONSENSE: &str = "\0";

/// Returns a history with the names and results that a specification means. `operations` has the
/// names of its operations, if they are known.
pub(crate) fn read_results<'a, S: Specification + ?Sized>(
    history: &'a History,
    specification: &S,
    operations: &[String],
) -> Cow<'a, History> {
    let Some(rows) = history.rows().or_else(|| converted_rows(history, operations).map(Into::into))
    else {
        return Cow::Borrowed(history);
    };
    let mut history = history.clone();
    let arguments = arguments(&mut history, &rows);
    let mut probe = Probe {
        specification,
        values: history.values(),
        rows: &rows,
        arguments: &arguments,
        names: Vec::new(),
        states: FxHashMap::default(),
        positions: Vec::new(),
    };
    probe.names = probe.names(operations);
    let (functions, names) = (probe.functions(), probe.names);
    let mut wrappers = Wrappers::default();
    history.read_rows(&rows, &names, |values, place, row| {
        let completion =
            functions[row.function()].complete(values, &mut wrappers, &rows.layout, row);
        Reading { argument: arguments[place], completion, unused: ValueId::NIL }
    });
    let is_used = |name: &str| name == OUTPUT || arguments_have(&rows, name);
    history.retain_fields(|name| !is_used(name));
    Cow::Owned(history)
}

/// Returns the rows of a history that `convert` made of one-line operations. It has names in small
/// letters, and some outputs in a field.
fn converted_rows(history: &History, operations: &[String]) -> Option<Rows> {
    let outputs = history.field(OUTPUT);
    let is_renamed = |f: &str| same_name(operations, f).is_some_and(|own| own != f);
    let output = |place: usize| match outputs.get(place) {
        ValueId::NIL => (history.recorded()[place].response, true),
        output => (output, true),
    };
    let layout = Layout { output: Some(OUTPUT.into()), ..Layout::default() };
    (!outputs.is_absent() || history.functions().any(is_renamed))
        .then(|| history.to_rows(layout, output))
}

fn same_name<'a>(operations: &'a [String], f: &str) -> Option<&'a String> {
    let exact = operations.iter().find(|own| *own == f);
    exact.or_else(|| operations.iter().find(|own| own.to_lowercase() == f.to_lowercase()))
}

/// Returns the argument of each row: its value, or else the other parts of a nested input.
fn arguments(history: &mut History, rows: &Rows) -> Vec<ValueId> {
    let names = rows.layout.input_fields.iter();
    let fields: Vec<_> = names
        .map(|name| (history.values_mut().text(name), history.field(&field_name(name))))
        .collect();
    let argument = |(place, row): (usize, &Row)| {
        let parts = fields.iter().map(|(name, field)| [*name, field.get(place)]);
        let parts: Vec<_> = parts.filter(|[_, value]| *value != ValueId::NIL).flatten().collect();
        if row.input != ValueId::NIL || parts.is_empty() {
            row.input
        } else {
            history.values_mut().push_map(&parts)
        }
    };
    rows.all.iter().enumerate().map(argument).collect()
}

/// Whether a field is a part of arguments.
fn arguments_have(rows: &Rows, name: &str) -> bool {
    rows.layout.input_fields.contains(name) && rows.all.iter().any(|row| row.input == ValueId::NIL)
}

/// Where the results of a function stand.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Source {
    #[default]
    Output,
    /// In a map that wraps them.
    Wrapped,
    /// In the column of the arguments.
    Input,
}

/// How the outputs of a function are read.
#[derive(Debug, Default)]
struct Function {
    source: Source,
    /// Whether the specification rejects some results.
    is_checked: bool,
    /// The words for outcomes that it accepts as results.
    words: FxHashSet<ValueId>,
}

impl Function {
    fn complete(
        &self,
        values: &Values,
        wrappers: &mut Wrappers,
        layout: &Layout,
        row: &Row,
    ) -> Completion {
        let is_literal = self.is_checked && self.source == Source::Output;
        let output = match wrappers.parts(values, row.output) {
            Some(wrapper)
                if wrapper.is_unknown && (!is_literal || says_unknown(values, row.output)) =>
            {
                return Completion::Info;
            }
            Some(wrapper) if self.source == Source::Wrapped => wrapper.of_read(row.output),
            Some(wrapper) if !self.is_checked && !wrapper.has_others => {
                wrapper.of_change(values, row.output)
            }
            _ => row.output,
        };
        let is_result =
            row.has_outcome || layout.is_output_declared || self.is_result(values, output);
        match outcome(values, output).filter(|_| !is_result) {
            Some(EventType::Fail) => Completion::Fail,
            Some(EventType::Info) => Completion::Info,
            None if row.has_error() => Completion::Info,
            _ if self.source == Source::Input => Completion::Ok(row.input),
            Some(_) if self.is_checked => Completion::Ok(ValueId::NIL),
            _ => Completion::Ok(output),
        }
    }

    /// Whether a boolean or a word for an outcome is a result.
    fn is_result(&self, values: &Values, output: ValueId) -> bool {
        let is_word = values.as_text(output).is_some();
        let is_certain = !self.words.is_empty() && outcome(values, output) != Some(EventType::Info);
        self.is_checked
            && self.source != Source::Input
            && (!is_word || is_certain || self.words.contains(&output))
    }
}

fn says_unknown(values: &Values, map: ValueId) -> bool {
    let is_unknown =
        |(name, value): (&String, &Value)| name.eq_ignore_ascii_case("unknown") && value == true;
    values.json(map).as_object().is_some_and(|parts| parts.iter().any(is_unknown))
}

/// Tries results in the states that the first operations lead to, one after another.
struct Probe<'a, S: Specification + ?Sized> {
    specification: &'a S,
    values: &'a Values,
    rows: &'a Rows,
    arguments: &'a [ValueId],
    names: Vec<String>,
    /// The states of each key.
    states: FxHashMap<ValueId, Vec<S::State>>,
    /// The index of the state in which each replayed row was executed.
    positions: Vec<usize>,
}

impl<S: Specification + ?Sized> Probe<'_, S> {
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

    /// Decides how the outputs of each function are read.
    fn functions(&mut self) -> Vec<Function> {
        let is_like_outcome = |row: &Row| {
            row.output == ValueId::NIL
                || (!row.has_outcome && outcome(self.values, row.output).is_some())
        };
        let may_be_in_input = !self.rows.layout.is_nested
            && !self.rows.layout.is_output_declared
            && self.rows.all.iter().all(is_like_outcome);
        self.replay();
        (0..self.names.len()).map(|function| self.function(function, may_be_in_input)).collect()
    }

    fn replay(&mut self) {
        for (place, row) in self.rows.all.iter().enumerate().take(REPLAYED_MAX) {
            let mut states = self
                .states
                .remove(&row.operation.key)
                .unwrap_or_else(|| vec![self.specification.initial()]);
            self.positions.push(states.len() - 1);
            let (state, f) = (&states[states.len() - 1], &self.names[row.function()]);
            let output = self.values.json(row.output);
            let next = [Some(&output), None]
                .into_iter()
                .find_map(|result| self.step(state, f, place, result).pop());
            states.extend(
                next.filter(|next| next != state && row.operation.outcome != Outcome::Fail),
            );
            self.states.insert(row.operation.key, states);
        }
    }

    fn function(&self, function: usize, may_be_in_input: bool) -> Function {
        let is_own = |(_, row): &(usize, &Row)| {
            row.function() == function && row.operation.outcome == Outcome::Ok
        };
        let rows: Vec<_> =
            self.rows.all.iter().enumerate().filter(is_own).take(TRIED_MAX).collect();
        let nonsense = Value::from(NONSENSE);
        let is_checked = rows
            .iter()
            .any(|(place, _)| self.accepts(*place, None) && !self.accepts(*place, Some(&nonsense)));
        let accepts = |place: usize, result| self.accepts(place, Some(&self.values.json(result)));
        let mut words = FxHashSet::default();
        for (place, row) in
            rows.iter().filter(|(_, row)| is_checked && self.values.as_text(row.output).is_some())
        {
            if outcome(self.values, row.output).is_some()
                && !words.contains(&row.output)
                && accepts(*place, row.output)
            {
                words.insert(row.output);
            }
        }
        let mut wrappers = Wrappers::default();
        let mut other = |row: &Row| match wrappers.parts(self.values, row.output) {
            Some(wrapper) => Some((Source::Wrapped, wrapper.of_read(row.output)))
                .filter(|(_, result)| *result != row.output),
            None => {
                (may_be_in_input && row.input != ValueId::NIL).then_some((Source::Input, row.input))
            }
        };
        let doubtful: Vec<_> = rows
            .iter()
            .filter_map(|(place, row)| Some((*place, row.output, other(row)?)))
            .collect();
        // A result of `null` fits the first state of many objects by chance.
        let is_read = is_observer(&self.names[function].to_lowercase())
            || self.specification.is_reader(&self.names[function]);
        let is_written = |(place, output, _): &(usize, ValueId, _)| {
            !(is_read && *output == ValueId::NIL) && accepts(*place, *output)
        };
        let is_other = |(place, output, (_, result)): &&(usize, ValueId, (Source, ValueId))| {
            (is_read && *output == ValueId::NIL) || accepts(*place, *result)
        };
        let source = doubtful
            .iter()
            .find(is_other)
            .filter(|_| is_checked && !doubtful.iter().any(is_written));
        Function {
            source: source.map_or(Source::Output, |(_, _, (source, _))| *source),
            is_checked,
            words,
        }
    }

    /// Whether a row may have a result in some state near its own.
    fn accepts(&self, place: usize, result: Option<&Value>) -> bool {
        let (row, initial) = (&self.rows.all[place], [self.specification.initial()]);
        let states = self.states.get(&row.operation.key).map_or(&initial[..], Vec::as_slice);
        let position = self.positions.get(place).copied().unwrap_or(states.len() - 1);
        let mut states =
            states.iter().take(position + NEARBY + 1).skip(position.saturating_sub(NEARBY));
        states.any(|state| !self.step(state, &self.names[row.function()], place, result).is_empty())
    }

    /// Executes a row. A specification may fail or panic on what it does not expect.
    fn step(
        &self,
        state: &S::State,
        f: &str,
        place: usize,
        result: Option<&Value>,
    ) -> Vec<S::State> {
        let call = Call {
            f,
            argument: &self.values.json(self.arguments[place]),
            result,
            is_refused: false,
        };
        let step = catch_unwind(AssertUnwindSafe(|| self.specification.try_step(state, &call)));
        step.ok().and_then(Result::ok).unwrap_or_default()
    }
}
