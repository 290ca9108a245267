//! Checks empty polls: they claim that the log ends, although it may have more entries.

use checker_base::report::findings::{Findings, at_key};
use checker_base::report::{Violation, fingerprint};
use checker_base::text::seconds;

use super::analysis::Analysis;
use super::consumers::Coverage;
use super::positions::Batch;

/// A replica that lags by less than this raises no doubt before the final polls, in nanoseconds.
const ORDINARY_LAG: u64 = 5_000_000_000;

impl Analysis<'_> {
    /// Finds polls that got nothing although an entry had been acknowledged or polled.
    pub(super) fn check_stale_polls(&self, coverage: &Coverage<'_>, findings: &mut Findings) {
        let first_visible = self.first_visible();
        for (start, batch) in &coverage.ends {
            let rank = start.rank();
            let has_more = self.logs.entries.ranks_of(batch.log).contains(&rank);
            if has_more && self.was_visible(first_visible[rank as usize], batch) {
                findings.add("stale poll", || self.stale(rank, batch));
            }
        }
    }

    /// Describes the logs that ended before an entry that had been polled long before, and that no
    /// consumer got again. Either a replica lags, or the log has lost its tail.
    pub(super) fn describe_vanished(&self, coverage: &Coverage<'_>) -> Vec<String> {
        let next_polled = self.next_polled();
        let finals = self.history.field("final");
        let mut doubts = vec![None; self.logs.keys.names.len()];
        for (start, batch) in &coverage.ends {
            let rank = start.rank();
            let has_more = self.logs.entries.ranks_of(batch.log).contains(&rank);
            let Some(entry) = next_polled.get(rank as usize).copied().flatten() else { continue };
            let Some([first_poll, last_poll]) = self.logs.entries[entry].polls else { continue };
            let may_be_polled_later = self.end(last_poll) >= self.operation(batch.place).invoked;
            if !has_more || may_be_polled_later {
                continue;
            }

            let seen = self.history.time(self.end(first_poll) as usize);
            let lag = self.view(batch.place).invoked_time().saturating_sub(seen);
            if lag >= ORDINARY_LAG || finals.is_set(batch.place as usize) {
                doubts[batch.log as usize].get_or_insert_with(|| self.vanished(entry, batch, lag));
            }
        }
        doubts.into_iter().flatten().collect()
    }

    /// For each rank, the first polled entry from there on. A compacted log keeps only its last one
    /// for certain.
    fn next_polled(&self) -> Vec<Option<u32>> {
        let entries = &self.logs.entries;
        let mut seen = vec![None; entries.ranks() as usize];
        let mut next: Option<u32> = None;
        for entry in (0..entries.all.len() as u32).rev() {
            next = next.filter(|next| entries[*next].log == entries[entry].log);
            let may_be_compacted = self.options.compacted && next.is_some();
            if entries[entry].is_polled() && !may_be_compacted {
                next = Some(entry);
            }
            seen[entries[entry].rank as usize] = next;
        }
        seen
    }

    /// Whether an entry was certainly in the log before a poll began.
    fn was_visible(&self, entry: u32, batch: &Batch) -> bool {
        let (visible_at, _) = self.visible(entry);
        visible_at < self.operation(batch.place).invoked
    }

    fn stale(&self, rank: u32, batch: &Batch) -> Violation {
        let entries = &self.logs.entries;
        let mut missed = entries.within(rank..entries.ranks_of(batch.log).end);
        let entry = missed.rfind(|entry| self.was_visible(*entry, batch)).unwrap_or_default();
        let fingerprint = fingerprint!("stale poll: nothing at offset {N}");
        let (_, witness) = self.visible(entry);
        let summary = format!("stale poll: nothing at offset {}", entries[entry].offset);
        let ended = self.step(batch.place, "found the end of the log before it");
        let mut steps = vec![self.showed(witness, entry), ended];
        steps.extend(self.position(batch));
        let mut shown = self.with_cause(batch);
        shown.extend([witness, self.witness(entry)]);
        self.violation(batch.log, batch.place, fingerprint, &summary, steps, &shown)
    }

    fn vanished(&self, entry: u32, batch: &Batch, lag: u64) -> String {
        let key = at_key(&self.logs.keys.names[batch.log as usize]);
        let line = self.view(batch.place).line();
        let entry = self.entry(entry);
        let lag = seconds(lag);
        format!(
            "{key}the poll in line {line} found the end of the log before {entry}, which had been \
             polled {lag} earlier and never was again: the log has lost it, or a replica lags"
        )
    }
}
