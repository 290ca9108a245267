//! Gives each delete a tombstone, and finds the deletes that each read of null may have seen.

use checker_base::history::{Outcome, ValueId};
use rustc_hash::FxHashSet;

use crate::transactions::micro::{Action, Micro, Transactions, with_own_writes};
use crate::transactions::versions::{DuplicateWrite, Versions};
use crate::transactions::{LevelResult, Search};

/// The last write of a transaction to a key.
#[derive(Clone, Copy)]
pub(super) struct Write {
    pub(super) writer: u32,
    pub(super) value: ValueId,
    invoked: u32,
    completed: u32,
}

/// The writes of one key.
#[derive(Clone, Default)]
struct Key {
    /// The deletes that may have taken effect, in order of invocation. Each is paired with the
    /// latest completion among it and the earlier ones.
    deletes: Vec<(Write, u32)>,
    /// The completions of the successful writes, in order. Each is paired with the write that began
    /// last among those completed by then.
    completions: Vec<(u32, Write)>,
}

/// Transactions whose deletes write tombstones. Ambiguous reads still return null.
pub(super) struct Sources<'a> {
    pub(super) transactions: Transactions<'a>,
    pub(super) versions: Versions,
    pub(super) tombstones: FxHashSet<ValueId>,
    keys: Vec<Key>,
    /// Whether each micro-operation is a read of null with several possible sources.
    ambiguous: Vec<bool>,
}

impl<'a> Sources<'a> {
    pub(super) fn of(recorded: &Transactions<'a>) -> Result<Self, DuplicateWrite> {
        let (transactions, tombstones) = with_tombstones(recorded);
        let versions = Versions::of(&transactions)?;
        let keys = keys(&transactions, &tombstones);
        let ambiguous = ambiguous(&transactions, &keys);
        Ok(Self { transactions, versions, tombstones, keys, ambiguous })
    }

    pub(super) fn is_ambiguous(&self, step: usize) -> bool {
        self.ambiguous[step]
    }

    pub(super) fn is_any_ambiguous(&self) -> bool {
        self.ambiguous.contains(&true)
    }

    /// Returns all transactions without the ambiguous reads.
    pub(super) fn without_ambiguous(&self) -> Transactions<'a> {
        let value = |step: usize, micro: &Micro| {
            if self.ambiguous[step] { None } else { Some(micro.value) }
        };
        self.transactions.select(&self.transactions.places(), value)
    }

    /// Returns the writer of a value, or of a tombstone.
    pub(super) fn writer(&self, key: u32, value: ValueId) -> Option<u32> {
        self.versions.writer_of(key, value)
    }

    /// Returns the last write of a key to begin among those that completed before a reader began.
    /// In real time, it hides from the reader all that completed before it.
    pub(super) fn newest_before(&self, reader: u32, key: u32) -> Option<Write> {
        let invoked = self.transactions.operation(reader).invoked;
        let completions = &self.keys[key as usize].completions;
        let before = completions.partition_point(|(completed, _)| *completed < invoked);
        completions[..before].last().map(|(_, write)| *write)
    }

    /// Lists the deletes of a key by others than the reader, the last to begin first.
    pub(super) fn deletes(&self, reader: u32, key: u32) -> impl Iterator<Item = Write> {
        let deletes = self.keys[key as usize].deletes.iter().rev();
        deletes.map(|(delete, _)| *delete).filter(move |delete| delete.writer != reader)
    }

    /// Like [`Self::deletes`], for those that real time allows between a write and the reader.
    pub(super) fn deletes_after(
        &self,
        write: Option<u32>,
        reader: u32,
        key: u32,
    ) -> impl Iterator<Item = Write> {
        let from = write.map_or(0, |writer| self.transactions.operation(writer).invoked);
        let to = self.transactions.operation(reader).completed;
        let deletes = &self.keys[key as usize].deletes;
        let begun = &deletes[..deletes.partition_point(|(delete, _)| delete.invoked < to)];
        let recent = begun.iter().rev().take_while(move |(_, completed)| *completed > from);
        let recent = recent.map(|(delete, _)| *delete);
        recent.filter(move |delete| delete.completed > from && delete.writer != reader)
    }

    /// Returns the likeliest source of an ambiguous read: a tombstone, or null for the initial
    /// state.
    pub(super) fn guess(&self, reader: u32, key: u32) -> ValueId {
        match self.newest_before(reader, key) {
            None => ValueId::NIL,
            Some(newest) if self.tombstones.contains(&newest.value) => newest.value,
            Some(newest) => {
                let latest = self.deletes_after(Some(newest.writer), reader, key).next();
                latest.map_or(ValueId::NIL, |delete| delete.value)
            }
        }
    }

    /// Restates findings about selected transactions in the terms of the history.
    pub(super) fn restore(&self, search: &mut Search, place: impl Fn(u32) -> u32) {
        let value = |value| if self.tombstones.contains(&value) { ValueId::NIL } else { value };
        let mut cycles = Vec::new();
        for found in &mut search.anomalies {
            found.value = value(found.value);
            found.transactions.iter_mut().for_each(|at| *at = place(*at));
            cycles.push(&mut found.cycle);
        }
        if let Some(LevelResult::Violated(contradiction)) = &mut search.level {
            for case in &mut contradiction.cycles {
                for (before, after) in &mut case.order {
                    *before = place(*before);
                    *after = place(*after);
                }
                cycles.push(&mut case.cycle);
            }
        }
        for edge in cycles.into_iter().flatten() {
            edge.from = place(edge.from);
            edge.to = place(edge.to);
            edge.value = value(edge.value);
        }
    }
}

/// Replaces the null of each delete by a value that the history lacks, also where the transaction
/// reads its own delete.
fn with_tombstones<'a>(recorded: &Transactions<'a>) -> (Transactions<'a>, FxHashSet<ValueId>) {
    let used: FxHashSet<_> = recorded.all_micros().iter().map(|micro| micro.value).collect();
    let mut unused = (0..).filter_map(ValueId::integer).filter(|value| !used.contains(value));
    let mut tombstones = FxHashSet::default();
    let mut values: Vec<_> = recorded.all_micros().iter().map(|micro| micro.value).collect();
    for place in 0..recorded.len() as u32 {
        let micros = recorded.micros(place);
        let values = &mut values[recorded.range(place)];
        for (at, micro, own) in with_own_writes(micros) {
            if micro.value != ValueId::NIL {
                continue;
            }
            if micro.action == Action::Write {
                values[at] = unused.next().unwrap_or_default();
                tombstones.insert(values[at]);
            } else if let Some(own) = own
                && micros[own].value == ValueId::NIL
            {
                values[at] = values[own];
            }
        }
    }
    (recorded.select(&recorded.places(), |step, _| Some(values[step])), tombstones)
}

fn keys(transactions: &Transactions<'_>, tombstones: &FxHashSet<ValueId>) -> Vec<Key> {
    let mut keys = vec![Key::default(); transactions.keys.len()];
    for (key, write) in last_writes(transactions) {
        let Key { deletes, completions } = &mut keys[key as usize];
        if tombstones.contains(&write.value) {
            let completed = deletes.last().map_or(0, |(_, completed)| *completed);
            deletes.push((write, completed.max(write.completed)));
        }
        if transactions.outcome(write.writer) == Outcome::Ok {
            completions.push((write.completed, write));
        }
    }

    // Carry the write that began last forward, so that `newest_before` is one binary search.
    for Key { completions, .. } in &mut keys {
        completions.sort_unstable_by_key(|(completed, _)| *completed);
        for at in 1..completions.len() {
            let (_, newest) = completions[at - 1];
            let (completed, write) = completions[at];
            if write.invoked < newest.invoked {
                completions[at] = (completed, newest);
            }
        }
    }
    keys
}

/// Lists the last write to each key of every transaction that did not fail.
fn last_writes(transactions: &Transactions<'_>) -> impl Iterator<Item = (u32, Write)> {
    let all = 0..transactions.len() as u32;
    all.filter(|place| transactions.outcome(*place) != Outcome::Fail).flat_map(|writer| {
        let micros = transactions.micros(writer);
        let operation = transactions.operation(writer);
        let invoked = operation.invoked;
        let completed = operation.completed;
        micros.iter().enumerate().filter_map(move |(at, &Micro { key, value, action, .. })| {
            let is_last = || !micros[at + 1..].iter().any(|later| later.writes(key));
            let write = Write { writer, value, invoked, completed };
            let is_last_write = action == Action::Write && is_last();
            is_last_write.then_some((key, write))
        })
    })
}

/// Marks the successful reads of null from deleted keys that their transaction has not written yet.
fn ambiguous(transactions: &Transactions<'_>, keys: &[Key]) -> Vec<bool> {
    let of_transaction = |place: u32| {
        with_own_writes(transactions.micros(place)).map(move |(_, micro, own)| {
            let read_null =
                micro.value == ValueId::NIL && transactions.outcome(place) == Outcome::Ok;
            let is_deleted = || !keys[micro.key as usize].deletes.is_empty();
            read_null && is_deleted() && own.is_none()
        })
    };
    (0..transactions.len() as u32).flat_map(of_transaction).collect()
}
