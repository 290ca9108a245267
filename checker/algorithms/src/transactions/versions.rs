//! Numbers the versions, which are pairs of key and value, and finds the writer of each.

use std::collections::HashMap;

use checker_base::history::{Outcome, ValueId};
use rustc_hash::{FxBuildHasher, FxHashSet};

use super::micro::{Action, Micro, Transactions};

/// Stands for the absence of a version, transaction or position.
pub(super) const NONE: u32 = u32::MAX;

/// All versions that were written.
pub(super) struct Versions {
    numbering: Numbering,
    /// The writer of each version; [`NONE`] for unused numbers.
    writers: Vec<u32>,
    /// Whether the writer overwrote the version itself.
    intermediate: Vec<bool>,
}

/// How versions are numbered. A map would take most of the time of a check.
enum Numbering {
    /// By the value alone, since none was written to several keys. Has the first value, and the key
    /// of each version; [`NONE`] for unused numbers.
    Values { first: u32, keys: Vec<u32> },
    /// By the range of the values of each key.
    Ranges { first_value: Vec<u32>, first_version: Vec<u32> },
    /// Anything else. Arrays would waste memory.
    Sparse(HashMap<(u32, ValueId), u32, FxBuildHasher>),
}

/// Two transactions that may both have taken effect wrote the same value to the same key, so the
/// writer of a read is ambiguous.
#[derive(Debug)]
pub(super) struct DuplicateWrite {
    pub(super) key: u32,
    pub(super) value: ValueId,
    pub(super) writers: [u32; 2],
}

/// Leaves out the keys to which transactions that did not fail wrote a value twice.
pub(super) fn without_repeated_values<'a>(transactions: &Transactions<'a>) -> Transactions<'a> {
    let mut written = FxHashSet::default();
    let mut is_repeated = vec![false; transactions.keys.len()];
    for (place, write) in transactions.writes().filter(|(_, write)| write.value != ValueId::NIL) {
        if transactions.outcome(place) != Outcome::Fail {
            is_repeated[write.key as usize] |= !written.insert((write.key, write.value));
        }
    }
    let places = transactions.places();
    transactions.select(&places, |_, micro| {
        if is_repeated[micro.key as usize] { None } else { Some(micro.value) }
    })
}

impl Versions {
    pub(super) fn of(transactions: &Transactions<'_>) -> Result<Self, DuplicateWrite> {
        let numbering = Numbering::of(transactions);
        let count = numbering.count();
        let mut versions =
            Self { numbering, writers: vec![NONE; count], intermediate: vec![false; count] };
        for place in 0..transactions.len() as u32 {
            versions.record_writer(transactions, place)?;
        }
        Ok(versions)
    }

    /// Records a transaction as the writer of its versions.
    fn record_writer(
        &mut self,
        transactions: &Transactions<'_>,
        place: u32,
    ) -> Result<(), DuplicateWrite> {
        let micros = transactions.micros(place);
        let failed = |place: u32| transactions.outcome(place) == Outcome::Fail;
        for (at, micro) in micros.iter().enumerate() {
            if micro.action != Action::Write {
                continue;
            }
            let version = self.numbering.number(micro.key, micro.value).unwrap_or(NONE) as usize;
            let known = self.writers[version];
            // A value may be written again if all writers but one failed. That one is its writer.
            if known != NONE && failed(place) {
                continue;
            }
            if known != NONE && !failed(known) {
                let key = micro.key;
                let value = micro.value;
                return Err(DuplicateWrite { key, value, writers: [known, place] });
            }
            self.writers[version] = place;
            let again = |later: &Micro| later.action == Action::Write && later.key == micro.key;
            self.intermediate[version] = micros[at + 1..].iter().any(again);
        }
        Ok(())
    }

    /// Returns the number of versions, unused numbers included.
    pub(super) fn len(&self) -> usize {
        self.writers.len()
    }

    /// Returns the number of a version; nothing if it was never written.
    pub(super) fn number(&self, key: u32, value: ValueId) -> Option<u32> {
        let version = self.numbering.number(key, value)?;
        let is_written = self.writers[version as usize] != NONE;
        is_written.then_some(version)
    }

    /// Returns the writer of a version.
    pub(super) fn writer(&self, version: u32) -> u32 {
        self.writers[version as usize]
    }

    /// Returns the writer of a key's value.
    pub(super) fn writer_of(&self, key: u32, value: ValueId) -> Option<u32> {
        self.number(key, value).map(|version| self.writer(version))
    }

    /// Whether its writer overwrote it itself.
    pub(super) fn is_intermediate(&self, version: u32) -> bool {
        self.intermediate[version as usize]
    }
}

impl Numbering {
    fn of(transactions: &Transactions<'_>) -> Self {
        let writes = transactions.writes().count();
        let versions_max = 4 * writes as u64 + 1024;
        Self::values(transactions, versions_max)
            .or_else(|| Self::ranges(transactions, versions_max))
            .unwrap_or_else(|| Self::sparse(transactions))
    }

    fn values(transactions: &Transactions<'_>, versions_max: u64) -> Option<Self> {
        let mut span = Span::default();
        transactions.writes().for_each(|(_, micro)| span.add(micro.value));
        if span.width() > versions_max {
            return None;
        }
        let mut keys = vec![NONE; usize::try_from(span.width()).ok()?];
        for (_, micro) in transactions.writes() {
            let key = &mut keys[(micro.value.number() - span.first) as usize];
            if *key != NONE && *key != micro.key {
                return None;
            }
            *key = micro.key;
        }
        Some(Self::Values { first: span.first, keys })
    }

    fn ranges(transactions: &Transactions<'_>, versions_max: u64) -> Option<Self> {
        let mut spans = vec![Span::default(); transactions.keys.len()];
        for (_, micro) in transactions.writes() {
            spans[micro.key as usize].add(micro.value);
        }
        if spans.iter().map(Span::width).sum::<u64>() > versions_max {
            return None;
        }
        let mut next = 0;
        let mut first_version: Vec<_> = Vec::with_capacity(spans.len() + 1);
        for span in &spans {
            first_version.push(next);
            next += span.width() as u32;
        }
        first_version.push(next);
        let first_value = spans.iter().map(|span| span.first).collect();
        Some(Self::Ranges { first_value, first_version })
    }

    fn sparse(transactions: &Transactions<'_>) -> Self {
        let mut map = HashMap::default();
        for (_, micro) in transactions.writes() {
            let next = map.len() as u32;
            map.entry((micro.key, micro.value)).or_insert(next);
        }
        Self::Sparse(map)
    }

    fn count(&self) -> usize {
        match self {
            Self::Values { keys, .. } => keys.len(),
            Self::Ranges { first_version, .. } => {
                first_version.last().map_or(0, |end| *end as usize)
            }
            Self::Sparse(map) => map.len(),
        }
    }

    #[inline]
    fn number(&self, key: u32, value: ValueId) -> Option<u32> {
        match self {
            Self::Values { first, keys } => {
                let version = value.number().checked_sub(*first)?;
                let is_of_key = *keys.get(version as usize)? == key;
                is_of_key.then_some(version)
            }
            Self::Ranges { first_value, first_version } => {
                let key = key as usize;
                let version = value
                    .number()
                    .checked_sub(first_value[key])?
                    .checked_add(first_version[key])?;
                let is_in_range = version < first_version[key + 1];
                is_in_range.then_some(version)
            }
            Self::Sparse(map) => map.get(&(key, value)).copied(),
        }
    }
}

/// The range of some values.
#[derive(Clone, Copy)]
struct Span {
    first: u32,
    last: u32,
}

impl Default for Span {
    fn default() -> Self {
        Self { first: NONE, last: 0 }
    }
}

impl Span {
    fn add(&mut self, value: ValueId) {
        self.first = value.number().min(self.first);
        self.last = value.number().max(self.last);
    }

    fn width(&self) -> u64 {
        u64::from((self.last + 1).saturating_sub(self.first))
    }
}
