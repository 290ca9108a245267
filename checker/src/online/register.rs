//! Checks one register event by event.
//!
//! Every value that may still be read is kept with its writer. A value belongs to a block
//! (`blocks.rs`) once its write has completed or an operation has observed it. A successful cas
//! continues the block of the value that it replaced, so a block is a chain of values. An open or
//! *info* cas does so when the first operation that observed its value completes.
//!
//! Within a block, a read must not have begun after a later value of the chain was observed.
//! Completions come in order, so the first of these is the one that extended the chain beyond the
//! value.

use std::collections::HashMap;

use checker_base::history::Outcome;
use rustc_hash::FxBuildHasher;

use super::blocks::{Blocks, INITIAL, Number};
use super::interner::Symbol;
use super::open_operations::{OpenOperations, Ticket};
use super::operation::{Contradiction, Operation, Step};

/// A register and its operations so far.
#[derive(Debug)]
pub(super) struct Register {
    values: HashMap<Symbol, Value, FxBuildHasher>,
    blocks: Blocks,
    open: OpenOperations,
    /// Unneeded values are removed when there are this many.
    sweep_at: usize,
}

/// A value was written again while it may still be read. The register can no longer be checked,
/// because each read could have observed either write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RepeatedValue;

#[derive(Clone, Copy, Debug)]
struct Value {
    /// The operation that wrote the value; none for the initial one.
    writer: Option<Operation>,
    state: State,
}

#[derive(Clone, Copy, Debug)]
enum State {
    /// The write has not completed, and no operation has observed the value.
    Pending,
    /// The register certainly had this value.
    Placed {
        block: Number,
        /// The event that proved that a cas replaced it.
        replaced: Option<u64>,
    },
}

impl Register {
    /// Creates a register with its initial value.
    pub(super) fn new() -> Self {
        let initial = State::Placed { block: INITIAL, replaced: None };
        let mut values = HashMap::default();
        values.insert(Symbol::NIL, Value { writer: None, state: initial });
        Self { values, blocks: Blocks::new(), open: OpenOperations::default(), sweep_at: 0 }
    }

    /// Processes the invocation of an operation.
    pub(super) fn begin(&mut self, operation: &Operation) -> Result<Ticket, RepeatedValue> {
        let ticket = self.open.begin(operation.invoked);
        if let Some(name) = operation.written() {
            let first_open = self.open.first();
            if self.values.get(&name).is_some_and(|value| !value.is_over(&self.blocks, first_open))
            {
                return Err(RepeatedValue);
            }
            let value = Value { writer: Some(*operation), state: State::Pending };
            self.values.insert(name, value);
        }
        Ok(ticket)
    }

    /// Processes the completion of an operation at the latest event (`now`).
    pub(super) fn end(
        &mut self,
        operation: &Operation,
        outcome: Outcome,
        ticket: Ticket,
        now: u64,
    ) -> Result<(), Contradiction> {
        match outcome {
            Outcome::Ok => self.succeed(operation, now)?,
            Outcome::Fail => self.fail(operation)?,
            Outcome::Info | Outcome::Open => {}
        }
        self.open.end(ticket);
        self.blocks.settle(self.open.first());
        if self.values.len() > self.sweep_at {
            self.sweep();
        }
        Ok(())
    }

    /// Returns how many blocks operations can still join, plus the number of unobserved writes.
    pub(super) fn live(&self) -> usize {
        let pending = self.values.values().filter(|value| matches!(value.state, State::Pending));
        self.blocks.live() + pending.count()
    }

    /// Returns the symbols of all values in memory.
    pub(super) fn names(&self) -> impl Iterator<Item = Symbol> {
        let writers = self.values.values().filter_map(|value| value.writer.as_ref());
        let of_writers = writers.flat_map(Operation::names);
        self.values.keys().copied().chain(of_writers)
    }

    /// Returns how many values and blocks are in memory.
    #[cfg(test)]
    pub(super) fn held(&self) -> usize {
        self.values.len() + self.blocks.held()
    }

    fn succeed(&mut self, operation: &Operation, now: u64) -> Result<(), Contradiction> {
        if let Some(name) = operation.observed() {
            return self.observe(operation, name, now);
        }
        let Some(name) = operation.written() else { return Ok(()) };
        match self.own_state(operation, name) {
            Some(State::Pending) => self.place(name, now),
            // The value was observed, and may have been replaced since.
            Some(State::Placed { .. }) | None => Ok(()),
        }
    }

    /// Fails if an operation has observed the value of a failed write.
    fn fail(&mut self, operation: &Operation) -> Result<(), Contradiction> {
        let Some(name) = operation.written() else { return Ok(()) };
        let Some(State::Pending) = self.own_state(operation, name) else {
            return Err(Contradiction);
        };
        self.values.remove(&name);
        Ok(())
    }

    /// Returns the state of the value that an operation wrote, if it is still in memory.
    fn own_state(&self, operation: &Operation, name: Symbol) -> Option<State> {
        let value = self.values.get(&name)?;
        let is_own = value.writer.is_some_and(|writer| writer.invoked == operation.invoked);
        is_own.then_some(value.state)
    }

    /// Processes an operation that observed a value without changing it.
    fn observe(
        &mut self,
        operation: &Operation,
        name: Symbol,
        now: u64,
    ) -> Result<(), Contradiction> {
        if self.values.get(&name).is_some_and(|value| matches!(value.state, State::Pending)) {
            self.place(name, now)?;
        }
        let block = self.joinable(name, operation.invoked)?;
        self.blocks.join(block, operation.invoked)
    }

    /// Returns the block of an observed value. Fails if an operation with this invocation can no
    /// longer join it.
    fn joinable(&self, name: Symbol, invoked: u64) -> Result<Number, Contradiction> {
        match self.values.get(&name) {
            Some(value @ Value { state: State::Placed { block, .. }, .. })
                if !value.is_over(&self.blocks, invoked) =>
            {
                Ok(*block)
            }
            _ => Err(Contradiction),
        }
    }

    /// Places a pending value in a block, because a completion proves that the register had it. The
    /// same follows for each value that a cas replaced to write it.
    fn place(&mut self, name: Symbol, now: u64) -> Result<(), Contradiction> {
        // Walk back through pending cas operations, to a plain write or a value that is placed.
        let mut chain: Vec<(Symbol, Operation)> = Vec::new();
        let mut found = name;
        let block = loop {
            if chain.len() > self.values.len() {
                return Err(Contradiction); // The cas form a cycle without a first write.
            }
            let value = self.values.get(&found);
            let pending = value.filter(|value| matches!(value.state, State::Pending));
            match pending.and_then(|value| value.writer) {
                Some(cas @ Operation { step: Step::Cas(old, _), .. }) => {
                    chain.push((found, cas));
                    found = old;
                }
                Some(write) => break self.blocks.add(now, write.invoked),
                // No other cas may have replaced it. Any that did has completed by now.
                None => break self.joinable(found, u64::MAX)?,
            }
        };

        // Then add each cas of the chain to that block, the oldest first.
        while let Some((new, cas)) = chain.pop() {
            self.set_state(found, State::Placed { block, replaced: Some(now) });
            self.blocks.join(block, cas.invoked)?;
            found = new;
        }
        self.set_state(name, State::Placed { block, replaced: None });
        Ok(())
    }

    fn set_state(&mut self, name: Symbol, state: State) {
        if let Some(value) = self.values.get_mut(&name) {
            value.state = state;
        }
    }

    /// Removes the values that can no longer be observed.
    fn sweep(&mut self) {
        let first_open = self.open.first();
        self.values.retain(|_, value| !value.is_over(&self.blocks, first_open));
        self.sweep_at = 2 * self.values.len();
    }
}

impl Value {
    /// Whether no operation can observe it that is invoked at this event or later.
    fn is_over(&self, blocks: &Blocks, invoked: u64) -> bool {
        match self.state {
            State::Pending => false,
            State::Placed { block, replaced } => {
                replaced.is_some_and(|replaced| replaced < invoked) || blocks.is_closed(block)
            }
        }
    }
}
