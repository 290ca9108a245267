//! Finds the dependencies between transactions over registers. The order of the versions of a
//! register is known in part (Kingsbury and Alvaro 2020, 5.3), from:
//!
//! * the initial state, which comes before everything that was written;
//! * a transaction that read one version and wrote another: what it wrote comes later. Were it
//!   otherwise there would be a cycle of a read and a write, so this holds from read committed on;
//! * two writers of which one was over before the other began, or that one process ran: this order
//!   is used for anomalies in real time and of processes only;
//! * what [`Assumptions`] add.
//!
//! So an anomaly is certain, and its absence is not. The order is complete if every write follows a
//! read of the same key, and then the verdict is exact.

use std::collections::HashMap;

use checker_base::history::{NEVER, Outcome, ValueId};
use checker_base::proof::Dependency;
use rustc_hash::FxBuildHasher;

use super::anomaly::{Anomaly, Order};
use super::findings::{Anomalies, Dependencies};
use super::graph::{Arc, on_cycle};
use super::lists::record_lost_updates;
use super::micro::{Action, Micro, Transactions, with_own_writes};
use super::precedence::{Span, successors};
use super::versions::{NONE, Versions};

/// Assumptions about registers, with the names of Elle's options. Anomalies that rest on them are
/// certain only if the assumption holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Assumptions {
    /// Each process sees each key in the order of its versions.
    pub sequential_keys: bool,
    /// Each key by itself is linearizable.
    pub linearizable_keys: bool,
}

/// How many of the versions that may come next get an arc from a reader of a version. Otherwise a
/// version with many unordered successors would need an arc for each pair. The successors that
/// completed first are chosen.
const SUCCESSORS_MAX: usize = 64;

/// An external read: the version that a transaction read before it wrote the key.
#[derive(Clone, Copy)]
struct Read {
    version: u32,
    transaction: u32,
}

/// The last write of a transaction to a key.
#[derive(Clone, Copy)]
struct Write {
    key: u32,
    version: u32,
    transaction: u32,
    /// The version that the transaction had read, or [`NONE`].
    read: u32,
}

/// A pair of versions in their order.
#[derive(Clone, Copy)]
struct Pair {
    key: u32,
    before: u32,
    after: u32,
    rests_on: Order,
    /// Whether the pair also orders the writers, and nothing else does.
    orders_writers: bool,
}

pub(super) fn dependencies(
    transactions: &Transactions<'_>,
    versions: &Versions,
    assumptions: Assumptions,
    arcs_max: usize,
) -> Dependencies {
    let mut registers = Registers::new(transactions, versions);
    registers.read_all();
    registers.collect_writes();
    let exact = registers.is_exact();
    registers.order_versions(assumptions);
    // Scans can give the initial versions very many readers.
    let missed = registers.pairs.iter().map(|pair| registers.readers(pair.before).len());
    let is_cut = transactions.has_gaps() && missed.sum::<usize>() > arcs_max;
    if !is_cut {
        registers.connect();
    }
    let Registers { arcs, live, anomalies, .. } = registers;
    Dependencies { arcs, live, exact, is_cut, anomalies }
}

/// Finds lost updates: several transactions read the same version of a register and overwrote it.
pub(super) fn lost_updates(transactions: &Transactions<'_>, anomalies: &mut Anomalies) {
    let mut seen: HashMap<(u32, ValueId), Vec<u32>, FxBuildHasher> = HashMap::default();
    for place in 0..transactions.len() as u32 {
        if transactions.outcome(place) != Outcome::Ok {
            continue;
        }
        let micros = transactions.micros(place);
        for (_, write, own) in with_own_writes(micros) {
            let is_first_write = write.action == Action::Write && own.is_none();
            if !is_first_write {
                continue;
            }
            let first = micros.iter().find(|other| other.key == write.key && !other.is_gap);
            if let Some(first) = first
                && first.action == Action::Read
            {
                seen.entry((first.key, first.value)).or_default().push(place);
            }
        }
    }
    record_lost_updates(transactions, seen, anomalies);
}

struct Registers<'a> {
    transactions: &'a Transactions<'a>,
    versions: &'a Versions,
    /// The numbers of versions that were read and never written. They follow those of the written
    /// and the initial versions.
    unwritten: HashMap<(u32, ValueId), u32, FxBuildHasher>,
    reads: Vec<Read>,
    /// Reads that contradict their own transaction. They don't show what it missed.
    contradicting: Vec<Read>,
    /// The index of the first read of each version, once reads are sorted.
    readers: Vec<u32>,
    writes: Vec<Write>,
    /// The key and the value of each version that was written.
    contents: Vec<(u32, ValueId)>,
    pairs: Vec<Pair>,
    live: Vec<bool>,
    arcs: Vec<Arc>,
    anomalies: Anomalies,
}

impl<'a> Registers<'a> {
    fn new(transactions: &'a Transactions<'a>, versions: &'a Versions) -> Self {
        let is_ok = |place| transactions.outcome(place) == Outcome::Ok;
        Self {
            transactions,
            versions,
            unwritten: HashMap::default(),
            reads: Vec::with_capacity(transactions.steps() / 2),
            contradicting: vec![],
            readers: vec![],
            writes: Vec::with_capacity(transactions.steps() / 2),
            contents: vec![(NONE, ValueId::NIL); versions.len()],
            pairs: vec![],
            live: (0..transactions.len() as u32).map(is_ok).collect(),
            arcs: vec![],
            anomalies: Anomalies::default(),
        }
    }

    fn record(&mut self, anomaly: Anomaly, micro: &Micro, transactions: &[u32]) {
        let key = self.transactions.keys[micro.key as usize];
        self.anomalies.record(anomaly, key, micro.value, transactions);
    }

    /// Returns the number of the initial version of a key. These follow the written versions.
    fn initial(&self, key: u32) -> u32 {
        self.versions.len() as u32 + key
    }

    /// Returns the writer of a version, if it took effect.
    fn writer(&self, version: u32) -> Option<u32> {
        let written = (version as usize) < self.versions.len();
        if !written {
            return None;
        }
        let writer = self.versions.writer(version);
        self.live[writer as usize].then_some(writer)
    }

    /// Checks that every transaction agrees with itself, and collects its external reads.
    fn read_all(&mut self) {
        // The last transaction that touched each key, and the value that it knows.
        let mut known = vec![(NONE, ValueId::NIL); self.transactions.keys.len()];
        for place in 0..self.transactions.len() as u32 {
            if self.transactions.outcome(place) != Outcome::Ok {
                continue;
            }
            let transactions = self.transactions;
            for micro in transactions.micros(place) {
                let (toucher, value) = &mut known[micro.key as usize];
                let last = if *toucher == place { Some(value) } else { None };
                match (micro.action, last) {
                    (Action::Write, Some(value)) => *value = micro.value,
                    (Action::Read, Some(value)) if *value != micro.value => {
                        self.record(Anomaly::Internal, micro, &[place]);
                        // What another transaction wrote was read all the same.
                        if self.versions.writer_of(micro.key, micro.value) != Some(place) {
                            let version = self.version(micro);
                            self.contradicting.push(Read { version, transaction: place });
                            self.check_writer(place, micro, version);
                        }
                    }
                    (Action::Read, Some(_)) => {}
                    (action, None) => {
                        known[micro.key as usize] = (place, micro.value);
                        if action == Action::Read {
                            self.read(place, micro);
                        }
                    }
                }
            }
        }
    }

    fn read(&mut self, transaction: u32, micro: &Micro) {
        let version = self.version(micro);
        self.reads.push(Read { version, transaction });
        self.check_writer(transaction, micro, version);
    }

    /// Records the anomalies of a read that concern the writer of its version.
    fn check_writer(&mut self, transaction: u32, micro: &Micro, version: u32) {
        if micro.value == ValueId::NIL {
            return;
        }
        if version as usize >= self.versions.len() {
            self.record(Anomaly::ThinAir, micro, &[transaction]);
            return;
        }
        let writer = self.versions.writer(version);
        let outcome = self.transactions.outcome(writer);
        match outcome {
            Outcome::Fail => self.record(Anomaly::G1a, micro, &[transaction, writer]),
            Outcome::Info | Outcome::Open => self.live[writer as usize] = true,
            Outcome::Ok => {}
        }
        if writer == transaction {
            self.record(Anomaly::FutureRead, micro, &[transaction]);
        } else if self.versions.is_intermediate(version) && outcome != Outcome::Fail {
            // Failed writers are left to G1a.
            self.record(Anomaly::G1b, micro, &[transaction, writer]);
        }
    }

    /// Returns the number of the version that was read. One that was never written gets a new one.
    fn version(&mut self, micro: &Micro) -> u32 {
        if micro.value == ValueId::NIL {
            return self.initial(micro.key);
        }
        self.versions.number(micro.key, micro.value).unwrap_or_else(|| {
            let next = self.versions.len() + self.transactions.keys.len() + self.unwritten.len();
            *self.unwritten.entry((micro.key, micro.value)).or_insert(next as u32)
        })
    }

    /// Collects the last write to each key of every transaction that took effect.
    fn collect_writes(&mut self) {
        let transactions = self.transactions;
        for (place, micro) in transactions.writes() {
            let version = self.versions.number(micro.key, micro.value).unwrap_or(NONE);
            self.contents[version as usize] = (micro.key, micro.value);
            if !self.live[place as usize] || self.versions.is_intermediate(version) {
                continue;
            }
            let mut touching =
                transactions.micros(place).iter().filter(|other| other.key == micro.key);
            let read = match touching.next() {
                Some(first)
                    if first.action == Action::Read
                        && transactions.outcome(place) == Outcome::Ok =>
                {
                    self.version(first)
                }
                _ => NONE,
            };
            let read = if read == version { NONE } else { read };
            self.writes.push(Write { key: micro.key, version, transaction: place, read });
        }

        // Group the writes by key and the reads by version.
        self.writes.sort_unstable_by_key(|write| (write.key, write.transaction));
        self.reads.sort_unstable_by_key(|read| (read.version, read.transaction));
        let count = self.versions.len() + self.transactions.keys.len() + self.unwritten.len();
        self.readers = vec![0; count + 1];
        for read in &self.reads {
            self.readers[read.version as usize + 1] += 1;
        }
        for version in 0..count {
            self.readers[version + 1] += self.readers[version];
        }
    }

    fn readers(&self, version: u32) -> &[Read] {
        let version = version as usize;
        &self.reads[self.readers[version] as usize..self.readers[version + 1] as usize]
    }

    /// Whether the order of versions is complete: those of every key form a chain from the initial
    /// one, each read by the writer of the next.
    fn is_exact(&self) -> bool {
        let mut overwritten = vec![false; self.readers.len()];
        for write in &self.writes {
            let read = if write.read == NONE { self.initial(write.key) } else { write.read };
            if overwritten[read as usize] {
                return false;
            }
            overwritten[read as usize] = true;
        }
        true
    }

    fn order_versions(&mut self, assumptions: Assumptions) {
        let writes = std::mem::take(&mut self.writes);
        for of_key in writes.chunk_by(|a, b| a.key == b.key) {
            self.order_by_reads(of_key);
            self.order_by_processes(of_key);
            self.order_by_time(of_key);
        }
        self.writes = writes;
        if assumptions.sequential_keys {
            self.assume(Self::in_processes);
        }
        if assumptions.linearizable_keys {
            self.assume(Self::in_time);
        }
    }

    fn add_pair(&mut self, key: u32, before: u32, after: u32, rests_on: Order) {
        self.pairs.push(Pair { key, before, after, rests_on, orders_writers: false });
    }

    /// Orders versions by reads: the version that a transaction read comes before the one that it
    /// wrote, and the initial version before all.
    fn order_by_reads(&mut self, writes: &[Write]) {
        let mut blind: Vec<_> = writes.iter().filter(|write| write.read == NONE).collect();
        let end = |write: &&Write| self.transactions.operation(write.transaction).completed;
        if blind.len() > SUCCESSORS_MAX {
            blind.sort_unstable_by_key(end);
            blind.truncate(SUCCESSORS_MAX);
        }
        for write in blind {
            self.add_pair(write.key, self.initial(write.key), write.version, Order::Plain);
        }
        for write in writes.iter().filter(|write| write.read != NONE) {
            self.add_pair(write.key, write.read, write.version, Order::Plain);
        }
    }

    fn order_by_processes(&mut self, writes: &[Write]) {
        let mut last: HashMap<u32, u32, FxBuildHasher> = HashMap::default();
        for write in writes {
            let process = self.transactions.operation(write.transaction).process;
            if let Some(before) = last.insert(process, write.version) {
                self.add_pair(write.key, before, write.version, Order::Process);
            }
        }
    }

    fn order_by_time(&mut self, writes: &[Write]) {
        let span = |write: &Write| {
            let operation = self.transactions.operation(write.transaction);
            Span {
                item: write.version,
                first_end: operation.completed,
                last_begin: operation.invoked,
            }
        };
        let mut spans: Vec<_> = writes.iter().map(span).collect();
        let key = writes[0].key;
        successors(&mut spans, |before, after| self.add_pair(key, before, after, Order::RealTime));
    }

    /// Adds the pairs that an assumption implies, or records that it contradicts itself.
    fn assume(&mut self, order: impl Fn(&Self) -> Vec<Pair>) {
        let mut pairs = order(self);
        pairs.sort_by_key(|pair| pair.key);
        let certain = self.certain_pairs();
        for of_key in pairs.chunk_by(|a, b| a.key == b.key) {
            let key = of_key[0].key;
            let known = certain.get(&key).map_or(&[][..], Vec::as_slice);
            let of_both = of_key.iter().chain(known).map(|pair| (pair.before, pair.after));
            match on_cycle(of_both) {
                None => self.pairs.extend(of_key),
                Some(version) => {
                    let readers = self.readers(version).iter().map(|read| read.transaction);
                    let shown: Vec<_> = readers.chain(self.writer(version)).collect();
                    let key = self.transactions.keys[key as usize];
                    self.anomalies.record(Anomaly::CyclicVersions, key, ValueId::NIL, &shown);
                }
            }
        }
    }

    /// Returns the pairs of each key that need no assumption.
    fn certain_pairs(&self) -> HashMap<u32, Vec<Pair>, FxBuildHasher> {
        let mut certain: HashMap<u32, Vec<Pair>, FxBuildHasher> = HashMap::default();
        for pair in self.pairs.iter().filter(|pair| pair.rests_on == Order::Plain) {
            certain.entry(pair.key).or_default().push(*pair);
        }
        for ((key, _), version) in &self.unwritten {
            let key = *key;
            let before = self.initial(key);
            let after = *version;
            let pair = Pair { key, before, after, rests_on: Order::Plain, orders_writers: false };
            certain.entry(key).or_default().push(pair);
        }
        certain
    }

    /// Lists every access to a version: key, version, transaction.
    fn accesses(&self) -> Vec<(u32, u32, u32)> {
        let mut accesses = Vec::new();
        let first_initial = self.versions.len() as u32;
        let unwritten: HashMap<u32, u32> =
            self.unwritten.iter().map(|((key, _), version)| (*version, *key)).collect();
        let written: HashMap<u32, u32> =
            self.writes.iter().map(|write| (write.version, write.key)).collect();
        for read in &self.reads {
            let initial = read
                .version
                .checked_sub(first_initial)
                .filter(|key| (*key as usize) < self.transactions.keys.len());
            let key = initial.or_else(|| unwritten.get(&read.version).copied());
            if let Some(key) = key.or_else(|| written.get(&read.version).copied()) {
                accesses.push((key, read.version, read.transaction));
            }
        }
        accesses
            .extend(self.writes.iter().map(|write| (write.key, write.version, write.transaction)));
        accesses
    }

    /// Orders the versions of each key as each process saw them.
    fn in_processes(&self) -> Vec<Pair> {
        let mut accesses = self.accesses();
        let process = |place: u32| self.transactions.operation(place).process;
        // Within a transaction, reads come before writes.
        let is_write = |version: u32, place: u32| self.writer(version) == Some(place);
        accesses.sort_unstable_by_key(|(key, version, place)| {
            (*key, process(*place), *place, is_write(*version, *place))
        });
        let pairs = accesses.windows(2).filter_map(|two| {
            let [(key, before, a), (other, after, b)] = *two else { return None };
            let follows = key == other && process(a) == process(b) && before != after;
            follows.then_some(Pair {
                key,
                before,
                after,
                rests_on: Order::Plain,
                orders_writers: true,
            })
        });
        pairs.collect()
    }

    /// Orders the versions of each key by the real time of their reads and writes.
    fn in_time(&self) -> Vec<Pair> {
        let mut spans: HashMap<(u32, u32), Span, FxBuildHasher> = HashMap::default();
        for (key, item, place) in self.accesses() {
            let operation = self.transactions.operation(place);
            let span =
                spans.entry((key, item)).or_insert(Span { item, first_end: NEVER, last_begin: 0 });
            span.first_end = span.first_end.min(operation.completed);
            span.last_begin = span.last_begin.max(operation.invoked);
        }
        let mut spans: Vec<_> = spans.into_iter().map(|((key, _), span)| (key, span)).collect();
        spans.sort_unstable_by_key(|(key, span)| (*key, span.item));
        let mut pairs = Vec::new();
        for of_key in spans.chunk_by(|(key, _), (next_key, _)| key == next_key) {
            let (key, _) = of_key[0];
            let mut spans: Vec<_> = of_key.iter().map(|(_, span)| *span).collect();
            successors(&mut spans, |before, after| {
                pairs.push(Pair {
                    key,
                    before,
                    after,
                    rests_on: Order::Plain,
                    orders_writers: true,
                });
            });
        }
        pairs
    }

    /// Adds the arcs that follow from the reads and from the order of versions.
    fn connect(&mut self) {
        self.arcs.reserve(self.reads.len() + 2 * self.pairs.len());
        // Contradicting reads go behind the range that `readers` indexes. So they depend on their
        // writer, but get no anti-dependency.
        self.reads.append(&mut self.contradicting);
        for at in 0..self.reads.len() {
            let Read { version, transaction } = self.reads[at];
            if let Some(writer) = self.writer(version) {
                let kind = Dependency::WriteRead;
                self.add_arc(kind, writer, transaction, version, Order::Plain);
            }
        }
        let pairs = std::mem::take(&mut self.pairs);
        pairs.iter().for_each(|pair| self.connect_pair(pair));
    }

    fn connect_pair(&mut self, pair: &Pair) {
        let Some(next) = self.writer(pair.after) else { return };
        for at in self.readers[pair.before as usize]..self.readers[pair.before as usize + 1] {
            let reader = self.reads[at as usize].transaction;
            self.add_arc(Dependency::ReadWrite, reader, next, pair.after, pair.rests_on);
        }
        if let Some(writer) = self.writer(pair.before)
            && pair.orders_writers
        {
            self.add_arc(Dependency::WriteWrite, writer, next, pair.before, pair.rests_on);
        }
    }

    fn add_arc(&mut self, kind: Dependency, from: u32, to: u32, version: u32, rests_on: Order) {
        if from == to {
            return;
        }
        let (key, value) = self.contents[version as usize];
        let key = self.transactions.keys[key as usize];
        self.arcs.push(Arc { from, to, key, value, kind, rests_on });
    }
}
