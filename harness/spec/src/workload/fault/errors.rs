//! Collects what is wrong with the parameters of a fault.

use crate::workload::Target;

/// An invalid parameter: the keys that lead to it within the fault, and the message.
pub(crate) type ParameterError = (Vec<String>, String);

/// The validation errors of a fault in a cluster of these nodes.
pub(super) struct Errors<'a> {
    nodes: &'a [String],
    pub(super) found: Vec<ParameterError>,
}

impl<'a> Errors<'a> {
    pub(super) fn new(nodes: &'a [String]) -> Self {
        Self { nodes, found: Vec::new() }
    }

    /// Returns the number of nodes in the cluster.
    pub(super) fn nodes(&self) -> u32 {
        self.nodes.len() as u32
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
        for message in target.objections(self.nodes) {
            self.require(false, keys, message);
        }
    }

    /// Rejects a target that may mean several nodes.
    pub(super) fn one_node(&mut self, key: &str, target: &Target) {
        self.require(target.is_one(), &[key], "the target must be a single node");
    }

    /// Rejects the two ends of the affected links if there are no such links.
    pub(super) fn ends(&mut self, from: &Target, to: &Target) {
        let one = matches!(from, Target::Leader | Target::Candidate | Target::Node(_));
        let itself = from == to && (one || *from == Target::Majority);
        self.require(!itself, &[], "a node has no link to itself");
        let has_links = self.nodes() >= 2 || [from, to].iter().any(|end| **end == Target::Clients);
        self.require(has_links, &[], "a single node has links only to `clients`");
    }
}
