//! An order of the transactions that can still change: a graph of what must come before what, which
//! grows with the assumptions about the order of writers.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use super::absence::Absence;
use super::accesses::{Accesses, Read, Write};
use super::guess::guess;
use super::known::{initial_order, known_edges};
use super::topology::{Cause, EDGE_BYTES, Edge, Topology};
use super::{Budget, Isolation, LimitReached};
use crate::transactions::versions::NONE;

/// Two writers of a key. A literal `2 * pair` says that the first one wrote before the second, and
/// `2 * pair + 1` says the opposite.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Pair {
    key: u32,
    first: u32,
    /// The other writer, which has a greater number. [`NONE`] stands for the initial version.
    second: u32,
}

/// What a variable of the search decides.
#[derive(Clone, Copy)]
enum Question {
    Order(Pair),
    /// Its even literal says that this explanation holds. The odd one says nothing.
    Absence(Absence),
}

/// The reads and writes that disagree with the current order.
#[derive(Default)]
pub(super) struct Mismatches {
    /// Pairs of writers whose order is wrong, or matters and is not known: key and writers.
    pub(super) pairs: Vec<(u32, u32, u32)>,
    /// Reads of null from keys that are deleted, each with the writer that it would have seen.
    pub(super) absences: Vec<Read>,
}

/// The order of the transactions, and the pairs of writers whose order was in question.
pub(super) struct Schedule<'a> {
    pub(super) accesses: &'a Accesses,
    pub(super) isolation: Isolation,
    pub(super) topology: Topology,
    questions: Vec<Question>,
    numbers: HashMap<Pair, u32, FxBuildHasher>,
    memory_bytes: u64,
}

impl<'a> Schedule<'a> {
    /// Creates a schedule, which begins with a guess.
    pub(super) fn new(accesses: &'a Accesses, isolation: Isolation, limits: Budget) -> Self {
        let order = initial_order(accesses, isolation, &guess(accesses));
        let topology = Topology::new(&order, limits);
        let questions = vec![];
        let numbers = HashMap::default();
        let memory_bytes = limits.memory_bytes;
        Self { accesses, isolation, topology, questions, numbers, memory_bytes }
    }

    /// Adds the edges that hold in every order. Returns a cycle if they close one.
    pub(super) fn insert_known(&mut self) -> Result<Option<Vec<Edge>>, LimitReached> {
        for (from, to, cause) in known_edges(self.accesses, self.isolation) {
            if let Some(cycle) = self.topology.insert(from, to, cause)? {
                return Ok(Some(cycle));
            }
        }
        Ok(None)
    }

    /// Returns the literal that says that one writer of a key comes before another, and whether the
    /// pair is new.
    pub(super) fn literal(&mut self, key: u32, before: u32, after: u32) -> (u32, bool) {
        let pair = Pair { key, first: before.min(after), second: before.max(after) };
        let next = self.questions.len() as u32;
        let number = *self.numbers.entry(pair).or_insert(next);
        if number == next {
            self.questions.push(Question::Order(pair));
        }
        (2 * number + u32::from(before > after), number == next)
    }

    /// Returns a new literal that says that an explanation holds.
    pub(super) fn absence_literal(&mut self, absence: Absence) -> u32 {
        self.questions.push(Question::Absence(absence));
        2 * (self.questions.len() as u32 - 1)
    }

    /// Whether the current order agrees with the even literal of a variable.
    pub(super) fn holds(&self, variable: u32) -> bool {
        let is_forward = |(from, to)| self.topology.position(from) < self.topology.position(to);
        match self.questions[variable as usize] {
            Question::Order(Pair { first, second, .. }) => {
                is_forward((self.isolation.commit(first), self.isolation.commit(second)))
            }
            Question::Absence(absence) => absence.edges(self.isolation).all(is_forward),
        }
    }

    /// Adds the edges of a literal. Returns the cycle that they close, if any.
    pub(super) fn insert_order(&mut self, literal: u32) -> Result<Option<Vec<Edge>>, LimitReached> {
        let (key, before, after) = self.ordered(literal);
        let isolation = self.isolation;
        let accesses = self.accesses;
        let cause = Cause::Ordered(literal);
        if let Question::Absence(absence) = self.questions[literal as usize / 2] {
            // The odd literal of an absence says nothing.
            if !literal.is_multiple_of(2) {
                return Ok(None);
            }
            let mut edges = absence.edges(isolation);
            let cycle = |(from, to)| self.topology.insert(from, to, cause).transpose();
            return edges.find_map(cycle).transpose();
        }

        // The second writer begins after the first has committed.
        if before != NONE {
            let from = isolation.commit(before);
            let to = isolation.begin(after);
            if let Some(cycle) = self.topology.insert(from, to, cause)? {
                return Ok(Some(cycle));
            }
        }

        // The readers of the first version read before the second writer commits.
        for reader in accesses.readers(accesses.version(key, before)) {
            let in_time = isolation.timely_writes && accesses.is_before(*reader, after);
            if *reader == after || in_time {
                continue;
            }
            let from = isolation.begin(*reader);
            let to = isolation.commit(after);
            if let Some(cycle) = self.topology.insert(from, to, cause)? {
                return Ok(Some(cycle));
            }
        }

        if self.topology.len() as u64 * EDGE_BYTES > self.memory_bytes {
            Err(LimitReached)
        } else {
            Ok(None)
        }
    }

    /// Returns the key of a literal, the first writer, and the second one.
    pub(super) fn ordered(&self, literal: u32) -> (u32, u32, u32) {
        let (key, first, second) = match self.questions[literal as usize / 2] {
            Question::Order(Pair { key, first, second }) => (key, first, second),
            Question::Absence(Absence { missed, deleter }) => (missed.key, missed.writer, deleter),
        };
        if literal.is_multiple_of(2) { (key, first, second) } else { (key, second, first) }
    }

    /// Lists the transactions from which a cycle was derived.
    pub(super) fn transactions_of(&self, cycle: &[Edge]) -> Vec<u32> {
        let mut all = Vec::new();
        for edge in cycle {
            all.extend([edge.from, edge.to].map(|node| self.isolation.transaction(node)));
            if let Cause::Ordered(literal) = edge.cause {
                let (_, before, after) = self.ordered(literal);
                all.extend([before, after]);
            }
        }
        all.retain(|transaction| (*transaction as usize) < self.accesses.len());
        all
    }

    /// Replays the current order, and returns the reads and writes that disagree with it.
    pub(super) fn replay(&mut self) -> Result<Mismatches, LimitReached> {
        let isolation = self.isolation;
        let accesses = self.accesses;
        let order = self.topology.order();
        self.topology.take_steps(order.len())?;
        // The last write of each key, and the position at which it was committed.
        let none = Write { writer: NONE, key: NONE, rank: 0 };
        let mut last = vec![(none, 0); accesses.keys.len()];
        let mut wrong = Mismatches::default();
        for (position, node) in order.into_iter().enumerate() {
            let transaction = isolation.transaction(node);
            if transaction as usize >= accesses.len() {
                continue;
            }
            if node == isolation.begin(transaction) {
                for read in accesses.reads(transaction) {
                    let (write, _) = last[read.key as usize];
                    if read.writer == NONE && !accesses.deleters(read.key).is_empty() {
                        let writer = accesses.seen_as(read.key, write.writer);
                        if writer != NONE {
                            wrong.absences.push(Read { writer, ..*read });
                        }
                    } else if write.writer != read.writer {
                        wrong.pairs.push((read.key, read.writer, write.writer));
                    }
                }
            }
            if node == isolation.commit(transaction) {
                let began = self.topology.position(isolation.begin(transaction));
                for write in accesses.writes(transaction) {
                    let (before, committed) =
                        std::mem::replace(&mut last[write.key as usize], (*write, position as u32));
                    if before.rank > write.rank {
                        // An append that was never read follows all others.
                        wrong.pairs.push((write.key, accesses.newest(write.key), before.writer));
                    } else if before.writer != NONE && committed > began {
                        // Another writer of the key committed after this one took its snapshot.
                        wrong.pairs.push((write.key, before.writer, transaction));
                    }
                }
            }
        }
        Ok(wrong)
    }

    /// Returns the transactions in the current order. One that occurs twice reads at the first
    /// place and writes at the second.
    pub(super) fn order(&self) -> Vec<u32> {
        let nodes = self.topology.order().into_iter();
        let transactions = nodes.map(|node| self.isolation.transaction(node));
        let count = self.accesses.len();
        let mut order: Vec<_> = transactions.filter(|at| (*at as usize) < count).collect();
        order.dedup();
        order
    }
}
