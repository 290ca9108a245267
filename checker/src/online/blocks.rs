//! Tracks blocks of operations that are contiguous in every linearization, and finds two that
//! contradict each other.
//!
//! A block contains the operations on a value, and on the values that cas derive from it. It is
//! described by its *first* completion and its *last* invocation. Block A must precede B if
//! `first(A) < last(B)`, and there is a linearization unless two blocks must each precede the other
//! (Gibbons and Korach 1997). While events arrive:
//!
//! * A block appears with its first completion, which is the latest event. So blocks are sorted by
//!   `first`, and a new one contradicts nothing.
//! * Only `last` grows. So new contradictions are with blocks whose `first` lies between the old
//!   and the new `last`. Those without a contradiction were invoked before this block's first
//!   completion, so there are no more of them than operations were open at once.
//! * A block is *settled* if its first completion came before every open operation began, so that
//!   all later operations follow it. A block that must precede a settled one is *closed*: any
//!   operation that still joined it would be a contradiction. Only the settled block with the
//!   greatest `last` matters for that, so all other settled and closed blocks can be forgotten.

use std::collections::VecDeque;

use super::operation::Contradiction;

/// The number of a block, in the order of first completions.
pub(super) type Number = u64;

/// The block of the initial value.
pub(super) const INITIAL: Number = 0;

/// The blocks of one register.
#[derive(Debug)]
pub(super) struct Blocks {
    zones: VecDeque<Zone>,
    /// The number of the first block in `zones`.
    forgotten: Number,
    /// The first block that is not settled.
    settled: Number,
    /// The settled block with the greatest `last`, and that value.
    furthest: Option<(Number, u64)>,
}

/// The events of a block's first completion and last invocation.
#[derive(Clone, Copy, Debug)]
struct Zone {
    first: u64,
    last: u64,
}

impl Blocks {
    /// Creates the block of the initial value, which precedes every event. Events count from 1.
    pub(super) fn new() -> Self {
        Self {
            zones: VecDeque::from([Zone { first: 0, last: 0 }]),
            forgotten: INITIAL,
            settled: INITIAL,
            furthest: None,
        }
    }

    /// Adds a block that appears with a completion at event `now`. `last` is the last invocation of
    /// its operations.
    pub(super) fn add(&mut self, now: u64, last: u64) -> Number {
        self.zones.push_back(Zone { first: now, last });
        self.forgotten + self.zones.len() as Number - 1
    }

    /// Adds an operation to a block that is not closed. Fails if another block contradicts it.
    pub(super) fn join(&mut self, block: Number, invoked: u64) -> Result<(), Contradiction> {
        let place = (block - self.forgotten) as usize;
        let Zone { first, last: before } = self.zones[place];
        if invoked <= before {
            return Ok(());
        }
        self.zones[place].last = invoked;
        if block < self.settled {
            self.reach(block, invoked);
        }

        // This block must now also follow those whose `first` lies between its old and new `last`.
        // That is a contradiction if it must precede one of them too.
        let from = self.zones.partition_point(|zone| zone.first < before);
        let between = self.zones.range(from..).take_while(|zone| zone.first < invoked);
        for (other, zone) in (from..).zip(between) {
            if zone.last > first && other != place {
                return Err(Contradiction);
            }
        }
        Ok(())
    }

    /// Whether a block must precede a settled one. It may have been forgotten.
    pub(super) fn is_closed(&self, block: Number) -> bool {
        let Some((other, last)) = self.furthest else { return false };
        other != block && self.zone(block).is_none_or(|zone| zone.first < last)
    }

    /// Settles all blocks that completed before `first_open`, the first invocation of an open
    /// operation, and forgets those that no longer matter.
    pub(super) fn settle(&mut self, first_open: u64) {
        while let Some(zone) = self.zone(self.settled).filter(|zone| zone.first < first_open) {
            self.reach(self.settled, zone.last);
            self.settled += 1;
        }
        while self.is_superfluous(self.forgotten) {
            self.zones.pop_front();
            self.forgotten += 1;
        }
    }

    /// Returns the number of blocks that operations can still join.
    pub(super) fn live(&self) -> usize {
        let end = self.forgotten + self.zones.len() as Number;
        (self.forgotten..end).filter(|block| !self.is_closed(*block)).count()
    }

    #[cfg(test)]
    pub(super) fn held(&self) -> usize {
        self.zones.len()
    }

    fn zone(&self, block: Number) -> Option<Zone> {
        let place = block.checked_sub(self.forgotten)?;
        self.zones.get(place as usize).copied()
    }

    /// Whether a block can be forgotten: it is closed and closes no other block.
    fn is_superfluous(&self, block: Number) -> bool {
        block < self.settled && self.is_closed(block)
    }

    /// Raises the greatest `last` of a settled block.
    fn reach(&mut self, block: Number, last: u64) {
        if self.furthest.is_none_or(|(_, furthest)| last > furthest) {
            self.furthest = Some((block, last));
        }
    }
}
