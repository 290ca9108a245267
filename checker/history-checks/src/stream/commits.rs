//! Checks committed offsets, which say where a new consumer begins. An offset that is too high
//! makes it skip entries. A lower one is permitted, because it only causes redelivery.

use checker_base::history::{Operation, Outcome};
use checker_base::report::findings::Findings;
use checker_base::report::{Violation, fingerprint};
use rustc_hash::FxHashMap;

use super::analysis::Analysis;
use super::entries::Entry;
use super::offset::Offset;

/// The kind of violation.
pub(super) const KIND: &str = "committed offset too high";

impl Analysis<'_> {
    /// Finds committed offsets behind an entry that no consumer had committed.
    pub(super) fn check_commits(&self, findings: &mut Findings) {
        let commits = self.highest_commits();
        for (place, log, offset) in self.offsets_of("committed", |it| it == Outcome::Ok) {
            // The operation can have observed any commit that began before it completed.
            let of_log = commits.get(&log).map_or(&[][..], Vec::as_slice);
            let end = self.operation(place).completed;
            let begun = of_log.partition_point(|(commit, _)| self.operation(*commit).invoked < end);
            let highest = of_log[..begun].last().copied();
            let highest_offset = highest.map(|(_, offset)| offset);
            if let Some(skipped) = self.first_between(log, highest_offset, offset) {
                let commit = highest.map(|(place, _)| place);
                findings.add(KIND, || self.too_high(place, offset, skipped, commit));
            }
        }
    }

    /// Lists for each log the commits that raised its highest offset, as `(place, offset)`.
    fn highest_commits(&self) -> FxHashMap<u32, Vec<(u32, Offset)>> {
        let mut commits: FxHashMap<u32, Vec<(u32, Offset)>> = FxHashMap::default();
        for (place, log, offset) in self.offsets_of("commit", |it| it != Outcome::Fail) {
            let highest = commits.entry(log).or_default();
            if highest.last().is_none_or(|(_, last)| *last < offset) {
                highest.push((place, offset));
            }
        }
        commits
    }

    /// Lists `(place, log, offset)` for the operations named `f` that have an accepted outcome and
    /// whose value is an offset.
    fn offsets_of(&self, f: &str, accepts: fn(Outcome) -> bool) -> Vec<(u32, u32, Offset)> {
        let function = self.history.function(f);
        let values = self.history.values();
        let operations = (0..).zip(self.history.operations());
        let named =
            operations.filter(|(_, it)| Some(it.function) == function && accepts(it.outcome));
        let read = |(place, operation): (u32, &Operation)| {
            let log = self.logs.keys.get(values, operation.key)?;
            Some((place, log, Offset::of(values, operation.value)?))
        };
        named.filter_map(read).collect()
    }

    /// Returns the first entry of a log between two offsets.
    fn first_between(&self, log: u32, after: Option<Offset>, before: Offset) -> Option<u32> {
        let entries = &self.logs.entries;
        let beginning = entries.ranks_of(log).start;
        let first = after.map_or(beginning, |after| entries.rank_from(log, after));
        let between = entries.within(first..entries.rank_from(log, before).max(first));
        between.into_iter().find(|it| Some(entries[*it].offset) > after && self.exists(*it))
    }

    fn too_high(&self, place: u32, offset: Offset, entry: u32, commit: Option<u32>) -> Violation {
        let Entry { log, offset: skipped, .. } = self.logs.entries[entry];
        let fingerprint =
            fingerprint!("consumers begin at offset {N}, and nobody had committed {skipped}");
        let summary =
            format!("consumers begin at offset {offset}, and nobody had committed {skipped}");
        let mut steps = vec![self.step(place, "got it")];
        let mut shown = self.evidence(entry, &mut steps);
        steps.extend(commit.map(|commit| self.step(commit, "committed the highest offset")));
        shown.extend(commit);
        self.violation(log, place, fingerprint, &summary, steps, &shown)
    }
}
