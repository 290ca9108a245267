//! Asks whether one order of the writes to a register explains all its reads.

use checker_base::history::{History, NEVER};
use checker_base::report::findings::violation;
use checker_base::report::{Violation, fingerprint};
use checker_base::text::describe;
use rustc_hash::FxHashMap;

use super::super::backtracking::{Budget, Conclusion, Problem, Search, search};
use super::accesses::{Access, INITIAL, Kind};
use super::linearize::linearize;
use super::primary::Primary;
use super::versions::Bounds;

/// The most writes that are compared with the observers of one part.
const COMPARISONS_MAX: usize = 20_000_000;
/// The most operations of a contradiction that get a sentence each.
const SENTENCES_MAX: usize = 16;

impl Problem for Bounds {
    type Item = Access;

    fn search(&self, accesses: &[Access], work_max: u64, budget: &Budget) -> Search {
        search(Primary::new(accesses, *self), work_max, budget)
    }

    fn witness(&self, access: &Access) -> Option<u32> {
        if access.completed == NEVER { None } else { Some(access.completed) }
    }

    /// Adds every write whose value an operation may have observed. Without the others, no read
    /// gets older.
    fn closure(&self, accesses: &[Access], witnesses: &[u32]) -> Option<Vec<Access>> {
        let writers = Writers::of(accesses);
        let mut is_kept = vec![false; accesses.len()];
        let mut pending = witnesses.to_vec();
        let mut comparisons = 0;
        while let Some(at) = pending.pop() {
            if !is_kept[at as usize] {
                is_kept[at as usize] = true;
                comparisons += writers.add_sources(&accesses[at as usize], &mut pending);
            }
            if comparisons > COMPARISONS_MAX {
                return None;
            }
        }

        let kept = accesses.iter().zip(is_kept).filter(|(_, is_kept)| *is_kept);
        Some(renumbered(kept.map(|(access, _)| access)))
    }

    /// Decides by linearizability. A history is within an age limit exactly if it is linearizable
    /// when each read is invoked that much earlier. It is within all limits if it is linearizable
    /// as it is.
    fn fall_back(&self, accesses: &[Access], budget: &Budget) -> Option<Conclusion<Access>> {
        if self.limits_age {
            let found = linearize(accesses, |access| access.earliest, budget)?;
            if self.versions_behind_max.is_none() || !matches!(found, Conclusion::Explained) {
                return Some(found);
            }
        }

        // A history that is not linearizable is wrong only if no read may miss any write.
        let is_exact = self.versions_behind_max == Some(0);
        let found = linearize(accesses, |access| access.invoked, budget);
        found.filter(|found| is_exact || matches!(found, Conclusion::Explained))
    }
}

/// Explains that no order of the writes explains these accesses, within `limits`.
pub(super) fn explain(history: &History, accesses: &[Access], limits: &str) -> Violation {
    let view = |access: &Access| history.view(access.place as usize);
    let observers =
        accesses.iter().filter(|it| it.completed != NEVER && it.kind.observed().is_some());
    let culprit = observers.max_by_key(|access| access.completed).unwrap_or(&accesses[0]);
    let sentence = |access: &Access| match access.kind {
        Kind::Mismatch(_) => format!("{}, found another value.", describe(view(access))),
        _ => format!("{}.", describe(view(access))),
    };
    let last = &accesses[accesses.len().saturating_sub(SENTENCES_MAX)..];
    let mut steps: Vec<_> = last.iter().map(sentence).collect();
    let has_cas = accesses.iter().any(|access| access.kind.expected().is_some());
    let conclusion = if has_cas {
        "In every order a cas replaces another value than it expects, or a read is too old."
    } else {
        "In every order of the writes, one of the reads is too old."
    };
    steps.push(conclusion.into());

    let fingerprint =
        fingerprint!("no order of the writes explains all responses; the limit is {limits}");
    let summary = format!("no order of the writes explains all responses; the limit is {limits}");
    violation(view(culprit), fingerprint, &summary, steps, accesses.iter().map(view).collect())
}

/// Numbers values densely, so that the search of a part takes time for that part only.
fn renumbered<'a>(accesses: impl Iterator<Item = &'a Access>) -> Vec<Access> {
    let mut numbers = FxHashMap::from_iter([(INITIAL, INITIAL)]);
    let mut number = |value| {
        let next = numbers.len() as u32;
        *numbers.entry(value).or_insert(next)
    };
    accesses.map(|access| Access { kind: access.kind.map(&mut number), ..*access }).collect()
}

/// An index of the writes among some accesses.
struct Writers<'a> {
    accesses: &'a [Access],
    /// The indices of all writes, in order of invocation.
    all: Vec<u32>,
    /// The value and the index of each write, sorted.
    by_value: Vec<(u32, u32)>,
}

impl<'a> Writers<'a> {
    fn of(accesses: &'a [Access]) -> Self {
        let written = (0..).zip(accesses).filter_map(|(at, it)| Some((it.kind.written()?, at)));
        let mut by_value: Vec<_> = written.collect();
        let all = by_value.iter().map(|(_, at)| *at).collect();
        by_value.sort();
        Self { accesses, all, by_value }
    }

    /// Lists the writes that an operation may have observed: those of a fitting value, unless
    /// another of them lies wholly between. Returns how many it looked at.
    fn add_sources(&self, observer: &Access, sources: &mut Vec<u32>) -> usize {
        let Some(value) = observer.kind.observed() else { return 0 };
        let first = |value| self.by_value.partition_point(|(other, _)| *other < value);
        let candidates: Vec<u32> = match observer.kind {
            Kind::Mismatch(_) => self.all.clone(),
            _ => self.by_value[first(value)..first(value + 1)].iter().map(|(_, at)| *at).collect(),
        };

        // The latest invocation of a fitting write that completed before the observer began. That
        // write hides all that had completed by then.
        let mut since = 0;
        for at in candidates.iter().rev() {
            let write = &self.accesses[*at as usize];
            let fits = write.kind.written().is_some_and(|value| observer.kind.accepts(value));
            let may_be_latest = write.invoked < observer.completed && write.completed > since;
            if fits && may_be_latest {
                sources.push(*at);
                if write.completed < observer.invoked {
                    since = since.max(write.invoked);
                }
            }
        }
        candidates.len()
    }
}
