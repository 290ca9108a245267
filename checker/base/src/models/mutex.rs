//! The specification of a lock without tokens, which is free or held. The holder is not tracked, as
//! in Knossos, because a crashed process may have handed the lock on.

use super::specification::{Recorded, SequentialSpecification, Unreadable};
use crate::history::Values;

/// See [`super::Model::Mutex`].
pub struct Mutex;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Operation {
    Acquire,
    Release,
}

impl SequentialSpecification for Mutex {
    /// Whether the lock is held.
    type State = bool;
    type Operation = Operation;

    fn read(recorded: &mut Recorded<'_>) -> Result<Option<Operation>, Unreadable> {
        Ok(match recorded.function {
            "acquire" => Some(Operation::Acquire),
            "release" => Some(Operation::Release),
            _ => None,
        })
    }

    fn new(_certain: &[&Operation], _possible: &[&Operation]) -> Self {
        Self
    }

    fn initial(&self) -> bool {
        false
    }

    #[inline]
    fn step(&self, held: &bool, operation: &Operation) -> Option<bool> {
        match operation {
            Operation::Acquire if !*held => Some(true),
            Operation::Release if *held => Some(false),
            Operation::Acquire | Operation::Release => None,
        }
    }

    fn describe(&self, held: &bool, _values: &Values) -> String {
        if *held { "held" } else { "free" }.into()
    }
}
