//! Counts how much a log has lost. That decides no verdict.
//!
//! If a log loses its tail after a consumer has read it, the violations are only the offsets that
//! it uses again. The loss is all of that tail.

use std::collections::BinaryHeap;

use checker_base::history::Outcome;

use super::analysis::Analysis;
use super::consumers::{Coverage, Slot};

impl Analysis<'_> {
    /// Counts the acknowledged entries that the last poll of their offset did not return.
    pub(super) fn count_lost_entries(&self, coverage: &Coverage<'_>) -> usize {
        let entries = &self.logs.entries;
        let to_end = coverage
            .ends
            .iter()
            .map(|&(start, batch)| (start, Slot::before(entries.ranks_of(batch.log).end), batch));
        let mut spans: Vec<_> = coverage.spans.iter().copied().chain(to_end).collect();
        spans.sort_by_key(|(first, ..)| *first);
        // The spans that have begun, with the latest poll on top.
        let (mut spans, mut open) = (spans.into_iter().peekable(), BinaryHeap::new());
        let mut count = 0;
        for entry in 0..entries.all.len() as u32 {
            let slot = Slot::at(entries[entry].rank);
            while let Some((_, last, batch)) = spans.next_if(|(first, ..)| *first <= slot) {
                open.push((self.operation(batch.place).invoked, last));
            }
            while open.peek().is_some_and(|(_, last)| *last < slot) {
                open.pop();
            }
            let times = open.peek().zip(self.last_confirmation(entry));
            count += usize::from(times.is_some_and(|((polled, _), seen)| *polled > seen));
        }
        count
    }

    /// Returns the last event that showed an entry to exist, if it was acknowledged.
    fn last_confirmation(&self, entry: u32) -> Option<u32> {
        let sender = self.send(self.senders.sender(entry)?).place;
        let polled = self.logs.entries[entry].polls.map_or(0, |[_, last]| self.end(last));
        (self.operation(sender).outcome == Outcome::Ok).then(|| self.end(sender).max(polled))
    }
}
