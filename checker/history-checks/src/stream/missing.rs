//! Checks what was sent and never polled. It is lost if a consumer got past it. Otherwise it is
//! unseen: a log that no consumer read to its end may still have it.

use checker_base::report::findings::{Findings, at_key};
use checker_base::report::{Violation, fingerprint};

use super::analysis::Analysis;
use super::consumers::{Coverage, Slot};
use super::positions::Batch;

/// The unseen entries of one log.
#[derive(Clone, Copy, Default)]
pub(super) struct Unseen {
    pub(super) count: usize,
    /// The first one with a known offset.
    first: Option<u32>,
}

impl Analysis<'_> {
    /// Adds the lost entries, and returns the unseen ones by log.
    pub(super) fn check_missing(
        &self,
        coverage: &Coverage<'_>,
        findings: &mut Findings,
    ) -> Vec<Unseen> {
        let mut unseen = vec![Unseen::default(); self.logs.keys.names.len()];
        let entries = &self.logs.entries;
        let last_polled = self.last_polled();
        let is_missing = |entry: &u32| !entries[*entry].is_polled() && self.exists(*entry);
        for entry in (0..entries.all.len() as u32).filter(is_missing) {
            let log = entries[entry].log as usize;
            let rank = entries[entry].rank;
            let may_be_compacted = self.options.compacted && Some(rank) <= last_polled[log];
            if may_be_compacted {
                continue;
            }
            match coverage.pass(Slot::at(rank)) {
                Some(batch) => findings.add("lost write", || self.lost(entry, batch)),
                None => {
                    unseen[log].count += 1;
                    unseen[log].first.get_or_insert(entry);
                }
            }
        }
        for log in self.check_unplaced(coverage, &last_polled, findings) {
            unseen[log as usize].count += 1;
        }
        unseen
    }

    /// Says what no consumer has polled, and whether any consumer looked for it.
    pub(super) fn describe_unseen(
        &self,
        unseen: &[Unseen],
        coverage: &Coverage<'_>,
    ) -> Vec<String> {
        // By log: the line of an empty poll that could have returned the first unseen entry.
        let mut looked = vec![None; unseen.len()];
        for (start, batch) in &coverage.ends {
            let Some(first) = unseen[batch.log as usize].first else { continue };
            let is_later = self.operation(batch.place).invoked > self.known(first);
            if is_later && start.rank() <= self.logs.entries[first].rank {
                looked[batch.log as usize].get_or_insert_with(|| self.view(batch.place).line());
            }
        }

        let mut descriptions = Vec::new();
        for (log, key) in self.logs.keys.names.iter().enumerate() {
            let count = unseen[log].count;
            if count > 0 {
                descriptions.push(describe(key, count, looked[log]));
            }
        }
        descriptions
    }

    /// Returns the greatest polled rank of each log.
    fn last_polled(&self) -> Vec<Option<u32>> {
        let mut last = vec![None; self.logs.keys.names.len()];
        for entry in self.logs.entries.all.iter().filter(|entry| entry.is_polled()) {
            last[entry.log as usize] = Some(entry.rank);
        }
        last
    }

    fn lost(&self, entry: u32, by: &Batch) -> Violation {
        let fingerprint = fingerprint!("lost write: {}", self.entry(entry));
        let summary = format!("lost write: {}", self.entry(entry));
        let mut steps = Vec::new();
        let mut shown = self.evidence(entry, &mut steps);
        let offset = self.logs.entries[entry].offset;
        steps.push(self.step(by.place, &format!("got past offset {offset} without it")));
        steps.extend(self.position(by));
        steps.push("No consumer ever got it.".into());
        shown.extend(self.with_cause(by));
        self.violation(by.log, self.last(&shown), fingerprint, &summary, steps, &shown)
    }
}

/// Describes the unseen entries of a log. `line` is that of a poll that looked for the first one.
fn describe(key: &str, count: usize, line: Option<usize>) -> String {
    let entries = if count == 1 { "1 entry".into() } else { format!("{count} entries") };
    let why = match line {
        Some(line) => {
            format!("although the poll in line {line} went to the end of the log after that")
        }
        None => "and no consumer got past them".into(),
    };
    format!("{}{entries} acknowledged and never polled, {why}", at_key(key))
}
