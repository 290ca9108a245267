//! Reads the facts from a history. Every read counts, also the second one of a key, because the
//! weaker levels allow a key to change under a transaction.

use checker_base::history::{Outcome, ValueId};
use checker_base::models::Model;

use super::super::anomaly::Anomaly;
use super::super::findings::Anomalies;
use super::super::micro::{Action, Micro, Transactions, with_own_writes};
use super::super::versions::{NONE, Versions};
use super::facts::{Facts, Read, Write};

/// Collects the facts. Fails with the reads that no level above read uncommitted allows.
pub(super) fn collect(
    transactions: &Transactions<'_>,
    versions: &Versions,
    sessions: bool,
) -> Result<Facts, Anomalies> {
    let is_ok = |place| transactions.outcome(place) == Outcome::Ok;
    let mut collector = Collector {
        transactions,
        versions,
        live: (0..transactions.len() as u32).map(is_ok).collect(),
        ranks: vec![NONE; versions.len()],
        reads: Vec::with_capacity(transactions.steps() / 2),
        anomalies: Anomalies::default(),
    };
    match transactions.model {
        Model::ListAppend => collector.read_lists(),
        _ => collector.read_registers(),
    }
    if collector.anomalies.found.is_empty() {
        Ok(collector.facts(sessions))
    } else {
        Err(collector.anomalies)
    }
}

struct Collector<'a> {
    transactions: &'a Transactions<'a>,
    versions: &'a Versions,
    /// Whether each transaction took effect: it succeeded, or its writes were read.
    live: Vec<bool>,
    /// The place of each version in its list.
    ranks: Vec<u32>,
    /// The reads, with transactions as places in the history.
    reads: Vec<Read>,
    anomalies: Anomalies,
}

impl<'a> Collector<'a> {
    fn read_registers(&mut self) {
        let transactions = self.transactions;
        for place in self.successful() {
            let micros = transactions.micros(place);
            for (at, read, own) in with_own_writes(micros) {
                if read.action != Action::Read {
                    continue;
                }
                match own.map(|own| micros[own]) {
                    None => self.read(place, at, read.key, read.value, true),
                    Some(own) if own.value == read.value => {}
                    Some(_) => self.miss_own_write(place, at, read),
                }
            }
        }
    }

    fn read_lists(&mut self) {
        let transactions = self.transactions;
        let mut longest: Vec<&[ValueId]> = vec![&[]; transactions.keys.len()];
        for place in self.successful() {
            let micros = transactions.micros(place);
            for (at, read) in reads(micros) {
                let own = micros[..at].iter().filter(|micro| micro.writes(read.key));
                let Some(elements) = without_own(transactions.elements(read), own) else {
                    self.miss_own_write(place, at, read);
                    continue;
                };
                let known = &mut longest[read.key as usize];
                if known.len() < elements.len() {
                    *known = elements;
                }
                let last = elements.last().copied().unwrap_or_default();
                self.read(place, at, read.key, last, false);
            }
        }

        // The longest read of each list shows the order of its versions.
        for (key, elements) in longest.iter().enumerate() {
            for (rank, element) in elements.iter().enumerate() {
                let Some(version) = self.versions.number(key as u32, *element) else { continue };
                self.ranks[version as usize] = rank as u32;
                let writer = self.versions.writer(version);
                self.live[writer as usize] |= self.transactions.outcome(writer) != Outcome::Fail;
            }
        }
    }

    fn successful(&self) -> impl Iterator<Item = u32> + use<'a> {
        let transactions = self.transactions;
        (0..transactions.len() as u32).filter(|place| transactions.outcome(*place) == Outcome::Ok)
    }

    /// Adds a read of a version. `may_be_cut` says whether a version that its writer overwrote can
    /// be read by itself, as in a register.
    fn read(&mut self, reader: u32, at: usize, key: u32, value: ValueId, may_be_cut: bool) {
        let mut read = Read { key, reader, source: NONE, at: at as u32, value };
        if value != ValueId::NIL {
            let Some(version) = self.versions.number(key, value) else {
                return self.record(Anomaly::ThinAir, &read, &[reader]);
            };
            read.source = self.versions.writer(version);
            if read.source == reader {
                return self.read_own(&read);
            }
            let outcome = self.transactions.outcome(read.source);
            if outcome == Outcome::Fail {
                return self.record(Anomaly::G1a, &read, &[reader, read.source]);
            }
            if may_be_cut && self.versions.is_intermediate(version) {
                return self.record(Anomaly::G1b, &read, &[reader, read.source]);
            }
            if matches!(outcome, Outcome::Info | Outcome::Open) {
                self.live[read.source as usize] = true;
            }
        }
        self.reads.push(read);
    }

    /// A transaction found its own write among those of others: before it wrote it, or twice.
    fn read_own(&mut self, read: &Read) {
        let later = &self.transactions.micros(read.reader)[read.at as usize..];
        let is_early =
            later.iter().any(|micro| micro.writes(read.key) && micro.value == read.value);
        let anomaly = if is_early { Anomaly::FutureRead } else { Anomaly::DuplicateElements };
        self.record(anomaly, read, &[read.reader]);
    }

    fn miss_own_write(&mut self, reader: u32, at: usize, read: &Micro) {
        let Micro { key, value, .. } = *read;
        let read = Read { key, reader, source: NONE, at: at as u32, value };
        self.record(Anomaly::MissedOwnWrite, &read, &[reader]);
    }

    fn record(&mut self, anomaly: Anomaly, read: &Read, transactions: &[u32]) {
        let key = self.transactions.keys[read.key as usize];
        self.anomalies.record(anomaly, key, read.value, transactions);
    }

    /// Builds the facts. The transactions that took effect become nodes with consecutive numbers.
    fn facts(mut self, sessions: bool) -> Facts {
        let count = self.transactions.len() as u32;
        let places: Vec<_> = (0..count).filter(|place| self.live[*place as usize]).collect();
        let mut nodes = vec![NONE; count as usize];
        places.iter().zip(0..).for_each(|(place, node)| nodes[*place as usize] = node);
        for read in &mut self.reads {
            read.reader = nodes[read.reader as usize];
            read.source = nodes.get(read.source as usize).copied().unwrap_or(NONE);
        }
        let mut writes = Vec::with_capacity(self.transactions.steps() / 2);
        for (place, node) in places.iter().zip(0..) {
            self.last_writes(*place, node, &mut writes);
        }
        let previous = if sessions { self.previous(&places) } else { vec![NONE; places.len()] };
        let keys = (0..self.transactions.keys.len() as u32).collect();
        Facts::new(places, keys, &self.reads, &writes, previous)
    }

    /// Adds the last write of a transaction to each key.
    fn last_writes(&self, place: u32, node: u32, writes: &mut Vec<(u32, Write)>) {
        let first = writes.len();
        let micros = self.transactions.micros(place).iter().zip(0..);
        for (micro, at) in micros.filter(|(micro, _)| micro.action == Action::Write) {
            let Micro { key, value, .. } = *micro;
            let version = self.versions.number(key, value);
            let rank = version.map_or(NONE, |version| self.ranks[version as usize]);
            writes.push((node, Write { key, at, value, rank }));
        }

        // Sort the last write of each key to the front of its group, and keep only that.
        writes[first..].sort_unstable_by_key(|(_, write)| (write.key, std::cmp::Reverse(write.at)));
        let key_of = |(_, write): (u32, Write)| write.key;
        let mut kept = first;
        for at in first..writes.len() {
            if kept == first || key_of(writes[kept - 1]) != key_of(writes[at]) {
                writes[kept] = writes[at];
                kept += 1;
            }
        }
        writes.truncate(kept);
    }

    /// Returns the node before each one in its process.
    fn previous(&self, places: &[u32]) -> Vec<u32> {
        let mut last = std::collections::HashMap::<u32, u32, rustc_hash::FxBuildHasher>::default();
        let process = |place: &u32| self.transactions.operation(*place).process;
        let nodes = places.iter().zip(0..);
        nodes.map(|(place, node)| last.insert(process(place), node).unwrap_or(NONE)).collect()
    }
}

fn reads(micros: &[Micro]) -> impl Iterator<Item = (usize, &Micro)> {
    micros.iter().enumerate().filter(|(_, micro)| micro.action == Action::Read)
}

/// Returns a list without the transaction's own appends, which must be at its end.
fn without_own<'a, 'b>(
    elements: &'a [ValueId],
    own: impl DoubleEndedIterator<Item = &'b Micro> + Clone,
) -> Option<&'a [ValueId]> {
    let (others, end) = elements.split_at(elements.len().checked_sub(own.clone().count())?);
    let ends_with_own = own.map(|write| write.value).eq(end.iter().copied());
    ends_with_own.then_some(others)
}
