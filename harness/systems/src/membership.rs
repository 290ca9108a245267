//! Which nodes of a run are members of its cluster, and which of them vote.
//!
//! For example, a run has five nodes, of which n1 to n3 form the cluster. While an operator adds
//! n4, that node is joining, and the voters are either the three or all four. Faults, clients,
//! templates and checks all ask here.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use faultline_spec::workload::{Layout, Standing};
use tokio::sync::watch;

use crate::Members;

/// The members of a run's cluster. Its clones share them.
#[derive(Clone, Debug, Default)]
pub struct Membership(Arc<watch::Sender<State>>);

/// Tells a client which nodes it may not use.
#[derive(Debug)]
pub struct ClosedNodes(watch::Receiver<State>);

#[derive(Clone, Debug, Default, PartialEq)]
struct State {
    /// The nodes at the start of the run.
    first: Layout,
    /// The nodes that are no members.
    outside: BTreeMap<String, Standing>,
    /// The members as they were last listed, or else as the changes so far have left them.
    members: Members,
    /// The nodes whose vote a request may have changed.
    in_doubt: BTreeSet<String>,
    /// How often each node has joined the cluster after its start.
    joins: BTreeMap<String, u32>,
    /// Whether an operator has asked for any change.
    has_changed: bool,
    /// Whether one was given up, so that it may or may not take effect.
    has_given_up: bool,
}

impl Membership {
    pub fn new(first: Layout) -> Self {
        let outside = first.standings.iter().cloned().collect();
        let members = Members { voters: first.voters(), ..Members::default() };
        Self(Arc::new(watch::Sender::new(State { first, outside, members, ..State::default() })))
    }

    /// Returns the nodes, each with its present standing.
    pub fn layout(&self) -> Layout {
        let State { first, outside, members, .. } = &*self.0.borrow();
        let learners = members.learners.iter().filter(|node| !members.outgoing.contains(node));
        let mut standings = BTreeMap::from_iter(learners.map(|it| (it.clone(), Standing::Learner)));
        standings.extend(outside.clone());
        Layout { standings: standings.into_iter().collect(), ..first.clone() }
    }

    pub fn members(&self) -> Members {
        self.0.borrow().members.clone()
    }

    /// Returns the sets of voters that may be in force. Progress needs a majority of each.
    pub fn quorums(&self) -> Vec<Vec<String>> {
        let State { first, members, in_doubt, .. } = &*self.0.borrow();
        let mut fewest = first.nodes.clone();
        fewest.retain(|node| members.voters.contains(node) && !in_doubt.contains(node));
        let mut most = first.nodes.clone();
        most.retain(|node| members.voters.contains(node) || in_doubt.contains(node));
        if fewest == most { vec![most] } else { vec![fewest, most] }
    }

    /// Whether a node is no member, or may be none.
    pub fn is_outside(&self, node: &str) -> bool {
        self.0.borrow().outside.contains_key(node)
    }

    /// Whether a node is known to be no member, and is not being added.
    pub fn has_left(&self, node: &str) -> bool {
        let State { outside, in_doubt, .. } = &*self.0.borrow();
        outside.get(node).is_some_and(|it| *it != Standing::Joining) && !in_doubt.contains(node)
    }

    pub fn has_changed(&self) -> bool {
        self.0.borrow().has_changed
    }

    /// Returns how often a node has joined the cluster after its start.
    pub fn joins(&self, node: &str) -> u32 {
        self.0.borrow().joins.get(node).copied().unwrap_or_default()
    }

    pub fn has_given_up(&self) -> bool {
        self.0.borrow().has_given_up
    }

    pub fn closed_nodes(&self) -> ClosedNodes {
        let mut receiver = self.0.subscribe();
        receiver.mark_changed();
        ClosedNodes(receiver)
    }

    pub fn note_change(&self) {
        self.update(|state| state.has_changed = true);
    }

    pub fn give_up(&self) {
        self.update(|state| state.has_given_up = true);
    }

    pub fn begin_join(&self, node: &str) {
        self.update(|state| {
            *state.joins.entry(node.into()).or_default() += 1;
            state.outside.insert(node.into(), Standing::Joining);
        });
    }

    /// Notes that a node has become a member, or else its standing outside.
    pub fn set_standing(&self, node: &str, standing: Option<Standing>) {
        self.update(|state| match standing {
            Some(standing) => drop(state.outside.insert(node.into(), standing)),
            None => drop(state.outside.remove(node)),
        });
    }

    /// Notes whether a request may have changed the vote of a node.
    pub fn set_in_doubt(&self, node: &str, is_in_doubt: bool) {
        self.update(|state| {
            state.in_doubt.remove(node);
            state.in_doubt.extend(is_in_doubt.then(|| node.into()));
        });
    }

    /// Notes who votes. A node that a system drops by itself stays a member: it has to come back.
    pub fn set_members(&self, members: Members) {
        self.update(|state| state.members = members);
    }

    /// Takes over the members that the reference node reports, and the standings that follow.
    pub fn follow(&self, members: &Members) {
        self.update(|state| {
            state.members = members.clone();
            state.outside.retain(|_, standing| *standing == Standing::Leaving);
            for node in state.first.nodes.iter().filter(|node| !members.contains(node)) {
                let is_removed = members.removed.contains(node);
                let standing = if is_removed { Standing::Removed } else { Standing::Spare };
                state.outside.entry(node.clone()).or_insert(standing);
            }
        });
    }

    fn update(&self, change: impl FnOnce(&mut State)) {
        self.0.send_if_modified(|state| {
            let before = state.clone();
            change(state);
            *state != before
        });
    }
}

impl ClosedNodes {
    /// Returns the nodes, unless they are as at the last call. One that leaves keeps its clients,
    /// which may get stale data from it.
    pub fn changed(&mut self) -> Option<Vec<String>> {
        // A pool without a run has no sender.
        if !self.0.has_changed().unwrap_or(false) {
            return None;
        }
        let state = self.0.borrow_and_update();
        let closed = state.outside.iter().filter(|(_, standing)| **standing != Standing::Leaving);
        Some(closed.map(|(node, _)| node.clone()).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(numbers: &[u32]) -> Vec<String> {
        numbers.iter().map(|number| format!("n{number}")).collect()
    }

    fn three_of_four() -> Membership {
        let standings = vec![("n4".into(), Standing::Spare)];
        Membership::new(Layout { nodes: names(&[1, 2, 3, 4]), standings, ..Layout::default() })
    }

    #[test]
    fn change_with_an_unknown_outcome_needs_a_majority_before_and_after() {
        let membership = three_of_four();
        assert_eq!(membership.quorums(), [names(&[1, 2, 3])]);
        membership.set_in_doubt("n4", true);
        assert_eq!(membership.quorums(), [names(&[1, 2, 3]), names(&[1, 2, 3, 4])]);
        membership.set_members(Members { voters: names(&[1, 2, 3, 4]), ..Members::default() });
        assert_eq!(membership.quorums(), [names(&[1, 2, 3]), names(&[1, 2, 3, 4])]);
        membership.set_in_doubt("n4", false);
        assert_eq!(membership.quorums(), [names(&[1, 2, 3, 4])]);
    }

    #[test]
    fn node_that_leaves_is_no_target_and_keeps_its_clients() {
        let membership = three_of_four();
        let mut closed = membership.closed_nodes();
        assert_eq!(closed.changed(), Some(names(&[4])));
        assert_eq!(closed.changed(), None);

        membership.set_standing("n1", Some(Standing::Leaving));
        assert_eq!(membership.layout().voters(), names(&[2, 3]));
        assert_eq!(closed.changed(), Some(names(&[4])));
        membership.set_standing("n1", Some(Standing::Spare));
        assert_eq!(closed.changed(), Some(names(&[1, 4])));
    }
}
