//! Counts how much a log has lost. That decides no verdict.
//!
//! If a log loses its tail after a consumer has read it, the violations are only the offsets that
//! it uses again. The loss is all of that tail.

use std::collections::BinaryHeap;

use checker_base::history::Outcome;

use super::analysis::Analysis;
use super::consumers::{Coverage, Slot};

/// The slots that a poll had to return, if they hold an entry.
struct Span {
    first: Slot,
    last: Slot,
    /// The event at which the poll began.
    polled: u32,
}

impl Analysis<'_> {
    /// Counts the acknowledged entries that the last poll of their offset did not return.
    pub(super) fn count_lost_entries(&self, coverage: &Coverage<'_>) -> usize {
        // One sweep over the entries keeps the spans that have begun, with the latest poll on top.
        let entries = &self.logs.entries;
        let mut spans = self.polled_spans(coverage).into_iter().peekable();
        let mut open = BinaryHeap::new();
        let mut lost = 0;
        for entry in 0..entries.all.len() as u32 {
            let slot = Slot::at(entries[entry].rank);
            while let Some(span) = spans.next_if(|span| span.first <= slot) {
                open.push((span.polled, span.last));
            }
            // Only the top matters, so a span that has ended may stay until it gets there.
            while open.peek().is_some_and(|(_, last)| *last < slot) {
                open.pop();
            }

            // Had the last poll returned the entry, it would have confirmed it after it began.
            let Some(&(last_polled, _)) = open.peek() else { continue };
            let Some(confirmed) = self.last_confirmation(entry) else { continue };
            if last_polled > confirmed {
                lost += 1;
            }
        }
        lost
    }

    /// Lists the spans of all polls, in the order of their first slots.
    fn polled_spans(&self, coverage: &Coverage<'_>) -> Vec<Span> {
        let mut spans = Vec::with_capacity(coverage.spans.len() + coverage.ends.len());
        for &(first, last, batch) in &coverage.spans {
            spans.push(Span { first, last, polled: self.operation(batch.place).invoked });
        }
        // A poll that got nothing says that the whole rest of its log is empty.
        for &(first, batch) in &coverage.ends {
            let last = Slot::before(self.logs.entries.ranks_of(batch.log).end);
            spans.push(Span { first, last, polled: self.operation(batch.place).invoked });
        }
        spans.sort_by_key(|span| span.first);
        spans
    }

    /// Returns the last event that showed an entry to exist, if it was acknowledged.
    fn last_confirmation(&self, entry: u32) -> Option<u32> {
        let sender = self.send(self.senders.sender(entry)?).place;
        if self.operation(sender).outcome != Outcome::Ok {
            return None;
        }
        let acknowledged = self.end(sender);
        match self.logs.entries[entry].polls {
            Some([_, last_poll]) => Some(acknowledged.max(self.end(last_poll))),
            None => Some(acknowledged),
        }
    }
}
