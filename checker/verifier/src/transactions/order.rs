//! Verifies an order of transactions by replaying it on lists or registers.
//!
//! A serial order proves serializability and every weaker level. If the level also guarantees an
//! order in time, the serial order must respect it: real time by the running maximum as for
//! objects, and process order by the last transaction of each process.
//!
//! For snapshot isolation and weaker levels, a transaction may occur twice. At the first place it
//! reads from the state of that moment. At the second place it commits, and no transaction may have
//! committed to the same keys in between. For read committed, each read may return any version that
//! was committed before.

use std::collections::{HashMap, HashSet};

use checker_base::history::{Outcome, ValueId};

use super::super::verifier::{Refusal, Verifier, refuse};
use super::facts::{Facts, Step, Transaction, Version};
use super::level::{TimeOrder, allows_old_reads, allows_snapshots, is_known, parts};

impl Verifier<'_> {
    /// Verifies that the transactions had the same results as in this order.
    pub(super) fn execution(&mut self, places: &[u32], order: &[u32]) -> Result<(), Refusal> {
        let facts = Facts::read(self)?;
        let (level, time) = parts(self.consistency);
        // An unknown level may guarantee anything.
        let time = if is_known(level) { time } else { TimeOrder::RealTime };

        // How often each transaction is still to occur.
        let mut remaining: HashMap<u32, u32> = HashMap::new();
        order.iter().for_each(|place| *remaining.entry(*place).or_default() += 1);
        let mut clock = Clock { time, latest: 0, of_process: HashMap::new() };
        let mut store = Store { allows_old_reads: allows_old_reads(level), ..Store::default() };
        // What each transaction between its two places wrote.
        let mut open: HashMap<u32, Snapshot> = HashMap::new();

        for (now, place) in order.iter().enumerate() {
            let remaining = remaining.entry(*place).or_default();
            *remaining -= 1;
            let snapshot = match open.remove(place) {
                Some(snapshot) => snapshot,
                None => {
                    self.name(ValueId::NIL, *place)?;
                    if *remaining > 0 && !allows_snapshots(level) {
                        return refuse(format!("{} is named twice", self.describe(*place)));
                    }
                    let transaction = &facts.transactions[*place as usize];
                    if transaction.outcome == Outcome::Fail {
                        return refuse(format!(
                            "{} definitely did not happen",
                            self.describe(*place)
                        ));
                    }
                    clock.begin(transaction);
                    let Some(snapshot) = store.read(transaction, now) else {
                        return refuse(format!(
                            "{} cannot have its result at this point",
                            self.describe(*place)
                        ));
                    };
                    snapshot
                }
            };

            // A transaction commits at its last occurrence.
            match *remaining {
                0 => self.commit(&facts, *place, &clock, &mut store, snapshot, now)?,
                1 => drop(open.insert(*place, snapshot)),
                _ => return refuse(format!("{} is named too often", self.describe(*place))),
            }
        }

        let missing = places.iter().find(|place| {
            let has_succeeded = facts.transactions[**place as usize].outcome == Outcome::Ok;
            has_succeeded && !self.named[**place as usize]
        });
        match missing {
            Some(place) => refuse(format!("{} is missing from the order", self.describe(*place))),
            None => Ok(()),
        }
    }

    /// Commits a transaction, unless time or a conflicting write forbids it.
    fn commit(
        &self,
        facts: &Facts,
        place: u32,
        clock: &Clock,
        store: &mut Store,
        snapshot: Snapshot,
        now: usize,
    ) -> Result<(), Refusal> {
        if !clock.may_commit(&facts.transactions[place as usize]) {
            return refuse(format!("{} comes after one that began later", self.describe(place)));
        }
        let has_committed = store.write(snapshot, now);
        if !has_committed {
            return refuse(format!(
                "{} overwrites what another transaction committed since its snapshot",
                self.describe(place)
            ));
        }
        Ok(())
    }
}

/// The time-order guarantee that the order must respect.
struct Clock {
    time: TimeOrder,
    /// The latest invocation of the transactions that have begun in the order.
    latest: u32,
    /// The latest such invocation of each process.
    of_process: HashMap<u32, u32>,
}

impl Clock {
    fn begin(&mut self, transaction: &Transaction) {
        self.latest = self.latest.max(transaction.invoked);
        let last = self.of_process.entry(transaction.process).or_default();
        *last = transaction.invoked.max(*last);
    }

    /// Whether no transaction has begun that comes later in time.
    fn may_commit(&self, transaction: &Transaction) -> bool {
        match self.time {
            TimeOrder::None => true,
            TimeOrder::Process => self.of_process[&transaction.process] <= transaction.invoked,
            TimeOrder::RealTime => transaction.completed >= self.latest,
        }
    }
}

/// All values that were written to each key, in order. A register holds the last one.
type Values = HashMap<ValueId, Vec<ValueId>>;

/// The writes of a transaction that has not committed.
struct Snapshot {
    writes: Values,
    /// The position at which it read.
    began: usize,
}

/// The committed state.
#[derive(Default)]
struct Store {
    values: Values,
    /// The position of the last commit to each key.
    committed: HashMap<ValueId, usize>,
    /// Whether a read may return what any earlier commit left behind.
    allows_old_reads: bool,
    /// The values of registers after each commit. Kept only if old reads are allowed.
    versions: HashSet<Version>,
    /// The lengths of lists after each commit. Kept only if old reads are allowed.
    lengths: HashSet<(ValueId, usize)>,
}

impl Store {
    /// Runs a transaction on the committed state. Returns its writes, unless a read had another
    /// result.
    fn read(&self, transaction: &Transaction, began: usize) -> Option<Snapshot> {
        let mut writes = Values::new();
        for step in &transaction.steps {
            let (Step::Read((key, _)) | Step::ReadList(key, _) | Step::Write((key, _))) = step;
            let own = writes.get(key).map_or(&[][..], Vec::as_slice);
            let committed = self.values.get(key).map_or(&[][..], Vec::as_slice);

            // Whether an earlier commit left this value or list behind, and the level lets a read
            // return it.
            let was_value = |value: ValueId| {
                if !self.allows_old_reads {
                    return false;
                }
                value == ValueId::NIL || self.versions.contains(&(*key, value))
            };
            let was_list = |list: &[ValueId]| {
                let is_whole = list.is_empty() || self.lengths.contains(&(*key, list.len()));
                self.allows_old_reads && is_whole && committed.starts_with(list)
            };

            let is_right = match step {
                Step::Read((_, value)) if own.is_empty() && was_value(*value) => true,
                Step::ReadList(_, list) if list.strip_suffix(own).is_some_and(was_list) => true,
                Step::Read((_, value)) => {
                    *own.last().or_else(|| committed.last()).unwrap_or(&ValueId::NIL) == *value
                }
                Step::ReadList(_, list) => committed.iter().chain(own).eq(list),
                Step::Write((key, value)) => {
                    writes.entry(*key).or_default().push(*value);
                    true
                }
            };
            if !is_right {
                return None;
            }
        }
        Some(Snapshot { writes, began })
    }

    /// Commits writes, unless another transaction committed to the same keys since the snapshot.
    fn write(&mut self, snapshot: Snapshot, now: usize) -> bool {
        let has_conflict = |key| self.committed.get(key).is_some_and(|at| *at > snapshot.began);
        if snapshot.writes.keys().any(has_conflict) {
            return false;
        }
        for (key, mut values) in snapshot.writes {
            let all = self.values.entry(key).or_default();
            all.append(&mut values);
            if self.allows_old_reads {
                self.versions.extend(all.last().map(|value| (key, *value)));
                self.lengths.insert((key, all.len()));
            }
            self.committed.insert(key, now);
        }
        true
    }
}
