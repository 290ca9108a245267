//! Collects what is wrong with the parameters of a fault.

use crate::workload::{Layout, Target, votes};

/// An invalid parameter: the keys that lead to it within the fault, and the message.
pub(crate) type ParameterError = (Vec<String>, String);

/// The validation errors of a fault in a cluster of these nodes.
pub(super) struct Errors<'a> {
    layout: &'a Layout,
    pub(super) found: Vec<ParameterError>,
}

impl<'a> Errors<'a> {
    pub(super) fn new(layout: &'a Layout) -> Self {
        Self { layout, found: Vec::new() }
    }

    /// Returns the number of nodes in the cluster.
    pub(super) fn nodes(&self) -> u32 {
        self.layout.nodes.len() as u32
    }

    /// Returns the number of voters, and the word for them in messages.
    pub(super) fn voters(&self) -> (u32, &'static str) {
        let voters = self.layout.voters().len() as u32;
        (voters, if voters < self.nodes() { "voters" } else { "nodes" })
    }

    /// Rejects a target that names a node or a role without a vote.
    pub(super) fn only_voters(&mut self, key: &str, target: &Target) {
        let votes = match target {
            Target::OfRole(_, role) => self.layout.role(role).is_none_or(|role| role.votes),
            _ => target.named().iter().all(|node| votes(&self.layout.roles, node)),
        };
        self.require(votes, &[key], "the target must be a voter");
    }

    /// Reports a parameter unless the condition holds. Without keys, reports the fault itself.
    pub(super) fn require(&mut self, holds: bool, keys: &[&str], message: impl Into<String>) {
        if !holds {
            let keys = keys.iter().map(ToString::to_string).collect();
            self.found.push((keys, message.into()));
        }
    }

    /// Reports a parameter. An empty key stands for the fault itself.
    pub(super) fn add(&mut self, key: &str, message: String) {
        let keys: &[&str] = if key.is_empty() { &[] } else { &[key] };
        self.require(false, keys, message);
    }

    /// Rejects a target that the cluster cannot have.
    pub(super) fn target(&mut self, keys: &[&str], target: &Target) {
        for message in target.problems(self.layout) {
            self.require(false, keys, message);
        }
    }

    /// Rejects a target that may mean several nodes.
    pub(super) fn one_node(&mut self, key: &str, target: &Target) {
        self.require(target.is_one(), &[key], "the target must be a single node");
    }

    /// Rejects the two ends of the affected links if there are no such links.
    pub(super) fn ends(&mut self, from: &Target, to: &Target) {
        let one = matches!(
            from,
            Target::Leader | Target::LeaderOf(_) | Target::Candidate | Target::Node(_)
        );
        let is_majority = *from.without_role() == Target::Majority;
        let overlaps_itself = one || is_majority;
        let itself = from == to && overlaps_itself;
        self.require(!itself, &[], "a node has no link to itself");
        let has_links = self.nodes() >= 2 || [from, to].iter().any(|end| **end == Target::Clients);
        self.require(has_links, &[], "a single node has links only to `clients`");
    }
}
