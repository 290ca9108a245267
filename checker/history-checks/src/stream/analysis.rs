//! The state that all stream rules share, and the functions that describe their violations.
//!
//! Everything is identified by a `u32` index. A `place` is the index of an operation in the
//! history, and an event is the index of an invocation or completion, which serves as logical time.
//! A `send` and an `entry` are indexes into [`Logs`]. A `rank` numbers the known offsets.

use checker_base::history::{History, NEVER, Operation, Outcome, View};
use checker_base::options::StreamOptions;
use checker_base::report::findings::{at_key, violation};
use checker_base::report::{Fingerprint, Violation};
use checker_base::text::{describe_interval, describe_process};

use super::logs::{Logs, Send};
use super::senders::Senders;

/// A violation lists at most this many operations of one kind.
pub(super) const LISTED_MAX: usize = 32;

/// The logs of a history with one match of entries and sends.
pub(super) struct Analysis<'a> {
    pub(super) history: &'a History,
    pub(super) logs: &'a Logs<'a>,
    pub(super) senders: Senders,
    pub(super) options: StreamOptions,
    /// False while the history is still being recorded.
    pub(super) is_complete: bool,
}

impl<'a> Analysis<'a> {
    pub(super) fn operation(&self, place: u32) -> &'a Operation {
        &self.history.operations()[place as usize]
    }

    pub(super) fn view(&self, place: u32) -> View<'a> {
        self.history.view(place as usize)
    }

    pub(super) fn send(&self, send: u32) -> &'a Send {
        &self.logs.sends[send as usize]
    }

    /// Returns the event at which an operation ended, also with an unknown outcome.
    pub(super) fn end(&self, place: u32) -> u32 {
        self.logs.ends[place as usize]
    }

    /// Whether an operation is known to have taken effect.
    pub(super) fn has_committed(&self, place: u32) -> bool {
        self.operation(place).outcome == Outcome::Ok
            || self.senders.proof_of_commit(place).is_some()
    }

    /// Whether an entry is certainly in the log. An offset alone does not prove that: the
    /// transaction that got it may have aborted.
    pub(super) fn exists(&self, entry: u32) -> bool {
        self.logs.entries[entry].is_polled() || self.senders.sender(entry).is_some()
    }

    /// Returns the operation that first showed an entry with its offset.
    pub(super) fn witness(&self, entry: u32) -> u32 {
        let entry = &self.logs.entries[entry];
        let sender = entry.send.map(|send| self.send(send).place);
        // If the entry was polled, prefer the poll to a sender that may have aborted.
        let is_reliable = |place: &u32| !entry.is_polled() || self.has_committed(*place);
        let witnesses = sender.filter(is_reliable).into_iter().chain(entry.first_poll());
        witnesses.min_by_key(|place| self.end(*place)).unwrap_or_default()
    }

    /// Returns the event at which an entry was first shown with its offset.
    pub(super) fn known(&self, entry: u32) -> u32 {
        self.end(self.witness(entry))
    }

    /// Returns the event from which an entry is certainly in the log, and its operation.
    pub(super) fn visible(&self, entry: u32) -> (u32, u32) {
        let sender = self.senders.sender(entry).filter(|it| self.senders.entry(*it) == Some(entry));
        let sender = sender.map(|send| self.send(send).place);
        let acknowledged = sender.map(|place| (self.operation(place).completed, place));
        let polled = self.logs.entries[entry].first_poll().map(|place| (self.end(place), place));
        acknowledged.into_iter().chain(polled).min().unwrap_or((NEVER, 0))
    }

    /// For each rank, the entry that was visible first from there to the end of the log.
    pub(super) fn first_visible(&self) -> Vec<u32> {
        let entries = &self.logs.entries;
        let mut first = vec![0; entries.ranks() as usize];
        // Scan each log backwards, and carry the `(event, entry)` that was visible first.
        let mut best: Option<(u32, u32)> = None;
        for entry in (0..entries.all.len() as u32).rev() {
            let (visible_at, _) = self.visible(entry);
            let own = (visible_at, entry);
            let in_same_log = best.filter(|(_, later)| entries[*later].log == entries[entry].log);
            let earliest = in_same_log.map_or(own, |later| later.min(own));
            best = Some(earliest);

            let (_, earliest_entry) = earliest;
            first[entries[entry].rank as usize] = earliest_entry;
        }
        first
    }

    /// Formats the value of an entry.
    pub(super) fn value(&self, entry: u32) -> String {
        self.logs.values.words(self.logs.entries[entry].value as usize)
    }

    /// Formats an entry: `7 at offset 3`.
    pub(super) fn entry(&self, entry: u32) -> String {
        format!("{} at offset {}", self.value(entry), self.logs.entries[entry].offset)
    }

    /// Describes what an operation did, and when.
    pub(super) fn step(&self, place: u32, what: &str) -> String {
        let view = self.view(place);
        format!("{} {what}, {}.", describe_process(view), describe_interval(view))
    }

    /// Describes how an operation showed an entry.
    pub(super) fn showed(&self, place: u32, entry: u32) -> String {
        let has_polled = self.logs.entries[entry].first_poll() == Some(place);
        let how = if has_polled { "polled" } else { "sent" };
        self.step(place, &format!("{how} {}", self.entry(entry)))
    }

    /// Returns an operation that shows an entry, and a poll that shows that it committed if its
    /// outcome is unknown. Adds the steps that say so.
    pub(super) fn evidence(&self, entry: u32, steps: &mut Vec<String>) -> Vec<u32> {
        let witness = self.witness(entry);
        steps.push(self.showed(witness, entry));
        let proof = self.commit_evidence(witness, steps);
        proof.into_iter().chain([witness]).collect()
    }

    /// Returns a poll that shows that an operation of unknown outcome committed, and adds its step.
    pub(super) fn commit_evidence(&self, place: u32, steps: &mut Vec<String>) -> Option<u32> {
        let proof = self.senders.proof_of_commit(place)?;
        let poll = self.logs.entries[proof].first_poll()?;
        let key = at_key(&self.logs.keys.names[self.logs.entries[proof].log as usize]);
        let polled = format!("polled one of its entries ({key}{})", self.entry(proof));
        steps.push(format!("That operation committed: {}", self.step(poll, &polled)));
        Some(poll)
    }

    /// Builds a violation in a log that the operation at `culprit` completes.
    pub(super) fn violation(
        &self,
        log: u32,
        culprit: u32,
        fingerprint: Fingerprint,
        summary: &str,
        steps: Vec<String>,
        shown: &[u32],
    ) -> Violation {
        let shown = shown.iter().map(|place| self.view(*place)).collect();
        let mut found = violation(self.view(culprit), fingerprint, summary, steps, shown);
        let key = &self.logs.keys.names[log as usize];
        if found.key.is_some() || key.is_empty() {
            return found;
        }
        // The steps of a transaction have keys of their own.
        found.summary.insert_str(0, &at_key(key));
        found.on_key(key.clone())
    }

    /// Returns the operation that ended last.
    pub(super) fn last(&self, places: &[u32]) -> u32 {
        places.iter().copied().max_by_key(|place| self.end(*place)).unwrap_or_default()
    }
}
