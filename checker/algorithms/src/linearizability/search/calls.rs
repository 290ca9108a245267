//! Reads the operations on an object with a sequential specification.
//!
//! Operations without consequence are left out: failed operations, observers without a result, and
//! *info* operations that no successful one can have observed.

use std::collections::HashMap;

use checker_base::history::Object;
use checker_base::history::{History, NEVER, Outcome};
use checker_base::models::specification::{Canonical, Recorded, SequentialSpecification};
use rustc_hash::FxBuildHasher;

/// The number of an operation's kind. Equal operations are of one kind.
pub(super) type Kind = u32;

/// An operation with its interval.
#[derive(Clone, Copy, Debug)]
pub(super) struct Call {
    pub(super) kind: Kind,
    /// The event of the invocation.
    pub(super) invoked: u32,
    /// The event of the completion. [`NEVER`] means that the operation may take effect at any time
    /// after its invocation, or not at all.
    pub(super) completed: u32,
    /// The place of the operation in the history.
    pub(super) operation: u32,
}

impl Call {
    /// Whether the operation must have taken effect.
    pub(super) fn is_certain(&self) -> bool {
        self.completed != NEVER
    }
}

/// The operations on an object, in order of invocation.
pub(super) struct Calls<S: SequentialSpecification> {
    pub(super) specification: S,
    pub(super) calls: Vec<Call>,
    pub(super) kinds: Vec<S::Operation>,
}

impl<S: SequentialSpecification> Calls<S> {
    /// Reads the operations on an object. Fails with the line of the first one that the model
    /// cannot read.
    pub(super) fn read(history: &History, object: &Object<'_>) -> Result<Self, String> {
        let names = history.by_function("", |_| "");
        let names: Vec<_> = names.into_iter().take(1).chain(history.functions()).collect();
        let mut canonical = Canonical::default();
        let mut kinds = Kinds::<S>::new();
        let mut calls = Vec::with_capacity(object.len());
        for (place, operation) in object.iter() {
            if operation.outcome == Outcome::Fail {
                continue;
            }
            let name = names[operation.function as usize];
            let value = operation.value;
            let values = history.values();
            let mut recorded =
                Recorded::new(name, value, operation.outcome, values, &mut canonical);
            let read = S::read(&mut recorded).map_err(|reason| {
                let line = history.line(operation.invoked as usize);
                format!("the `{name}` of line {line} {}", reason.0)
            })?;
            let Some(read) = read else { continue };
            let kind = kinds.of(read);
            let invoked = operation.invoked;
            let completed = operation.completed;
            calls.push(Call { kind, invoked, completed, operation: place });
        }

        // Drop the info operations that no successful one can have observed.
        let mut whole = Self::new(kinds.kinds, calls);
        let mut observable: HashMap<Kind, bool, FxBuildHasher> = HashMap::default();
        let Self { specification, calls, kinds } = &mut whole;
        calls.retain(|call| {
            let of_kind = || specification.is_observable(&kinds[call.kind as usize]);
            call.is_certain() || *observable.entry(call.kind).or_insert_with(of_kind)
        });
        Ok(whole)
    }

    /// Removes observers that may not have taken effect, because they have no consequence.
    fn new(kinds: Vec<S::Operation>, mut calls: Vec<Call>) -> Self {
        calls.retain(|call| call.is_certain() || !S::is_observer(&kinds[call.kind as usize]));
        Self { specification: specification(&kinds, &calls), calls, kinds }
    }

    /// Returns the object with only some of its operations. Keeps their info operations, even if
    /// none of the others can observe them.
    pub(super) fn only(&self, calls: Vec<Call>) -> Self {
        Self::new(self.kinds.clone(), calls)
    }

    /// Returns the effect of an operation.
    pub(super) fn step(&self, place: u32) -> &S::Operation {
        &self.kinds[self.calls[place as usize].kind as usize]
    }
}

/// Returns the specification of an object with these operations.
pub(super) fn specification<S: SequentialSpecification>(
    kinds: &[S::Operation],
    calls: &[Call],
) -> S {
    // For each kind, the last completion of an operation that certainly happened, and whether
    // there is one with unknown outcome.
    let mut last_ends: Vec<Option<u32>> = vec![None; kinds.len()];
    let mut has_info = vec![false; kinds.len()];
    for call in calls {
        let kind = call.kind as usize;
        if call.is_certain() {
            last_ends[kind] = last_ends[kind].max(Some(call.completed));
        } else {
            has_info[kind] = true;
        }
    }

    let mut certain = Vec::new();
    let mut ends = Vec::new();
    let mut possible = Vec::new();
    for (number, kind) in kinds.iter().enumerate() {
        if let Some(end) = last_ends[number] {
            certain.push(kind);
            ends.push((kind, end));
        }
        if has_info[number] {
            possible.push(kind);
        }
    }
    S::new(&certain, &possible).with_ends(&ends)
}

/// Assigns numbers to kinds of operations.
struct Kinds<S: SequentialSpecification> {
    kinds: Vec<S::Operation>,
    by_kind: HashMap<S::Operation, Kind, FxBuildHasher>,
}

impl<S: SequentialSpecification> Kinds<S> {
    fn new() -> Self {
        Self { kinds: Vec::new(), by_kind: HashMap::default() }
    }

    fn of(&mut self, operation: S::Operation) -> Kind {
        let next = self.kinds.len() as Kind;
        match self.by_kind.get(&operation) {
            Some(kind) => *kind,
            None => {
                self.kinds.push(operation.clone());
                self.by_kind.insert(operation, next);
                next
            }
        }
    }
}
