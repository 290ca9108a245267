//! The conditions under which the system has to serve: which nodes and links are untouched, and
//! whether another fault would exceed the fault budget.

use std::collections::BTreeSet;

use faultline_base::recorder::Line;
use faultline_spec::plan::{CLIENTS, Damage};
use faultline_spec::workload::fault::{Fault, Harm};
use faultline_systems::Members;
use serde_json::{Value, json};

use super::injector::{ActiveFault, FaultInjector};
use crate::cluster::Cluster;

impl FaultInjector {
    /// The nodes that run and reach each other, as far as we know.
    pub(crate) fn connected_majority(&self) -> Vec<String> {
        self.damage().connected(&self.system.layout())
    }

    /// The nodes that run and whose links no fault touches.
    pub(crate) fn untouched_majority(&self) -> Vec<String> {
        self.damage().untouched(&self.system.layout())
    }

    /// The nodes that have to serve, because no active fault touches them or keeps them from a
    /// majority. They may be down all the same.
    pub(crate) fn expected_nodes(&self) -> Vec<String> {
        let layout = &self.system.layout();
        let damage = self.active.iter().fold(Damage::default(), |sum, it| sum.with(&it.damage));
        let mut nodes = damage.untouched(layout);
        if !self.must_serve_with(&nodes) {
            return Vec::new();
        }

        // A proxy may depend on any one voter.
        if self.voters_among(&nodes) != layout.voters().len() {
            nodes.retain(|node| layout.votes(node));
        }

        for (from, to) in &damage.impaired {
            if from == CLIENTS || to == CLIENTS {
                nodes.retain(|node| node != from && node != to);
            }
        }
        nodes
    }

    /// Whether the system has to serve at all while only these nodes are untouched.
    fn must_serve_with(&self, untouched: &[String]) -> bool {
        let has_unknown_harm =
            |active: &ActiveFault| matches!(active.planned.fault.harm(), Harm::Unknown);
        if self.active.iter().any(has_unknown_harm) {
            return false;
        }

        let layout = &self.system.layout();
        let voters = layout.voters().len();
        let untouched_voters = self.voters_among(untouched);
        let lacks_majority = untouched_voters * 2 <= voters;
        if self.system.system.has_leaders() && lacks_majority {
            return false;
        }
        let lacks_several_voters = untouched_voters + 1 < voters;
        if self.system.system.is_sharded() && lacks_several_voters {
            return false;
        }

        // It is unknown what a node that neither votes nor serves does for the others.
        let is_missed = |node: &String| !layout.serves(node) && !untouched.contains(node);
        !layout.non_voters().iter().any(is_missed)
    }

    /// Counts the voters among these nodes.
    fn voters_among(&self, nodes: &[String]) -> usize {
        nodes.iter().filter(|node| self.system.layout().votes(node)).count()
    }

    /// The processes of the nodes.
    pub(crate) fn cluster(&self) -> &Cluster {
        &self.system.cluster
    }

    /// Sums up what all active faults break, nodes that died or still start included.
    pub(super) fn damage(&self) -> Damage {
        let mut running = self.system.cluster.running();
        let starting = self.system.cluster.starting().names();
        running.retain(|name| !starting.contains(name));
        let down = self.system.layout().nodes.into_iter().filter(|name| !running.contains(name));
        let dead = Damage { down: down.collect(), ..Damage::default() };
        let active = self.active.iter().map(|active| &active.damage);
        active.chain(self.under_way.values()).fold(dead, |sum, damage| sum.with(damage))
    }

    /// Explains why `more` damage, on top of the present damage, would exceed the fault budget.
    /// Returns `None` if it is within the budget.
    pub(super) fn beyond_budget(&self, more: &Damage) -> Option<String> {
        let voters = match self.members() {
            Some(members) => members.voters,
            None => self.system.membership.members().voters,
        };
        let sum = self.damage().with(more);
        let whole = sum.whole(&voters).len();
        if !more.breaks() || sum.is_tolerable(&voters) {
            return None;
        }
        Some(format!("{whole} of {} voters would run and reach each other", voters.len()))
    }

    /// Whether writes succeeded although no node runs. Then faults do not reach what serves the
    /// clients. While any node runs, a client may have turned to that one by itself, and it may
    /// always serve a read from a buffer.
    pub(super) fn serves_without_nodes(&self) -> bool {
        // A test command may absorb errors, which the check `commands` takes into account. In a
        // simulation no other server exists, and a write may begin at the very time of the fault.
        if self.system.system.suite().is_some() || self.system.cluster.is_simulated() {
            return false;
        }
        self.is_stopped()
            && self.writes_without_nodes.as_ref().is_some_and(|writes| writes.get() > 0)
    }

    /// Whether no node runs. A starved node does not count as stopped.
    fn is_stopped(&self) -> bool {
        let starves = |active: &ActiveFault| matches!(active.planned.fault, Fault::Starve(_));
        self.system.cluster.running().is_empty() && !self.active.iter().any(starves)
    }

    /// The members by the newest status that a node has reported. Without a response they are as
    /// they were: a cluster that hangs has not changed them.
    fn members(&self) -> Option<Members> {
        let board = self.system.observer.board();
        let statuses = board.into_values().filter_map(|seen| seen.status);
        let newest = statuses.max_by_key(|status| (status.term, status.log.map(|log| log.commit)));
        newest.and_then(|status| status.members).or_else(|| self.last_members.clone())
    }

    /// Records the conditions (`checker/base/src/nemesis/README.md`) if they have changed. The
    /// check `progress` uses them.
    pub(crate) fn note_conditions(&mut self) {
        let running = self.system.cluster.running();
        self.lost.send_modify(|lost| lost.retain(|node| !running.contains(node)));
        self.running.send_replace(running);
        self.count_writes_while_stopped();
        self.disk_use.observe(&self.system);
        self.last_members = self.members();
        if let Some(members) = &self.last_members {
            self.system.membership.follow(members);
        }

        let conditions = self.current_conditions();
        if conditions != self.conditions {
            self.system.recorder.record(Line::nemesis("conditions", conditions.clone()));
            self.conditions = conditions;
        }
    }

    /// Starts to count writes when the last node has stopped, and ends that when one runs again.
    fn count_writes_while_stopped(&mut self) {
        if !self.is_stopped() {
            self.writes_without_nodes = None;
        } else if self.writes_without_nodes.is_none() {
            self.writes_without_nodes = Some(self.system.recorder.count_writes(None));
        }
    }

    /// Builds the value of a `conditions` line.
    fn current_conditions(&self) -> Value {
        let layout = &self.system.layout();
        let mut damage = self.damage();
        // A node that is no member is missed only while it may have a vote.
        let may_vote = self.system.membership.quorums().concat();
        damage.down.retain(|node| layout.is_member(node) || may_vote.contains(node));
        let (client_links, node_links): (BTreeSet<_>, BTreeSet<_>) =
            damage.impaired.into_iter().partition(|(from, to)| from == CLIENTS || to == CLIENTS);
        let clients_impaired: BTreeSet<String> = client_links
            .into_iter()
            .map(|(from, to)| if from == CLIENTS { to } else { from })
            .filter(|node| layout.serves(node))
            .collect();

        let mut value = json!({
            "voters": self.quorums(),
            "down": damage.down,
            "impaired": node_links,
            "clients_impaired": clients_impaired,
        });
        if !layout.roles.is_empty() {
            value["roles"] =
                json!({ "non_voters": layout.non_voters(), "serving": layout.serving() });
        }
        if self.system.system.is_sharded() {
            value["sharded"] = true.into();
        }
        let starting = self.system.cluster.starting_after_heal().names();
        if !starting.is_empty() {
            value["starting"] = json!(starting);
        }
        value
    }

    /// Returns the sets of voters that each need a majority: two during a joint configuration, and
    /// otherwise one. Returns null if they are unknown or may change.
    fn quorums(&self) -> Value {
        let stable_members = if self.members_may_change() { None } else { self.members() };
        match stable_members {
            Some(Members { voters, outgoing, .. }) if outgoing.is_empty() => json!([voters]),
            Some(Members { voters, outgoing, .. }) => json!([voters, outgoing]),
            // Other systems do not report their members in a status.
            None if !self.system.system.follows_node_contract() => {
                json!(self.system.membership.quorums())
            }
            None => Value::Null,
        }
    }
}
