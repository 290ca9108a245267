//! Linearizable reads through ReadIndex (dissertation, 6.4).
//!
//! At most one confirmation round is in progress for reads. Reads that arrive meanwhile share the
//! next one.

use super::core::{ForwardedRead, Raft};
use super::effects::{Answer, ConfirmedRead};
use super::message::Body;
use super::role::{PendingRead, Role};
use crate::id::{LogIndex, NodeId, RequestId};

impl Raft {
    /// Handles a read of one of this node's clients.
    pub(super) fn handle_read(&mut self, id: RequestId, forward: bool) {
        match (&self.role, self.leader()) {
            (Role::Leader(_), _) if self.lease_holds() => {
                self.effects.reads.push(ConfirmedRead { id, leased: true });
            }
            (Role::Leader(_), _) => self.queue_read(id, None),
            (_, Some(leader)) if forward => {
                let ticks_left = self.config.election_timeout_ticks.start;
                self.forwarded
                    .insert(id, ForwardedRead { asked: leader, read_index: None, ticks_left });
                self.send(leader, Body::ReadIndex { id });
            }
            (_, leader) => self.respond(id, Answer::NotLeader { leader }),
        }
    }

    /// Handles ReadIndex from a follower. A node that does not lead does not reply, and the
    /// follower abandons the read.
    pub(super) fn handle_read_index(&mut self, from: NodeId, id: RequestId) {
        if self.leads() {
            self.queue_read(id, Some(from));
        }
    }

    fn queue_read(&mut self, id: RequestId, asked_by: Option<NodeId>) {
        let commit = self.commit;
        let Role::Leader(leadership) = &mut self.role else { return };
        // Before the first commit of its term, a leader does not know the commit index of its
        // predecessors.
        let read_index = commit.max(leadership.noop_index);
        let idle = leadership.pending_reads.is_empty();
        let round = leadership.round + 1;
        leadership.pending_reads.push(PendingRead { id, asked_by, read_index, round });
        if idle {
            self.start_round();
        }
    }

    /// Starts a confirmation round. Its messages leave after every read that waits for it has
    /// arrived.
    pub(super) fn start_round(&mut self) {
        let Role::Leader(leadership) = &mut self.role else { return };
        leadership.round += 1;
        leadership.rounds_began.insert(leadership.round, leadership.ticks);
        for peer in self.peers() {
            self.send_append(peer, true);
        }
        self.maybe_confirm_reads(); // A single node confirms its own rounds.
    }

    /// The latest round that a majority has confirmed.
    fn confirmed_round(&self) -> u64 {
        let Role::Leader(leadership) = &self.role else { return 0 };
        let id = self.config.id;
        let round = leadership.round;
        self.agreed(|peer| match leadership.progress.get(&peer) {
            Some(progress) => progress.acked_round,
            None if peer == id => round,
            None => 0,
        })
    }

    /// Releases the reads whose round is confirmed and whose read index is committed.
    pub(super) fn maybe_confirm_reads(&mut self) {
        let confirmed_round = self.confirmed_round();
        let commit = self.commit;
        self.extend_lease(confirmed_round);
        let Role::Leader(leadership) = &mut self.role else { return };
        let ready = |read: &PendingRead| read.round <= confirmed_round && read.read_index <= commit;
        let (done, waiting) = leadership.pending_reads.drain(..).partition(ready);
        leadership.pending_reads = waiting;
        let done: Vec<PendingRead> = done;
        for PendingRead { id, asked_by, read_index, .. } in &done {
            match asked_by {
                None => self.effects.reads.push(ConfirmedRead { id: *id, leased: false }),
                Some(node) => {
                    self.send(*node, Body::ReadIndexReply { id: *id, index: *read_index });
                }
            }
        }
        if !done.is_empty() && self.next_round_is_awaited() {
            self.start_round();
        }
    }

    /// Extends the lease after a confirmed round. Its voters elect no other leader within the
    /// shortest election timeout, so the lease lasts a little less than that, from the *start* of
    /// the round.
    fn extend_lease(&mut self, confirmed_round: u64) {
        let Role::Leader(leadership) = &mut self.role else { return };
        let later = leadership.rounds_began.split_off(&confirmed_round.saturating_add(1));
        let confirmed_rounds = std::mem::replace(&mut leadership.rounds_began, later);
        let Some((_, began)) = confirmed_rounds.last_key_value() else { return };
        leadership.lease_until =
            self.config.lease_ticks.map_or(0, |lease_ticks| began + u64::from(lease_ticks));
    }

    /// Whether the leader may serve reads without confirmation: its lease has not expired, its term
    /// has a committed entry, and it has not sent TimeoutNow.
    pub fn lease_holds(&self) -> bool {
        let Role::Leader(leadership) = &self.role else { return false };
        leadership.ticks < leadership.lease_until
            && self.commit >= leadership.noop_index
            && !leadership.timeout_now_sent
    }

    /// Whether reads are waiting for a round that has not started.
    fn next_round_is_awaited(&self) -> bool {
        let Role::Leader(leadership) = &self.role else { return false };
        leadership.pending_reads.iter().any(|read| read.round > leadership.round)
    }

    /// Handles the leader's reply to a forwarded read. It is valid even if the leader has been
    /// deposed since, because it led after the read arrived. Replies of other nodes are ignored.
    pub(super) fn handle_read_index_reply(&mut self, from: NodeId, id: RequestId, index: LogIndex) {
        if let Some(read) = self.forwarded.get_mut(&id).filter(|read| read.asked == from) {
            read.read_index = Some(index);
            self.maybe_respond_to_forwarded();
        }
    }

    /// Releases the forwarded reads whose read index is committed here.
    pub(super) fn maybe_respond_to_forwarded(&mut self) {
        let commit = self.commit;
        let ready = |read: &mut ForwardedRead| read.read_index.is_some_and(|index| index <= commit);
        let done = self.forwarded.extract_if(.., |_, read| ready(read));
        self.effects.reads.extend(done.map(|(id, _)| ConfirmedRead { id, leased: false }));
    }

    /// Counts a tick for the forwarded reads and abandons those that time out.
    pub(super) fn abandon_forwarded(&mut self) {
        self.forwarded.values_mut().for_each(|read| read.ticks_left -= 1);
        let late: Vec<_> = self.forwarded.extract_if(.., |_, read| read.ticks_left == 0).collect();
        for (id, _) in late {
            self.respond(id, Answer::ReadAbandoned);
        }
    }
}
