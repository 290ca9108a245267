//! The structure of the durable log: its indexes, their terms and their segments.
//!
//! Writer and reader share these rules. The writer applies each record before it writes it, and the
//! reader when it reads it. So every written log can be read, and a log that breaks the rules is
//! neither written nor accepted.

use super::frame::{Record, SnapshotMark};
use crate::id::{LogIndex, Term};
use crate::raft::HardState;

/// The structure of the log without its payloads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct LogStructure {
    pub(super) hard_state: HardState,
    /// The latest durable snapshot.
    pub(super) snapshot: Option<SnapshotMark>,
    /// The last index that the log may have had before it was damaged, until the repair is
    /// complete.
    pub(super) repairing: Option<LogIndex>,
    /// The number of each segment and its first live entry, or the next one if it has none.
    segments: Vec<(u64, LogIndex)>,
    /// The index of the next entry.
    next: LogIndex,
    /// The start of each run of equal terms.
    terms: Vec<(LogIndex, Term)>,
}

impl LogStructure {
    /// Creates an empty log that begins at `next`.
    pub(super) fn new(next: LogIndex) -> Self {
        Self {
            hard_state: HardState::default(),
            snapshot: None,
            repairing: None,
            segments: Vec::new(),
            next,
            terms: Vec::new(),
        }
    }

    pub(super) fn begin_segment(&mut self, number: u64) {
        self.segments.push((number, self.next));
    }

    /// The first index of the log; `next` if it is empty.
    pub(super) fn first(&self) -> LogIndex {
        self.segments.first().map_or(self.next, |(_, first)| *first)
    }

    pub(super) fn next(&self) -> LogIndex {
        self.next
    }

    pub(super) fn last(&self) -> LogIndex {
        self.next.previous()
    }

    /// The last index that may have been acknowledged.
    pub(super) fn last_acknowledged(&self) -> LogIndex {
        self.repairing.map_or_else(|| self.last(), |up_to| up_to.max(self.last()))
    }

    pub(super) fn term(&self, index: LogIndex) -> Option<Term> {
        if index < self.first() || index >= self.next {
            return None;
        }
        self.terms.iter().rfind(|(first, _)| *first <= index).map(|(_, term)| *term)
    }

    /// Applies a record. Returns the broken rule, without a change, if it is invalid.
    pub(super) fn apply(&mut self, record: &Record<'_>) -> Result<(), &'static str> {
        match record {
            Record::HardState(state) => self.hard_state = *state,
            Record::Entry(entry) if entry.index != self.next => {
                return Err("a log index is out of order");
            }
            Record::Entry(entry) => {
                if self.terms.last().is_none_or(|(_, term)| *term != entry.term) {
                    self.terms.push((entry.index, entry.term));
                }
                self.next = entry.index.next();
            }
            Record::Truncate { from } => self.truncate(*from)?,
            Record::Snapshot { mark, replaces_log } => self.mark_snapshot(*mark, *replaces_log)?,
            Record::Repair { up_to } => self.repairing = *up_to,
        }
        Ok(())
    }

    /// The record of a saved snapshot, by Raft's rule (figure 13, steps 6 and 7). The log after the
    /// snapshot stays if it contains the snapshot's last entry. Otherwise the snapshot replaces the
    /// log.
    pub(super) fn snapshot_record(&self, mark: SnapshotMark) -> Record<'static> {
        Record::Snapshot { mark, replaces_log: self.lacks(mark) }
    }

    /// Removes the segments without entries from `keep_from` on, except for the last one. Returns
    /// their numbers, oldest first.
    pub(super) fn drop_segments(&mut self, keep_from: LogIndex) -> Vec<u64> {
        // A segment can go if its successor begins at or before `keep_from`.
        let successors = self.segments.iter().skip(1);
        let count = successors.take_while(|(_, first)| *first <= keep_from).count();
        self.segments.drain(..count).map(|(number, _)| number).collect()
    }

    fn truncate(&mut self, from: LogIndex) -> Result<(), &'static str> {
        let covered = self.snapshot.map_or(LogIndex(0), |mark| mark.index);
        if from <= covered {
            return Err("a truncation goes below the snapshot");
        }
        if from > self.next {
            return Err("a truncation lies beyond the end of the log");
        }
        self.next = from;
        self.terms.retain(|(first, _)| *first < from);
        for (_, first) in &mut self.segments {
            *first = (*first).min(from);
        }
        Ok(())
    }

    fn mark_snapshot(
        &mut self,
        mark: SnapshotMark,
        replaces_log: bool,
    ) -> Result<(), &'static str> {
        if let Some(newest) = self.snapshot {
            let is_older = mark.index < newest.index;
            let conflicts = mark.index == newest.index && mark.term != newest.term;
            if is_older || conflicts {
                return Err("a snapshot does not follow the one before it");
            }
        }
        if !replaces_log && self.lacks(mark) {
            return Err("a snapshot belongs to another log");
        }
        self.snapshot = Some(mark);
        if replaces_log {
            self.next = mark.index.next();
            self.terms.clear();
            for (_, first) in &mut self.segments {
                *first = self.next;
            }
        }
        Ok(())
    }

    /// Whether the log should contain the snapshot's last entry but does not.
    fn lacks(&self, mark: SnapshotMark) -> bool {
        mark.index >= self.first() && self.term(mark.index) != Some(mark.term)
    }
}
