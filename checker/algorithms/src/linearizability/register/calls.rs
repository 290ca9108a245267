//! Reads the operations on a register.
//!
//! Operations without consequence are left out: failed operations, reads without a result, and
//! *info* writes that no operation can have observed. A failed cas that reports a mismatch stays,
//! because it observed that the value was *not* the expected one.

use std::collections::HashMap;

use checker_base::history::Object;
use checker_base::history::{History, NEVER, Operation, Outcome, ValueId};
use rustc_hash::FxBuildHasher;

/// A value as a dense number within one register. 0 is the initial value, `null`.
pub(crate) type Dense = u32;
/// The initial value of every register.
pub(crate) const INITIAL: Dense = 0;
/// Stands for all values that no operation observes, because they cannot be distinguished.
pub(super) const UNOBSERVED: Dense = Dense::MAX;

/// The effect of an operation on the register, or its observation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Step {
    /// Observes this value.
    Is(Dense),
    /// Observes any other value than this.
    IsNot(Dense),
    /// Writes this value.
    Write(Dense),
    /// Replaces the first value by the second. They differ.
    Cas(Dense, Dense),
}

/// An operation with its interval.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Call {
    pub(crate) step: Step,
    /// The event of the invocation.
    pub(crate) invoked: u32,
    /// The event of the completion. [`NEVER`] means that the operation may take effect at any time
    /// after its invocation, or not at all.
    pub(crate) completed: u32,
    /// The place of the operation in the history.
    pub(crate) operation: u32,
}

impl Call {
    /// Whether the operation must have taken effect.
    pub(super) fn is_certain(&self) -> bool {
        self.completed != NEVER
    }
}

/// The operations on one register, in order of invocation.
#[derive(Debug)]
pub(crate) struct Register {
    pub(crate) calls: Vec<Call>,
    /// Whether any operation observed a mismatch.
    pub(super) has_refuted: bool,
    /// Whether any operation observes each value, by dense number.
    pub(super) observed: Vec<bool>,
    values: Vec<ValueId>,
}

/// The operation that a function performs on a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Function {
    Read,
    Write,
    Cas,
    Unknown,
}

/// Returns what each function of a history does to a register, by number.
pub(super) fn functions(history: &History) -> Vec<Function> {
    history.by_function(Function::Unknown, |name| match name {
        "read" => Function::Read,
        "write" => Function::Write,
        "cas" => Function::Cas,
        _ => Function::Unknown,
    })
}

impl Register {
    /// Reads the operations on one register.
    pub(super) fn prepare(history: &History, functions: &[Function], object: &Object<'_>) -> Self {
        let mut reader = Reader {
            history,
            functions,
            ids: Ids::new(object.len()),
            mismatch: history.error("mismatch"),
        };
        let mut register = Self {
            calls: Vec::new(),
            has_refuted: false,
            observed: Vec::new(),
            values: Vec::new(),
        };
        register.calls.reserve(object.len());
        for (place, operation) in object.iter() {
            let Some((step, certain)) = reader.step(operation) else { continue };
            let completed = if certain { operation.completed } else { NEVER };
            register.calls.push(Call {
                step,
                invoked: operation.invoked,
                completed,
                operation: place,
            });
        }
        register.values = reader.ids.values;
        register.drop_unobserved();
        register
    }

    /// Finds the observed values, and removes *info* writes of others. They can be left out of any
    /// order unless an operation observed a mismatch.
    fn drop_unobserved(&mut self) {
        self.find_observed();
        let observed = &self.observed;
        let has_refuted = self.has_refuted;
        let merge_unobserved =
            |value: Dense| if observed[value as usize] { value } else { UNOBSERVED };
        self.calls.retain_mut(|call| {
            let is_relevant = match &mut call.step {
                Step::Write(value) | Step::Cas(_, value) => {
                    *value = merge_unobserved(*value);
                    *value != UNOBSERVED
                }
                Step::Is(_) | Step::IsNot(_) => true,
            };
            is_relevant || call.is_certain() || has_refuted
        });
    }

    /// Returns the value of a dense number, if any operation observes it.
    pub(crate) fn value(&self, value: Dense) -> Option<ValueId> {
        self.values.get(value as usize).copied()
    }

    /// Returns the number of distinct values.
    pub(super) fn values(&self) -> usize {
        self.values.len()
    }

    /// Returns the register with only some of its operations.
    pub(super) fn only(&self, keep: impl Fn(usize, &Call) -> bool) -> Self {
        let calls = self.calls.iter().enumerate().filter(|(place, call)| keep(*place, call));
        let mut register = Self {
            calls: calls.map(|(_, call)| *call).collect(),
            has_refuted: false,
            observed: Vec::new(),
            values: self.values.clone(),
        };
        register.find_observed();
        register
    }

    /// Returns the places of the operations of a part, and of all writes that they may have
    /// observed.
    pub(super) fn relevant_to(&self, part: &Self) -> Vec<u32> {
        let is_in = |call: &Call| {
            part.calls.binary_search_by_key(&call.operation, |other| other.operation).is_ok()
        };
        let is_observed = |call: &Call| match call.step {
            Step::Write(value) | Step::Cas(_, value) => {
                part.has_refuted || part.observed.get(value as usize) == Some(&true)
            }
            Step::Is(_) | Step::IsNot(_) => false,
        };
        let relevant = self.calls.iter().filter(|call| is_observed(call) || is_in(call));
        relevant.map(|call| call.operation).collect()
    }

    /// Returns the register as if an operation had read what another one wrote.
    pub(super) fn supposing(&self, reader: u32, writer: u32) -> Self {
        let mut calls = self.calls.clone();
        let mut values = self.values.clone();
        if let Step::Write(value) | Step::Cas(_, value) = &mut calls[writer as usize].step {
            if *value == UNOBSERVED {
                // No operation asks for the value of this number.
                *value = values.len() as Dense;
                values.push(values[INITIAL as usize]);
            }
            let value = *value;
            calls[reader as usize].step = Step::Is(value);
        }
        let mut register = Self { calls, has_refuted: false, observed: Vec::new(), values };
        register.find_observed();
        register
    }

    /// Sets `observed` and `has_refuted` from the calls.
    fn find_observed(&mut self) {
        self.observed = vec![false; self.values.len()];
        for call in &self.calls {
            if let Step::Is(value) | Step::Cas(value, _) | Step::IsNot(value) = call.step {
                self.observed[value as usize] = true;
            }
        }
        self.has_refuted = self.calls.iter().any(|call| matches!(call.step, Step::IsNot(_)));
    }
}

struct Reader<'a> {
    history: &'a History,
    functions: &'a [Function],
    ids: Ids,
    /// The number of the error that a failed cas reports when it saw another value.
    mismatch: Option<u8>,
}

impl Reader<'_> {
    /// Returns the effect of an operation and whether it certainly happened. Returns nothing if the
    /// operation has no consequence.
    fn step(&mut self, operation: &Operation) -> Option<(Step, bool)> {
        let certain = operation.outcome == Outcome::Ok;
        let possible = operation.outcome != Outcome::Fail;
        match self.functions[operation.function as usize] {
            Function::Read if certain => Some((Step::Is(self.id(operation.value)), true)),
            Function::Write if possible => Some((Step::Write(self.id(operation.value)), certain)),
            Function::Cas => {
                let (old, new) = self.history.values().pair(operation.value)?;
                let old = self.id(old);
                let new = self.id(new);
                match operation.outcome {
                    Outcome::Fail if self.history.is_error(operation, self.mismatch) => {
                        Some((Step::IsNot(old), true))
                    }
                    Outcome::Fail => None,
                    // A cas of equal values changes nothing. It is a read if it succeeded.
                    _ if old == new => certain.then_some((Step::Is(old), true)),
                    _ => Some((Step::Cas(old, new), certain)),
                }
            }
            _ => None,
        }
    }

    fn id(&mut self, value: ValueId) -> Dense {
        self.ids.id(self.history, value)
    }
}

/// Assigns dense numbers to values.
struct Ids {
    /// The numbers of values with a small [`ValueId`]. Most of it is never touched.
    small: Vec<Dense>,
    /// The numbers of other scalars.
    scalars: HashMap<ValueId, Dense, FxBuildHasher>,
    /// The numbers of lists and maps by their text, because equal ones may have several ids.
    structures: HashMap<String, Dense>,
    values: Vec<ValueId>,
}

/// Value ids below this limit for each operation are small.
const SMALL_PER_OPERATION: usize = 4;
/// Marks a value without a number yet. Only `null` really has this one, and zeroed memory is free.
const UNNUMBERED: Dense = INITIAL;

impl Ids {
    fn new(operations: usize) -> Self {
        let small = vec![UNNUMBERED; SMALL_PER_OPERATION * operations + 1];
        let scalars = HashMap::default();
        let structures = HashMap::new();
        Self { small, scalars, structures, values: vec![ValueId::NIL] }
    }

    fn id(&mut self, history: &History, value: ValueId) -> Dense {
        let next = self.values.len() as Dense;
        let slot = match self.small.get_mut(value.number() as usize) {
            Some(slot) => slot,
            None if value.is_scalar() => self.scalars.entry(value).or_insert(UNNUMBERED),
            None => {
                let text = history.values().json(value).to_string();
                self.structures.entry(text).or_insert(UNNUMBERED)
            }
        };
        if *slot == UNNUMBERED && value != ValueId::NIL {
            *slot = next;
            self.values.push(value);
        }
        *slot
    }
}
