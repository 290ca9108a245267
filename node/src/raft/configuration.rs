//! The members of the cluster, and majorities of them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::refusal::Refusal;
use crate::id::NodeId;

/// The members of the cluster as of some index of the log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Configuration {
    /// The voters.
    pub voters: BTreeSet<NodeId>,
    /// The previous voters during a joint change, which needs majorities of both sets (*joint
    /// consensus*). Otherwise empty.
    pub outgoing: BTreeSet<NodeId>,
    /// The learners, which receive the log without a vote. Every new node starts as one.
    pub learners: BTreeSet<NodeId>,
    /// The removed members. Their names are never used again, because a new node of that name would
    /// not know earlier votes.
    pub removed: BTreeSet<NodeId>,
}

/// A membership change that an operator asks for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MemberChange {
    /// Adds a new node as a learner.
    Add(NodeId),
    /// Makes a learner a voter once it has caught up.
    Promote(NodeId),
    /// Makes a voter a learner.
    Demote(NodeId),
    /// Removes a member permanently.
    Remove(NodeId),
    /// Replaces all members in one joint change. Members that are not listed are removed
    /// permanently.
    Replace {
        /// The new voters.
        voters: BTreeSet<NodeId>,
        /// The new learners.
        learners: BTreeSet<NodeId>,
    },
}

/// The size of a majority. Two majorities always share a node.
pub(super) fn majority(nodes: usize) -> usize {
    nodes / 2 + 1
}

impl Configuration {
    /// The initial configuration of a cluster.
    pub(super) fn founded_by(voters: BTreeSet<NodeId>) -> Self {
        Self { voters, ..Self::default() }
    }

    /// Whether a joint change is in progress.
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Whether this node votes.
    pub fn is_voter(&self, id: NodeId) -> bool {
        self.voters.contains(&id) || self.outgoing.contains(&id)
    }

    /// All voters and learners.
    pub fn members(&self) -> BTreeSet<NodeId> {
        [&self.voters, &self.outgoing, &self.learners].into_iter().flatten().copied().collect()
    }

    /// These voters and learners instead, in one step.
    pub(super) fn with(&self, voters: BTreeSet<NodeId>, learners: BTreeSet<NodeId>) -> Self {
        let learners = learners.difference(&voters).copied().collect();
        Self { voters, learners, outgoing: BTreeSet::new(), removed: self.removed.clone() }
    }

    /// The voters and learners after a change.
    ///
    /// # Errors
    ///
    /// The reason why these members do not allow the change. Whether the leader may change members
    /// now is checked elsewhere.
    pub fn changed(
        &self,
        change: &MemberChange,
    ) -> Result<(BTreeSet<NodeId>, BTreeSet<NodeId>), Refusal> {
        if self.is_joint() {
            return Err(Refusal::ChangeUnderWay);
        }
        let mut voters = self.voters.clone();
        let mut learners = self.learners.clone();
        match change {
            MemberChange::Add(id) if self.members().contains(id) => {
                return Err(Refusal::IsMember(*id));
            }
            MemberChange::Add(id) => drop(learners.insert(*id)),
            MemberChange::Promote(id) if !learners.remove(id) => {
                return Err(Refusal::NoLearner(*id));
            }
            MemberChange::Promote(id) => drop(voters.insert(*id)),
            MemberChange::Demote(id) if !voters.remove(id) => return Err(Refusal::NoVoter(*id)),
            MemberChange::Demote(id) => drop(learners.insert(*id)),
            MemberChange::Remove(id) if !voters.remove(id) && !learners.remove(id) => {
                return Err(Refusal::NoMember(*id));
            }
            MemberChange::Remove(_) => {}
            MemberChange::Replace { voters: new, learners: others } => {
                voters = new.clone();
                learners = others.clone();
            }
        }
        Ok((voters, learners))
    }

    /// The highest number that a majority has reached; during a joint change, both majorities.
    /// Elections, commits, reads, leases and CheckQuorum all use it: with granted votes (0 or 1),
    /// match indexes, confirmed rounds or contact times.
    ///
    /// `majority` maps the number of voters to the size of a majority.
    pub(super) fn agreed(
        &self,
        majority: fn(usize) -> usize,
        reached: impl Fn(NodeId) -> u64,
    ) -> u64 {
        let of = |voters: &BTreeSet<NodeId>| {
            let mut numbers: Vec<_> = voters.iter().map(|id| reached(*id)).collect();
            numbers.sort_unstable_by(|a, b| b.cmp(a));
            numbers.get(majority(numbers.len()) - 1).copied().unwrap_or_default()
        };
        if self.is_joint() { of(&self.voters).min(of(&self.outgoing)) } else { of(&self.voters) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(ids: &[u32]) -> BTreeSet<NodeId> {
        ids.iter().copied().map(NodeId).collect()
    }

    fn check(voters: &[u32], outgoing: &[u32], reached: &[u64], expected: u64) {
        let configuration = Configuration {
            voters: ids(voters),
            outgoing: ids(outgoing),
            ..Configuration::default()
        };
        let agreed = configuration.agreed(majority, |id| reached[id.0 as usize - 1]);
        assert_eq!(agreed, expected, "{configuration:?} {reached:?}");
    }

    #[test]
    fn joint_configuration_needs_both_majorities() {
        check(&[1], &[], &[7], 7);
        check(&[1, 2], &[], &[7, 3], 3);
        check(&[1, 2, 3], &[], &[7, 3, 5], 5);
        check(&[1, 2, 3, 4], &[], &[7, 3, 5, 1], 3);
        check(&[1, 2, 3, 4, 5], &[], &[7, 3, 5, 1, 9], 5);
        check(&[3, 4, 5], &[1, 2, 3], &[9, 9, 1, 2, 2], 2);
        check(&[3, 4, 5], &[1, 2, 3], &[1, 2, 9, 8, 7], 2);
        check(&[], &[], &[], 0);
    }

    #[test]
    fn membership_change_requires_the_right_kind_of_member() {
        let now = Configuration {
            voters: ids(&[1, 2, 3]),
            learners: ids(&[4]),
            removed: ids(&[5]),
            ..Configuration::default()
        };
        let check = |change: MemberChange, expected: Result<(&[u32], &[u32]), Refusal>| {
            let expected = expected.map(|(voters, learners)| (ids(voters), ids(learners)));
            assert_eq!(now.changed(&change), expected, "{change:?}");
        };
        check(MemberChange::Add(NodeId(6)), Ok((&[1, 2, 3], &[4, 6])));
        check(MemberChange::Add(NodeId(1)), Err(Refusal::IsMember(NodeId(1))));
        check(MemberChange::Add(NodeId(4)), Err(Refusal::IsMember(NodeId(4))));
        check(MemberChange::Promote(NodeId(4)), Ok((&[1, 2, 3, 4], &[])));
        check(MemberChange::Promote(NodeId(3)), Err(Refusal::NoLearner(NodeId(3))));
        check(MemberChange::Demote(NodeId(3)), Ok((&[1, 2], &[3, 4])));
        check(MemberChange::Demote(NodeId(4)), Err(Refusal::NoVoter(NodeId(4))));
        check(MemberChange::Remove(NodeId(3)), Ok((&[1, 2], &[4])));
        check(MemberChange::Remove(NodeId(4)), Ok((&[1, 2, 3], &[])));
        check(MemberChange::Remove(NodeId(5)), Err(Refusal::NoMember(NodeId(5))));
        let joint = Configuration { outgoing: ids(&[1]), ..now.clone() };
        let change = MemberChange::Add(NodeId(6));
        assert_eq!(joint.changed(&change), Err(Refusal::ChangeUnderWay));
    }
}
