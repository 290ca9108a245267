//! Operations and histories.

pub(crate) mod rows;

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;

use self::rows::Rows;
use super::clients::ClientTable;
use super::error_kind::error_kind;
use super::names::Names;
use super::origin::Origin;
use super::times::Times;
use super::{Access, Cause, Event, ValueId, Values};
use crate::time_limit;
use crate::verdict::{FailureReason, OutcomeCounts};

/// How an operation ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It took effect.
    Ok,
    /// It certainly did not take effect.
    Fail,
    /// Its outcome is unknown.
    Info,
    /// It has no completion in the history. Counts as [`Outcome::Info`].
    Open,
}

impl Outcome {
    /// The name used in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Fail => "fail",
            Self::Info => "info",
            Self::Open => "open",
        }
    }
}

/// The error of an operation that the state of its object forbade, such as a cas that found another
/// value. Any other operation that failed says nothing about the state.
pub const FORBIDDEN: &str = "mismatch";

/// Stands for the completion of an operation that has none. It is later than every event.
pub const NEVER: u32 = u32::MAX;

/// An operation of a client. It takes 24 bytes, so that long runs fit into memory; [`View`] adds
/// names and times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The position of its invocation among the events.
    pub invoked: u32,
    /// The position of its completion with a known outcome. [`NEVER`] for *info* and open
    /// operations, which may take effect at any later time.
    pub completed: u32,
    /// The client process.
    pub process: u32,
    /// The key of the object; [`ValueId::NIL`] in a history without keys.
    pub key: ValueId,
    /// The value of its completion, or of its invocation if the completion has none.
    /// [`History::arguments`] has the value of the invocation where both have one.
    pub value: ValueId,
    /// The function (`read`, `write`, …), as numbered by [`History::function`].
    pub function: u8,
    /// How it ended.
    pub outcome: Outcome,
    pub(super) node: u8,
    pub(super) error: u8,
}

/// The values on the two lines of an operation. [`Operation::value`] has only one of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Recorded {
    /// The value of the invocation.
    pub argument: ValueId,
    /// The value of the completion, whatever its outcome. Nil if there is no completion.
    pub response: ValueId,
}

/// Whether an operation has no argument: the value of its completion is its result.
pub fn is_observer(f: &str) -> bool {
    const NAMES: [&str; 13] = [
        "read",
        "get",
        "dequeue",
        "pop",
        "peek",
        "drain",
        "generate",
        "acquire",
        "poll",
        "committed",
        "watch",
        "consume",
        "receive",
    ];
    NAMES.contains(&f)
}

/// Whether an operation is a change whose completion usually repeats its argument.
pub(crate) fn is_change(f: &str) -> bool {
    matches!(Access::of(f), Access::Store | Access::Extend | Access::Update | Access::Transaction)
}

/// A history: the operations of clients and the events of the fault injector.
#[derive(Clone, Debug, Default)]
pub struct History {
    pub(crate) operations: Vec<Operation>,
    pub(crate) nemesis: Vec<Event>,
    /// Operations that ended *info*: the index of each and the position of its completion, in the
    /// order of the completions.
    pub(super) infos: Vec<(u32, u32)>,
    /// The values on the two lines of each operation.
    pub(crate) recorded: Vec<Recorded>,
    /// The other fields of lines, as a map for each line that has some, with the index of its
    /// operation. In the order of the events.
    pub(super) fields: Vec<(u32, ValueId)>,
    /// The recorded cause of each operation, up to the last that has one.
    pub(super) causes: Vec<Option<Cause>>,
    /// The node that completed each operation if another got it, up to the last such operation.
    pub(super) last_nodes: Vec<Option<u8>>,
    /// The value that explanations show for each operation, if it is checked by another.
    pub(super) shown: Vec<ValueId>,
    /// The operations as the file has them, until a model has read their outputs.
    #[doc(hidden)]
    pub rows: Option<Arc<Rows>>,
    /// Whether a model has read the outputs, so that those in a field are what it did not use.
    pub(crate) are_outputs_read: bool,
    pub(crate) values: Values,
    pub(super) functions: Names,
    pub(super) nodes: Names,
    pub(super) errors: Names,
    pub(super) times: Times,
    pub(super) lines: Lines,
    /// What the file calls its clients, unless the history is of a run or was built in memory.
    pub(super) clients: Option<Arc<ClientTable>>,
    /// The line in which the file ends too early.
    pub(super) cut_off: Option<usize>,
    /// Whether operations are missing that others may have seen: each stands on one line, and the
    /// file is truncated.
    #[doc(hidden)]
    pub lacks_operations: bool,
    #[doc(hidden)]
    pub origin: Origin,
}

/// The reason why events are not a well-formed history.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {reason}")]
pub struct Malformed {
    /// The line, from 1.
    pub line: usize,
    /// The reason for the error.
    pub reason: String,
}

impl History {
    /// Builds a history with events of the nemesis only.
    pub(crate) fn of_nemesis(nemesis: Vec<Event>) -> Self {
        Self { nemesis, ..Self::default() }
    }

    /// Returns the operations in the order of their invocations.
    pub fn operations(&self) -> &[Operation] {
        &self.operations
    }

    /// Returns the number of all events.
    pub fn events(&self) -> usize {
        self.times.len()
    }

    /// Returns the position of the completion of each operation, *info* included. [`NEVER`] for
    /// operations without a completion.
    pub fn ends(&self) -> Vec<u32> {
        let mut ends: Vec<_> =
            self.operations.iter().map(|operation| operation.completed).collect();
        for (place, event) in &self.infos {
            ends[*place as usize] = *event;
        }
        ends
    }

    /// Lists the operations that ended *ok* with another value than they began with: the index of
    /// each, and the value of its invocation. Reads that began without a value are left out. Lists
    /// and maps are there even if they are equal ([`Values::same`]).
    pub fn arguments(&self) -> impl Iterator<Item = (usize, ValueId)> {
        // The mask turns the result of a read into nil, so that it equals a missing argument. A
        // branch between reads and writes would often be mispredicted.
        let masks = self.by_function(u32::MAX, |f| if is_observer(f) { 0 } else { u32::MAX });
        let operations = self.operations.iter().zip(&self.recorded).enumerate();
        operations.filter_map(move |(place, (operation, Recorded { argument, .. }))| {
            let value = self.shown.get(place).unwrap_or(&operation.value);
            let masked = value.number() & masks[operation.function as usize];
            let differs = masked != argument.number()
                && operation.outcome == Outcome::Ok
                && value != argument;
            differs.then_some((place, *argument))
        })
    }

    /// Lists the operations that began with a value and ended *ok* without one.
    #[doc(hidden)]
    pub fn without_response(&self) -> impl Iterator<Item = usize> {
        (0..self.operations.len()).filter(|place| {
            let Recorded { argument, response } = self.recorded[*place];
            let is_ok = || self.operations[*place].outcome == Outcome::Ok;
            response == ValueId::NIL && is_ok() && argument != ValueId::NIL
        })
    }

    /// Returns the values of the invocation and of the completion of each operation.
    #[doc(hidden)]
    pub fn recorded(&self) -> &[Recorded] {
        &self.recorded
    }

    /// Returns the events of the fault injector in order.
    pub fn nemesis(&self) -> &[Event] {
        time_limit::spend(self.nemesis.len());
        &self.nemesis
    }

    /// Returns the table of values.
    pub fn values(&self) -> &Values {
        &self.values
    }

    /// Returns an operation with its names and times, by index.
    #[inline]
    pub fn view(&self, place: usize) -> View<'_> {
        time_limit::spend(1);
        View { history: self, operation: &self.operations[place] }
    }

    /// Lists all operations with their names and times.
    #[inline]
    pub fn views(&self) -> impl DoubleEndedIterator<Item = View<'_>> + Clone {
        time_limit::spend(self.operations.len());
        self.operations.iter().map(|operation| View { history: self, operation })
    }

    /// Returns the number of a function, as in [`Operation::function`]; nothing if no operation has
    /// it.
    pub fn function(&self, name: &str) -> Option<u8> {
        self.functions.known(name.as_bytes())
    }

    /// Lists the names of all functions.
    pub fn functions(&self) -> impl Iterator<Item = &str> {
        self.functions.all()
    }

    /// Builds a table with one entry for each function: `table[operation.function as usize]`.
    pub fn by_function<T>(&self, unknown: T, of: impl Fn(&str) -> T) -> Vec<T> {
        std::iter::once(unknown).chain(self.functions.all().map(of)).collect()
    }

    /// Counts the outcomes of each function.
    pub fn counts(&self) -> BTreeMap<String, OutcomeCounts> {
        let mut counts = self.by_function(OutcomeCounts::default(), |_| OutcomeCounts::default());
        for operation in &self.operations {
            let count = &mut counts[operation.function as usize];
            match operation.outcome {
                Outcome::Ok => count.ok += 1,
                Outcome::Fail => count.fail += 1,
                Outcome::Info | Outcome::Open => count.info += 1,
            }
        }
        self.functions.all().map(str::to_string).zip(counts.into_iter().skip(1)).collect()
    }

    /// Counts the reasons why operations did not succeed, the most frequent first.
    pub fn failures(&self) -> Vec<FailureReason> {
        // For each reason and outcome, the number of operations by function.
        let mut counts: BTreeMap<(Option<&String>, &str), BTreeMap<String, u64>> = BTreeMap::new();
        let reasons: Vec<_> = self.errors.all().map(error_kind).collect();
        for operation in self.operations.iter().filter(|o| o.outcome != Outcome::Ok) {
            let reason = (operation.error as usize).checked_sub(1).map(|error| &reasons[error]);
            let operations = counts.entry((reason, operation.outcome.name())).or_default();
            let function = self.functions.name(operation.function).unwrap_or_default();
            match operations.get_mut(function) {
                Some(count) => *count += 1,
                None => drop(operations.insert(function.into(), 1)),
            }
        }

        let mut failures = Vec::new();
        for ((reason, outcome), operations) in counts {
            let reason = reason.cloned().unwrap_or_default();
            failures.push(FailureReason { reason, outcome: outcome.into(), operations });
        }
        failures.sort_by_key(|failure| Reverse(failure.count()));
        failures
    }

    /// Returns the value that explanations show for an operation.
    fn shown_value(&self, operation: &Operation) -> ValueId {
        if self.shown.is_empty() {
            return operation.value;
        }
        let place = self.operations.partition_point(|other| other.invoked < operation.invoked);
        self.shown[place]
    }

    /// Returns the event that begins a phase of the run.
    pub fn phase(&self, name: &str) -> Option<&Event> {
        self.nemesis.iter().find(|event| event.f == "phase" && event.value["phase"] == name)
    }

    /// Returns the time of an event in nanoseconds.
    #[inline]
    pub fn time(&self, event: usize) -> u64 {
        self.times.get(event)
    }

    /// Whether its events have times. Without them, all are at 0, and only their order is known.
    pub fn has_times(&self) -> bool {
        self.events().checked_sub(1).is_none_or(|last| self.time(last) > 0)
    }

    /// Returns the times of all events, for checks that look up most of them.
    #[doc(hidden)]
    pub fn times(&self) -> Vec<u64> {
        self.times.all()
    }

    /// Returns the number of the last line if it is truncated. What it says is not in the history.
    pub fn cut_off(&self) -> Option<usize> {
        self.cut_off
    }

    /// Whether the run was interrupted.
    pub fn is_interrupted(&self) -> bool {
        self.phase("end").is_some_and(|end| end.value["interrupted"] == true)
    }

    /// Says what a history lacks that stops before its end. A run ends with the phase `end`, which
    /// says if it was interrupted. Any other history shows it only by a last line that is
    /// truncated.
    pub fn missing_end(&self) -> Option<String> {
        let is_unfinished = self.phase("drive").is_some() && self.phase("end").is_none();
        let mut missing = Vec::new();
        if self.is_interrupted() {
            missing.push("the run was interrupted".to_string());
        } else if is_unfinished {
            missing.push("the harness did not finish it".to_string());
        }
        if let Some(line) = self.cut_off {
            missing.push(format!(
                "line {line} is truncated and was not checked; if it is complete, add a newline"
            ));
        }
        if missing.is_empty() { None } else { Some(missing.join("; ")) }
    }

    /// Returns the line of an event in its file, from 1.
    #[inline]
    pub fn line(&self, event: usize) -> usize {
        self.lines.get(event)
    }
}

/// An operation with its names and times.
#[derive(Clone, Copy, Debug)]
pub struct View<'a> {
    pub(crate) history: &'a History,
    operation: &'a Operation,
}

impl<'a> View<'a> {
    /// The operation without names and times.
    pub fn operation(&self) -> &'a Operation {
        self.operation
    }

    /// The client process.
    #[inline]
    pub fn process(&self) -> u64 {
        self.operation.process.into()
    }

    /// The node that got the request.
    #[inline]
    pub fn node(&self) -> Option<&'a str> {
        self.history.nodes.name(self.operation.node)
    }

    /// The node that got it last, after redirects and retries.
    #[doc(hidden)]
    pub fn last_node(&self) -> Option<&'a str> {
        let place = self.history.operations.element_offset(self.operation);
        let other = place.and_then(|place| *self.history.last_nodes.get(place)?);
        self.history.nodes.name(other.unwrap_or(self.operation.node))
    }

    /// `read`, `write`, `cas`, …
    #[inline]
    pub fn f(&self) -> &'a str {
        self.history.functions.name(self.operation.function).unwrap_or_default()
    }

    /// The key of the object.
    pub fn key(&self) -> Option<Cow<'a, str>> {
        let values = &self.history.values;
        match self.operation.key {
            ValueId::NIL => None,
            key => Some(values.as_text(key).map_or_else(|| values.words(key).into(), Into::into)),
        }
    }

    /// The id of the value.
    pub fn id(&self) -> ValueId {
        self.operation.value
    }

    /// The value: the result of a read, the argument of a write, both values of a cas.
    pub fn value(&self) -> Value {
        self.history.values.json(self.history.shown_value(self.operation))
    }

    /// How it ended.
    pub fn outcome(&self) -> Outcome {
        self.operation.outcome
    }

    /// The error, if it did not end *ok*.
    #[inline]
    pub fn error(&self) -> Option<&'a str> {
        self.history.errors.name(self.operation.error)
    }

    #[inline]
    pub(super) fn recorded_cause(&self) -> Option<Cause> {
        let place = self.history.operations.element_offset(self.operation)?;
        self.history.causes.get(place).copied().flatten()
    }

    /// The position of its invocation.
    pub fn invoked(&self) -> usize {
        self.operation.invoked as usize
    }

    /// The position of its completion, if its outcome is known.
    #[inline]
    pub fn completed(&self) -> Option<usize> {
        match self.operation.completed {
            NEVER => None,
            position => Some(position as usize),
        }
    }

    /// When it was invoked, in nanoseconds.
    #[inline]
    pub fn invoked_time(&self) -> u64 {
        self.history.time(self.invoked())
    }

    /// When it completed, in nanoseconds; nothing for *info* and open ones.
    #[inline]
    pub fn completed_time(&self) -> Option<u64> {
        self.completed().map(|event| self.history.time(event))
    }

    /// The line of its invocation.
    #[inline]
    pub fn line(&self) -> usize {
        self.history.line(self.invoked())
    }
}

impl PartialEq for View<'_> {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self.operation, other.operation)
    }
}

/// Maps events to lines. Their numbers differ by a constant until the next blank or foreign line.
#[derive(Clone, Debug, Default)]
pub(super) struct Lines {
    /// Pairs of an event and an offset: from this event on, the line is the event's number plus the
    /// offset, modulo 2^32. A line may hold many events.
    shifts: Vec<(u32, u32)>,
}

impl Lines {
    /// Records the line of an event. Events are recorded in order.
    #[inline]
    pub(super) fn set(&mut self, event: usize, line: usize) {
        let shift = (line as u32).wrapping_sub(event as u32);
        if self.shifts.last().map_or(1, |(_, last)| *last) != shift {
            self.shifts.push((event as u32, shift));
        }
    }

    #[inline]
    pub(super) fn get(&self, event: usize) -> usize {
        let after = self.shifts.partition_point(|(first, _)| *first as usize <= event);
        let shift = self.shifts[..after].last().map_or(1, |(_, shift)| *shift);
        (event as u32).wrapping_add(shift) as usize
    }
}

impl History {
    /// Returns the number of an error, as [`History::is_error`] takes it.
    #[inline]
    #[doc(hidden)]
    pub fn error(&self, reason: &str) -> Option<u8> {
        self.errors.known(reason.as_bytes())
    }

    /// Lists the different errors.
    #[doc(hidden)]
    pub fn errors(&self) -> impl Iterator<Item = &str> {
        self.errors.all()
    }

    /// Whether an operation ended with this error.
    #[doc(hidden)]
    pub fn is_error(&self, operation: &Operation, reason: Option<u8>) -> bool {
        reason == Some(operation.error)
    }
}
