//! Range reads: `["scan", [from, to, limit], [[key, value], …]]`. A scan reads every key from
//! `from` up to but excluding `to` in ascending order, and stops at the row that reaches its limit.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::discriminant;
use std::ops::Bound::{self, Excluded, Included, Unbounded};
use std::ops::RangeBounds;

use checker_base::history::{History, Shape, ValueId, Values};
use checker_base::models::Model;

use super::anomaly::Anomaly;
use super::consistency::Consistency;
use super::micro::{Action, Micro, Transactions};
use super::phantoms::allows_phantoms;

/// The name of the step.
pub(super) const SCAN: &str = "scan";

/// The most keys that all scans of a history may cover together.
const READS_MAX: usize = 20_000_000;

const SYNTAX: &str = "a scan is [\"scan\", [from, to], rows] or [\"scan\", [from, to, limit], \
                      rows], with a limit above 0; rows are [[key, value], …] without null, or []";

const UNORDERED: &str = "scans need keys and bounds that are all integers or all strings";

/// Whether any transaction has a scan.
pub fn has_scans(history: &History) -> bool {
    steps(history).any(|(name, _)| name == SCAN)
}

/// Returns a history of registers with the reads that count for a model in place of its scans.
/// Returns nothing if it has none.
pub fn with_point_reads(history: &History, consistency: Consistency) -> Option<History> {
    if !has_scans(history) {
        return None;
    }
    let transactions = Transactions::of(history, Model::RwRegister).ok()?;
    let mut rewritten = history.clone();
    let has_gaps = !allows_phantoms(consistency);
    let changed = rewritten.change_operations(|values, operation| {
        let place = history.operations().partition_point(|it| it.invoked < operation.invoked);
        let step = |micro: &Micro| {
            let name = values.text(if micro.action == Action::Read { "r" } else { "w" });
            values.push_list(&[name, transactions.keys[micro.key as usize], micro.value])
        };
        let micros = transactions.micros(place as u32).iter();
        let steps: Vec<_> = micros.filter(|micro| has_gaps || !micro.is_gap).map(step).collect();
        Some(("txn", values.push_list(&steps)))
    });
    changed.ok().map(|_| rewritten)
}

/// Lists the name and the key of every step.
fn steps(history: &History) -> impl Iterator<Item = (&str, ValueId)> {
    let values = history.values();
    let steps = history.operations().iter().filter_map(|it| values.list(it.value)).flatten();
    steps.filter_map(|step| match values.list(*step)? {
        [name, key, ..] => Some((values.as_text(*name)?, *key)),
        _ => None,
    })
}

/// A key as scans order it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Key<'a> {
    Integer(i64),
    Text(&'a str),
    Unordered,
}

impl<'a> Key<'a> {
    fn of(values: &'a Values, key: ValueId) -> Self {
        match values.shape(key) {
            Shape::Integer(number) => Self::Integer(number),
            Shape::Text(text) => Self::Text(text),
            _ => Self::Unordered,
        }
    }
}

/// A key and its value.
type Row = (ValueId, ValueId);

/// A row that a scan cannot return in any state, which violates every model.
#[derive(Clone, Copy)]
pub(super) struct StrayRow {
    pub(super) row: Row,
    pub(super) anomaly: Anomaly,
    /// What is wrong with it, such as "twice".
    pub(super) how: &'static str,
}

/// The keys that steps other than scans name. All others are always absent.
pub(super) struct KeySpace<'a> {
    values: &'a Values,
    keys: BTreeMap<Key<'a>, ValueId>,
    /// How many keys the scans so far covered.
    covered: usize,
    /// The first stray row of these scans.
    pub(super) stray_row: Option<StrayRow>,
}

struct Scan<'a> {
    range: (Bound<Key<'a>>, Bound<Key<'a>>),
    limit: usize,
    rows: Vec<(Key<'a>, Row)>,
}

impl<'a> KeySpace<'a> {
    pub(super) fn of(history: &'a History) -> Self {
        let values = history.values();
        let mut keys = BTreeMap::new();
        let named = steps(history).filter(|(name, _)| *name != SCAN);
        keys.extend(named.map(|(_, key)| (Key::of(values, key), key)));
        Self { values, keys, covered: 0, stray_row: None }
    }

    /// Returns what a scan read in the order of the keys, with null for those that it did not find.
    pub(super) fn reads(&mut self, step: ValueId) -> Result<Vec<Row>, String> {
        let scan = self.parse(step)?;
        let range = scan.covered_range()?;
        let mut reads: BTreeMap<_, _> = scan.rows.iter().copied().collect();
        self.stray_row = self.stray_row.or_else(|| scan.stray_row());
        let (start, _) = range;
        let from_start = self.keys.range((start, Unbounded));
        for (key, id) in from_start.take_while(|(key, _)| range.contains(*key)) {
            reads.entry(*key).or_insert((*id, ValueId::NIL));
        }
        self.covered += reads.len();
        if self.covered <= READS_MAX {
            Ok(reads.into_values().collect())
        } else {
            Err(format!("the scans cover more than {READS_MAX} keys in total"))
        }
    }

    fn parse(&self, step: ValueId) -> Result<Scan<'a>, &'static str> {
        let values = self.values;
        let Some(&[_, range, rows]) = values.list(step) else { return Err(SYNTAX) };
        let (from, to, limit) = match values.list(range) {
            Some(&[from, to] | &[from, to, ValueId::NIL]) => (from, to, Some(i64::MAX)),
            Some(&[from, to, limit]) => (from, to, values.as_integer(limit)),
            _ => return Err(SYNTAX),
        };
        let bound =
            |id: ValueId| if id == ValueId::NIL { Ok(None) } else { self.key(id).map(Some) };
        let row = |row: &ValueId| match values.pair(*row) {
            Some((key, value)) if value.is_scalar() && value != ValueId::NIL => {
                Ok((self.key(key)?, (key, value)))
            }
            _ => Err(SYNTAX),
        };

        // A scan without bounds or rows needs an order too.
        if let Some(first) = self.keys.values().next() {
            self.key(*first)?;
        }
        let start = bound(from)?.map_or(Unbounded, Included);
        let end = bound(to)?.map_or(Unbounded, Excluded);
        Ok(Scan {
            range: (start, end),
            limit: limit.filter(|limit| *limit > 0).ok_or(SYNTAX)? as usize,
            rows: values.list(rows).ok_or(SYNTAX)?.iter().map(row).collect::<Result<_, _>>()?,
        })
    }

    /// Reads a key that must be comparable with all others.
    fn key(&self, id: ValueId) -> Result<Key<'a>, &'static str> {
        let key = Key::of(self.values, id);
        // Keys sort by type first, so the first and the last one show all types that occur.
        let mut ends = self.keys.keys().next().into_iter().chain(self.keys.keys().next_back());
        let is_alike = ends.all(|other| discriminant(other) == discriminant(&key));
        if is_alike && key != Key::Unordered { Ok(key) } else { Err(UNORDERED) }
    }
}

impl<'a> Scan<'a> {
    /// Returns the part of the range that was read. A recorder that may mean an inclusive end, a
    /// descending scan or another collation gets an error, and no violation.
    fn covered_range(&self) -> Result<(Bound<Key<'a>>, Bound<Key<'a>>), &'static str> {
        let keys = || self.rows.iter().map(|(key, _)| *key);
        let (start, end) = self.range;
        let is_reversed = matches!(self.range, (Included(from), Excluded(to)) if from > to);
        if keys().max().is_some_and(|last| is_reversed || end == Excluded(last)) {
            return Err("the rows suggest another range: a scan ascends, and excludes its end");
        }
        if keys().any(|key| matches!(key, Key::Text(_)) && !self.range.contains(&key)) {
            return Err("a row is outside the range in byte order: use a binary collation");
        }

        // A scan with exactly `limit` rows stopped at its last one, and says nothing beyond it.
        match self.rows.get(self.limit - 1..) {
            Some([(last, _)]) if keys().is_sorted() => Ok((start, Included(*last))),
            Some([_]) => Err("a scan with a limit must return its keys in ascending order"),
            _ => Ok(self.range),
        }
    }

    fn stray_row(&self) -> Option<StrayRow> {
        let mut seen = BTreeSet::new();
        self.rows.iter().find_map(|&(key, row)| {
            let is_new = seen.insert(key);
            let (anomaly, how) = if !is_new {
                (Anomaly::DuplicateElements, "twice")
            } else if !self.range.contains(&key) {
                (Anomaly::ThinAir, "outside its range")
            } else if seen.len() > self.limit {
                (Anomaly::ThinAir, "beyond its limit")
            } else {
                return None;
            };
            Some(StrayRow { row, anomaly, how })
        })
    }
}
