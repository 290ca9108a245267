//! Dispatches every input to its rule. The rules are in the other files of this directory.

use super::core::Raft;
use super::effects::{Effects, Input};
use super::message::{Body, Message};
use super::role::Role;
use super::snapshot::{SnapshotChunk, SnapshotMeta};
use crate::id::{NodeId, Term};

/// The highest term that a node accepts from a peer. No real cluster reaches it, and beyond it
/// there would be no next term.
const TERM_MAX: Term = Term(1 << 62);

impl Raft {
    /// Processes one input and returns its effects.
    pub fn step(&mut self, input: Input) -> Effects {
        match self.config.bug {
            None => self.process(input),
            Some(bug) => self.process_with(bug, input),
        }
        std::mem::take(&mut self.effects)
    }

    /// Processes one input as the protocol says.
    pub(super) fn process(&mut self, input: Input) {
        match input {
            Input::Tick => self.tick(),
            Input::Message { from, message } => self.handle_message(from, message),
            Input::Propose { id, command } => self.handle_propose(id, command),
            Input::Read { id, forward } => self.handle_read(id, forward),
            Input::ChangeMembers { id, voters, learners } => {
                self.handle_change(id, voters, learners);
            }
            Input::TransferLeadership { to } => self.handle_transfer(to),
            Input::Snapshotted { index, data } => self.handle_snapshotted(index, data),
        }
    }

    fn tick(&mut self) {
        self.elapsed_ticks += 1;
        self.ticks_since_leader = self.ticks_since_leader.saturating_add(1);
        self.abandon_forwarded();
        if let Role::Leader(leadership) = &mut self.role {
            leadership.ticks += 1;
            self.abandon_transfer();
            self.maybe_step_down();
            self.maybe_heartbeat();
        } else {
            self.maybe_campaign();
        }
    }

    fn handle_message(&mut self, from: NodeId, Message { term, body }: Message) {
        if term > TERM_MAX {
            return;
        }
        match body {
            // Pre-votes are of no term and change none.
            Body::PreVote { last_index, last_term } => {
                self.handle_pre_vote(from, term, last_index, last_term);
            }
            Body::PreVoteReply { campaign, granted } => {
                self.handle_pre_vote_reply(from, term, campaign, granted);
            }
            Body::RequestVote { transfer: false, .. }
                if term >= self.term() && self.heard_leader_recently() => {}
            body if term < self.term() => self.handle_stale(from, &body),
            body => {
                if term > self.term() {
                    self.become_follower(term, None);
                }
                self.record_contact(from);
                self.handle_current(from, body);
            }
        }
    }

    /// Handles a message of the current term.
    fn handle_current(&mut self, from: NodeId, body: Body) {
        match body {
            Body::RequestVote { last_index, last_term, .. } => {
                self.handle_request_vote(from, last_index, last_term);
            }
            Body::RequestVoteReply { granted } => self.handle_request_vote_reply(from, granted),
            Body::AppendEntries { prev_index, prev_term, entries, commit, round } => {
                self.handle_append_entries(from, prev_index, prev_term, entries, commit, round);
            }
            Body::AppendAccepted { match_index, round, repairing } => {
                self.record_repair(from, repairing);
                self.handle_append_accepted(from, match_index, round, repairing);
            }
            Body::AppendRejected { prev_index, retry_from, round, repairing } => {
                self.record_repair(from, repairing);
                self.handle_append_rejected(from, prev_index, retry_from, round);
            }
            Body::TimeoutNow { last_index, last_term } => {
                self.handle_timeout_now(from, last_index, last_term);
            }
            Body::InstallSnapshot { meta, offset, chunk: data, done, round } => {
                self.handle_install_snapshot(
                    from,
                    SnapshotChunk { meta, offset, data, done, round },
                );
            }
            Body::SnapshotReceived { last_index, offset, round } => {
                self.handle_snapshot_received(from, last_index, offset, round);
            }
            Body::ReadIndex { id } => self.handle_read_index(from, id),
            Body::ReadIndexReply { id, index } => self.handle_read_index_reply(from, id, index),
            Body::PreVote { .. } | Body::PreVoteReply { .. } => {
                unreachable!("these are of no term")
            }
        }
    }

    /// Handles a message of an earlier term. Requests get a reply with the current term, so that
    /// the sender steps down; replies are ignored.
    fn handle_stale(&mut self, from: NodeId, body: &Body) {
        match body {
            Body::RequestVote { .. } => {
                self.send(from, Body::RequestVoteReply { granted: false });
            }
            Body::InstallSnapshot { meta: SnapshotMeta { last_index, .. }, .. } => {
                let last_index = *last_index;
                let offset = 0;
                let round = 0;
                self.send(from, Body::SnapshotReceived { last_index, offset, round });
            }
            Body::AppendEntries { prev_index, .. } => {
                let retry_from = self.log.last_index().next();
                // The sender may lead the current term by now, with rounds that began anew. Round 0
                // confirms none of them.
                let prev_index = *prev_index;
                let round = 0;
                let repairing = self.repairing.is_some();
                self.send(from, Body::AppendRejected { prev_index, retry_from, round, repairing });
            }
            _ => {}
        }
    }
}
