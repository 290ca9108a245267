//! The roles of the nodes at the moment when a fault is injected.

use faultline_spec::plan::ClusterView;
use faultline_spec::workload::Layout;

use crate::observer::{Leader, Observer};

/// Who runs, leads and stands for election: the targets of a fault are resolved from this.
#[derive(Clone, Debug, Default)]
pub(super) struct Roles {
    pub(super) running: Vec<String>,
    pub(super) leader: Option<Leader>,
    /// The leaders of a sharded cluster, which has no `leader`.
    pub(super) shard_leaders: Vec<String>,
    /// The keys whose leader is known, each with that node.
    pub(super) key_leaders: Vec<(String, String)>,
    pub(super) candidates: Vec<String>,
    /// The names that the sequence has given, each with its node.
    pub(super) names: Vec<(String, String)>,
}

impl Roles {
    /// Adds a leader that the observer has found, or those of all shards.
    pub(super) fn led_by(self, leader: Option<Leader>, observer: &Observer) -> Self {
        match observer.shard_leaders() {
            Some(shard_leaders) => Self { shard_leaders, ..self },
            None => Self { leader, ..self },
        }
    }

    pub(super) fn view<'a>(&'a self, layout: &'a Layout, seed: u64) -> ClusterView<'a> {
        ClusterView {
            nodes: &layout.nodes,
            roles: &layout.roles,
            standings: &layout.standings,
            running: &self.running,
            leader: self.leader.as_ref().map(|leader| leader.node.as_str()),
            shard_leaders: &self.shard_leaders,
            key_leaders: &self.key_leaders,
            candidates: &self.candidates,
            names: &self.names,
            seed,
        }
    }

    /// Names a node in a sentence, the leader with its term: `leader n1 (term 3)`.
    pub(super) fn describe(&self, name: &str) -> String {
        if let Some(leader) = &self.leader
            && leader.node == name
        {
            leader.to_string()
        } else if self.shard_leaders.iter().any(|it| it == name) {
            format!("leader {name}")
        } else {
            name.to_string()
        }
    }

    /// Names several nodes in a sentence.
    pub(super) fn describe_all(&self, names: &[String]) -> String {
        names.iter().map(|name| self.describe(name)).collect::<Vec<_>>().join(", ")
    }
}
