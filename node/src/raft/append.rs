//! Replication on the follower's side (5.3).

use super::core::Raft;
use super::log::Entry;
use super::message::Body;
use crate::id::{LogIndex, NodeId, Term};
use crate::trace::Event;

impl Raft {
    /// Handles AppendEntries: checks the previous entry, appends, advances the commit index and
    /// replies.
    pub(super) fn handle_append_entries(
        &mut self,
        leader: NodeId,
        prev_index: LogIndex,
        prev_term: Term,
        entries: Vec<Entry>,
        leader_commit: LogIndex,
        round: u64,
    ) {
        if !self.follow(leader) {
            return;
        }
        if !well_formed(prev_index, prev_term, &entries, self.term()) {
            return;
        }
        if !self.has_previous(prev_index, prev_term) {
            let retry_from = self.retry_from(prev_index);
            let (round, repairing) = self.confirmable_round(round);
            self.send(leader, Body::AppendRejected { prev_index, retry_from, round, repairing });
            return;
        }
        let match_index = LogIndex(prev_index.0 + entries.len() as u64);
        if !self.append_missing(entries) {
            return;
        }
        // Commit only what this message proved to match. Later entries may still conflict.
        self.commit_to(leader_commit.min(match_index));
        self.acknowledge(leader, match_index, round);
    }

    /// Whether the log has the entry that the new ones follow. Compacted entries were committed, so
    /// they match.
    pub(super) fn has_previous(&self, index: LogIndex, term: Term) -> bool {
        index < self.log.base_index() || self.log.term(index) == Some(term)
    }

    /// Follows the sender as the leader of the current term and restarts the election timeout.
    /// Returns false if this node leads that term itself.
    pub(super) fn follow(&mut self, leader: NodeId) -> bool {
        if self.leads() {
            // Two leaders in one term violate election safety, which the checker reports. The node
            // must not crash over a peer's message.
            return false;
        }
        if self.leader() != Some(leader) {
            self.become_follower(self.term(), Some(leader));
        }
        self.reset_election_timeout();
        self.ticks_since_leader = 0;
        true
    }

    /// Acknowledges the log up to `match_index`.
    pub(super) fn acknowledge(&mut self, leader: NodeId, match_index: LogIndex, round: u64) {
        let (round, repairing) = self.confirmable_round(round);
        if !repairing {
            self.trace_ack(leader, match_index);
        }
        self.send(leader, Body::AppendAccepted { match_index, round, repairing });
    }

    /// The round that a reply confirms. A repairing node confirms none, because it may have
    /// forgotten that it followed another leader.
    pub(super) fn confirmable_round(&self, round: u64) -> (u64, bool) {
        match self.repairing {
            Some(_) => (0, true),
            None => (round, false),
        }
    }

    /// Whether this node has lost entries and has not recovered them yet.
    pub fn is_repairing(&self) -> bool {
        self.repairing.is_some()
    }

    /// Ends the repair once the node has committed every index that it may have acknowledged. The
    /// leader that sent these entries has all committed ones.
    pub(super) fn maybe_end_repair(&mut self) {
        if self.repairing.is_some_and(|lost| self.commit >= lost) {
            self.repairing = None;
        }
    }

    /// Adds an acknowledgement to the trace if it goes further than the last one. Commits rest on
    /// acknowledgements.
    fn trace_ack(&mut self, leader: NodeId, match_index: LogIndex) {
        let known = match self.acked {
            Some((term, to, known)) if (term, to) == (self.term(), leader) => known,
            _ => LogIndex(0),
        };
        if match_index > known {
            self.acked = Some((self.term(), leader, match_index));
            self.trace(Event::Acked { leader, match_index });
        }
    }

    /// Appends the missing entries, after truncating the log at the first conflict. A delayed
    /// message without new entries changes nothing. Returns whether the log now has all these
    /// entries.
    fn append_missing(&mut self, entries: Vec<Entry>) -> bool {
        let base = self.log.base_index();
        for entry in entries.into_iter().filter(|entry| entry.index >= base) {
            match self.log.term(entry.index) {
                Some(term) if term == entry.term => continue,
                // A peer asks to remove a committed entry. The node must survive, because its trace
                // proves that peer's violation.
                Some(_) if entry.index <= self.commit => return false,
                Some(_) => self.truncate(entry.index),
                None => {}
            }
            self.append(entry);
        }
        true
    }

    /// The next index that the leader should try after `prev_index` was rejected. It skips the
    /// whole conflicting term, so that the logs meet after one message a term (end of 5.3).
    fn retry_from(&self, prev_index: LogIndex) -> LogIndex {
        if prev_index > self.log.last_index() {
            self.log.last_index().next()
        } else {
            self.log.first_of_term(prev_index).max(self.commit.next().min(prev_index))
        }
    }
}

/// Whether the entries directly follow the previous one and their terms neither decrease nor exceed
/// the sender's. Input of peers is validated, never trusted.
fn well_formed(prev_index: LogIndex, prev_term: Term, entries: &[Entry], term: Term) -> bool {
    let follows =
        |(entry, place): (&Entry, u64)| prev_index.0.checked_add(place) == Some(entry.index.0);
    let contiguous = entries.iter().zip(1..).all(follows);
    let first_term = entries.first().map_or(prev_term, |entry| entry.term);
    let last_term = entries.last().map_or(prev_term, |entry| entry.term);
    contiguous
        && prev_term <= first_term
        && entries.is_sorted_by_key(|entry| entry.term)
        && last_term <= term
}
