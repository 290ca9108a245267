//! Replication on the leader's side: sends entries (5.3) and commits those that a majority has
//! (5.4.2).

use std::collections::BTreeMap;

use super::core::Raft;
use super::effects::{Answer, Apply, Commit};
use super::log::{Entry, Payload};
use super::message::Body;
use super::progress::{Progress, ReplicationMode};
use super::refusal::Refusal;
use super::role::{Leadership, Proposal, Role};
use crate::id::{LogIndex, NodeId, RequestId, Term};
use crate::trace::Event;

impl Raft {
    pub(super) fn become_leader(&mut self) {
        let noop_index = self.log.last_index().next();
        self.trace(Event::BecameLeader {
            last_index: self.log.last_index(),
            last_term: self.log.last_term(),
        });
        let mut peers = self.configuration().members();
        peers.remove(&self.config.id);
        let unknown = |peer| (peer, Progress::unknown(noop_index, 0));
        self.role = Role::Leader(Leadership {
            ticks: 0,
            progress: peers.into_iter().map(unknown).collect(),
            noop_index,
            proposals: BTreeMap::new(),
            uncommitted_bytes: 0,
            round: 1,
            pending_reads: Vec::new(),
            rounds_began: BTreeMap::from([(1, 0)]),
            lease_until: 0,
            change: None,
            transfer: None,
            timeout_now_sent: false,
        });
        self.elapsed_ticks = 0;
        // An entry of the leader's own term lets it commit those of earlier terms by counting
        // (5.4.2, 8).
        self.append_noop();
    }

    /// Sends a heartbeat when it is due. Messages without a reply may have been lost by then.
    pub(super) fn maybe_heartbeat(&mut self) {
        if self.elapsed_ticks < self.config.heartbeat_ticks {
            return;
        }
        let Role::Leader(leadership) = &mut self.role else { return };
        leadership.progress.values_mut().for_each(Progress::allow_retry);
        self.elapsed_ticks = 0;
        self.start_round();
    }

    /// Handles a client's proposal. Refusals come before anything is appended, so they are
    /// definite.
    pub(super) fn handle_propose(&mut self, id: RequestId, command: Vec<u8>) {
        let leader = self.leader();
        let payload = Payload::Command(command);
        let index = self.log.last_index().next();
        let bytes = payload.bytes();
        let Role::Leader(leadership) = &mut self.role else {
            self.respond(id, Answer::NotLeader { leader });
            return;
        };
        if leadership.transfer.is_some() {
            self.respond(id, Answer::Refused(Refusal::TransferInProgress));
            return;
        }
        // A single proposal is accepted, however large it is.
        let waiting = leadership.uncommitted_bytes;
        if waiting > 0 && waiting + bytes > self.config.limits.uncommitted_bytes_max {
            self.respond(id, Answer::Refused(Refusal::Overloaded));
            return;
        }
        leadership.uncommitted_bytes += bytes;
        leadership.proposals.insert(index, Proposal { id, bytes });
        self.append_and_replicate(payload);
    }

    pub(super) fn append_and_replicate(&mut self, payload: Payload) {
        let index = self.log.last_index().next();
        self.append(Entry { index, term: self.term(), payload });
        for peer in self.peers() {
            self.send_entries(peer);
        }
        self.maybe_commit(); // A cluster of one commits at once.
    }

    /// The peers to which this leader replicates.
    pub(super) fn peers(&self) -> Vec<NodeId> {
        let Role::Leader(leadership) = &self.role else { return Vec::new() };
        leadership.progress.keys().copied().collect()
    }

    /// Sends a peer its missing entries, within the limits.
    pub(super) fn send_entries(&mut self, peer: NodeId) {
        while self.send_append(peer, false) {}
    }

    /// Sends a peer the next entries if it may have some. An empty message is sent as a heartbeat
    /// if `even_empty`, or if the peer does not know the commit index yet. Returns whether entries
    /// were sent.
    pub(super) fn send_append(&mut self, peer: NodeId, even_empty: bool) -> bool {
        let limits = &self.config.limits;
        let Role::Leader(leadership) = &mut self.role else { return false };
        let Some(progress) = leadership.progress.get_mut(&peer) else { return false };
        if matches!(progress.mode, ReplicationMode::Snapshot(_)) {
            self.send_beside_snapshot(peer, even_empty);
            return false;
        }
        let prev_index = progress.next_index.previous();
        let Some(prev_term) = self.log.term(prev_index) else {
            self.begin_snapshot(peer);
            return false;
        };
        let entries = if progress.may_send(limits) {
            self.log.slice(progress.next_index, limits.message_bytes_max).to_vec()
        } else {
            Vec::new()
        };
        let knows_commit = progress.sent_commit >= self.commit.min(prev_index);
        if entries.is_empty() && knows_commit && !even_empty {
            return false;
        }
        if let Some(last) = entries.last() {
            // Assume that the message arrives. If it does not, the peer rejects the next one and
            // names the index to retry from.
            progress.sent(last.index, entries.iter().map(|entry| entry.payload.bytes()).sum());
        }
        let commit = self.commit;
        let round = leadership.round;
        let any = !entries.is_empty();
        progress.sent_commit = commit;
        self.send(peer, Body::AppendEntries { prev_index, prev_term, entries, commit, round });
        any
    }

    /// Sends heartbeats while a peer receives a snapshot. They name index 0, at which all logs
    /// match.
    fn send_beside_snapshot(&mut self, peer: NodeId, heartbeat: bool) {
        let Role::Leader(leadership) = &self.role else { return };
        if heartbeat {
            let prev_index = LogIndex(0);
            let prev_term = Term(0);
            let entries = Vec::new();
            let commit = self.commit;
            let round = leadership.round;
            self.send(peer, Body::AppendEntries { prev_index, prev_term, entries, commit, round });
        }
        self.send_chunk(peer);
    }

    /// Records contact with a peer in the current term.
    pub(super) fn record_contact(&mut self, from: NodeId) {
        let Role::Leader(leadership) = &mut self.role else { return };
        let now = leadership.ticks;
        if let Some(progress) = leadership.progress.get_mut(&from) {
            progress.heard_at = now;
        }
    }

    pub(super) fn handle_append_accepted(
        &mut self,
        from: NodeId,
        match_index: LogIndex,
        round: u64,
        repairing: bool,
    ) {
        let last_index = self.log.last_index();
        let Role::Leader(leadership) = &mut self.role else { return };
        if match_index > last_index {
            return; // An invalid acknowledgement must not crash the leader.
        }
        let Some(progress) = leadership.progress.get_mut(&from) else { return };
        progress.acked_round = progress.acked_round.max(round);
        progress.accepted(match_index);
        if !repairing {
            progress.counts(match_index);
        }
        self.maybe_commit();
        self.maybe_confirm_reads();
        self.send_missing(from);
        self.maybe_send_timeout_now(from);
    }

    /// Records whether a peer is repairing its log.
    pub(super) fn record_repair(&mut self, from: NodeId, repairing: bool) {
        let Role::Leader(leadership) = &mut self.role else { return };
        if let Some(progress) = leadership.progress.get_mut(&from) {
            progress.record_repair(repairing);
        }
    }

    pub(super) fn handle_append_rejected(
        &mut self,
        from: NodeId,
        prev_index: LogIndex,
        retry_from: LogIndex,
        round: u64,
    ) {
        // Raft assumes that a voter keeps its disk. A learner may lose it, as it is in no quorum.
        let may_lose_disk = !self.configuration().is_voter(from);
        let Role::Leader(leadership) = &mut self.role else { return };
        let Some(progress) = leadership.progress.get_mut(&from) else { return };
        if may_lose_disk && progress.may_have_lost_entries(prev_index, round) {
            progress.forget_acknowledgements();
        }
        // A rejection confirms the leadership as well, because it is of the same term.
        progress.acked_round = progress.acked_round.max(round);
        if progress.refused(prev_index, retry_from) {
            self.send_append(from, true);
        }
        self.maybe_confirm_reads();
    }

    /// Sends more entries to a peer that replied, if it is behind. A new commit index can wait for
    /// the next message.
    fn send_missing(&mut self, peer: NodeId) {
        let last_index = self.log.last_index();
        let Role::Leader(leadership) = &self.role else { return };
        if leadership.progress.get(&peer).is_some_and(|p| p.next_index <= last_index) {
            self.send_entries(peer);
        }
    }

    /// Commits the entries that a majority has, if the last one is of the current term (5.4.2).
    fn maybe_commit(&mut self) {
        let Role::Leader(leadership) = &self.role else { return };
        let id = self.config.id;
        let last = self.log.last_index();
        let matched = |peer| match leadership.progress.get(&peer) {
            Some(progress) => progress.counted_index.0,
            None if peer == id => last.0,
            None => 0,
        };
        let replicated = self.replicated(matched);
        if replicated > self.commit && self.may_commit(replicated) {
            self.commit_to(replicated);
            self.maybe_confirm_reads();
        }
    }

    /// Advances the commit index, never back, and releases the committed entries for application.
    pub(super) fn commit_to(&mut self, index: LogIndex) {
        if index <= self.commit {
            return;
        }
        self.trace(Event::Committed { at: self.position(index) });
        while self.commit < index {
            self.commit = self.commit.next();
            self.hand_out(self.commit);
        }
        self.maybe_end_repair();
        self.maybe_respond_to_forwarded();
        self.maybe_finish_change();
    }

    fn hand_out(&mut self, index: LogIndex) {
        let proposal = match &mut self.role {
            Role::Leader(leadership) => leadership.take_proposal(index),
            _ => None,
        };
        let entry = self.log.entry(index).expect("what is committed is in the log").clone();
        self.trace(Event::Applied { at: self.position(index) });
        let place = self.log.position(index).expect("it is in the log");
        let request = proposal.map(|proposal| proposal.id);
        self.effects.apply.push(Apply::Entry(Commit { entry, hash: place.hash, request }));
    }
}
