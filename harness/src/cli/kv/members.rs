//! `faultline kv members`: shows and changes the members of a cluster.

use std::collections::BTreeSet;

use clap::{Args, Subcommand};
use node::client::{Members, Status};
use node::raft::{MemberChange, NodeId};

/// Arguments; without a change the members are shown.
#[derive(Clone, Debug, Args)]
pub(super) struct MembersArguments {
    #[command(subcommand)]
    change: Option<Change>,
}

#[derive(Clone, Debug, Subcommand)]
enum Change {
    /// Add a node as a learner, which receives the log and does not vote
    Add { node: NodeId },
    /// Make a learner a voter once it has caught up
    Promote { node: NodeId },
    /// Make a voter a learner
    Demote { node: NodeId },
    /// Remove a member permanently; its name cannot be reused
    Remove { node: NodeId },
    /// Replace all members through joint consensus; members that are not named are removed
    /// permanently
    Set {
        /// The new voters, as n1,n2,n4; each must be a voter or a learner already
        #[arg(long, value_name = "NODES", value_delimiter = ',', required = true)]
        voters: Vec<NodeId>,
        /// The new learners
        #[arg(long, value_name = "NODES", value_delimiter = ',')]
        learners: Vec<NodeId>,
    },
}

impl MembersArguments {
    /// Returns the requested change, if any.
    pub(super) fn change(&self) -> Option<MemberChange> {
        Some(match self.change.clone()? {
            Change::Add { node } => MemberChange::Add(node),
            Change::Promote { node } => MemberChange::Promote(node),
            Change::Demote { node } => MemberChange::Demote(node),
            Change::Remove { node } => MemberChange::Remove(node),
            Change::Set { voters, learners } => {
                let set = |nodes: Vec<NodeId>| nodes.into_iter().collect::<BTreeSet<_>>();
                MemberChange::Replace { voters: set(voters), learners: set(learners) }
            }
        })
    }
}

/// Formats the members as the leader of the highest term knows them. Returns None if no node claims
/// to lead.
pub(super) fn format_led(statuses: &[Status]) -> Option<String> {
    let leading = statuses.iter().filter(|status| status.leads);
    let leader = leading.max_by_key(|status| status.term)?;
    Some(format!(
        "{}  led by {} in term {}",
        format_members(&leader.members),
        leader.id,
        leader.term
    ))
}

/// Formats the members in one line.
pub(super) fn format_members(members: &Members) -> String {
    let Members { index, committed, voters, outgoing, learners, removed } = members;
    let mut text = format!("voters {}", names(voters));
    for (what, ids) in [("instead of", outgoing), ("learners", learners), ("removed", removed)] {
        if !ids.is_empty() {
            text += &format!("  {what} {}", names(ids));
        }
    }
    match (index, committed) {
        (0, _) => text + "  since the beginning",
        (index, true) => text + &format!("  since entry {index}"),
        (index, false) => text + &format!("  with entry {index}, which is not committed yet"),
    }
}

fn names(ids: &[NodeId]) -> String {
    ids.iter().map(NodeId::to_string).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_formatted_in_one_line() {
        let ids = |ids: &[u32]| ids.iter().copied().map(NodeId).collect::<Vec<_>>();
        let founders = Members { voters: ids(&[1, 2, 3]), committed: true, ..Members::default() };
        assert_eq!(format_members(&founders), "voters n1 n2 n3  since the beginning");
        let joint = Members {
            index: 7,
            committed: false,
            voters: ids(&[1, 4]),
            outgoing: ids(&[1, 2]),
            learners: ids(&[2]),
            removed: ids(&[3]),
        };
        assert_eq!(
            format_members(&joint),
            "voters n1 n4  instead of n1 n2  learners n2  removed n3  with entry 7, which is not committed yet"
        );
    }
}
