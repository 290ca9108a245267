//! The specification of a list with `append` and `read`.

use std::collections::HashSet;
use std::sync::Arc;

use rustc_hash::FxBuildHasher;

use super::prefixes::{Prefix, Prefixes};
use super::specification::{Recorded, SequentialSpecification, Unreadable, listed};
use crate::history::{ValueId, Values};

/// See [`super::Model::List`].
pub struct List {
    prefixes: Prefixes<ValueId>,
    /// All elements that were read.
    seen: HashSet<ValueId, FxBuildHasher>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Operation {
    Append(ValueId),
    Read(Arc<[ValueId]>),
}

impl SequentialSpecification for List {
    type State = Prefix;
    type Operation = Operation;

    fn read(recorded: &mut Recorded<'_>) -> Result<Option<Operation>, Unreadable> {
        Ok(match recorded.function {
            "append" => Some(Operation::Append(recorded.value())),
            "read" if recorded.is_certain => Some(Operation::Read(recorded.list()?.into())),
            _ => None,
        })
    }

    fn new(certain: &[&Operation], _possible: &[&Operation]) -> Self {
        let prefixes = Prefixes::new(certain.iter().filter_map(|operation| match operation {
            Operation::Read(elements) => Some(elements),
            Operation::Append(_) => None,
        }));
        let seen = prefixes.all().flatten().copied().collect();
        Self { prefixes, seen }
    }

    fn initial(&self) -> Prefix {
        self.prefixes.empty()
    }

    #[inline]
    fn step(&self, state: &Prefix, operation: &Operation) -> Option<Prefix> {
        match operation {
            Operation::Append(element) => Some(self.prefixes.append(*state, &[*element])),
            Operation::Read(seen) => self.prefixes.is(*state, seen).then_some(*state),
        }
    }

    fn describe(&self, state: &Prefix, values: &Values) -> String {
        match self.prefixes.elements(*state) {
            Some([]) => "empty".into(),
            Some(elements) => format!("[{}]", listed(values, elements.iter().copied())),
            None => "a list that is not a prefix of any read".into(),
        }
    }

    #[inline]
    fn is_observer(operation: &Operation) -> bool {
        matches!(operation, Operation::Read(_))
    }

    /// A list that is not a prefix of any read can wait.
    fn is_useful(&self, to: &Prefix, _waiting: &Operation, _completes: bool) -> bool {
        *to != Prefix::Unread
    }

    #[inline]
    fn is_observable(&self, operation: &Operation) -> bool {
        match operation {
            Operation::Append(element) => self.seen.contains(element),
            Operation::Read(_) => true,
        }
    }
}
