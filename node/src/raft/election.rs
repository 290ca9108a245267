//! Elections: campaigning and voting (5.2, 5.4.1; dissertation, 9.6 and 6.2).

use std::collections::BTreeSet;

use super::core::Raft;
use super::effects::HardState;
use super::message::Body;
use super::role::Role;
use crate::id::{LogIndex, NodeId, Term};
use crate::trace::Event;

impl Raft {
    /// Campaigns when the election timeout has expired. Until then, repeats requests at every
    /// heartbeat interval.
    pub(super) fn maybe_campaign(&mut self) {
        if self.elapsed_ticks >= self.election_timeout_ticks && self.may_campaign() {
            self.pre_campaign();
        } else if self.elapsed_ticks.is_multiple_of(self.config.heartbeat_ticks) {
            self.request_missing_votes();
        }
    }

    /// Whether this node may become leader: it is a voter as far as it knows, and its log is
    /// complete. A removed node may campaign until its removal is committed, because its log may be
    /// the only one that is long enough to win (dissertation, 4.2.2).
    ///
    /// Voting does not depend on this. A node must vote even if it does not know yet that it is a
    /// voter, or its candidate could not win (etcd's `campaign_learner_must_vote`).
    pub(super) fn may_campaign(&self) -> bool {
        let id = self.config.id;
        let votes = self.configuration().is_voter(id)
            || self.configuration_at(self.commit).is_voter(id) && !self.change_is_committed();
        votes && !self.is_repairing()
    }

    /// Starts a pre-vote: asks whether an election could be won, without a new term and without a
    /// durable change (9.6).
    fn pre_campaign(&mut self) {
        let grants = BTreeSet::from([self.config.id]);
        self.role = Role::PreCandidate { grants };
        self.reset_election_timeout();
        self.trace(Event::BecamePreCandidate);
        self.request_missing_votes();
        self.maybe_win(); // A single node is a majority.
    }

    /// Starts an election in the next term. With `transfer`, the leader asked for it, and leader
    /// stickiness does not apply.
    pub(super) fn campaign(&mut self, transfer: bool) {
        let term = self.term().next();
        self.set_hard_state(HardState { term, vote: Some(self.config.id) });
        self.role = Role::Candidate { votes: BTreeSet::from([self.config.id]), transfer };
        self.reset_election_timeout();
        self.trace(Event::BecameCandidate);
        self.trace(Event::VoteGranted { candidate: self.config.id });
        self.request_missing_votes();
        self.maybe_win();
    }

    /// Requests the votes that are still missing. Earlier requests may have been lost.
    fn request_missing_votes(&mut self) {
        let last_index = self.log.last_index();
        let last_term = self.log.last_term();
        let (granted, body) = match &self.role {
            Role::PreCandidate { grants } => (grants, Body::PreVote { last_index, last_term }),
            Role::Candidate { votes, transfer } => {
                (votes, Body::RequestVote { last_index, last_term, transfer: *transfer })
            }
            Role::Follower { .. } | Role::Leader(_) => return,
        };
        let members = self.configuration().members();
        let votes = |id: &NodeId| self.configuration().is_voter(*id) && !granted.contains(id);
        let missing: Vec<_> = members.into_iter().filter(votes).collect();
        for peer in missing {
            self.send(peer, body.clone());
        }
    }

    /// Leader stickiness: whether this node leads, or heard from a leader within the shortest
    /// election timeout (6.2). Such a node ignores candidates, so that partitioned or removed
    /// nodes do not depose a healthy leader.
    pub(super) fn heard_leader_recently(&self) -> bool {
        // Without a majority the leader would have stepped down (`maybe_step_down`).
        self.leads() || self.ticks_since_leader < self.config.election_timeout_ticks.start
    }

    /// Whether a candidate's log is at least as up to date as this one: by last term, then by
    /// length (5.4.1).
    fn is_up_to_date(&self, last_index: LogIndex, last_term: Term) -> bool {
        (last_term, last_index) >= (self.log.last_term(), self.log.last_index())
    }

    /// Handles a pre-vote request, which changes nothing here. It always gets a reply: a sender
    /// with an old term must learn the new one, or it would ask for ever.
    pub(super) fn handle_pre_vote(
        &mut self,
        from: NodeId,
        term: Term,
        last_index: LogIndex,
        last_term: Term,
    ) {
        let granted = term >= self.term()
            && !self.heard_leader_recently()
            && !self.is_repairing()
            && self.is_up_to_date(last_index, last_term);
        self.send(from, Body::PreVoteReply { campaign: term.next(), granted });
    }

    /// Handles a pre-vote reply. Replies of lower terms count, but not those to an earlier
    /// campaign.
    pub(super) fn handle_pre_vote_reply(
        &mut self,
        from: NodeId,
        term: Term,
        campaign: Term,
        granted: bool,
    ) {
        if term > self.term() {
            self.become_follower(term, None);
            return;
        }
        let asked = self.term().next();
        let Role::PreCandidate { grants } = &mut self.role else { return };
        if granted && campaign == asked {
            grants.insert(from);
            self.maybe_win();
        }
    }

    /// Handles RequestVote: grants one vote a term, to an up-to-date candidate.
    pub(super) fn handle_request_vote(
        &mut self,
        candidate: NodeId,
        last_index: LogIndex,
        last_term: Term,
    ) {
        // A repeated request of the same candidate gets the same reply.
        let free = self.hard_state.vote.is_none_or(|vote| vote == candidate);
        let up_to_date = self.is_up_to_date(last_index, last_term);
        // A repairing node cannot check whether a log has every entry that it once acknowledged.
        let granted = free && up_to_date && !self.is_repairing();
        if granted && self.hard_state.vote != Some(candidate) {
            self.set_hard_state(HardState { term: self.term(), vote: Some(candidate) });
            self.trace(Event::VoteGranted { candidate });
        }
        if granted && matches!(self.role, Role::Follower { .. } | Role::PreCandidate { .. }) {
            self.reset_election_timeout(); // Give the candidate time to win.
        }
        self.send(candidate, Body::RequestVoteReply { granted });
    }

    pub(super) fn handle_request_vote_reply(&mut self, from: NodeId, granted: bool) {
        let Role::Candidate { votes, .. } = &mut self.role else { return };
        if granted {
            votes.insert(from); // A set: a repeated reply counts once.
            self.maybe_win();
        }
    }

    /// Advances after a majority of grants: from pre-candidate to candidate, from candidate to
    /// leader.
    fn maybe_win(&mut self) {
        let (Role::PreCandidate { grants: granted } | Role::Candidate { votes: granted, .. }) =
            &self.role
        else {
            return;
        };
        let won = self.agreed(|id| u64::from(granted.contains(&id))) > 0;
        match self.role {
            Role::PreCandidate { .. } if won => self.campaign(false),
            Role::Candidate { .. } if won => self.become_leader(),
            _ => {}
        }
    }

    /// CheckQuorum: steps down after an election timeout without contact to a majority. Another
    /// node may lead by now, and clients would wait in vain.
    pub(super) fn maybe_step_down(&mut self) {
        let Role::Leader(leadership) = &self.role else { return };
        let id = self.config.id;
        let now = leadership.ticks;
        let heard = |peer| match leadership.progress.get(&peer) {
            Some(progress) => progress.heard_at,
            None if peer == id => now,
            None => 0,
        };
        let ticks_since_leader = now - self.agreed(heard);
        if ticks_since_leader >= u64::from(self.config.election_timeout_ticks.end) {
            self.become_follower(self.term(), None);
        }
    }
}
