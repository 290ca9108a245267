//! Checks registers with unique values and cas. Operations that are tied by cas form a *block*,
//! which is contiguous in every linearization.

use checker_base::history::NEVER;

use super::super::calls::{Call, Dense, INITIAL, Register, Step, UNOBSERVED};

/// No operation.
const NONE: u32 = u32::MAX;

/// The result of a specialised algorithm. It never guesses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in super::super) enum Solution {
    /// Linearizable, with the indices of the operations in order.
    Valid(Vec<u32>),
    /// Not linearizable, with the indices of a core.
    Invalid(Vec<u32>),
    /// The algorithm does not apply.
    NotApplicable,
}

/// Looks for an order of all operations but those that observed a mismatch.
pub(super) fn order(register: &Register) -> Result<Vec<u32>, Solution> {
    let mut chains = Chains::of(register)?;
    let blocks = chains.blocks().map_err(Solution::Invalid)?;
    if let Some((a, b)) = conflict(&blocks) {
        return Err(Solution::Invalid(chains.core(&[
            a.proof_of_first,
            a.proof_of_last,
            b.proof_of_first,
            b.proof_of_last,
        ])));
    }
    let runs = blocks.iter().map(|block| &chains.sequence[block.start..block.end]);
    Ok(runs.flatten().copied().collect())
}

/// The writers and observers of each value, and the cas that connect values.
struct Chains<'a> {
    register: &'a Register,
    /// Whether each operation took effect: it succeeded, or its value was observed.
    happened: Vec<bool>,
    /// The only possible writer of each value, except for the initial one.
    writer: Vec<u32>,
    /// Whether each value was certainly observed.
    is_seen: Vec<bool>,
    /// The cas that replaced each value.
    replaced_by: Vec<u32>,
    /// The observers of each value are those from this index on in `observers`.
    observers_from: Vec<u32>,
    observers: Vec<u32>,
    /// The operations of one block after another, in order.
    sequence: Vec<u32>,
}

/// A contiguous part of the linearization. Positions are those of events plus one.
#[derive(Clone, Copy, Debug)]
struct Block {
    /// The first completion and the last invocation, with their operations.
    first: u32,
    last: u32,
    proof_of_first: u32,
    proof_of_last: u32,
    /// The range of its operations in `sequence`.
    start: usize,
    end: usize,
}

impl Block {
    fn left_end(&self) -> (u32, bool) {
        (self.first.min(self.last), self.first < self.last)
    }
}

/// The position at which an operation began, and its index. Ordered by position.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Invocation {
    invoked: u32,
    place: u32,
}

/// Finds two blocks that must each precede the other. Expects the blocks in the order of their left
/// ends.
fn conflict(blocks: &[Block]) -> Option<(Block, Block)> {
    let mut furthest: Option<Block> = None;
    for block in blocks {
        if let Some(other) =
            furthest.filter(|other| other.first < block.last && block.first < other.last)
        {
            return Some((other, *block));
        }
        let is_forward = block.first < block.last;
        if is_forward && furthest.is_none_or(|other| block.last > other.last) {
            furthest = Some(*block);
        }
    }
    None
}

impl<'a> Chains<'a> {
    fn of(register: &'a Register) -> Result<Self, Solution> {
        let calls = &register.calls;
        let values = register.values();
        let mut chains = Self {
            register,
            happened: calls.iter().map(|call| call.is_certain()).collect(),
            writer: vec![NONE; values],
            is_seen: vec![false; values],
            replaced_by: vec![NONE; values],
            observers_from: Vec::new(),
            observers: Vec::new(),
            sequence: Vec::with_capacity(calls.len()),
        };

        // Count the possible writers of each value. The initial value has one from the start.
        let mut writers = vec![0_u8; values];
        writers[INITIAL as usize] = 1;
        for (place, call) in calls.iter().enumerate() {
            if let Step::Write(value) | Step::Cas(_, value) = call.step
                && value != UNOBSERVED
            {
                writers[value as usize] = writers[value as usize].saturating_add(1);
                chains.writer[value as usize] = place as u32;
            }
        }
        chains.settle(&writers)?;
        chains.link()?;
        chains.group_observers();
        Ok(chains)
    }

    /// Marks the writes that certainly took effect: an observed value was written, and if a cas
    /// wrote it, the expected value was there before.
    fn settle(&mut self, writers: &[u8]) -> Result<(), Solution> {
        let calls = &self.register.calls;
        let mut pending: Vec<(Dense, u32)> = Vec::new();
        for (place, call) in calls.iter().enumerate() {
            if let Step::Is(value) | Step::Cas(value, _) = call.step
                && call.is_certain()
            {
                pending.push((value, place as u32));
            }
        }
        while let Some((value, observer)) = pending.pop() {
            if std::mem::replace(&mut self.is_seen[value as usize], true) {
                continue;
            }
            match writers[value as usize] {
                0 => return Err(Solution::Invalid(self.core(&[observer]))),
                1 => {}
                _ => return Err(Solution::NotApplicable),
            }
            let writer = self.writer[value as usize];
            if writer == NONE {
                continue; // The initial value.
            }
            self.happened[writer as usize] = true;
            if let Step::Cas(old, _) = calls[writer as usize].step {
                pending.push((old, writer));
            }
        }
        Ok(())
    }

    /// Whether a value was certainly observed.
    fn sees(&self, value: Dense) -> bool {
        value != UNOBSERVED && self.is_seen[value as usize]
    }

    /// Connects values by cas. Only one cas can replace a value.
    fn link(&mut self) -> Result<(), Solution> {
        for (place, call) in self.register.calls.iter().enumerate() {
            let Step::Cas(old, _) = call.step else { continue };
            if !self.happened[place] {
                continue;
            }
            let other = std::mem::replace(&mut self.replaced_by[old as usize], place as u32);
            if other != NONE {
                return Err(Solution::Invalid(self.core(&[other, place as u32])));
            }
        }
        Ok(())
    }

    /// Sorts the reads by the value that they observed.
    fn group_observers(&mut self) {
        let calls = &self.register.calls;
        let looks = |call: &Call| match call.step {
            Step::Is(value) => Some(value as usize),
            _ => None,
        };
        let mut from = vec![0_u32; self.writer.len() + 1];
        for value in calls.iter().filter_map(looks) {
            from[value + 1] += 1;
        }
        for value in 1..from.len() {
            from[value] += from[value - 1];
        }
        let mut next = from.clone();
        self.observers = vec![0; from.last().copied().unwrap_or(0) as usize];
        for (place, call) in calls.iter().enumerate() {
            if let Some(value) = looks(call) {
                self.observers[next[value] as usize] = place as u32;
                next[value] += 1;
            }
        }
        self.observers_from = from;
    }

    /// Returns all blocks in the order of their left ends. Fails with a core if a block has no
    /// order.
    fn blocks(&mut self) -> Result<Vec<Block>, Vec<u32>> {
        let mut blocks = Vec::new();
        for value in 0..self.writer.len() as Dense {
            let writer = self.writer[value as usize];
            let is_written = self.is_seen[value as usize]
                && writer != NONE
                && matches!(self.register.calls[writer as usize].step, Step::Write(_));
            if value == INITIAL || is_written {
                blocks.push(self.block(value)?);
            }
        }
        // A write whose value no operation observed is a block of its own.
        for (place, call) in self.register.calls.iter().enumerate() {
            if matches!(call.step, Step::Write(value) if !self.sees(value)) && call.is_certain() {
                blocks.push(self.unobserved_block(place as u32));
            }
        }

        // An operation that took effect but is in no block depends on a cycle of cas.
        let looks_or_changes = |step| !matches!(step, Step::IsNot(_));
        let calls = self.register.calls.iter().zip(&self.happened);
        let expected = calls.filter(|(call, happened)| **happened && looks_or_changes(call.step));
        if expected.count() != self.sequence.len() {
            return Err(self.cas_cycle());
        }
        blocks.sort_unstable_by_key(Block::left_end);
        Ok(blocks)
    }

    /// Builds the block that begins with a value: its write, its reads, the cas that replaced it,
    /// the reads of the new value, and so on.
    fn block(&mut self, value: Dense) -> Result<Block, Vec<u32>> {
        let start = self.sequence.len();
        let first = if value == INITIAL { 0 } else { NEVER };
        let mut block =
            Block { first, last: 0, proof_of_first: NONE, proof_of_last: NONE, start, end: start };
        // The last invocation among the operations before the current group, and that operation.
        let mut begun = Invocation { invoked: 0, place: NONE };
        let mut value = value;
        let mut change = if value == INITIAL { NONE } else { self.writer[value as usize] };
        loop {
            if change != NONE {
                self.append(change, &mut block, &mut begun)?;
            }

            // Reads of one value may be in any order, so each is compared only with what came
            // before all of them.
            let before = begun;
            let observers = self.observers_from[value as usize] as usize
                ..self.observers_from[value as usize + 1] as usize;
            for place in observers {
                let observer = self.observers[place];
                let mut latest = before;
                self.append(observer, &mut block, &mut latest)?;
                begun = begun.max(latest);
            }

            change = self.replaced_by[value as usize];
            if change == NONE {
                break;
            }
            let Step::Cas(_, new) = self.register.calls[change as usize].step else { break };
            if !self.sees(new) {
                self.append(change, &mut block, &mut begun)?;
                break;
            }
            value = new;
        }
        block.end = self.sequence.len();
        Ok(block)
    }

    /// Appends an operation to a block. It must not have completed before the invocation of one
    /// that precedes it.
    fn append(
        &mut self,
        place: u32,
        block: &mut Block,
        begun: &mut Invocation,
    ) -> Result<(), Vec<u32>> {
        let call = &self.register.calls[place as usize];
        let invoked = call.invoked + 1;
        let completed = call.completed.saturating_add(1);
        if completed < begun.invoked {
            return Err(self.core(&[begun.place, place]));
        }
        if completed < block.first {
            block.first = completed;
            block.proof_of_first = place;
        }
        if invoked > block.last {
            block.last = invoked;
            block.proof_of_last = place;
        }
        *begun = (*begun).max(Invocation { invoked, place });
        self.sequence.push(place);
        Ok(())
    }

    fn unobserved_block(&mut self, place: u32) -> Block {
        let start = self.sequence.len();
        self.sequence.push(place);
        let call = &self.register.calls[place as usize];
        let first = call.completed.saturating_add(1);
        let last = call.invoked + 1;
        Block { first, last, proof_of_first: place, proof_of_last: place, start, end: start + 1 }
    }

    /// Finds cas that form a cycle without a first write.
    fn cas_cycle(&self) -> Vec<u32> {
        let mut placed = vec![false; self.happened.len()];
        self.sequence.iter().for_each(|place| placed[*place as usize] = true);
        let calls = self.register.calls.iter().enumerate();
        let left = calls.filter(|(place, call)| {
            self.happened[*place] && !placed[*place] && matches!(call.step, Step::Cas(..))
        });
        let mut cycle: Vec<u32> = Vec::new();
        let Some((mut place, _)) = left.min_by_key(|(_, call)| call.invoked) else {
            return cycle;
        };
        while !cycle.contains(&(place as u32)) {
            cycle.push(place as u32);
            let Step::Cas(old, _) = self.register.calls[place].step else { break };
            place = self.writer[old as usize] as usize;
        }
        let entry = cycle.iter().position(|member| *member as usize == place).unwrap_or(0);
        self.core(&cycle.split_off(entry))
    }

    /// Returns a core that proves a conflict between operations: these operations, the writers of
    /// the values that they observed, recursively, and an observer for each writer with unknown
    /// outcome.
    fn core(&self, of: &[u32]) -> Vec<u32> {
        let mut core: Vec<u32> = Vec::new();
        let mut pending: Vec<u32> = of.iter().copied().filter(|place| *place != NONE).collect();
        while let Some(place) = pending.pop() {
            if core.contains(&place) {
                continue;
            }
            core.push(place);
            let call = &self.register.calls[place as usize];
            if let Step::Is(old) | Step::Cas(old, _) = call.step {
                pending.extend(Some(self.writer[old as usize]).filter(|writer| *writer != NONE));
            }
            if let Step::Write(new) | Step::Cas(_, new) = call.step
                && !call.is_certain()
                && new != UNOBSERVED
            {
                pending.extend(self.observer(new));
            }
        }
        core.sort_unstable();
        core
    }

    /// Returns an observer of a value, preferably one that succeeded.
    fn observer(&self, value: Dense) -> Option<u32> {
        let saw = |(place, call): &(usize, &Call)| {
            matches!(call.step, Step::Is(old) | Step::Cas(old, _) if old == value)
                && self.happened[*place]
        };
        let observers = self.register.calls.iter().enumerate().filter(saw);
        observers.min_by_key(|(_, call)| !call.is_certain()).map(|(place, _)| place as u32)
    }
}
