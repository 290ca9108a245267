//! Parses transactions into micro-operations, with keys as consecutive numbers.

use std::borrow::Cow;
use std::collections::HashMap;
use std::ops::Range;

use checker_base::history::{History, NEVER, Operation, Outcome, ValueId, Values};
use checker_base::models::Model;
use checker_base::text::describe_value;
use rustc_hash::{FxBuildHasher, FxHashSet};

use super::scans::{KeySpace, SCAN, StrayRow};

/// The names that recorders give to reads by a range or a predicate.
const PREDICATE_READS: [&str; 7] =
    ["rp", "predicate", "read-predicate", "range", "read-range", "select", "query"];

/// Up to this many micro-operations, scanning a transaction replaces a list of its writes.
const SHORT: usize = 8;

/// The names of a delete, beside a write of nil.
const DELETES: [&str; 3] = ["d", "del", "delete"];

/// The action of a micro-operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// Reads a key.
    Read,
    /// Appends to a list, or writes a register. A write of nil deletes it.
    Write,
}

/// A micro-operation of a transaction.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Micro {
    /// The key, as its index in [`Transactions::keys`].
    pub(crate) key: u32,
    /// The value that was written or read; nil if nothing was read.
    pub(crate) value: ValueId,
    /// Whether it reads or writes.
    pub(crate) action: Action,
    /// Whether it is a *gap*: a key that a scan did not find, and that the transaction had neither
    /// written nor found before.
    pub(super) is_gap: bool,
}

impl Micro {
    /// Whether it writes this key.
    pub(super) fn writes(&self, key: u32) -> bool {
        self.action == Action::Write && self.key == key
    }
}

/// Lists micro-operations with their indexes, and that of the last earlier write to the same key.
pub(super) fn with_own_writes(
    micros: &[Micro],
) -> impl Iterator<Item = (usize, &Micro, Option<usize>)> {
    // Scans make transactions long, but add no writes.
    let mut writes: Vec<usize> = Vec::new();
    micros.iter().enumerate().map(move |(at, micro)| {
        if micros.len() <= SHORT {
            return (at, micro, micros[..at].iter().rposition(|it| it.writes(micro.key)));
        }
        let own = writes.iter().copied().rfind(|write| micros[*write].key == micro.key);
        if micro.action == Action::Write {
            writes.push(at);
        }
        (at, micro, own)
    })
}

/// All transactions of a history, or a selection. The index of a transaction is that of its
/// operation.
pub(crate) struct Transactions<'a> {
    /// Their history.
    pub(crate) history: &'a History,
    /// Whether keys are lists or registers.
    pub(crate) model: Model,
    /// All keys.
    pub(crate) keys: Vec<ValueId>,
    /// The first stray row of a scan, with its transaction.
    pub(super) stray_row: Option<(u32, StrayRow)>,
    operations: Cow<'a, [Operation]>,
    /// The number of events, among which the operations have their positions.
    events: usize,
    micros: Vec<Micro>,
    /// The index of the first micro-operation of each transaction, and the number of all.
    starts: Vec<u32>,
}

/// The reason why an operation is not a valid transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidTransaction {
    /// The line of the invocation.
    pub line: usize,
    /// The reason for the error.
    pub reason: String,
}

impl<'a> Transactions<'a> {
    /// Parses all transactions of a history.
    pub(crate) fn of(history: &'a History, model: Model) -> Result<Self, InvalidTransaction> {
        let mut reader = Reader::new(history, model);
        let mut starts = Vec::with_capacity(history.operations().len() + 1);
        let txn = history.function("txn");
        let mut stray_row: Option<(u32, StrayRow)> = None;
        for (place, operation) in (0..).zip(history.operations()) {
            starts.push(reader.micros.len() as u32);
            let read = if Some(operation.function) == txn {
                reader.transaction(operation)
            } else {
                Err("not a txn".to_string())
            };
            read.map_err(|reason| {
                let line = history.line(operation.invoked as usize);
                predicate_read(history).unwrap_or(InvalidTransaction { line, reason })
            })?;
            if stray_row.is_none()
                && let Some(key_space) = &reader.key_space
            {
                stray_row = key_space.stray_row.map(|stray| (place, stray));
            }
        }
        starts.push(reader.micros.len() as u32);
        let operations = Cow::Borrowed(history.operations());
        let events = history.events();
        let Reader { keys, micros, .. } = reader;
        Ok(Self { history, model, keys, stray_row, operations, events, micros, starts })
    }

    /// Returns some transactions, given in ascending order, with new numbers for them, their keys
    /// and their events. `value` gives each micro-operation its value, or leaves it out.
    pub(super) fn select(
        &self,
        places: &[u32],
        value: impl Fn(usize, &Micro) -> Option<ValueId>,
    ) -> Self {
        let mut reader = Reader::new(self.history, self.model);
        let mut starts = vec![0];
        for place in places {
            for (step, micro) in self.numbered(*place) {
                let Some(value) = value(step, micro) else { continue };
                let key = reader.intern_key(self.keys[micro.key as usize]);
                reader.micros.push(Micro { key, value, ..*micro });
            }
            starts.push(reader.micros.len() as u32);
        }
        let mut operations: Vec<_> = places.iter().map(|place| *self.operation(*place)).collect();
        let events = renumber_events(&mut operations);
        let Reader { keys, micros, .. } = reader;
        Self { keys, operations: operations.into(), events, micros, starts, ..*self }
    }

    /// Lists the indexes of all transactions.
    pub(super) fn places(&self) -> Vec<u32> {
        (0..self.len() as u32).collect()
    }

    /// Returns the operations of all transactions.
    pub(super) fn operations(&self) -> &[Operation] {
        &self.operations
    }

    /// Returns the number of events.
    pub(super) fn events(&self) -> usize {
        self.events
    }

    /// Whether any transaction deletes a register.
    pub(super) fn has_deletes(&self) -> bool {
        self.micros.iter().any(|micro| micro.action == Action::Write && micro.value == ValueId::NIL)
    }

    /// Whether any scan has a gap.
    pub(super) fn has_gaps(&self) -> bool {
        self.model == Model::RwRegister && self.micros.iter().any(|micro| micro.is_gap)
    }

    /// Returns the number of transactions.
    pub(crate) fn len(&self) -> usize {
        self.starts.len() - 1
    }

    /// Returns the operation of a transaction.
    pub(crate) fn operation(&self, place: u32) -> &Operation {
        &self.operations[place as usize]
    }

    /// Returns the outcome of a transaction.
    pub(crate) fn outcome(&self, place: u32) -> Outcome {
        self.operation(place).outcome
    }

    /// Returns the micro-operations of a transaction.
    pub(crate) fn micros(&self, place: u32) -> &[Micro] {
        &self.micros[self.range(place)]
    }

    /// Returns the micro-operations of all transactions.
    pub(super) fn all_micros(&self) -> &[Micro] {
        &self.micros
    }

    /// Returns the indexes of the micro-operations of a transaction among all.
    pub(super) fn range(&self, place: u32) -> Range<usize> {
        self.starts[place as usize] as usize..self.starts[place as usize + 1] as usize
    }

    /// Lists the micro-operations of a transaction with their indexes among all.
    pub(super) fn numbered(&self, place: u32) -> impl Iterator<Item = (usize, &Micro)> {
        self.range(place).zip(self.micros(place))
    }

    /// Lists every write with its transaction.
    pub(crate) fn writes(&self) -> impl Iterator<Item = (u32, &Micro)> {
        let of = |place: u32| self.micros(place).iter().map(move |micro| (place, micro));
        (0..self.len() as u32).flat_map(of).filter(|(_, micro)| micro.action == Action::Write)
    }

    /// Returns the number of all micro-operations.
    pub(crate) fn steps(&self) -> usize {
        self.micros.len()
    }

    /// Returns the elements of a list that was read. Nil is the empty list.
    pub(crate) fn elements(&self, micro: &Micro) -> &'a [ValueId] {
        self.history.values().list(micro.value).unwrap_or_default()
    }
}

/// Gives the events of some operations consecutive positions, and returns their number.
fn renumber_events(operations: &mut [Operation]) -> usize {
    let both = operations.iter_mut().flat_map(|of| [&mut of.invoked, &mut of.completed]);
    let mut events: Vec<_> = both.filter(|event| **event != NEVER).collect();
    events.sort_unstable();
    events.iter_mut().zip(0..).for_each(|(event, position)| **event = position);
    events.len()
}

/// Finds a read by a range or a predicate. No other change to the file makes it readable, so this
/// is the error to report.
fn predicate_read(history: &History) -> Option<InvalidTransaction> {
    let values = history.values();
    let is_predicate = |step: &&ValueId| {
        let name = values.list(**step).and_then(|step| values.as_text(*step.first()?));
        name.is_some_and(|name| PREDICATE_READS.contains(&name))
    };
    history.views().find_map(|view| {
        let steps = values.list(view.id())?;
        let predicate = steps.iter().find(is_predicate)?;
        let step = describe_value(&values.json(*predicate));
        let reason = format!(
            "predicate reads are not supported: {step}; record a range of keys as \
             [\"scan\", [from, to], [[key, value], …]], or else a read of each key that the \
             predicate covers, with null for a key that was absent"
        );
        Some(InvalidTransaction { line: view.line(), reason })
    })
}

struct Reader<'a> {
    history: &'a History,
    /// The keys that scans can miss, from the first scan on.
    key_space: Option<KeySpace<'a>>,
    values: &'a Values,
    model: Model,
    /// The names of actions so far, interned.
    names: Vec<(ValueId, Action)>,
    key_numbers: HashMap<ValueId, u32, FxBuildHasher>,
    keys: Vec<ValueId>,
    micros: Vec<Micro>,
}

impl<'a> Reader<'a> {
    fn new(history: &'a History, model: Model) -> Self {
        let values = history.values();
        let key_numbers = HashMap::default();
        Self {
            history,
            key_space: None,
            values,
            model,
            names: vec![],
            key_numbers,
            keys: vec![],
            micros: vec![],
        }
    }

    /// Parses a transaction and appends its micro-operations.
    fn transaction(&mut self, operation: &Operation) -> Result<(), String> {
        let values = self.values;
        let steps = match (operation.value, values.list(operation.value)) {
            (ValueId::NIL, _) => &[],
            (_, Some(steps)) => steps,
            _ => return Err("the value of a txn must be a list of micro-operations".into()),
        };
        let first = self.micros.len();
        steps.iter().try_for_each(|step| self.step(*step, operation.outcome))?;
        if self.key_space.is_some() {
            // A row that vanishes is an unrepeatable read, and no phantom.
            let mut known = FxHashSet::default();
            for micro in &mut self.micros[first..] {
                micro.is_gap &= !known.contains(&micro.key);
                if micro.action == Action::Write || micro.value != ValueId::NIL {
                    known.insert(micro.key);
                }
            }
        }
        Ok(())
    }

    /// Adds a read of every key that a successful scan covered.
    fn scan(&mut self, step: ValueId) -> Result<(), String> {
        let key_space = self.key_space.get_or_insert_with(|| KeySpace::of(self.history));
        let reads = key_space
            .reads(step)
            .map_err(|reason| format!("{}: {reason}", describe_value(&self.values.json(step))))?;
        for (key, value) in reads {
            let key = self.intern_key(key);
            let is_gap = value == ValueId::NIL;
            self.micros.push(Micro { key, value, action: Action::Read, is_gap });
        }
        Ok(())
    }

    /// Parses one step, such as `["r", key, value]`, and appends its micro-operations.
    fn step(&mut self, step: ValueId, outcome: Outcome) -> Result<(), String> {
        let values = self.values;
        let model = self.model;
        let syntax_error = || {
            let write = if model == Model::ListAppend { "append" } else { "w" };
            let step = values.json(step);
            format!(
                "a micro-operation is [\"r\", key, value] or [\"{write}\", key, value], not {step}"
            )
        };
        let (name, key, value) = match self.values.list(step) {
            Some([name, key, value]) => (*name, *key, Some(*value)),
            Some([name, key]) => (*name, *key, None),
            Some([name, ..]) if self.is_scan(*name) => return self.scan(step),
            _ => return Err(syntax_error()),
        };
        let (action, value) = match (self.action(name), value) {
            (Some(action), Some(value)) => (action, value),
            (Some(Action::Read), None) => (Action::Read, ValueId::NIL),
            (None, _) if self.is_scan(name) => {
                return if outcome == Outcome::Ok { self.scan(step) } else { Ok(()) };
            }
            (None, None | Some(ValueId::NIL)) if self.is_delete(name) => {
                (Action::Write, ValueId::NIL)
            }
            _ => return Err(syntax_error()),
        };
        if !key.is_scalar() || !self.is_value(action, value, outcome) {
            return Err(syntax_error());
        }
        let key = self.intern_key(key);
        self.micros.push(Micro { key, value, action, is_gap: false });
        Ok(())
    }

    fn is_scan(&self, name: ValueId) -> bool {
        self.model == Model::RwRegister && self.values.as_text(name) == Some(SCAN)
    }

    fn is_delete(&self, name: ValueId) -> bool {
        let is_named = self.values.as_text(name).is_some_and(|name| DELETES.contains(&name));
        is_named && self.model == Model::RwRegister
    }

    /// Checks a value. Writes have a scalar, appends one that is not nil, and reads of lists have a
    /// list of scalars.
    fn is_value(&self, action: Action, value: ValueId, outcome: Outcome) -> bool {
        let is_list = || {
            let elements = self.values.list(value);
            elements.is_some_and(|elements| elements.iter().all(|element| element.is_scalar()))
        };
        match (action, self.model) {
            (Action::Write, Model::ListAppend) => value.is_scalar() && value != ValueId::NIL,
            (Action::Write, _) => value.is_scalar(),
            (Action::Read, _) if outcome != Outcome::Ok || value == ValueId::NIL => true,
            (Action::Read, Model::ListAppend) => is_list(),
            (Action::Read, _) => value.is_scalar(),
        }
    }

    fn action(&mut self, name: ValueId) -> Option<Action> {
        if let Some((_, action)) = self.names.iter().find(|(known, _)| *known == name) {
            return Some(*action);
        }
        let action = match (self.values.as_text(name)?, self.model) {
            ("r" | "read", _) => Action::Read,
            ("append", Model::ListAppend) => Action::Write,
            ("w" | "write", Model::RwRegister) => Action::Write,
            _ => return None,
        };
        self.names.push((name, action));
        Some(action)
    }

    /// Returns the number of a key. A new key gets the next one.
    fn intern_key(&mut self, key: ValueId) -> u32 {
        let next = self.keys.len() as u32;
        let number = *self.key_numbers.entry(key).or_insert(next);
        if number == next {
            self.keys.push(key);
        }
        number
    }
}
