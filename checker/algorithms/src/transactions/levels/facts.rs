//! What each transaction read from which other one, and what it wrote.

use std::collections::HashMap;

use checker_base::history::ValueId;
use rustc_hash::FxBuildHasher;

use super::super::rows::Rows;
use super::super::versions::NONE;

/// A read of a version that another transaction wrote, or of the initial one.
#[derive(Clone, Copy, Debug)]
pub(super) struct Read {
    pub(super) key: u32,
    /// The node that read.
    pub(super) reader: u32,
    /// The node that wrote the version; [`NONE`] for the initial one.
    pub(super) source: u32,
    /// The place within the transaction.
    pub(super) at: u32,
    pub(super) value: ValueId,
}

/// The last write of a transaction to a key.
#[derive(Clone, Copy, Debug)]
pub(super) struct Write {
    pub(super) key: u32,
    pub(super) at: u32,
    pub(super) value: ValueId,
    /// The place among the versions of a list; [`NONE`] if reads don't show it. Then the version
    /// follows all versions that have a place.
    pub(super) rank: u32,
}

/// The transactions that took effect, as nodes with consecutive numbers.
#[derive(Clone, Debug)]
pub(super) struct Facts {
    /// The transaction of each node, as its place in the history.
    pub(super) places: Vec<u32>,
    /// The key of each number that reads and writes use.
    pub(super) keys: Vec<u32>,
    /// The reads of each node in order.
    pub(super) reads: Rows<Read>,
    /// The writes of each node, sorted by key.
    pub(super) writes: Rows<Write>,
    /// The node before each one in its process; [`NONE`] if the level ignores processes.
    pub(super) previous: Vec<u32>,
    /// The reads of what each node wrote.
    pub(super) readers: Rows<Read>,
    /// The writers of each key.
    pub(super) writers: Rows<u32>,
    /// The nodes that come after each one in every order.
    pub(super) after: Rows<u32>,
}

impl Facts {
    pub(super) fn new(
        places: Vec<u32>,
        keys: Vec<u32>,
        reads: &[Read],
        writes: &[(u32, Write)],
        previous: Vec<u32>,
    ) -> Self {
        let count = places.len();
        let reads = Rows::of(count, reads.iter().map(|read| (read.reader, *read)));
        let mut writes = Rows::of(count, writes.iter().copied());
        for node in 0..count as u32 {
            writes.row_mut(node).sort_unstable_by_key(|write| write.key);
        }
        let of_others = reads.all().iter().filter(|read| read.source != NONE);
        let readers = Rows::of(count, of_others.map(|read| (read.source, *read)));
        let of_node = |node: u32| writes.row(node).iter().map(move |write| (write.key, node));
        let writers = Rows::of(keys.len(), (0..count as u32).flat_map(of_node));
        let mut facts = Self {
            places,
            keys,
            reads,
            writes,
            previous,
            readers,
            writers,
            after: Rows::default(),
        };
        let arcs = facts.certain_order();
        facts.after = Rows::of(count, arcs.iter().copied());
        facts
    }

    pub(super) fn len(&self) -> usize {
        self.places.len()
    }

    /// Returns what a node wrote to a key.
    pub(super) fn write(&self, node: u32, key: u32) -> Option<&Write> {
        let writes = self.writes.row(node);
        writes.binary_search_by_key(&key, |write| write.key).ok().map(|at| &writes[at])
    }

    /// Whether one writer of a key comes before another in every order. Uses only direct evidence:
    /// the first is the initial state, a list shows its place, or the second read from it.
    pub(super) fn is_known(&self, key: u32, before: u32, after: u32) -> bool {
        before == NONE
            || self.write(before, key).is_some_and(|write| write.rank != NONE)
            || self.reads.row(after).iter().any(|read| read.source == before)
    }

    /// Lists the pairs that every order respects: a reader follows the writer, and the versions of
    /// a list follow each other.
    fn certain_order(&self) -> Vec<(u32, u32)> {
        let read = |read: &Read| (read.source, read.reader);
        let mut arcs: Vec<_> = self.readers.all().iter().map(read).collect();
        let followers = self.previous.iter().zip(0..).filter(|(before, _)| **before != NONE);
        arcs.extend(followers.map(|(before, node)| (*before, node)));
        for key in 0..self.keys.len() as u32 {
            let rank = |node: u32| self.write(node, key).map_or(NONE, |write| write.rank);
            let mut ranked: Vec<_> = self.writers.row(key).to_vec();
            ranked.retain(|node| rank(*node) != NONE);
            ranked.sort_unstable_by_key(|node| rank(*node));
            arcs.extend(ranked.windows(2).map(|two| (two[0], two[1])));
            // Appends that no read shows follow the last one that a read does show.
            if let Some(last) = ranked.last() {
                let unread = self.writers.row(key).iter().filter(|node| rank(**node) == NONE);
                arcs.extend(unread.map(|node| (*last, *node)));
            }
        }
        arcs
    }

    /// Returns the facts about some of the nodes, without their reads from other nodes. A
    /// contradiction among these nodes is also one of the whole history.
    pub(super) fn restricted(&self, nodes: &[u32]) -> Self {
        let mut numbers: HashMap<u32, u32, FxBuildHasher> = HashMap::default();
        numbers.extend(nodes.iter().copied().zip(0..));
        let mut keys = Vec::new();
        let mut key_numbers: HashMap<u32, u32, FxBuildHasher> = HashMap::default();
        let mut key_of = |key: u32| {
            *key_numbers.entry(key).or_insert_with(|| {
                keys.push(self.keys[key as usize]);
                keys.len() as u32 - 1
            })
        };
        let mut reads = Vec::new();
        let mut writes = Vec::new();
        for (node, number) in nodes.iter().zip(0..) {
            for read in self.reads.row(*node) {
                let source = match read.source {
                    NONE => Some(NONE),
                    source => numbers.get(&source).copied(),
                };
                let key = key_of(read.key);
                reads.extend(source.map(|source| Read { key, reader: number, source, ..*read }));
            }
            let of_node = self.writes.row(*node).iter();
            writes
                .extend(of_node.map(|write| (number, Write { key: key_of(write.key), ..*write })));
        }
        let previous = nodes.iter().map(|node| self.previous_among(*node, &numbers)).collect();
        let places = nodes.iter().map(|node| self.places[*node as usize]).collect();
        Self::new(places, keys, &reads, &writes, previous)
    }

    /// Returns the last node of the same process that was kept.
    fn previous_among(&self, node: u32, kept: &HashMap<u32, u32, FxBuildHasher>) -> u32 {
        let mut before = self.previous[node as usize];
        while before != NONE && !kept.contains_key(&before) {
            before = self.previous[before as usize];
        }
        kept.get(&before).copied().unwrap_or(NONE)
    }
}
