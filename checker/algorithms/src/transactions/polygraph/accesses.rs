//! The reads and writes by which transactions constrain their order.

use std::cmp::Ordering;
use std::collections::HashMap;

use checker_base::history::{NEVER, Outcome, ValueId};
use checker_base::models::Model;
use rustc_hash::FxBuildHasher;

use crate::transactions::micro::{Action, Micro, Transactions};
use crate::transactions::rows::Rows;
use crate::transactions::versions::{NONE, Versions};

/// A transaction read a key as another one wrote it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Read {
    pub(super) reader: u32,
    pub(super) key: u32,
    /// The writer of the version; [`NONE`] for the initial one.
    pub(super) writer: u32,
}

/// The last write of a transaction to a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Write {
    pub(super) writer: u32,
    pub(super) key: u32,
    /// The place among the versions of a list, from 1; [`NONE`] if reads don't show it. Then the
    /// version follows all those that have a place.
    pub(super) rank: u32,
}

/// The time of a transaction.
#[derive(Clone, Copy, Debug)]
pub(super) struct Interval {
    pub(super) process: u32,
    pub(super) invoked: u32,
    /// The event of the completion; [`NEVER`] if the outcome is unknown.
    pub(super) completed: u32,
}

/// The accesses of some transactions, which are numbered from 0 in order of invocation.
#[derive(Debug, Default)]
pub(super) struct Accesses {
    /// The place of each transaction in the history.
    pub(super) places: Vec<u32>,
    /// The number of each key in the history.
    pub(super) keys: Vec<u32>,
    intervals: Vec<Interval>,
    /// The completions in their order, with their transactions.
    completions: Vec<(u32, u32)>,
    /// All external reads, by reader.
    reads: Vec<Read>,
    first_read: Vec<u32>,
    /// All last writes, by writer and key.
    writes: Vec<Write>,
    first_write: Vec<u32>,
    /// The readers of each version.
    readers: Rows<u32>,
    /// The writer of the last version of each list that was read; [`NONE`] if there is none.
    newest: Vec<u32>,
    /// The transactions whose last write to each key deletes it, if reads of null may see them.
    deleters: Vec<Vec<u32>>,
}

impl Accesses {
    /// Collects the accesses of all transactions that took effect. Reads of versions that no such
    /// transaction left behind are anomalies by themselves, and are omitted.
    pub(super) fn of(transactions: &Transactions<'_>, versions: &Versions, live: &[bool]) -> Self {
        let places: Vec<u32> = (0..live.len() as u32).filter(|at| live[*at as usize]).collect();
        let mut number = vec![NONE; live.len()];
        places.iter().enumerate().for_each(|(at, place)| number[*place as usize] = at as u32);
        let mut reads = Vec::new();
        let mut writes = Vec::new();
        // The last transaction that touched each key, and the last that wrote it.
        let mut touched = vec![NONE; transactions.keys.len()];
        let mut written = touched.clone();
        let is_list = transactions.model == Model::ListAppend;
        // The longest read of each list, which shows the order of its versions.
        let mut longest: Vec<&[ValueId]> = vec![&[]; if is_list { touched.len() } else { 0 }];

        for (at, place) in places.iter().enumerate() {
            let at = at as u32;
            let is_ok = transactions.outcome(*place) == Outcome::Ok;
            let micros = transactions.micros(*place);
            for (step, micro) in micros.iter().enumerate() {
                let key = micro.key;
                if micro.action == Action::Write {
                    if std::mem::replace(&mut written[key as usize], at) != at {
                        writes.push(Write { writer: at, key, rank: NONE });
                    }
                    // A list shows what others appended before, too.
                    if !is_list {
                        touched[key as usize] = at;
                    }
                } else if is_ok && std::mem::replace(&mut touched[key as usize], at) != at {
                    let mut value = micro.value;
                    if is_list {
                        let elements =
                            of_others(transactions.elements(micro), &micros[..step], key);
                        value = elements.last().copied().unwrap_or_default();
                        let known = &mut longest[key as usize];
                        if elements.len() > known.len() {
                            *known = elements;
                        }
                    }
                    let writer = versions.writer_of(key, value);
                    let writer = writer.map_or(NONE, |place| number[place as usize]);
                    let has_source = value == ValueId::NIL || writer != NONE;
                    if has_source && writer != at {
                        reads.push(Read { reader: at, key, writer });
                    }
                }
            }
        }

        let interval = |place: &u32| {
            let operation = transactions.operation(*place);
            let is_ok = operation.outcome == Outcome::Ok;
            let completed = if is_ok { operation.completed } else { NEVER };
            Interval { process: operation.process, invoked: operation.invoked, completed }
        };
        let intervals = places.iter().map(interval).collect();
        let keys = (0..transactions.keys.len() as u32).collect();
        let mut accesses =
            Self::indexed(Self { places, keys, intervals, reads, writes, ..Self::default() });
        for (key, elements) in (0..).zip(longest) {
            let writers = elements.iter().filter_map(|element| versions.writer_of(key, *element));
            accesses.set_ranks(key, writers.map(|place| number[place as usize]));
        }
        accesses
    }

    /// Lets reads of null see the writes of some values, and not only the initial state.
    pub(super) fn with_deletes(
        mut self,
        transactions: &Transactions<'_>,
        is_delete: impl Fn(ValueId) -> bool,
    ) -> Self {
        self.deleters = vec![vec![]; self.keys.len()];
        for &Write { writer, key, .. } in &self.writes {
            let mut micros = transactions.micros(self.places[writer as usize]).iter();
            if micros.rfind(|micro| micro.writes(key)).is_some_and(|last| is_delete(last.value)) {
                self.deleters[key as usize].push(writer);
            }
        }
        self
    }

    /// Returns the transactions that delete a key, in ascending order.
    pub(super) fn deleters(&self, key: u32) -> &[u32] {
        self.deleters.get(key as usize).map_or(&[], Vec::as_slice)
    }

    /// Returns what a read has as its writer if it sees a write: [`NONE`] for a delete.
    pub(super) fn seen_as(&self, key: u32, writer: u32) -> u32 {
        if self.deleters(key).binary_search(&writer).is_ok() { NONE } else { writer }
    }

    /// Sets the places of the versions of a list, whose writers are given in order.
    fn set_ranks(&mut self, key: u32, writers: impl Iterator<Item = u32>) {
        for (rank, writer) in (1..).zip(writers.filter(|writer| *writer != NONE)) {
            let version = self.version(key, writer);
            self.writes[version as usize].rank = rank;
            self.newest[key as usize] = writer;
        }
    }

    /// Returns the accesses of some transactions only, given in ascending order. Reads of what
    /// others wrote are omitted.
    ///
    /// An order that explains the whole explains these transactions, too: without the others, each
    /// of the remaining reads still sees the last write before it.
    pub(super) fn only(&self, members: &[u32]) -> Self {
        let mut number = vec![NONE; self.len()];
        members.iter().enumerate().for_each(|(at, member)| number[*member as usize] = at as u32);
        let mut numbers: HashMap<u32, u32, FxBuildHasher> = HashMap::default();
        let mut keys = Vec::new();
        let mut key = |key: u32| {
            *numbers.entry(key).or_insert_with(|| {
                keys.push(self.keys[key as usize]);
                keys.len() as u32 - 1
            })
        };
        let mut reads = Vec::new();
        let mut writes = Vec::new();
        for member in members {
            let known = |read: &&Read| read.writer == NONE || number[read.writer as usize] != NONE;
            for read in self.reads(*member).iter().filter(known) {
                let writer = number.get(read.writer as usize).copied().unwrap_or(NONE);
                let reader = number[*member as usize];
                reads.push(Read { reader, key: key(read.key), writer });
            }
            for write in self.writes(*member) {
                let writer = number[*member as usize];
                writes.push(Write { writer, key: key(write.key), ..*write });
            }
        }
        let places = members.iter().map(|member| self.places[*member as usize]).collect();
        let intervals = members.iter().map(|member| self.intervals[*member as usize]).collect();
        Self::indexed(Self { places, keys, intervals, reads, writes, ..Self::default() })
    }

    /// Builds the lookup tables from the intervals, reads and writes.
    fn indexed(mut self) -> Self {
        let completed = self.intervals.iter().map(|interval| interval.completed).zip(0..);
        self.completions = completed.filter(|(event, _)| *event != NEVER).collect();
        self.completions.sort_unstable();
        let of_writers = self.writes.chunk_by_mut(|a, b| a.writer == b.writer);
        of_writers.for_each(|writes| writes.sort_unstable_by_key(|write| write.key));
        self.first_read = offsets(self.len(), self.reads.iter().map(|read| read.reader));
        self.first_write = offsets(self.len(), self.writes.iter().map(|write| write.writer));
        self.newest = vec![NONE; self.keys.len()];
        let mut ranks = vec![0; self.keys.len()];
        for write in self.writes.iter().filter(|write| write.rank != NONE) {
            let key = write.key as usize;
            if ranks[key] < write.rank {
                ranks[key] = write.rank;
                self.newest[key] = write.writer;
            }
        }
        let of_version = |read: &Read| (self.version(read.key, read.writer), read.reader);
        let readers: Vec<_> = self.reads.iter().map(of_version).collect();
        self.readers = Rows::of(self.versions(), readers.iter().copied());
        self
    }

    /// Returns the number of versions.
    pub(super) fn versions(&self) -> usize {
        self.writes.len() + self.keys.len()
    }

    /// Returns the number of the version that a transaction wrote to a key. [`NONE`] wrote the
    /// initial one. A transaction's versions have consecutive numbers.
    pub(super) fn version(&self, key: u32, writer: u32) -> u32 {
        if writer == NONE {
            return self.writes.len() as u32 + key;
        }
        let place = self.writes(writer).partition_point(|write| write.key < key);
        self.first_write[writer as usize] + place as u32
    }

    /// Lists the completions in their order, with their transactions.
    pub(super) fn completions(&self) -> &[(u32, u32)] {
        &self.completions
    }

    /// Returns the number of transactions.
    pub(super) fn len(&self) -> usize {
        self.places.len()
    }

    /// Returns the number of transactions, reads and writes.
    pub(super) fn count(&self) -> usize {
        self.len() + self.reads.len() + self.writes.len()
    }

    /// Whether any transaction read a key that another one wrote.
    pub(super) fn any_dependency(&self) -> bool {
        // The only writer of each key, or a number that no transaction has if there are several.
        let several = self.len() as u32;
        let mut writers = vec![NONE; self.keys.len()];
        for write in &self.writes {
            let writer = &mut writers[write.key as usize];
            *writer = if *writer == NONE { write.writer } else { several };
        }
        self.reads.iter().any(|read| {
            let writer = writers[read.key as usize];
            let is_written_by_another = writer != NONE && writer != read.reader;
            read.writer != NONE || is_written_by_another
        })
    }

    pub(super) fn interval(&self, transaction: u32) -> &Interval {
        &self.intervals[transaction as usize]
    }

    /// Returns the external reads of a transaction.
    pub(super) fn reads(&self, transaction: u32) -> &[Read] {
        let at = transaction as usize;
        &self.reads[self.first_read[at] as usize..self.first_read[at + 1] as usize]
    }

    /// Returns the last writes of a transaction.
    pub(super) fn writes(&self, transaction: u32) -> &[Write] {
        let at = transaction as usize;
        &self.writes[self.first_write[at] as usize..self.first_write[at + 1] as usize]
    }

    /// Returns the writer of the last version of a list that was read; [`NONE`] if there is none.
    pub(super) fn newest(&self, key: u32) -> u32 {
        self.newest[key as usize]
    }

    /// Returns two writers of a key in their order, if every order has it. [`NONE`] stands for the
    /// initial version.
    pub(super) fn known_order(&self, key: u32, a: u32, b: u32) -> Option<(u32, u32)> {
        let rank = |writer: u32| match writer {
            NONE => 0,
            _ => self.writes[self.version(key, writer) as usize].rank,
        };
        match rank(a).cmp(&rank(b)) {
            Ordering::Less => Some((a, b)),
            Ordering::Equal => None,
            Ordering::Greater => Some((b, a)),
        }
    }

    /// Lists the pairs of successive versions of each list, as far as reads show them: the key and
    /// the two writers.
    pub(super) fn successive_versions(&self) -> Vec<(u32, u32, u32)> {
        let mut ranked: Vec<_> = self.writes.iter().filter(|write| write.rank != NONE).collect();
        ranked.sort_unstable_by_key(|write| (write.key, write.rank));
        let pairs = ranked.windows(2).filter(|pair| pair[0].key == pair[1].key);
        pairs.map(|pair| (pair[0].key, pair[0].writer, pair[1].writer)).collect()
    }

    /// Returns the writer of a version that is not the initial one.
    pub(super) fn writer(&self, version: u32) -> u32 {
        self.writes[version as usize].writer
    }

    /// Returns the transactions that read a version.
    pub(super) fn readers(&self, version: u32) -> &[u32] {
        self.readers.row(version)
    }

    /// Whether a writer is a transaction and not the initial state.
    pub(super) fn is_known(&self, writer: u32) -> bool {
        (writer as usize) < self.len()
    }

    /// Whether one transaction completed before another was invoked.
    pub(super) fn is_before(&self, first: u32, second: u32) -> bool {
        self.interval(first).completed < self.interval(second).invoked
    }
}

/// Returns the elements of a list that a transaction read, without those that it had appended
/// itself.
fn of_others<'a>(elements: &'a [ValueId], before: &[Micro], key: u32) -> &'a [ValueId] {
    let own = before.iter().filter(|micro| micro.action == Action::Write && micro.key == key);
    &elements[..elements.len().saturating_sub(own.count())]
}

/// Returns the index of the first item of each owner, and the number of all items.
fn offsets(owners: usize, items: impl Iterator<Item = u32>) -> Vec<u32> {
    let mut offsets = vec![0; owners + 1];
    items.for_each(|owner| offsets[owner as usize + 1] += 1);
    for owner in 0..owners {
        offsets[owner + 1] += offsets[owner];
    }
    offsets
}
