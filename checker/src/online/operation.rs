//! An operation on a register, with only what decides whether it has an order.

use super::interner::Symbol;

/// An operation on a register.
#[derive(Clone, Copy, Debug)]
pub(super) struct Operation {
    pub(super) step: Step,
    /// The event of the invocation. Events count from 1.
    pub(super) invoked: u64,
}

/// What an operation does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Observes this value. Before the completion the value is not known.
    Read(Symbol),
    /// Writes this value.
    Write(Symbol),
    /// Replaces the first value by the second.
    Cas(Symbol, Symbol),
}

/// No order explains the operations so far.
#[derive(Clone, Copy, Debug)]
pub(super) struct Contradiction;

impl Operation {
    /// Returns the name of the function: `read`, `write` or `cas`.
    pub(super) fn f(&self) -> &'static str {
        match self.step {
            Step::Read(_) => "read",
            Step::Write(_) => "write",
            Step::Cas(..) => "cas",
        }
    }

    /// Returns the value that the operation writes, if it changes anything.
    pub(super) fn written(&self) -> Option<Symbol> {
        match self.step {
            Step::Write(name) => Some(name),
            Step::Cas(old, new) if old != new => Some(new),
            Step::Cas(..) | Step::Read(_) => None,
        }
    }

    /// Returns the value that the operation observed without changing it.
    pub(super) fn observed(&self) -> Option<Symbol> {
        match self.step {
            Step::Read(name) => Some(name),
            Step::Cas(old, new) if old == new => Some(old),
            Step::Cas(..) | Step::Write(_) => None,
        }
    }

    /// Returns the values that the operation mentions.
    pub(super) fn names(&self) -> impl Iterator<Item = Symbol> + use<> {
        let (first, second) = match self.step {
            Step::Read(name) | Step::Write(name) => (name, None),
            Step::Cas(old, new) => (old, Some(new)),
        };
        std::iter::once(first).chain(second)
    }
}
