//! The specification of a counter: `add` of any integer, and `read`. It begins at 0.

use super::specification::{Recorded, SequentialSpecification, Unreadable};
use crate::history::Values;

/// See [`super::Model::Counter`].
pub struct Counter {
    /// Whether any add may have been negative.
    shrinks: bool,
    /// Whether there is a read.
    is_read: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Operation {
    Add(i64),
    Read(i64),
}

impl SequentialSpecification for Counter {
    /// The sum. No history can overflow it.
    type State = i128;
    type Operation = Operation;

    fn read(recorded: &mut Recorded<'_>) -> Result<Option<Operation>, Unreadable> {
        Ok(match recorded.function {
            "add" => Some(Operation::Add(recorded.integer()?)),
            // A store has no value for a counter before its first add.
            "read" if recorded.is_certain && recorded.is_null() => Some(Operation::Read(0)),
            "read" if recorded.is_certain => Some(Operation::Read(recorded.integer()?)),
            _ => None,
        })
    }

    fn new(certain: &[&Operation], possible: &[&Operation]) -> Self {
        let shrinks = |operation: &&Operation| matches!(operation, Operation::Add(..0));
        let reads = |operation: &&Operation| matches!(operation, Operation::Read(_));
        Self {
            shrinks: certain.iter().chain(possible).any(shrinks),
            is_read: certain.iter().any(reads),
        }
    }

    fn initial(&self) -> i128 {
        0
    }

    #[inline]
    fn step(&self, sum: &i128, operation: &Operation) -> Option<i128> {
        match operation {
            Operation::Add(number) => Some(sum + i128::from(*number)),
            Operation::Read(seen) if *sum == i128::from(*seen) => Some(*sum),
            Operation::Read(_) => None,
        }
    }

    fn describe(&self, sum: &i128, _values: &Values) -> String {
        sum.to_string()
    }

    #[inline]
    fn is_observer(operation: &Operation) -> bool {
        matches!(operation, Operation::Read(_))
    }

    /// The order of adds matters only to a read between them.
    #[inline]
    fn is_useful(&self, sum: &i128, waiting: &Operation, _completes: bool) -> bool {
        match waiting {
            Operation::Read(seen) => self.shrinks || *sum <= i128::from(*seen),
            Operation::Add(_) => false,
        }
    }

    fn is_observable(&self, _operation: &Operation) -> bool {
        self.is_read
    }
}
