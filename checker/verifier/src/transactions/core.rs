//! Verifies that no order explains a few transactions, by trying every order.
//!
//! **What may be left out.** If an order explains the whole history, it explains the core without
//! the others, too, as long as reads of their writes are not checked. Every other read still sees
//! the last write before it. So a core needs no transaction that the contradiction does not need.
//! A read of null counts only if the core has every delete that it may have seen.

use std::collections::{HashMap, HashSet};

use checker_base::history::{Outcome, ValueId};

use super::super::verifier::{Refusal, Verifier, refuse};
use super::facts::{Facts, Step, Transaction, Version};
use super::level::{TimeOrder, allows_snapshots, parts, requires_snapshots};

/// The most transactions of a core, so that a set of them fits the bits of a `u64`.
const CORE_MAX: usize = 64;

/// Whether a level requires that transactions take effect one by one, or read from snapshots.
pub(super) fn is_executed(consistency: &str) -> bool {
    let (level, _) = parts(consistency);
    requires_snapshots(level)
}

impl Verifier<'_> {
    /// Verifies that no order that the level allows explains the transactions of a core.
    pub(super) fn impossible(&mut self, facts: &Facts, core: &[u32]) -> Result<(), Refusal> {
        let (level, time) = parts(self.consistency);
        if core.len() > CORE_MAX {
            return Err(Refusal::Undecided(format!(
                "the core has more than {CORE_MAX} transactions"
            )));
        }
        for place in core {
            self.name(ValueId::NIL, *place)?;
            if facts.transactions[*place as usize].outcome == Outcome::Fail {
                return refuse(format!("{} definitely did not happen", self.describe(*place)));
            }
        }
        let mut search = Search::new(facts, core, time, allows_snapshots(level));
        match search.finds_order(self.steps_max) {
            Some(false) => Ok(()),
            Some(true) => refuse("an order explains all transactions of the core".into()),
            None => Err(Refusal::Undecided("the core has too many orders to try them all".into())),
        }
    }
}

/// A transaction of the core. A set of members has one bit for each, by its index in the core.
#[derive(Default)]
struct Member {
    /// Its external reads whose writer is a member or does not exist: number of the key, and value.
    reads: Vec<(usize, ValueId)>,
    /// The last value that it wrote to each key.
    writes: Vec<(usize, ValueId)>,
    /// The members that must take effect before it.
    earlier: u64,
    /// The members that must take effect after it.
    later: u64,
    /// The other members that write a key that it writes.
    conflicting: u64,
}

/// A moment of an execution.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Moment {
    /// The members that have read.
    begun: u64,
    /// The members that have committed.
    committed: u64,
    /// The committed value of each key.
    values: Vec<ValueId>,
}

/// A depth-first search for an execution that explains all members.
struct Search {
    members: Vec<Member>,
    /// The members that certainly took effect.
    certain: u64,
    /// Whether a transaction may commit later than it reads.
    snapshots: bool,
    /// The number of each key, which is its index in `Moment::values`.
    keys: HashMap<ValueId, usize>,
    visited: HashSet<Moment>,
}

impl Search {
    fn new(facts: &Facts, core: &[u32], time: TimeOrder, snapshots: bool) -> Self {
        let members = vec![];
        let keys = HashMap::new();
        let visited = HashSet::new();
        let mut search = Self { members, certain: 0, snapshots, keys, visited };
        let transaction = |place: &u32| &facts.transactions[*place as usize];
        for (at, place) in core.iter().enumerate() {
            search.add(facts, core, time, transaction(place));
            search.certain |= u64::from(transaction(place).outcome == Outcome::Ok) << at;
        }

        // The set of members that write each key.
        let mut writers = vec![0_u64; search.keys.len()];
        for (at, member) in search.members.iter().enumerate() {
            member.writes.iter().for_each(|(key, _)| writers[*key] |= 1 << at);
        }

        for (at, member) in search.members.iter_mut().enumerate() {
            member.conflicting = member.writes.iter().fold(0, |all, (key, _)| all | writers[*key]);
            member.conflicting &= !(1 << at);
            for (other, place) in core.iter().enumerate().filter(|(other, _)| *other != at) {
                let this = transaction(&core[at]);
                let that = transaction(place);
                let is_before = |a, b| is_before(time, a, b) || appended_before(facts, a, b);
                member.earlier |= u64::from(is_before(that, this)) << other;
                member.later |= u64::from(is_before(this, that)) << other;
            }
        }
        search
    }

    /// Adds a transaction as a member, with the reads that the core can explain.
    fn add(&mut self, facts: &Facts, core: &[u32], time: TimeOrder, transaction: &Transaction) {
        let is_known = |version: &Version| match version {
            (key, ValueId::NIL) => !may_see_other_delete(facts, core, time, transaction, *key),
            _ => facts.writer(*version).is_some_and(|writer| core.contains(&writer)),
        };
        let reads: Vec<_> = external_reads(transaction).into_iter().filter(is_known).collect();
        let last: HashMap<_, _> = transaction.writes().collect();
        let mut number = |(key, value)| {
            let next = self.keys.len();
            (*self.keys.entry(key).or_insert(next), value)
        };
        let reads = reads.into_iter().map(&mut number).collect();
        let writes = last.into_iter().map(&mut number).collect();
        self.members.push(Member { reads, writes, ..Member::default() });
    }

    /// Whether an order explains all members. Nothing if that takes too many steps.
    fn finds_order(&mut self, steps_max: u64) -> Option<bool> {
        let values = vec![ValueId::NIL; self.keys.len()];
        let accesses: usize =
            self.members.iter().map(|member| member.reads.len() + member.writes.len()).sum();
        let mut pending = vec![Moment { begun: 0, committed: 0, values }];
        let mut steps = 0;
        while let Some(moment) = pending.pop() {
            if moment.committed & self.certain == self.certain {
                return Some(true);
            }
            steps += accesses as u64;
            if steps > steps_max {
                return None;
            }
            for at in 0..self.members.len() {
                let is_in = |set: u64| set >> at & 1 == 1;
                if is_in(moment.committed) {
                    continue;
                }
                let next = if is_in(moment.begun) {
                    self.commit(moment.clone(), at)
                } else if self.may_begin(&moment, at) {
                    self.begin(&moment, at)
                } else {
                    continue;
                };
                let is_new = self.visited.insert(next.clone());
                if is_new {
                    pending.push(next);
                }
            }
        }
        Some(false)
    }

    /// Whether a member may take its snapshot at this moment.
    fn may_begin(&self, moment: &Moment, at: usize) -> bool {
        let member = &self.members[at];
        let open = moment.begun & !moment.committed;
        // A transaction that may not have happened need not come first: it may never happen.
        let awaited = open | (self.certain & !moment.committed);
        let sees_its_reads = member.reads.iter().all(|(key, value)| moment.values[*key] == *value);
        let has_no_conflict = member.conflicting & open == 0;
        let is_in_order = member.earlier & awaited == 0 && member.later & moment.begun == 0;
        sees_its_reads && has_no_conflict && is_in_order
    }

    /// Returns the moment after a member has read. Without snapshots it also commits at once.
    fn begin(&self, moment: &Moment, at: usize) -> Moment {
        let begun = Moment { begun: moment.begun | 1 << at, ..moment.clone() };
        if self.snapshots { begun } else { self.commit(begun, at) }
    }

    fn commit(&self, mut moment: Moment, at: usize) -> Moment {
        moment.committed |= 1 << at;
        self.members[at].writes.iter().for_each(|(key, value)| moment.values[*key] = *value);
        moment
    }
}

/// Returns the versions that others wrote and a transaction read. For a list, that is the last
/// element.
fn external_reads(transaction: &Transaction) -> Vec<Version> {
    let mut written = HashSet::new();
    let mut reads = Vec::new();
    for step in &transaction.steps {
        match step {
            Step::Read((key, value)) if !written.contains(key) => reads.push((*key, *value)),
            Step::Write((key, _)) => {
                written.insert(*key);
            }
            Step::Read(_) | Step::ReadList(..) => {}
        }
    }
    for (key, list) in transaction.external_lists() {
        reads.push((key, list.last().copied().unwrap_or(ValueId::NIL)));
    }
    reads
}

/// Whether a read of null may have seen a delete from outside the core. Real time rules out those
/// that began after it, and those that a member overwrote before it.
fn may_see_other_delete(
    facts: &Facts,
    core: &[u32],
    time: TimeOrder,
    reader: &Transaction,
    key: ValueId,
) -> bool {
    let transaction = |place: &u32| &facts.transactions[*place as usize];
    let is_earlier =
        |writer: &&Transaction| writer.is_before(reader) && writer.last_write(key).is_some();
    let newest =
        core.iter().map(transaction).filter(is_earlier).max_by_key(|writer| writer.invoked);
    let others = facts.deleters(key).iter().filter(|place| !core.contains(place));
    others.map(transaction).any(|delete| {
        let is_hidden = reader.is_before(delete) || newest.is_some_and(|new| delete.is_before(new));
        time != TimeOrder::RealTime || !is_hidden
    })
}

/// Whether a list shows that one transaction appended to it before another. Appends that were never
/// read follow all others.
fn appended_before(facts: &Facts, first: &Transaction, second: &Transaction) -> bool {
    if !facts.lists {
        return false;
    }
    let position = |version| facts.position(version).unwrap_or(usize::MAX);
    // An element that was appended twice does not show who appended it when.
    let is_unique = |version: &Version| facts.writer(*version).is_some();
    first.writes().filter(is_unique).any(|one| {
        let (key, _) = one;
        let of_key = second.writes().filter(|(other_key, _)| *other_key == key);
        of_key.filter(is_unique).any(|other| position(one) < position(other))
    })
}

/// Whether the level guarantees that one transaction takes effect before another.
fn is_before(time: TimeOrder, first: &Transaction, second: &Transaction) -> bool {
    match time {
        TimeOrder::None => false,
        TimeOrder::Process => first.process == second.process && first.invoked < second.invoked,
        TimeOrder::RealTime => first.is_before(second),
    }
}
