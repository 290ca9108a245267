//! Leadership transfer (dissertation, 3.10): at an orderly shutdown no node has to wait for an
//! election timeout.

use super::core::Raft;
use super::effects::Answer;
use super::message::Body;
use super::refusal::Refusal;
use super::role::{Role, Transfer};
use crate::id::{LogIndex, NodeId, Term};

/// The state of a leadership transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransferState {
    /// TimeoutNow was not sent in this term.
    None,
    /// The leader waits for its successor.
    InProgress,
    /// The leader no longer waits, but it has sent TimeoutNow in this term, and the receiver may
    /// still take over.
    TimeoutNowSent,
}

impl Raft {
    /// Checks whether this node could begin a transfer to another one now.
    pub fn check_transfer(&self, to: NodeId) -> Result<(), Answer> {
        let Role::Leader(leadership) = &self.role else {
            return Err(Answer::NotLeader { leader: self.leader() });
        };
        if leadership.transfer.is_some() {
            return Err(Answer::Refused(Refusal::TransferInProgress));
        }
        let votes = self.configuration().voters.contains(&to);
        if votes { Ok(()) } else { Err(Answer::Refused(Refusal::NoVoter(to))) }
    }

    /// The state of the transfer in this term; `None` if this node does not lead.
    pub fn transfer_state(&self) -> Option<TransferState> {
        let Role::Leader(leadership) = &self.role else { return None };
        Some(match (leadership.transfer, leadership.timeout_now_sent) {
            (Some(_), _) => TransferState::InProgress,
            (None, true) => TransferState::TimeoutNowSent,
            (None, false) => TransferState::None,
        })
    }

    /// Begins a transfer to the given node. Without one, it chooses the voter with the longest
    /// matching log among those heard from recently. Nodes that repair their log are skipped.
    pub(super) fn handle_transfer(&mut self, to: Option<NodeId>) {
        let configuration = self.configuration().clone();
        let ticks_left = self.config.election_timeout_ticks.end;
        let Role::Leader(leadership) = &mut self.role else { return };
        let lately =
            leadership.ticks.saturating_sub(self.config.election_timeout_ticks.start.into());
        let may_lead = leadership.progress.iter().filter(|(id, progress)| {
            let is_meant = to.map_or(progress.heard_at >= lately, |wanted| wanted == **id);
            is_meant && configuration.voters.contains(id) && !progress.repairing
        });
        let best = may_lead.max_by_key(|(_, progress)| (progress.match_index, progress.heard_at));
        let Some(to) = best.map(|(id, _)| *id) else { return };
        leadership.transfer = Some(Transfer { to, ticks_left });
        self.send_entries(to);
        self.maybe_send_timeout_now(to);
    }

    /// The node to which this one is transferring its leadership.
    pub fn successor(&self) -> Option<NodeId> {
        let Role::Leader(leadership) = &self.role else { return None };
        leadership.transfer.map(|transfer| transfer.to)
    }

    /// Sends TimeoutNow to the next leader once it has the whole log.
    pub(super) fn maybe_send_timeout_now(&mut self, peer: NodeId) {
        let last_index = self.log.last_index();
        let last_term = self.log.last_term();
        let Role::Leader(leadership) = &mut self.role else { return };
        let Some(progress) = leadership.progress.get(&peer) else { return };
        let chosen = leadership.transfer.is_some_and(|transfer| transfer.to == peer);
        if chosen && progress.match_index == last_index {
            // From now on another leader may be elected at any moment, however late the message
            // arrives.
            leadership.timeout_now_sent = true;
            self.send(peer, Body::TimeoutNow { last_index, last_term });
        }
    }

    /// Counts a tick for the transfer and abandons it when it times out.
    pub(super) fn abandon_transfer(&mut self) {
        let Role::Leader(leadership) = &mut self.role else { return };
        leadership.transfer = match leadership.transfer {
            Some(Transfer { to, ticks_left }) if ticks_left > 1 => {
                Some(Transfer { to, ticks_left: ticks_left - 1 })
            }
            _ => None,
        };
    }

    /// Handles TimeoutNow: starts an election if this node has the leader's whole log.
    pub(super) fn handle_timeout_now(
        &mut self,
        leader: NodeId,
        last_index: LogIndex,
        last_term: Term,
    ) {
        let has_it_all = (self.log.last_term(), self.log.last_index()) >= (last_term, last_index);
        if self.leader() == Some(leader) && has_it_all && self.may_campaign() {
            self.campaign(true);
        }
    }
}
