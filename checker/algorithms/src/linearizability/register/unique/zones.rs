//! Checks registers without cas directly from the history, in a few passes and with little memory.

mod sparse;

use std::collections::HashMap;
use std::hint::select_unpredictable;

use checker_base::history::Object;
use checker_base::history::{History, NEVER, Operation, Outcome, ValueId};
use rustc_hash::FxBuildHasher;

use super::super::calls::Function;

/// The cluster of a value: its write and all its reads. Positions are those of events plus one, so
/// that the initial value comes before every event.
#[derive(Clone, Copy)]
struct Cluster {
    /// The first completion. [`NEVER`] means that no operation certainly wrote or observed the
    /// value, so the cluster may be left out.
    first: u32,
    /// The last invocation.
    last: u32,
    /// The invocation of the write.
    written: u32,
}

impl Cluster {
    const NONE: Self = Self { first: NEVER, last: 0, written: NEVER };
    const INITIAL: Self = Self { first: 0, last: 0, written: 0 };

    /// Returns the cluster of one read or write.
    fn of(operation: &Operation, function: Function) -> Self {
        let first = operation.completed.saturating_add(1);
        let last = operation.invoked + 1;
        // Reads and writes alternate at random, so a branch between them is mispredicted.
        Self {
            first,
            last,
            written: select_unpredictable(function == Function::Write, last, NEVER),
        }
    }

    /// Adds operations on the same value. Returns nothing if it is written twice.
    fn merge(&mut self, other: Self) -> Option<()> {
        // `NEVER` is the greatest position, so this holds only if both have a write.
        if self.written.max(other.written) != NEVER {
            return None;
        }
        self.written = self.written.min(other.written);
        self.first = self.first.min(other.first);
        self.last = self.last.max(other.last);
        Some(())
    }

    fn left_end(&self) -> u32 {
        self.first.min(self.last)
    }

    /// Whether the write began before any read of its value completed.
    fn is_written_in_time(&self) -> bool {
        self.written != NEVER && self.first >= self.written
    }
}

/// Two clusters that have no order, each by the position of its write.
type Conflict = [u32; 2];

/// If value ids exceed this limit for each operation, they are looked up by hash.
const SPREAD: usize = 4;
/// Clusters are sorted by tables of this many events, which fit into the cache.
const WINDOW: usize = 1 << 18;
/// With fewer clusters in a table, comparison sort is faster.
const FEW_PER_WINDOW: usize = 1 << 14;

/// What the clusters of a register show.
#[derive(Debug, PartialEq, Eq)]
pub(in super::super) enum Zones {
    /// It is linearizable.
    Valid,
    /// Two values must each precede the other. These are the places of their operations.
    Conflict(Vec<u32>),
    /// It is wrong in another way, or the algorithm does not apply.
    Unknown,
}

/// Tests whether a register is linearizable.
pub(in super::super) fn zones(functions: &[Function], object: &Object<'_>, events: usize) -> Zones {
    let operations = || object.iter().map(|(_, operation)| operation);
    let mut all = Clusters::new(object.len(), false);
    if operations().any(|operation| operation.value.number() as usize >= all.clusters_max) {
        all.ranks = Some(HashMap::with_capacity_and_hasher(object.len(), Default::default()));
    }
    let checked = all.gather(functions, operations()).map(|()| all.check_order(events));
    match checked {
        Some(Ok(())) => Zones::Valid,
        Some(Err(writes)) if all.taken().all(|(_, cluster)| cluster.is_written_in_time()) => {
            operations_on(object, writes).map_or(Zones::Unknown, Zones::Conflict)
        }
        _ => Zones::Unknown,
    }
}

/// Returns the places of all operations on the values of two clusters. Returns nothing for lists
/// and maps, because equal ones may have several ids.
fn operations_on(object: &Object<'_>, writes: Conflict) -> Option<Vec<u32>> {
    let [one, other] = writes.map(|written| {
        let mut operations = object.iter().map(|(_, operation)| operation);
        let write = operations.find(|operation| operation.invoked + 1 == written);
        write.map_or(ValueId::NIL, |write| write.value)
    });
    if !one.is_scalar() || !other.is_scalar() {
        return None;
    }
    let on_them = object.iter().filter(|(_, operation)| [one, other].contains(&operation.value));
    Some(on_them.map(|(place, _)| place).collect())
}

/// Tests all registers of a history at once, if their operations rarely overlap or no value is
/// written to two of them. Returns the number of registers if all are linearizable.
pub(in super::super) fn zones_of_all(functions: &[Function], history: &History) -> Option<usize> {
    let operations = history.operations();
    let first = operations.first()?.key;
    if let registers @ Some(_) = sparse::test(functions, history) {
        return registers;
    }
    let is_keyed = operations.iter().any(|operation| operation.key != first);
    // It gives up on sparse values, which are better looked up register by register.
    let mut all = Clusters::new(operations.len(), is_keyed);
    all.gather(functions, operations.iter())?;
    all.check_order(history.events()).ok()?;
    Some(all.initial.len())
}

/// Whether an operation that did not succeed can be left out.
#[cold]
fn has_no_effect(function: Function, outcome: Outcome) -> bool {
    function == Function::Read || outcome == Outcome::Fail
}

/// The clusters of one or several registers.
struct Clusters {
    /// The clusters by value, without the initial one.
    clusters: Vec<Cluster>,
    /// The register of each cluster, if there are several.
    keys: Vec<u32>,
    /// The cluster of the initial value of each register.
    initial: Vec<Cluster>,
    registers: Registers,
    /// The most clusters.
    clusters_max: usize,
    /// The index of each value, if value ids are sparse.
    ranks: Option<HashMap<u32, u32, FxBuildHasher>>,
}

impl Clusters {
    /// Allocates clusters for this many operations.
    fn new(count: usize, is_keyed: bool) -> Self {
        let mut keys = Vec::with_capacity(if is_keyed { count } else { 0 });
        if is_keyed {
            keys.push(NEVER);
        }
        Self {
            clusters: Vec::with_capacity(count),
            keys,
            initial: vec![Cluster::INITIAL],
            registers: Registers::default(),
            clusters_max: SPREAD * count + 64,
            ranks: None,
        }
    }

    /// Adds clusters up to an index and a few more, if there is room. That saves a pass over the
    /// operations for their greatest value.
    #[cold]
    fn grow(&mut self, place: usize) -> Option<()> {
        if place >= self.clusters_max {
            return None;
        }
        let len = place + 64;
        self.clusters.resize(len, Cluster::NONE);
        if !self.keys.is_empty() {
            self.keys.resize(len, NEVER);
        }
        Some(())
    }

    /// Assigns each operation to its cluster. Returns nothing if the algorithm does not apply.
    fn gather<'a>(
        &mut self,
        functions: &[Function],
        operations: impl Iterator<Item = &'a Operation>,
    ) -> Option<()> {
        let is_keyed = !self.keys.is_empty();
        for operation in operations {
            let key = if is_keyed { self.registers.number(operation.key) } else { 0 };
            if self.initial.len() <= key as usize {
                self.initial.push(Cluster::INITIAL);
            }
            let function = functions[operation.function as usize];
            if matches!(function, Function::Cas | Function::Unknown) {
                return None;
            }
            if operation.outcome != Outcome::Ok && has_no_effect(function, operation.outcome) {
                continue;
            }
            self.cluster(key, operation.value)?.merge(Cluster::of(operation, function))?;
        }
        Some(())
    }

    /// Returns the cluster of a value. Returns nothing if another register has the same value.
    #[inline(always)]
    fn cluster(&mut self, key: u32, value: ValueId) -> Option<&mut Cluster> {
        if value == ValueId::NIL {
            return self.initial.get_mut(key as usize);
        }
        let place = match &mut self.ranks {
            None => value.number() as usize,
            Some(ranks) => {
                let next = ranks.len() as u32;
                *ranks.entry(value.number()).or_insert(next) as usize
            }
        };
        if place >= self.clusters.len() {
            self.grow(place)?;
        }
        if let Some(owner) = self.keys.get_mut(place) {
            *owner = select_unpredictable(*owner == NEVER, key, *owner);
            if *owner != key {
                return None;
            }
        }
        self.clusters.get_mut(place)
    }

    /// Checks the order of the clusters of each register. Returns the first conflict.
    fn check_order(&self, events: usize) -> Result<(), Conflict> {
        let mut orders = vec![Order::START; self.initial.len()];
        // The initial value comes first.
        let initial = orders.iter_mut().zip(&self.initial);
        initial.into_iter().try_for_each(|(order, cluster)| order.take(cluster))?;
        let take = |place: usize| {
            let key = self.keys.get(place).map_or(0, |key| *key as usize);
            orders[key].take(&self.clusters[place])
        };
        if self.clusters.len() / (1 + events / WINDOW) < FEW_PER_WINDOW {
            self.each_sorted(take)
        } else {
            self.each_by_window(events, take)
        }
    }

    /// Returns the clusters of values that were certainly written or observed.
    fn taken(&self) -> impl Iterator<Item = (usize, &Cluster)> {
        self.clusters.iter().enumerate().filter(|(_, cluster)| cluster.first != NEVER)
    }

    /// Visits all clusters in the order of their left ends, by comparison sort.
    fn each_sorted(&self, take: impl FnMut(usize) -> Result<(), Conflict>) -> Result<(), Conflict> {
        let mut sorted: Vec<_> = self.taken().map(|(place, _)| place).collect();
        sorted.sort_unstable_by_key(|place| self.clusters[*place].left_end());
        sorted.into_iter().try_for_each(take)
    }

    /// Visits all clusters in the order of their left ends, by a radix sort. Each position is the
    /// left end of at most one cluster.
    fn each_by_window(
        &self,
        events: usize,
        mut take: impl FnMut(usize) -> Result<(), Conflict>,
    ) -> Result<(), Conflict> {
        let mut windows = vec![Vec::new(); events / WINDOW + 1];
        for (place, cluster) in self.taken() {
            windows[cluster.left_end() as usize / WINDOW].push(place as u32);
        }
        let mut table = vec![0; WINDOW];
        let mut used = vec![0_u64; WINDOW / 64];
        for window in &windows {
            for place in window {
                let slot = self.clusters[*place as usize].left_end() as usize % WINDOW;
                table[slot] = *place;
                used[slot / 64] |= 1 << (slot % 64);
            }
            for (bits, places) in used.iter_mut().zip(table.as_chunks::<64>().0) {
                while *bits != 0 {
                    take(places[bits.trailing_zeros() as usize] as usize)?;
                    *bits &= *bits - 1;
                }
            }
        }
        Ok(())
    }
}

/// Numbers registers in the order in which they appear.
#[derive(Default)]
struct Registers {
    /// For small keys, the register's number plus one, or 0.
    small: Vec<u32>,
    others: HashMap<ValueId, u32, FxBuildHasher>,
    count: u32,
}

/// Smaller keys are looked up in a table.
const SMALL_KEYS: usize = 1 << 16;

impl Registers {
    #[inline(always)]
    fn number(&mut self, key: ValueId) -> u32 {
        let place = key.number() as usize;
        let slot = if place < SMALL_KEYS {
            if self.small.len() <= place {
                self.small.resize(place + 1, 0);
            }
            &mut self.small[place]
        } else {
            self.others.entry(key).or_default()
        };
        if *slot == 0 {
            self.count += 1;
            *slot = self.count;
        }
        *slot - 1
    }
}

/// Checks the clusters of one register in the order of their left ends. No later cluster may have
/// to precede an earlier one.
#[derive(Clone, Copy)]
struct Order {
    /// The forward cluster that ends last so far.
    furthest: Cluster,
}

impl Order {
    const START: Self = Self { furthest: Cluster::INITIAL };

    fn take(&mut self, cluster: &Cluster) -> Result<(), Conflict> {
        let Cluster { first, last, written } = self.furthest;
        let must_precede_each_other = || first < cluster.last && cluster.first < last;
        if !cluster.is_written_in_time() || must_precede_each_other() {
            return Err([written, cluster.written]);
        }
        // Only a forward cluster, whose last invocation follows its first completion, counts.
        let ends_later = cluster.last > cluster.first.max(last);
        self.furthest = *select_unpredictable(ends_later, cluster, &self.furthest);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use checker_base::history::Recorder;

    use super::super::super::calls::functions;
    use super::*;

    /// Builds clusters that follow one another. `moved` sets the last invocation of one of them.
    fn clusters(count: u32, moved: Option<(usize, u32)>) -> (Vec<Cluster>, usize) {
        let forward = |number: u32| Cluster {
            first: 4 * number + 2,
            last: 4 * number + 3,
            written: 4 * number + 1,
        };
        let mut clusters: Vec<_> = (0..count).rev().map(forward).collect();
        if let Some((at, to)) = moved {
            clusters[at].last = to;
        }
        (clusters, 4 * count as usize + 4)
    }

    fn check(clusters: &[Cluster], events: usize, expected: bool) {
        let initial = vec![Cluster::INITIAL];
        let taken = clusters.to_vec();
        let keys = vec![];
        let registers = Registers::default();
        let ranks = None;
        let all = Clusters { clusters: taken, keys, initial, registers, clusters_max: 0, ranks };
        let mut sorted = Order::START;
        let mut by_window = Order::START;
        assert_eq!(all.each_sorted(|at| sorted.take(&clusters[at])).is_ok(), expected);
        let taken = all.each_by_window(events, |at| by_window.take(&clusters[at]));
        assert_eq!(taken.is_ok(), expected);
    }

    #[test]
    fn windows_agree_with_sorting() {
        let count = WINDOW as u32;
        let (valid, events) = clusters(count, None);
        check(&valid, events, true);
        // The last value is observed again after everything else, several tables later.
        let (stale, events) = clusters(count, Some((count as usize - 1, 4 * count)));
        check(&stale, events, false);
        // The same within one table.
        let (stale, events) = clusters(count, Some((7, 4 * (count - 6) + 3)));
        check(&stale, events, false);
        let (mut unwritten, events) = clusters(count, None);
        unwritten[WINDOW / 2].written = NEVER;
        check(&unwritten, events, false);
        check(&[Cluster::INITIAL, Cluster::NONE], 4, true);
    }

    /// Checks operations that follow one another, given as `key f value`.
    fn all(text: &str) -> Option<usize> {
        let mut recorder = Recorder::new();
        for line in text.lines() {
            let words: Vec<_> = line.split_whitespace().collect();
            let value: serde_json::Value = serde_json::from_str(words[2]).unwrap();
            let begun = recorder.invoke_on(0, words[1], words[0].into(), value.clone());
            recorder.ok(begun, value);
        }
        let history = recorder.history();
        zones_of_all(&functions(&history), &history)
    }

    #[test]
    fn registers_are_checked_together() {
        assert_eq!(
            all("a write 1\nb read null\nb write 2\na read 1\nb read 2\nc read null"),
            Some(3)
        );
        assert_eq!(all("a write 1\nb write 2\na read 1\nb read null"), None, "the write is lost");
        assert_eq!(all("a write 1\na write 2\nb write 3\na read 1"), None, "a stale read");
        assert_eq!(all("a write 1\nb read 1"), None, "a value of another register");
        assert_eq!(all("a write 1\nb write 1\nb read 1"), Some(2), "a value of two registers");
        assert_eq!(all("a write 1\nb read 2"), None, "a value that nobody wrote");
        assert_eq!(all("a cas [1,2]"), None, "not for this algorithm");
    }
}
