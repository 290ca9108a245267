//! Operations on objects with two states, and how a conflict between them becomes a contradiction.

use checker_base::history::Operation;

use crate::linearizability::collections::explain::{Argument, Contradiction};

/// The effect of an operation on one element, or its observation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// The element is in the set afterwards.
    Add,
    /// The element is not in the set afterwards.
    Remove,
    /// Observes whether the element is in the set.
    Is(bool),
}

/// An operation on one element, or on a mutex.
#[derive(Clone, Copy, Debug)]
pub(super) struct Action {
    pub(super) place: u32,
    pub(super) from: u32,
    /// The event of the completion; `NEVER` if the outcome is unknown.
    pub(super) by: u32,
    pub(super) step: Step,
    /// Whether the operation certainly changed the state.
    pub(super) is_change: bool,
}

/// The place of an operation with its position: a gap, and a number within the gap.
pub(super) type Placement = (u32, u32, u32);

/// The reason why an element is not linearizable. Operations are given by their places.
#[derive(Debug)]
pub(super) struct Conflict {
    pub(super) kind: &'static str,
    pub(super) culprit: u32,
    pub(super) steps: Vec<String>,
    pub(super) shown: Vec<u32>,
    pub(super) core: Vec<u32>,
}

impl Conflict {
    /// Adds the explanation to the core, or to another core if one is given.
    pub(super) fn contradiction(self, core: Option<Vec<u32>>) -> Contradiction {
        let Self { kind, culprit, steps, shown, core: own } = self;
        Contradiction {
            core: core.unwrap_or(own),
            argument: Argument { kind: kind.into(), culprit, steps, shown },
        }
    }
}

/// Creates an action that may change nothing.
pub(super) fn action(place: u32, operation: &Operation, step: Step) -> Action {
    Action { place, from: operation.invoked, by: operation.completed, step, is_change: false }
}
