//! Faults and operator actions in a simulated cluster.

use std::collections::BTreeSet;

use super::VOTERS_MIN;
use super::cluster::Sim;
use crate::bug::Bug;
use crate::id::{NodeId, RequestId};
use crate::raft::Payload;
use crate::raft::effects::Input;

impl Sim {
    /// Occasionally crashes or restarts a node, cuts links, changes members or transfers the
    /// leadership.
    pub(super) fn break_something(&mut self) {
        match self.random.between(0, 120) {
            0..=2 => self.change_members(),
            3 => {
                let id = self.choose_node();
                self.step(id, Input::TransferLeadership { to: None });
                self.counters.transfers += 1;
            }
            _ => {}
        }
        if self.random.between(0, 100) == 0 {
            let id = self.choose_node();
            self.crash(id);
        }
        let down: Vec<_> =
            self.nodes.iter().filter(|(_, node)| node.raft.is_none()).map(|(id, _)| *id).collect();
        for id in down {
            if self.random.between(0, 8) == 0 {
                self.start(id);
            }
        }
        match self.random.between(0, 150) {
            0 => self.cut.clear(),
            1 => {
                let cut_off = self.choose_node();
                self.cut = self.links(|from, to| from == cut_off || to == cut_off);
            }
            2 => {
                let mute = self.choose_node();
                self.cut = self.links(|from, _| from == mute);
            }
            3 => {
                let border = self.any_node();
                self.cut = self.links(|from, to| (from <= border) != (to <= border));
            }
            4 | 5 => {
                // Two nodes that do not hear each other, connected by a third.
                let one = self.any_node();
                let other = self.any_node();
                self.cut =
                    self.links(|from, to| (from, to) == (one, other) || (to, from) == (one, other));
            }
            _ => {}
        }
    }

    /// Whether any disk has lost entries that it has not recovered.
    fn is_repairing(&self) -> bool {
        self.nodes.values().any(|node| node.disk.durable.damaged_up_to.is_some())
    }

    /// Whether any disk has members that its node does not know to be committed.
    fn is_changing(&self) -> bool {
        self.nodes.values().any(|node| {
            node.disk.durable.entries.iter().any(|entry| {
                let is_members = matches!(entry.payload, Payload::Configuration(_));
                is_members && entry.index.0 > node.committed
            })
        })
    }

    /// Adds or promotes a learner, or removes a voter, based on the leader's members.
    fn change_members(&mut self) {
        let id = self.choose_node();
        let is_repairing = self.is_repairing();
        let Some(raft) = self.nodes[&id].raft.as_ref().filter(|_| !is_repairing) else { return };
        let now = raft.configuration().clone();
        let members = now.members();
        let known = |id: &NodeId| members.contains(id) || now.removed.contains(id);
        let outside: Vec<_> = self.nodes.keys().copied().filter(|id| !known(id)).collect();
        let mut voters = now.voters;
        let mut learners = now.learners;
        // The planted bug about members needs many removals.
        let wild = self.nodes[&id].config.bug == Some(Bug::SingleServerChange2015);
        match self.random.between(0, 3) {
            0 => learners.extend(outside.first()),
            1 => voters.append(&mut learners),
            _ if wild => voters.retain(|voter| *voter == id || self.chance(50)),
            _ if voters.len() > VOTERS_MIN => {
                let place = self.random.between(0, voters.len() as u32) as usize;
                let gone = voters.iter().nth(place).copied();
                voters.retain(|id| Some(*id) != gone);
            }
            _ => return,
        }
        self.next_value += 1;
        let request = RequestId(self.next_value as u64);
        self.step(id, Input::ChangeMembers { id: request, voters, learners });
    }

    pub(super) fn links(&self, cut: impl Fn(NodeId, NodeId) -> bool) -> BTreeSet<(NodeId, NodeId)> {
        let ids: Vec<_> = self.nodes.keys().copied().collect();
        let pairs = ids.iter().flat_map(|from| ids.iter().map(move |to| (*from, *to)));
        pairs.filter(|(from, to)| cut(*from, *to)).collect()
    }

    /// Occasionally removes the end of a log and reports the damage. Only one disk is damaged at a
    /// time, and never during a membership change: the node with the longest log might not be a
    /// voter yet, and no leader could be elected.
    pub(super) fn maybe_damage(&mut self, id: NodeId) {
        if !self.faulty || self.is_repairing() || self.is_changing() || !self.chance(50) {
            return;
        }
        let node = self.nodes.get_mut(&id).expect("nodes are numbered");
        let committed = node.committed;
        let durable = &mut node.disk.durable;
        let Some(last) = durable.entries.last().map(|entry| entry.index) else { return };
        if last.0 > committed {
            durable.entries.retain(|entry| entry.index.0 <= committed);
            durable.damaged_up_to = Some(last);
            self.counters.damaged += 1;
        }
    }
}
