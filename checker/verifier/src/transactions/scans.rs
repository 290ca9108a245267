//! Reads a scan as a read of every key in its range, in ascending order, up to its limit. A key
//! that it did not return was null. That is a *gap*, unless the transaction had written or found
//! the key before.

use std::collections::{BTreeMap, HashSet};

use checker_base::history::{History, Outcome, ValueId};

use super::super::specification::{MicroOperation, micro_operations};
use super::facts::Step;

/// The most keys that all scans may cover together.
const READS_MAX: usize = 20_000_000;

/// Orders keys: integers by value, strings by bytes.
type Rank<'a> = (Option<i64>, Option<&'a str>);

/// The rank that precedes every key. No key has it.
const LOWEST: Rank<'static> = (None, None);

/// Whether a successful scan returned a key twice (`duplicate-elements`), or a row that it did not
/// ask for (`thin-air`). Every level forbids both.
pub(super) fn has_stray_row(history: &History, place: u32, anomaly: &str) -> bool {
    let scans = Scans::new(history, false);
    let values = history.values();
    let shows = |scan: MicroOperation<'_>| {
        let ranks = values.list(scan.value)?.iter().map(|row| {
            let (key, _) = values.pair(*row)?;
            scans.rank(key)
        });
        let ranks: Vec<_> = ranks.collect::<Option<_>>()?;
        let (from, to, limit) = scans.request(scan.key)?;
        // A string may be inside the range under another collation.
        let is_outside = |rank: &Rank<'_>| {
            let is_out_of_range = *rank < from || to.is_some_and(|to| *rank >= to);
            is_integer(rank) && is_out_of_range
        };
        Some(match anomaly {
            "duplicate-elements" => ranks.iter().collect::<HashSet<_>>().len() < ranks.len(),
            "thin-air" => ranks.len() > limit || ranks.iter().any(is_outside),
            _ => false,
        })
    };

    let operation = history.operations().get(place as usize).filter(|it| it.outcome == Outcome::Ok);
    let steps = operation.and_then(|it| micro_operations(history, it).ok()).unwrap_or_default();
    steps.into_iter().any(|step| step.f == "scan" && shows(step) == Some(true))
}

/// Whether a rank is that of an integer.
fn is_integer(rank: &Rank<'_>) -> bool {
    matches!(rank, (Some(_), _))
}

/// Expands the scans of a history to reads.
pub(super) struct Scans<'a> {
    history: &'a History,
    /// Whether gaps count as reads.
    has_gaps: bool,
    /// The keys of all other steps, once a scan needs them.
    keys: Option<BTreeMap<Rank<'a>, ValueId>>,
    /// The number of keys that the scans so far have covered together.
    covered: usize,
}

impl<'a> Scans<'a> {
    pub(super) fn new(history: &'a History, has_gaps: bool) -> Self {
        Self { history, has_gaps, keys: None, covered: 0 }
    }

    /// Appends the reads of a scan to the earlier steps of its transaction.
    pub(super) fn expand(
        &mut self,
        scan: MicroOperation<'_>,
        steps: &mut Vec<Step>,
    ) -> Result<(), &'static str> {
        if self.keys.is_none() {
            self.keys = Some(self.all_keys().ok_or("scans keys that have no order")?);
        }
        let reads = self.reads(scan).ok_or("has a malformed scan")?;
        self.covered += reads.len();
        if self.covered > READS_MAX {
            return Err("scans too many keys");
        }

        let known = steps.iter().filter_map(|step| match step {
            Step::Read((_, ValueId::NIL)) | Step::ReadList(..) => None,
            Step::Read((key, _)) | Step::Write((key, _)) => Some(*key),
        });
        let known: HashSet<_> = known.collect();
        let counted = reads
            .into_iter()
            .filter(|(key, value)| self.has_gaps || *value != ValueId::NIL || known.contains(key));
        steps.extend(counted.map(Step::Read));
        Ok(())
    }

    /// Returns the keys of all steps but scans, in order. `None` if one is no integer or string.
    fn all_keys(&self) -> Option<BTreeMap<Rank<'a>, ValueId>> {
        let all = self.history.operations().iter();
        let steps = all.flat_map(|it| micro_operations(self.history, it).unwrap_or_default());
        steps.filter(|step| step.f != "scan").map(|it| Some((self.rank(it.key)?, it.key))).collect()
    }

    /// Returns the sort key of a key, or `None` if it cannot be compared with the others.
    fn rank(&self, key: ValueId) -> Option<Rank<'a>> {
        let values = self.history.values();
        let rank = (values.as_integer(key), values.as_text(key));
        // Strings sort before integers, so the first and last key show which types occur.
        let ends = self.keys.iter().flat_map(|keys| [keys.keys().next(), keys.keys().next_back()]);
        let is_alike = ends.flatten().all(|other| is_integer(other) == is_integer(&rank));
        if is_alike && rank != LOWEST { Some(rank) } else { None }
    }

    /// Returns the start, the end and the limit of a scan.
    fn request(&self, range: ValueId) -> Option<(Rank<'a>, Option<Rank<'a>>, usize)> {
        let values = self.history.values();
        let [from, to, limit @ ..] = values.list(range)? else { return None };
        let from = if *from == ValueId::NIL { LOWEST } else { self.rank(*from)? };
        let to = if *to == ValueId::NIL { None } else { Some(self.rank(*to)?) };
        let limit = match limit {
            [] | [ValueId::NIL] => usize::MAX,
            [limit] => usize::try_from(values.as_integer(*limit)?).ok()?,
            _ => return None,
        };
        Some((from, to, limit))
    }

    /// Lists the keys that a scan covers, each with the value that it found; nothing if the scan is
    /// malformed.
    fn reads(&self, scan: MicroOperation<'_>) -> Option<Vec<(ValueId, ValueId)>> {
        let values = self.history.values();
        let (from, to, limit) = self.request(scan.key)?;
        let is_within = |rank: Rank<'_>| from <= rank && to.is_none_or(|to| rank < to);
        let mut reads = BTreeMap::new();
        for row in values.list(scan.value)? {
            let (key, value) = values.pair(*row)?;
            let rank = self.rank(key)?;
            if !is_within(rank) {
                return None;
            }
            let is_duplicate = reads.insert(rank, (key, value)).is_some();
            if is_duplicate || reads.len() > limit {
                return None;
            }
        }

        // A scan that reached its limit says nothing about later keys.
        let last = if reads.len() == limit { Some(*reads.keys().next_back()?) } else { None };
        let is_covered = |rank: Rank<'_>| is_within(rank) && last.is_none_or(|last| rank <= last);
        for (rank, key) in
            self.keys.as_ref()?.range(from..).take_while(|(rank, _)| is_covered(**rank))
        {
            reads.entry(*rank).or_insert((*key, ValueId::NIL));
        }
        Some(reads.into_values().collect())
    }
}
