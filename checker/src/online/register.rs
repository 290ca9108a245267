//! Checks one register event by event.
//!
//! Every value that may still be read is kept with its writer. A value belongs to a block
//! (`blocks.rs`) once its write has completed or an operation has observed it. A successful cas
//! continues the block of the value that it replaced, so a block is a chain of values. An open or
//! *info* cas does so when the first operation that observed its value completes.
//!
//! Within a block, a read must not have begun after a later value of the chain was observed.
//! Completions come in order, so the first of these is the one that extended the chain beyond the
//! value ([`Replacement`]).

use std::collections::HashMap;

use checker_base::history::Outcome;
use rustc_hash::FxBuildHasher;

use super::blocks::{Blocks, INITIAL, Number};
use super::explain::{Contradiction, Operation, Step};
use super::interner::Symbol;
use super::open_operations::{OpenOperations, Ticket};

/// A register and its operations so far.
#[derive(Debug)]
pub(super) struct Register {
    values: HashMap<Symbol, Value, FxBuildHasher>,
    blocks: Blocks,
    open: OpenOperations,
    /// How many values and blocks are kept for explanations.
    remembered: usize,
    /// Unneeded values are removed when there are this many.
    sweep_at: usize,
    /// Whether any value has been removed.
    has_forgotten: bool,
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
        /// The operation whose completion proved it; none for the initial value.
        proof: Option<Operation>,
        replaced: Option<Replacement>,
    },
    /// The write failed. The value is kept for explanations.
    Failed,
}

/// A cas that certainly took effect and replaced a value.
#[derive(Clone, Copy, Debug)]
struct Replacement {
    /// The event that proved it.
    at: u64,
    /// The new value.
    by: Symbol,
}

impl Register {
    /// Creates a register with its initial value.
    pub(super) fn new(remembered: usize) -> Self {
        let initial = State::Placed { block: INITIAL, proof: None, replaced: None };
        let mut values = HashMap::default();
        values.insert(Symbol::NIL, Value { writer: None, state: initial });
        Self {
            values,
            blocks: Blocks::new(remembered),
            open: OpenOperations::default(),
            remembered,
            sweep_at: 2 * remembered,
            has_forgotten: false,
        }
    }

    /// Processes the invocation of an operation.
    pub(super) fn begin(&mut self, operation: &Operation) -> Result<Ticket, RepeatedValue> {
        let ticket = self.open.begin(operation.invoked);
        if let Some(name) = operation.written() {
            let first_open = self.open.first();
            if self.values.get(&name).is_some_and(|value| !self.is_over(value, first_open)) {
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
        ticket: Ticket,
        now: u64,
    ) -> Result<(), Box<Contradiction>> {
        match operation.outcome {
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
        let of_blocks = self.blocks.operations().flat_map(Operation::names);
        self.values.keys().copied().chain(of_writers).chain(of_blocks)
    }

    /// Returns how many values and blocks are in memory.
    #[cfg(test)]
    pub(super) fn held(&self) -> usize {
        self.values.len() + self.blocks.held()
    }

    fn succeed(&mut self, operation: &Operation, now: u64) -> Result<(), Box<Contradiction>> {
        if let Some(name) = operation.observed() {
            return self.observe(operation, name, now);
        }
        let Some(name) = operation.written() else { return Ok(()) };
        if let Some(value) = self.own(operation, name) {
            value.writer = Some(*operation);
            if matches!(value.state, State::Pending) {
                self.place(operation, name, now)?;
            }
        }
        // Otherwise the value was observed, and has been replaced since.
        Ok(())
    }

    /// Fails if an operation has observed the value of a failed write.
    fn fail(&mut self, operation: &Operation) -> Result<(), Box<Contradiction>> {
        let Some(name) = operation.written() else { return Ok(()) };
        let proof = match self.own(operation, name) {
            Some(value) => {
                value.writer = Some(*operation);
                match std::mem::replace(&mut value.state, State::Failed) {
                    State::Placed { proof, .. } => proof,
                    State::Pending | State::Failed => return Ok(()),
                }
            }
            None => None,
        };
        Err(Contradiction::aborted(*operation, proof))
    }

    /// Returns the value that an operation wrote, if it is still in memory.
    fn own(&mut self, operation: &Operation, name: Symbol) -> Option<&mut Value> {
        let value = self.values.get_mut(&name)?;
        let is_own = value.writer.is_some_and(|writer| writer.invoked == operation.invoked);
        is_own.then_some(value)
    }

    /// Processes an operation that observed a value without changing it.
    fn observe(
        &mut self,
        operation: &Operation,
        name: Symbol,
        now: u64,
    ) -> Result<(), Box<Contradiction>> {
        if self.values.get(&name).is_some_and(|value| matches!(value.state, State::Pending)) {
            self.place(operation, name, now)?;
        }
        let block = self.joinable(operation, name, operation.invoked)?;
        let joined = self.blocks.join(block, operation.invoked, operation);
        joined.map_err(|other| self.contradiction(operation, name, &[block, other]))
    }

    /// Returns the block of an observed value. Fails if an operation with this invocation can no
    /// longer join it.
    fn joinable(
        &self,
        culprit: &Operation,
        name: Symbol,
        invoked: u64,
    ) -> Result<Number, Box<Contradiction>> {
        let state = self.values.get(&name).map(|value| value.state);
        let Some(State::Placed { block, replaced, .. }) = state else {
            return Err(self.contradiction(culprit, name, &[]));
        };
        if let Some(other) = self.blocks.closed_by(block) {
            return Err(self.contradiction(culprit, name, &[block, other]));
        }
        match replaced {
            Some(replaced) if replaced.at < invoked => {
                Err(self.contradiction(culprit, name, &[block]))
            }
            _ => Ok(block),
        }
    }

    /// Places a pending value in a block, because a completion proves that the register had it. The
    /// same follows for each value that a cas replaced to write it.
    fn place(
        &mut self,
        proof: &Operation,
        name: Symbol,
        now: u64,
    ) -> Result<(), Box<Contradiction>> {
        // Walk back through pending cas operations, to a plain write or a value that is placed.
        let mut chain: Vec<(Symbol, Operation)> = Vec::new();
        let mut found = name;
        let block = loop {
            let value = self.values.get(&found);
            let pending = value.filter(|value| matches!(value.state, State::Pending));
            match pending.and_then(|value| value.writer) {
                Some(Operation { step: Step::Cas(old, _), .. })
                    if chain.len() > self.values.len() =>
                {
                    // The cas form a cycle without a first write.
                    return Err(self.contradiction(proof, old, &[]));
                }
                Some(cas @ Operation { step: Step::Cas(old, _), .. }) => {
                    chain.push((found, cas));
                    found = old;
                }
                Some(write) => {
                    let block = self.blocks.add(now, write.invoked, *proof);
                    self.mark_placed(found, block, proof);
                    break block;
                }
                None => break self.end_of_chain(proof, found)?,
            }
        };

        // Then add each cas of the chain to that block, the oldest first.
        while let Some((new, cas)) = chain.pop() {
            self.mark_replaced(found, Replacement { at: now, by: new });
            self.mark_placed(new, block, proof);
            let joined = self.blocks.join(block, cas.invoked, &cas);
            joined.map_err(|other| self.contradiction(proof, found, &[block, other]))?;
            found = new;
        }
        Ok(())
    }

    /// Returns the block of a value that a cas replaced. No other cas may have replaced it.
    fn end_of_chain(
        &self,
        culprit: &Operation,
        name: Symbol,
    ) -> Result<Number, Box<Contradiction>> {
        // Any other cas that replaced it has completed by now.
        self.joinable(culprit, name, u64::MAX)
    }

    fn mark_placed(&mut self, name: Symbol, block: Number, proof: &Operation) {
        if let Some(value) = self.values.get_mut(&name) {
            value.state = State::Placed { block, proof: Some(*proof), replaced: None };
        }
    }

    fn mark_replaced(&mut self, name: Symbol, by: Replacement) {
        let value = self.values.get_mut(&name);
        if let Some(State::Placed { replaced, .. }) = value.map(|value| &mut value.state) {
            *replaced = Some(by);
        }
    }

    /// Whether no open or future operation can observe a value.
    fn is_over(&self, value: &Value, first_open: u64) -> bool {
        match value.state {
            State::Pending => false,
            State::Failed => true,
            State::Placed { block, replaced, .. } => {
                replaced.is_some_and(|replaced| replaced.at < first_open)
                    || self.blocks.closed_by(block).is_some()
            }
        }
    }

    /// Removes values that can no longer be observed, except for the latest.
    fn sweep(&mut self) {
        let first_open = self.open.first();
        let mut values = std::mem::take(&mut self.values);
        values.retain(|_, value| match value.state {
            State::Placed { block, .. } if !self.blocks.is_forgotten(block) => {
                let chained =
                    value.writer.is_some_and(|writer| matches!(writer.step, Step::Cas(..)));
                !chained || !self.is_over(value, first_open)
            }
            _ => !self.is_over(value, first_open),
        });
        self.values = values;
        self.has_forgotten = true;
        self.sweep_at = 2 * self.values.len() + self.remembered;
    }

    /// Collects the operations that concern a value and these blocks, as the proof of a
    /// contradiction.
    fn contradiction(
        &self,
        culprit: &Operation,
        name: Symbol,
        blocks: &[Number],
    ) -> Box<Contradiction> {
        let mut operations = Vec::new();
        let mut names = vec![name];
        for proof in blocks.iter().map(|block| self.blocks.proof(*block)) {
            operations.extend(proof.first.into_iter().chain(proof.last));
        }
        names.extend(operations.iter().chain([culprit]).flat_map(Operation::names));
        for value in names.iter().filter_map(|name| self.values.get(name)) {
            operations.extend(value.writer);
            if let State::Placed { proof, replaced, .. } = value.state {
                operations.extend(proof);
                let next = replaced.and_then(|replaced| self.values.get(&replaced.by));
                operations.extend(next.and_then(|next| next.writer));
            }
        }
        let is_known = self.values.contains_key(&name) || !self.has_forgotten;
        Contradiction::new(*culprit, operations, is_known)
    }
}
