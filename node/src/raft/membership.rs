//! Membership changes by joint consensus (6; dissertation, 4.3 and 4.1).
//!
//! The members are an entry of the log. Every node uses them from the moment when it appends the
//! entry. If the entry is truncated, the previous members are active again.

use std::collections::BTreeSet;

use super::configuration::Configuration;
use super::core::Raft;
use super::effects::Answer;
use super::log::Payload;
use super::progress::Progress;
use super::refusal::Refusal;
use super::role::{Proposal, Role};
use crate::id::{LogIndex, NodeId, RequestId};
use crate::trace::Event;

impl Raft {
    /// The active members: those of the last configuration entry, committed or not.
    pub fn configuration(&self) -> &Configuration {
        self.configurations.last_key_value().expect("there is always one").1
    }

    /// The index of the entry with the active members; 0 for the initial ones.
    pub fn configured_at(&self) -> LogIndex {
        *self.configurations.last_key_value().expect("there is always one").0
    }

    /// The members as of an index.
    pub(super) fn configuration_at(&self, index: LogIndex) -> &Configuration {
        self.configurations.range(..=index).next_back().expect("there is always one").1
    }

    /// Whether the active members are committed.
    pub fn change_is_committed(&self) -> bool {
        self.configured_at() <= self.commit
    }

    /// Handles a membership change: validates it and appends its first entry.
    pub(super) fn handle_change(
        &mut self,
        id: RequestId,
        voters: BTreeSet<NodeId>,
        learners: BTreeSet<NodeId>,
    ) {
        if !self.leads() {
            let leader = self.leader();
            self.respond(id, Answer::NotLeader { leader });
            return;
        }
        let checked =
            self.check_previous_change().and_then(|()| self.check_members(&voters, &learners));
        if let Err(refusal) = checked {
            self.respond(id, Answer::Refused(refusal));
            return;
        }
        let outgoing = self.configuration().voters.clone();
        let new = self.configuration().with(voters, learners);
        if new.voters == outgoing {
            self.append_final(new, Some(id)); // No majority changes.
            return;
        }
        if let Role::Leader(leadership) = &mut self.role {
            leadership.change = Some(id);
        }
        let joint = Configuration { outgoing, ..new };
        self.append_and_replicate(Payload::Configuration(joint.into()));
    }

    /// Checks that the previous change is complete.
    fn check_previous_change(&self) -> Result<(), Refusal> {
        let Role::Leader(leadership) = &self.role else { return Ok(()) };
        // A change of an earlier leader may be in progress unnoticed until an entry of this term is
        // committed (Ongaro, 2015).
        if self.commit < leadership.noop_index {
            return Err(Refusal::TermNotCommitted);
        }
        if self.configuration().is_joint() || !self.change_is_committed() {
            return Err(Refusal::ChangeUnderWay);
        }
        Ok(())
    }

    /// Checks whether these can become the members now.
    pub(super) fn check_members(
        &self,
        voters: &BTreeSet<NodeId>,
        learners: &BTreeSet<NodeId>,
    ) -> Result<(), Refusal> {
        let Role::Leader(leadership) = &self.role else { return Ok(()) };
        let now = self.configuration();
        if leadership.transfer.is_some() {
            return Err(Refusal::TransferInProgress);
        }
        if voters.is_empty() {
            return Err(Refusal::NoVoters);
        }
        if let Some(id) = voters.union(learners).find(|id| now.removed.contains(id)) {
            return Err(Refusal::NameUsed(*id));
        }
        let lag_max = self.config.limits.learner_lag_entries;
        let has_caught_up = |id: &NodeId| {
            let matched = leadership.progress.get(id).map(|progress| progress.match_index.0);
            matched.is_some_and(|matched| matched + lag_max >= self.log.last_index().0)
        };
        let ready = |id: &NodeId| now.voters.contains(id) || has_caught_up(id);
        voters.iter().find(|id| !ready(id)).map_or(Ok(()), |id| Err(Refusal::NotCaughtUp(*id)))
    }

    /// Appends the final entry of a change, which is its only one if the voters stay the same.
    /// Members that leave are added to the removed ones.
    pub(super) fn append_final(&mut self, new: Configuration, id: Option<RequestId>) {
        let new = Configuration { outgoing: BTreeSet::new(), ..new };
        let gone = self.configuration().members().difference(&new.members()).copied().collect();
        let removed = new.removed.union(&gone).copied().collect();
        let index = self.log.last_index().next();
        if let (Role::Leader(leadership), Some(id)) = (&mut self.role, id) {
            leadership.proposals.insert(index, Proposal { id, bytes: 0 });
        }
        self.append_and_replicate(Payload::Configuration(Box::new(Configuration {
            removed,
            ..new
        })));
    }

    /// Appends the final entry once the joint one is committed, no matter which leader began the
    /// change. A leader that is no longer a member steps down.
    pub(super) fn maybe_finish_change(&mut self) {
        let committed = self.change_is_committed();
        let Role::Leader(leadership) = &mut self.role else { return };
        let own_term = self.commit >= leadership.noop_index;
        if !own_term || !committed {
            return;
        }
        let id = leadership.change.take();
        let now = self.configuration().clone();
        if now.is_joint() {
            self.append_final(now, id);
        } else if !now.voters.contains(&self.config.id) {
            for peer in self.peers() {
                self.send_append(peer, true); // Tells them the commit index.
            }
            self.become_follower(self.term(), None);
        }
    }

    /// Forgets the configurations of truncated entries.
    pub(super) fn forget_configurations(&mut self, from: LogIndex) {
        if !self.configurations.split_off(&from).is_empty() {
            self.configuration_changed();
        }
    }

    /// Sets the configuration at the base of the log and forgets those before it.
    pub(super) fn configurations_begin(&mut self, index: LogIndex, configuration: Configuration) {
        self.configurations = self.configurations.split_off(&index.next());
        self.configurations.insert(index, configuration);
    }

    /// Traces the active members. A leader updates the peers to which it replicates.
    pub(super) fn configuration_changed(&mut self) {
        let Configuration { voters, outgoing, learners, .. } = self.configuration().clone();
        let members = self.configuration().members();
        let next = self.log.last_index().next();
        if let Role::Leader(leadership) = &mut self.role {
            let now = leadership.ticks;
            leadership.progress.retain(|id, _| members.contains(id));
            for peer in members.iter().filter(|id| **id != self.config.id) {
                let unknown = || Progress::unknown(next, now);
                leadership.progress.entry(*peer).or_insert_with(unknown);
            }
        }
        let list = |ids: BTreeSet<NodeId>| ids.into_iter().collect();
        self.trace(Event::Configured {
            voters: list(voters),
            outgoing: list(outgoing),
            learners: list(learners),
        });
    }
}
