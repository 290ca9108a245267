//! The entries that a producer or a consumer knows of. An entry is a value at an offset.

use std::ops::Range;

use checker_base::history::{ValueId, Values};
use rustc_hash::FxHashMap;

use super::offset::Offset;

/// A value at an offset of a log.
#[derive(Clone, Copy, Debug)]
pub(super) struct Entry {
    pub(super) offset: Offset,
    pub(super) log: u32,
    pub(super) value: u32,
    /// The index of its offset among the known offsets, sorted by log and offset. Offsets 3 and 7
    /// of the first log and offset 2 of the second have the ranks 0, 1 and 2.
    pub(super) rank: u32,
    /// Whether an equal event precedes it in its revision.
    pub(super) is_repeat: bool,
    /// A send that got this offset; an acknowledged one if there is one.
    pub(super) send: Option<u32>,
    /// Of the operations that polled it, the ones that ended first and last.
    pub(super) polls: Option<[u32; 2]>,
}

impl Entry {
    pub(super) fn first_poll(&self) -> Option<u32> {
        self.polls.map(|[first, _]| first)
    }

    pub(super) fn is_polled(&self) -> bool {
        self.polls.is_some()
    }
}

/// The entries of all logs, sorted by log and offset.
pub(super) struct Entries {
    pub(super) all: Vec<Entry>,
    /// The first entry of each rank, followed by the number of entries.
    firsts: Vec<u32>,
    /// The first rank of each log, followed by the number of ranks.
    first_ranks: Vec<u32>,
}

impl Entries {
    /// Counts the known offsets.
    pub(super) fn ranks(&self) -> u32 {
        self.firsts.len() as u32 - 1
    }

    pub(super) fn ranks_of(&self, log: u32) -> Range<u32> {
        self.first_ranks[log as usize]..self.first_ranks[log as usize + 1]
    }

    /// Returns the entries that have these ranks.
    pub(super) fn within(&self, ranks: Range<u32>) -> Range<u32> {
        self.firsts[ranks.start as usize]..self.firsts[ranks.end as usize]
    }

    pub(super) fn at(&self, rank: u32) -> Range<u32> {
        self.within(rank..rank + 1)
    }

    pub(super) fn offset(&self, rank: u32) -> Offset {
        self[self.firsts[rank as usize]].offset
    }

    /// Returns the rank of the first offset of a log that is not less than `offset`.
    pub(super) fn rank_from(&self, log: u32, offset: Offset) -> u32 {
        let ranks = self.ranks_of(log);
        let firsts = &self.firsts[ranks.start as usize..ranks.end as usize];
        ranks.start + firsts.partition_point(|first| self[*first].offset < offset) as u32
    }
}

impl std::ops::Index<u32> for Entries {
    type Output = Entry;

    fn index(&self, entry: u32) -> &Entry {
        &self.all[entry as usize]
    }
}

/// What identifies an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Identity {
    pub(super) log: u32,
    /// As [`Interner::offset`] returns it.
    pub(super) offset: ValueId,
    pub(super) value: u32,
    /// How many equal events precede it in its revision: two keys may be deleted at once.
    pub(super) repeats: u32,
}

/// Numbers entries in order of appearance.
#[derive(Default)]
pub(super) struct Interner {
    pub(super) all: Vec<Entry>,
    numbers: FxHashMap<Identity, u32>,
    /// The first spelling of each offset that is not a small number.
    spellings: FxHashMap<Offset, ValueId>,
}

impl Interner {
    /// Reads an offset, and returns it with an id that all of its spellings share.
    pub(super) fn offset(&mut self, values: &Values, id: ValueId) -> Option<(Offset, ValueId)> {
        let offset = Offset::of(values, id)?;
        let id = offset.small_id().unwrap_or_else(|| *self.spellings.entry(offset).or_insert(id));
        Some((offset, id))
    }

    /// Returns the number of an entry, and adds the entry if it is new.
    pub(super) fn number(&mut self, identity: Identity, offset: Offset) -> u32 {
        *self.numbers.entry(identity).or_insert_with(|| {
            let Identity { log, value, repeats, .. } = identity;
            let is_repeat = repeats > 0;
            self.all.push(Entry {
                offset,
                log,
                value,
                rank: 0,
                is_repeat,
                send: None,
                polls: None,
            });
            self.all.len() as u32 - 1
        })
    }

    /// Sorts the entries. Also returns a table from their old numbers to their new ones.
    pub(super) fn sort(self, logs: u32) -> (Entries, Vec<u32>) {
        let Self { all: unsorted, numbers, spellings } = self;
        drop((numbers, spellings));

        let mut order: Vec<_> = (0..unsorted.len()).collect();
        order.sort_by_key(|old| (unsorted[*old].log, unsorted[*old].offset));
        let mut renumbered = vec![0; order.len()];
        for (new, old) in (0..).zip(&order) {
            renumbered[*old] = new;
        }
        let sorted = order.iter().map(|old| unsorted[*old]).collect();
        (assign_ranks(sorted, logs), renumbered)
    }
}

/// Gives sorted entries their ranks, and indexes them by rank and by log.
fn assign_ranks(mut all: Vec<Entry>, logs: u32) -> Entries {
    let mut firsts = vec![0];
    let by_offset = all.chunk_by_mut(|a, b| (a.log, a.offset) == (b.log, b.offset));
    for (rank, at_offset) in (0..).zip(by_offset) {
        at_offset.iter_mut().for_each(|entry| entry.rank = rank);
        firsts.push(firsts[rank as usize] + at_offset.len() as u32);
    }

    let starts = &firsts[..firsts.len() - 1];
    let first_rank = |log| starts.partition_point(|first| all[*first as usize].log < log) as u32;
    let first_ranks = (0..=logs).map(first_rank).collect();
    Entries { all, firsts, first_ranks }
}
