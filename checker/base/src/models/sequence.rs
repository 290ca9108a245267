//! The specification of queues and stacks. Elements are added at the back, and removed from the
//! front (queue) or from the back (stack). A remove or `peek` without a result found the collection
//! empty.

use std::collections::{HashSet, VecDeque};

use rustc_hash::FxBuildHasher;

use super::specification::{Recorded, SequentialSpecification, Unreadable, listed};
use crate::history::{ValueId, Values};

/// See [`super::Model::Queue`].
pub type Queue = Sequence<false>;
/// See [`super::Model::Stack`].
pub type Stack = Sequence<true>;

/// A queue or a stack.
pub struct Sequence<const LAST_IN_FIRST_OUT: bool> {
    /// The elements that were certainly removed or observed.
    seen: HashSet<ValueId, FxBuildHasher>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Operation {
    /// Adds an element at the back.
    Insert(ValueId),
    /// Removes the next element, which must be this one.
    Take(ValueId),
    /// Removes the next element, whichever it is, because the result is unknown.
    TakeAny,
    /// Finds that this is the next element.
    Peek(ValueId),
    /// Finds the collection empty.
    Empty,
}

impl<const LAST_IN_FIRST_OUT: bool> SequentialSpecification for Sequence<LAST_IN_FIRST_OUT> {
    /// The elements in the order in which they were added.
    type State = VecDeque<ValueId>;
    type Operation = Operation;

    fn read(recorded: &mut Recorded<'_>) -> Result<Option<Operation>, Unreadable> {
        let insert = if LAST_IN_FIRST_OUT { "push" } else { "enqueue" };
        let take = if LAST_IN_FIRST_OUT { "pop" } else { "dequeue" };
        let f = recorded.function;
        let value = recorded.value();
        if f == insert {
            if value == ValueId::NIL {
                return Err(Unreadable("needs an element"));
            }
            return Ok(Some(Operation::Insert(value)));
        }
        if f != take && f != "peek" {
            return Ok(None);
        }

        let found_nothing = recorded.is_certain && value == ValueId::NIL;
        Ok(if found_nothing {
            Some(Operation::Empty)
        } else if f == "peek" {
            recorded.seen(|| Operation::Peek(value))
        } else if recorded.is_certain {
            Some(Operation::Take(value))
        } else {
            Some(Operation::TakeAny)
        })
    }

    fn new(certain: &[&Operation], _possible: &[&Operation]) -> Self {
        let seen = certain.iter().filter_map(|operation| match operation {
            Operation::Take(value) | Operation::Peek(value) => Some(*value),
            _ => None,
        });
        Self { seen: seen.collect() }
    }

    fn initial(&self) -> VecDeque<ValueId> {
        VecDeque::new()
    }

    #[inline]
    fn step(&self, state: &VecDeque<ValueId>, operation: &Operation) -> Option<VecDeque<ValueId>> {
        let next = if LAST_IN_FIRST_OUT { state.back() } else { state.front() };
        let legal = match operation {
            Operation::Insert(_) => true,
            Operation::Take(value) | Operation::Peek(value) => next == Some(value),
            Operation::TakeAny => next.is_some(),
            Operation::Empty => next.is_none(),
        };
        if !legal {
            return None;
        }

        let mut state = state.clone();
        match operation {
            Operation::Insert(value) => state.push_back(*value),
            Operation::Take(_) | Operation::TakeAny => {
                let _ = if LAST_IN_FIRST_OUT { state.pop_back() } else { state.pop_front() };
            }
            Operation::Peek(_) | Operation::Empty => {}
        }
        Some(state)
    }

    fn describe(&self, state: &VecDeque<ValueId>, values: &Values) -> String {
        if state.is_empty() {
            return "empty".into();
        }
        if LAST_IN_FIRST_OUT {
            format!("from the top {}", listed(values, state.iter().rev().copied()))
        } else {
            format!("from the front {}", listed(values, state.iter().copied()))
        }
    }

    #[inline]
    fn is_observer(operation: &Operation) -> bool {
        matches!(operation, Operation::Peek(_) | Operation::Empty)
    }

    #[inline]
    fn is_observable(&self, operation: &Operation) -> bool {
        // All operations on an element that was never observed can be left out together.
        Self::group(operation).is_none_or(|value| self.seen.contains(&value))
    }

    #[inline]
    fn group(operation: &Operation) -> Option<ValueId> {
        match operation {
            Operation::Insert(value) | Operation::Take(value) | Operation::Peek(value) => {
                Some(*value)
            }
            Operation::TakeAny | Operation::Empty => None,
        }
    }

    #[inline]
    fn bytes(state: &VecDeque<ValueId>) -> usize {
        size_of::<VecDeque<ValueId>>() + size_of::<ValueId>() * state.capacity()
    }
}
