//! Sends clients to the nodes that lead according to the system file, as a database router does.

use std::sync::Arc;

use faultline_systems::System;

use crate::observer::Observer;

/// Chooses nodes for clients whose responses name no leader.
#[derive(Clone)]
pub(crate) struct Router {
    pub(crate) observer: Arc<Observer>,
    pub(crate) system: Arc<dyn System>,
}

impl Router {
    /// Whether a client may stay with a node that serves it. It may, even if the node has a
    /// successor: a deposed leader that has not noticed is what many workloads look for.
    pub(super) fn still_leads(&self, node: &str) -> bool {
        // The claim of an earlier process says nothing about the current one.
        self.observer.claimed(node).is_some_and(|at| Some(at) >= self.system.started(node))
    }

    /// Returns the newest leader, if any node leads. Those of shards take turns, from the node at
    /// the index `first` on.
    pub(super) fn leader(&self, nodes: &[String], first: usize) -> Option<String> {
        if let Some(leaders) = self.observer.shard_leaders() {
            let mut in_turn = nodes[first..].iter().chain(nodes);
            return in_turn.find(|node| leaders.contains(node) && self.still_leads(node)).cloned();
        }
        let mut leaders = self.observer.leaders().into_iter().map(|leader| leader.node);
        leaders.rfind(|node| self.still_leads(node)).or_else(|| self.system.last_logged_leader())
    }
}
