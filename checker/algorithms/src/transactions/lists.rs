//! Finds the dependencies between transactions that append to lists and read them (Kingsbury and
//! Alvaro 2020).
//!
//! A read shows the versions of a list in their order, so the longest read of each key gives that
//! order. Appends that were never read come later. Their order is unknown but cannot close a cycle,
//! because a reader comes before every append that it missed. So a graph without a cycle proves
//! (strict) serializability.

use std::borrow::Cow;
use std::collections::HashMap;

use checker_base::history::{Outcome, ValueId};
use checker_base::proof::Dependency;
use rustc_hash::{FxBuildHasher, FxHashSet};

use super::anomaly::{Anomaly, Order};
use super::findings::{Anomalies, Dependencies};
use super::graph::Arc;
use super::micro::{Action, Micro, Transactions};
use super::versions::{NONE, Versions};

/// The version of a list that a transaction read, without its own appends.
#[derive(Clone, Copy)]
struct Read<'a> {
    transaction: u32,
    key: u32,
    elements: &'a [ValueId],
    /// Whether it contradicts its own transaction or other reads. Then it does not show what it
    /// missed.
    contradicts: bool,
}

/// An append that was never read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct UnreadAppend {
    key: u32,
    transaction: u32,
    value: ValueId,
}

pub(super) fn dependencies(
    transactions: &Transactions<'_>,
    versions: &Versions,
    arcs_max: usize,
) -> Dependencies {
    let mut lists = Lists::new(transactions, versions);
    lists.arcs_max = arcs_max;
    lists.read_all();
    lists.order_versions();
    lists.find_unread();
    lists.connect();
    Dependencies {
        is_cut: lists.arcs.len() >= arcs_max,
        arcs: lists.arcs,
        live: lists.live,
        exact: true,
        anomalies: lists.anomalies,
    }
}

/// Finds lost updates: several transactions read the same version of a list and appended to it. A
/// graph without cycles has none.
pub(super) fn lost_updates(transactions: &Transactions<'_>, anomalies: &mut Anomalies) {
    let mut seen: HashMap<(u32, &[ValueId]), Vec<u32>, FxBuildHasher> = HashMap::default();
    for place in 0..transactions.len() as u32 {
        if transactions.outcome(place) != Outcome::Ok {
            continue;
        }
        let micros = transactions.micros(place);
        for (at, read) in micros.iter().enumerate() {
            let same_key = |other: &&Micro| other.key == read.key;
            let is_external = read.action == Action::Read
                && !micros[..at].iter().any(|other| other.key == read.key);
            let mut later = micros[at..].iter().filter(same_key);
            if is_external && later.any(|other| other.action == Action::Write) {
                seen.entry((read.key, transactions.elements(read))).or_default().push(place);
            }
        }
    }
    let last = |list: &[ValueId]| list.last().copied().unwrap_or_default();
    let seen = seen.into_iter().map(|((key, list), places)| ((key, last(list)), places));
    record_lost_updates(transactions, seen, anomalies);
}

/// Records the versions that several transactions overwrote.
pub(super) fn record_lost_updates(
    transactions: &Transactions<'_>,
    seen: impl IntoIterator<Item = ((u32, ValueId), Vec<u32>)>,
    anomalies: &mut Anomalies,
) {
    let mut lost: Vec<_> = seen.into_iter().filter(|(_, places)| places.len() > 1).collect();
    lost.sort_unstable_by(|(_, places), (_, others)| places.cmp(others));
    for ((key, value), places) in lost {
        anomalies.record(Anomaly::LostUpdate, transactions.keys[key as usize], value, &places);
    }
}

struct Lists<'a> {
    transactions: &'a Transactions<'a>,
    versions: &'a Versions,
    reads: Vec<Read<'a>>,
    /// The elements of each key in order, each once.
    orders: Vec<Cow<'a, [ValueId]>>,
    /// The position of each version in its list.
    positions: Vec<u32>,
    /// Whether an append of a failed transaction was read, for each key.
    aborted: Vec<bool>,
    unread: Vec<UnreadAppend>,
    live: Vec<bool>,
    arcs: Vec<Arc>,
    /// The most arcs. Many readers that missed many appends of one key need an arc for each pair.
    arcs_max: usize,
    anomalies: Anomalies,
}

impl<'a> Lists<'a> {
    fn new(transactions: &'a Transactions<'a>, versions: &'a Versions) -> Self {
        let is_ok = |place| transactions.outcome(place) == Outcome::Ok;
        Self {
            transactions,
            versions,
            reads: Vec::with_capacity(transactions.steps() / 2),
            orders: vec![Cow::Borrowed(&[]); transactions.keys.len()],
            positions: vec![NONE; versions.len()],
            aborted: vec![false; transactions.keys.len()],
            unread: vec![],
            live: (0..transactions.len() as u32).map(is_ok).collect(),
            arcs: Vec::with_capacity(transactions.steps() * 3 / 2),
            arcs_max: usize::MAX,
            anomalies: Anomalies::default(),
        }
    }

    fn record(&mut self, anomaly: Anomaly, key: u32, value: ValueId, transactions: &[u32]) {
        self.anomalies.record(anomaly, self.transactions.keys[key as usize], value, transactions);
    }

    /// Checks that every transaction agrees with itself, and collects its external reads.
    fn read_all(&mut self) {
        let mut own: Vec<(u32, ValueId)> = Vec::new();
        for place in 0..self.transactions.len() as u32 {
            if !self.live[place as usize] {
                continue;
            }
            own.clear();
            let first = self.reads.len();
            let transactions = self.transactions;
            for micro in transactions.micros(place) {
                match micro.action {
                    Action::Write => own.push((micro.key, micro.value)),
                    Action::Read => {
                        let elements = transactions.elements(micro);
                        let read = Read {
                            transaction: place,
                            key: micro.key,
                            elements,
                            contradicts: false,
                        };
                        self.read(read, &own, first);
                    }
                }
            }
        }
    }

    /// Checks a read. It must end with the earlier appends of its own transaction, and everything
    /// before those must be the same in all of its reads.
    fn read(&mut self, read: Read<'a>, own: &[(u32, ValueId)], first: usize) {
        let own_appends =
            || own.iter().filter(|(key, _)| *key == read.key).map(|(_, value)| *value);
        let (others, end) = match read.elements.len().checked_sub(own_appends().count()) {
            Some(length) => read.elements.split_at(length),
            None => (read.elements, read.elements),
        };
        let before = self.reads[first..].iter().find(|known| known.key == read.key);
        let has_own = own_appends().eq(end.iter().copied());
        let fits = has_own && before.is_none_or(|known| known.elements == others);
        if !fits {
            let value = read.elements.last().copied().unwrap_or_default();
            self.record(Anomaly::Internal, read.key, value, &[read.transaction]);
            // What others appended was read all the same.
            let elements = if has_own { others } else { read.elements };
            self.reads.push(Read { elements, contradicts: true, ..read });
        } else if before.is_none() {
            self.reads.push(Read { elements: others, ..read });
        }
    }

    /// Takes the longest read of each key as its order. Every other read must be a prefix of it.
    fn order_versions(&mut self) {
        let mut longest: Vec<Option<Read<'a>>> = vec![None; self.orders.len()];
        for read in &self.reads {
            let known = &mut longest[read.key as usize];
            if known.is_none_or(|known| known.elements.len() < read.elements.len()) {
                *known = Some(*read);
            }
        }
        for read in longest.iter().flatten() {
            self.place_elements(read);
        }
        for at in 0..self.reads.len() {
            let read = self.reads[at];
            if !self.orders[read.key as usize].starts_with(read.elements) {
                // There is a longest read, since this one was a candidate.
                let longest = longest[read.key as usize].unwrap_or(read);
                self.record_incompatible_read(&read, longest.transaction);
                self.reads[at].contradicts = true;
            }
        }
    }

    /// Takes the order of a list from its longest read, and records the anomalies of its elements.
    fn place_elements(&mut self, read: &Read<'a>) {
        let key = read.key as usize;
        self.orders[key] = Cow::Borrowed(read.elements);
        let mut repeated = FxHashSet::default();
        // The first aborted append since the last committed one. Another commit is a dirty update.
        let mut aborted = None;
        for (position, value) in read.elements.iter().enumerate() {
            let Some(version) = self.versions.number(read.key, *value) else {
                self.record(Anomaly::ThinAir, read.key, *value, &[read.transaction]);
                continue;
            };
            if self.positions[version as usize] != NONE {
                repeated.insert(position);
                continue;
            }
            self.positions[version as usize] = position as u32;
            let writer = self.versions.writer(version);
            match self.transactions.outcome(writer) {
                Outcome::Fail => {
                    self.aborted[key] = true;
                    aborted = aborted.or(Some((*value, writer)));
                }
                Outcome::Info | Outcome::Open => self.live[writer as usize] = true,
                Outcome::Ok => {
                    if let Some((value, failed)) = aborted.take() {
                        self.record(
                            Anomaly::DirtyUpdate,
                            read.key,
                            value,
                            &[writer, failed, read.transaction],
                        );
                    }
                }
            }
        }

        // Without the duplicates, the later elements move up.
        if !repeated.is_empty() {
            let once = read.elements.iter().enumerate().filter(|(at, _)| !repeated.contains(at));
            self.orders[key] = once.map(|(_, value)| *value).collect();
            for (position, value) in self.orders[key].iter().enumerate() {
                if let Some(version) = self.versions.number(read.key, *value) {
                    self.positions[version as usize] = position as u32;
                }
            }
        }
    }

    /// Records the anomaly of a read that is not a prefix of the read by the transaction `longest`.
    fn record_incompatible_read(&mut self, read: &Read<'a>, longest: u32) {
        let mut seen = FxHashSet::default();
        if let Some(twice) = read.elements.iter().find(|value| !seen.insert(**value)) {
            self.record(Anomaly::DuplicateElements, read.key, *twice, &[read.transaction]);
            return;
        }
        for value in read.elements {
            let writer = self.versions.writer_of(read.key, *value);
            match writer.map(|writer| (writer, self.transactions.outcome(writer))) {
                None => self.record(Anomaly::ThinAir, read.key, *value, &[read.transaction]),
                Some((writer, Outcome::Info | Outcome::Open)) => self.live[writer as usize] = true,
                Some((_, Outcome::Fail)) => self.aborted[read.key as usize] = true,
                Some((_, Outcome::Ok)) => {}
            }
        }
        let value = read.elements.last().copied().unwrap_or_default();
        self.record(Anomaly::IncompatibleOrder, read.key, value, &[read.transaction, longest]);
    }

    /// Finds the appends that were never read, and appends of one transaction in the wrong order.
    fn find_unread(&mut self) {
        for place in 0..self.transactions.len() as u32 {
            if self.live[place as usize] {
                self.find_unread_of(place);
            }
        }
        self.unread.sort_unstable_by_key(|unread| (unread.key, unread.transaction));
        self.unread.dedup_by_key(|unread| (unread.key, unread.transaction));
    }

    fn find_unread_of(&mut self, place: u32) {
        let transactions = self.transactions;
        let micros = transactions.micros(place);
        for (at, micro) in micros.iter().enumerate() {
            if micro.action != Action::Write {
                continue;
            }
            let key = micro.key;
            let value = micro.value;
            let position = self.position(key, value);
            if position == NONE {
                self.unread.push(UnreadAppend { key, transaction: place, value });
                continue;
            }
            let same_list = |other: &&Micro| other.action == Action::Write && other.key == key;
            let mut before = micros[..at].iter().filter(same_list);
            if before.any(|other| self.position(key, other.value) > position) {
                self.record(Anomaly::ReorderedAppends, key, value, &[place]);
            }
        }
    }

    fn position(&self, key: u32, value: ValueId) -> u32 {
        self.versions.number(key, value).map_or(NONE, |version| self.positions[version as usize])
    }

    /// Adds the arcs that follow from the order of each list and from the reads.
    fn connect(&mut self) {
        for key in 0..self.orders.len() as u32 {
            self.connect_writes(key);
        }
        for at in 0..self.reads.len() {
            let read = self.reads[at];
            self.connect_read(&read);
        }
    }

    /// Returns the writer of an element, if it took effect.
    fn writer(&self, key: u32, value: ValueId) -> Option<u32> {
        let writer = self.versions.writer_of(key, value)?;
        self.live[writer as usize].then_some(writer)
    }

    /// Adds an arc, unless it is a loop or the limit is reached. `is_cut` reports the latter.
    fn add_arc(&mut self, kind: Dependency, from: u32, to: u32, key: u32, value: ValueId) {
        if from != to && self.arcs.len() < self.arcs_max {
            let key = self.transactions.keys[key as usize];
            self.arcs.push(Arc { from, to, key, value, kind, rests_on: Order::Plain });
        }
    }

    fn unread_of(&self, key: u32) -> std::ops::Range<usize> {
        let first = self.unread.partition_point(|unread| unread.key < key);
        let count = self.unread[first..].iter().take_while(|unread| unread.key == key).count();
        first..first + count
    }

    /// Adds an arc from the writer of every element to that of the next, and from the last one to
    /// all whose appends were never read.
    fn connect_writes(&mut self, key: u32) {
        let order = std::mem::take(&mut self.orders[key as usize]);
        let mut last = None;
        for value in order.iter() {
            let Some(writer) = self.writer(key, *value) else { continue };
            if let Some((before, overwritten)) = last {
                self.add_arc(Dependency::WriteWrite, before, writer, key, overwritten);
            }
            last = Some((writer, *value));
        }
        if let Some((before, overwritten)) = last {
            for at in self.unread_of(key) {
                let unread = self.unread[at];
                self.add_arc(Dependency::WriteWrite, before, unread.transaction, key, overwritten);
            }
        }
        self.orders[key as usize] = order;
    }

    /// Adds an arc from the writer of the last element that was read, and one to the writer of the
    /// first element that was missed.
    fn connect_read(&mut self, read: &Read<'a>) {
        let Read { transaction, key, elements, .. } = *read;
        // The position of the first element that the read missed; `usize::MAX` if its last element
        // has no position.
        let mut position = 0;
        if let Some(last) = elements.last() {
            position =
                self.position(key, *last).checked_add(1).map_or(usize::MAX, |at| at as usize);
            self.connect_to_writer(read, *last);
        }
        if read.contradicts {
            return;
        }
        let next = self.orders[key as usize].get(position..).unwrap_or_default().iter();
        let mut missed = next.filter_map(|value| Some((self.writer(key, *value)?, *value)));
        if let Some((writer, value)) = missed.next() {
            self.add_arc(Dependency::ReadWrite, transaction, writer, key, value);
        } else if position != usize::MAX {
            for at in self.unread_of(key) {
                let unread = self.unread[at];
                self.add_arc(
                    Dependency::ReadWrite,
                    transaction,
                    unread.transaction,
                    key,
                    unread.value,
                );
            }
        }
        self.check_future(read);
    }

    fn connect_to_writer(&mut self, read: &Read<'a>, last: ValueId) {
        let Read { transaction, key, elements, .. } = *read;
        let Some(version) = self.versions.number(key, last) else { return };
        let writer = self.versions.writer(version);
        if self.live[writer as usize] {
            self.add_arc(Dependency::WriteRead, writer, transaction, key, last);
        }
        let may_lack = writer != transaction && self.versions.is_intermediate(version);
        if may_lack && self.is_cut_short(read, writer, last) {
            self.record(Anomaly::G1b, key, last, &[transaction, writer]);
        }
        self.check_aborted(transaction, key, elements);
    }

    /// Whether a read lacks later appends of the writer of its last element. Failed writers are
    /// left to G1a.
    fn is_cut_short(&self, read: &Read<'a>, writer: u32, last: ValueId) -> bool {
        let is_append = |micro: &&Micro| micro.action == Action::Write && micro.key == read.key;
        let appends = self.transactions.micros(writer).iter().filter(is_append);
        let mut later = appends.skip_while(|micro| micro.value != last).skip(1);
        self.transactions.outcome(writer) != Outcome::Fail
            && later.any(|micro| !read.elements.contains(&micro.value))
    }

    /// Records reads of failed transactions.
    fn check_aborted(&mut self, transaction: u32, key: u32, elements: &[ValueId]) {
        if !self.aborted[key as usize] {
            return;
        }
        for value in elements {
            if let Some(writer) = self.versions.writer_of(key, *value)
                && self.transactions.outcome(writer) == Outcome::Fail
            {
                self.record(Anomaly::G1a, key, *value, &[transaction, writer]);
            }
        }
    }

    /// Records elements that a transaction read before it appended them, or read twice.
    fn check_future(&mut self, read: &Read<'a>) {
        let Read { transaction, key, elements, contradicts } = *read;
        if contradicts {
            return;
        }
        // Only the first read of a key is kept, so `elements` has none of the transaction's own
        // appends.
        let mut anomaly = Anomaly::DuplicateElements;
        let transactions = self.transactions;
        for micro in transactions.micros(transaction).iter().filter(|micro| micro.key == key) {
            if micro.action == Action::Read {
                anomaly = Anomaly::FutureRead;
            } else if (self.position(key, micro.value) as usize) < elements.len() {
                self.record(anomaly, key, micro.value, &[transaction]);
            }
        }
    }
}
