//! Verifies a cycle of transactions. Each edge proves that one transaction precedes another in
//! every serial order, so a cycle proves that there is none.
//!
//! Each edge is derived again from its two transactions. Both must certainly have happened, and
//! each version must have one possible writer.
//!
//! **Lists.** Every later list begins with the longest list that was read of a key. So the elements
//! were appended in its order.
//!
//! * ww: both transactions appended an element. That of the first comes earlier in the list, or is
//!   the only one that was read.
//! * wr: the second transaction read a list with an element of the first.
//! * rw: the first transaction read a list without an element of the second.
//!
//! **Registers.** Three rules order the versions. The initial version comes first. A transaction
//! that read a version and then wrote the key overwrote that version. If the isolation level
//! guarantees it, a transaction that completed before another began precedes it.
//!
//! * wr: the second transaction read a version that the first wrote.
//! * ww: both wrote the key, and the version of the first precedes that of the second.
//! * rw: the first transaction read a version that precedes one that the second wrote. If the
//!   second came before the first, it would already have overwritten that version.
//!
//! A read of null from a key that is deleted has no certain source, and proves no edge.
//!
//! **Time.** The first transaction completed before the second began. For process order, both have
//! the same process.

use std::collections::HashSet;

use checker_base::history::ValueId;
use checker_base::proof::{Dependency, Edge};

use super::super::verifier::{Refusal, Verifier, refuse};
use super::facts::{Facts, Step, Transaction, Version};
use super::level::{TimeOrder, forbids_cycle, forbids_fractured_reads, is_known, parts};

/// The most versions of a key that are followed to order two of them.
const VERSIONS_MAX: usize = 100_000;

impl Verifier<'_> {
    /// Verifies that a cycle contradicts the isolation level.
    pub(super) fn cycle(&mut self, facts: &Facts, edges: &[Edge]) -> Result<(), Refusal> {
        let mut pairs = edges.iter().zip(edges.iter().cycle().skip(1));
        let is_connected = pairs.all(|(edge, next)| edge.to == next.from);
        if edges.is_empty() || !is_connected {
            return refuse("the edges do not form a cycle".into());
        }
        for edge in edges {
            for place in [edge.from, edge.to] {
                if place as usize >= facts.transactions.len() {
                    return refuse(format!("the history has no operation {place}"));
                }
                if !facts.has_happened(place) {
                    return refuse(format!("{} may not have happened", self.describe(place)));
                }
            }
            if !self.holds(facts, edge) {
                let from = self.describe(edge.from);
                let to = self.describe(edge.to);
                return refuse(format!(
                    "nothing proves that {from} must come before {to} ({})",
                    name(edge.kind)
                ));
            }
        }
        self.check_forbidden(facts, edges)
    }

    /// Checks that the isolation level forbids a cycle with these kinds of edges.
    fn check_forbidden(&self, facts: &Facts, edges: &[Edge]) -> Result<(), Refusal> {
        let (level, time) = parts(self.consistency);
        if !is_known(level) {
            return Err(Refusal::Undecided(format!(
                "this verifier does not know the level {level}"
            )));
        }
        let count = |kind| edges.iter().filter(|edge| edge.kind == kind).count();
        let needed = match (count(Dependency::RealTime), count(Dependency::Process)) {
            (0, 0) => TimeOrder::None,
            (0, _) => TimeOrder::Process,
            _ => TimeOrder::RealTime,
        };

        let is_anti = |edge: &Edge| edge.kind == Dependency::ReadWrite;
        let pairs = edges.iter().zip(edges.iter().cycle().skip(1));
        let adjacent = pairs.into_iter().any(|(edge, next)| is_anti(edge) && is_anti(next));
        let writes_only = count(Dependency::WriteRead) == 0;
        if is_fractured_read(facts, edges) && forbids_fractured_reads(level) {
            return Ok(());
        }
        let is_forbidden = needed <= time
            && forbids_cycle(level, writes_only, count(Dependency::ReadWrite), adjacent);
        if !is_forbidden {
            return refuse(format!("{} allows a cycle of this kind", self.consistency));
        }
        Ok(())
    }

    /// Whether an edge follows from its two transactions.
    fn holds(&self, facts: &Facts, edge: &Edge) -> bool {
        let from = &facts.transactions[edge.from as usize];
        let to = &facts.transactions[edge.to as usize];
        let version = (edge.key, edge.value);
        if edge.from == edge.to {
            return false;
        }
        match edge.kind {
            Dependency::RealTime => from.is_before(to),
            Dependency::Process => from.is_before_in_process(to),
            _ if facts.lists => holds_on_lists(facts, edge, version),
            Dependency::WriteRead => {
                facts.writer(version) == Some(edge.from) && to.steps.contains(&Step::Read(version))
            }
            Dependency::WriteWrite => {
                let mut overwrites = to.writes().filter(|(key, _)| *key == edge.key);
                facts.writer(version) == Some(edge.from)
                    && overwrites.any(|later| self.is_older(facts, version, later, to))
            }
            Dependency::ReadWrite => {
                let read = from.external_read(edge.key);
                // A version that was written twice may have been read after the second write. A
                // version that was never written, or only by a failed transaction, is forbidden by
                // every level that forbids cycles with anti-dependencies.
                let has_single_source =
                    |read| facts.writes((edge.key, read)) <= u32::from(read != ValueId::NIL);
                // Where a key has an initial value, deletes write a null of their own.
                let is_null = |value| self.history.values().json(value).is_null();
                let is_its_value = |value: ValueId| {
                    let is_its_delete = || edge.value == ValueId::NIL && is_null(value);
                    value == edge.value || is_its_delete()
                };
                let written =
                    to.writes().find(|(key, value)| *key == edge.key && is_its_value(*value));
                let (Some(written), Some(read)) = (written, read) else { return false };
                has_single_source(read) && self.is_older(facts, (edge.key, read), written, to)
            }
        }
    }

    /// Whether one version of a register certainly precedes another, which `last` wrote.
    fn is_older(&self, facts: &Facts, first: Version, second: Version, last: &Transaction) -> bool {
        let (_, second_value) = second;
        let is_delete = second_value == ValueId::NIL;
        if !is_delete && facts.writer(second).is_none() {
            return false;
        }

        // Follow the versions that overwrote `first`, until one directly precedes the write of
        // `last`.
        let mut visited = HashSet::from([first]);
        let mut pending = vec![first];
        while let Some(version) = pending.pop() {
            let may_precede = version != second || is_delete;
            if may_precede && self.is_directly_older(facts, version, last) {
                return true;
            }
            for next in overwriters(facts, version) {
                if visited.len() >= VERSIONS_MAX {
                    break;
                }
                let is_new = visited.insert(next);
                if is_new {
                    pending.push(next);
                }
            }
        }
        false
    }

    /// Whether one of the three rules puts a version before the write of `last`.
    fn is_directly_older(&self, facts: &Facts, version: Version, last: &Transaction) -> bool {
        let (key, value) = version;
        if value == ValueId::NIL && facts.writes(version) == 0 {
            return true;
        }
        if last.external_read(key) == Some(value) && facts.writes(version) <= 1 {
            return true;
        }
        let Some(place) = facts.writer(version) else { return false };
        let writer = &facts.transactions[place as usize];
        let (_, time) = parts(self.consistency);
        match time {
            TimeOrder::None => false,
            TimeOrder::Process => writer.is_before_in_process(last),
            TimeOrder::RealTime => writer.is_before(last),
        }
    }
}

/// Returns the versions that certainly overwrote a version.
fn overwriters(facts: &Facts, version: Version) -> Vec<Version> {
    let (key, value) = version;
    let read_it = |(place, transaction): &(usize, &Transaction)| {
        transaction.external_read(key) == Some(value) && facts.has_happened(*place as u32)
    };
    let overwriters = facts.transactions.iter().enumerate().filter(read_it);
    let versions = overwriters.flat_map(|(_, transaction)| transaction.writes());
    versions
        .filter(|(of, _)| *of == key)
        .filter(|version| facts.writer(*version).is_some())
        .collect()
}

/// Whether one transaction read a version that another wrote, and missed another of its writes.
fn is_fractured_read(facts: &Facts, edges: &[Edge]) -> bool {
    let is_kind = |kind| move |edge: &&Edge| edge.kind == kind;
    let read = edges.iter().find(is_kind(Dependency::WriteRead));
    let missed = edges.iter().any(|edge| edge.kind == Dependency::ReadWrite);
    let Some(read) = read else { return false };
    if !missed || edges.len() != 2 {
        return false;
    }

    // A read of a list counts only if the writer's element is the last one in it.
    let lists = facts.transactions[read.to as usize].external_lists();
    let mut last = lists.iter().filter(|(key, _)| *key == read.key).map(|(_, list)| list.last());
    !facts.lists || last.any(|last| last == Some(&read.value))
}

/// Whether an edge between transactions on lists follows from them.
fn holds_on_lists(facts: &Facts, edge: &Edge, version: Version) -> bool {
    let from = &facts.transactions[edge.from as usize];
    let to = &facts.transactions[edge.to as usize];
    match edge.kind {
        Dependency::WriteRead => {
            let has = |list: &[ValueId]| list.contains(&edge.value);
            facts.writer(version) == Some(edge.from) && to.lists(edge.key).any(has)
        }
        Dependency::WriteWrite => {
            let Some(position) = facts.position(version) else { return false };
            let mut appended = to.writes().filter(|(key, _)| *key == edge.key);
            let is_later = |later: Version| facts.position(later).is_none_or(|at| at > position);
            facts.writer(version) == Some(edge.from)
                && appended.any(|later| facts.writer(later) == Some(edge.to) && is_later(later))
        }
        Dependency::ReadWrite => {
            let lacks = |list: &[ValueId]| !list.contains(&edge.value);
            facts.writer(version) == Some(edge.to) && from.lists(edge.key).any(lacks)
        }
        Dependency::Process | Dependency::RealTime => false,
    }
}

/// Returns the name of a dependency in Adya and Elle.
fn name(kind: Dependency) -> &'static str {
    match kind {
        Dependency::WriteWrite => "ww",
        Dependency::WriteRead => "wr",
        Dependency::ReadWrite => "rw",
        Dependency::Process => "process",
        Dependency::RealTime => "realtime",
    }
}
