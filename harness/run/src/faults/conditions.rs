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
        self.damage().connected(&self.system.layout)
    }

    /// The nodes that run and whose links no fault touches.
    pub(crate) fn untouched_majority(&self) -> Vec<String> {
        self.damage().untouched(&self.system.layout)
    }

    /// The nodes that have to serve, because no active fault touches them or keeps them from a
    /// majority. They may be down all the same.
    pub(crate) fn expected_nodes(&self) -> Vec<String> {
        let layout = &self.system.layout;
        let damage = self.active.iter().fold(Damage::default(), |sum, it| sum.with(&it.damage));
        let mut nodes = damage.untouched(layout);
        let voters = layout.voters().len();
        let left = nodes.iter().filter(|it| layout.votes(it)).count();
        // It is unknown what a node that neither votes nor serves does for the others.
        let is_missed = |node: &String| !layout.serves(node) && !nodes.contains(node);
        if self.active.iter().any(|active| matches!(active.planned.fault.harm(), Harm::Unknown))
            || self.system.system.has_leaders() && left * 2 <= voters
            || self.system.system.is_sharded() && left + 1 < voters
            || layout.non_voters().iter().any(is_missed)
        {
            return Vec::new();
        }
        // A proxy may depend on any one voter.
        nodes.retain(|node| left == voters || layout.votes(node));
        let to_clients = damage.impaired.iter().filter(|(a, b)| a == CLIENTS || b == CLIENTS);
        nodes.retain(|node| !to_clients.clone().any(|(from, to)| from == node || to == node));
        nodes
    }

    /// The processes of the nodes.
    pub(crate) fn cluster(&self) -> &Cluster {
        &self.system.cluster
    }

    /// Sums up what all active faults break, nodes that died or still start included.
    pub(super) fn damage(&self) -> Damage {
        let active = self.active.iter().map(|active| &active.damage);
        let mut running = self.system.cluster.running();
        let starting = self.system.cluster.starting().names();
        running.retain(|name| !starting.contains(name));
        let down = self.system.layout.nodes.iter().filter(|name| !running.contains(name)).cloned();
        let dead = Damage { down: down.collect(), ..Damage::default() };
        active.chain(self.under_way.values()).fold(dead, |sum, damage| sum.with(damage))
    }

    /// Says why the system need not bear more damage on top of what is broken already; nothing if
    /// it must.
    pub(super) fn beyond_budget(&self, more: &Damage) -> Option<String> {
        let voters = match self.members() {
            Some(members) => members.voters,
            None => self.system.layout.voters(),
        };
        let sum = self.damage().with(more);
        let whole = sum.whole(&voters).len();
        let exceeded = more.breaks() && !sum.is_tolerable(&voters);
        exceeded
            .then(|| format!("{whole} of {} voters would run and reach each other", voters.len()))
    }

    /// Whether writes succeeded although no node runs. Then faults do not reach what serves the
    /// clients. While any node runs, a client may have turned to that one by itself, and it may
    /// always answer a read from a buffer.
    pub(super) fn serves_without_nodes(&self) -> bool {
        // A test command may absorb errors, which the check `commands` takes into account.
        self.system.system.suite().is_none()
            && self.is_stopped()
            && self.writes_without_nodes.as_ref().is_some_and(|it| it.get() > 0)
    }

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

    /// Records the conditions (`docs/nemesis-lines.md`) if they have changed. The check `progress`
    /// uses them.
    pub(crate) fn note_conditions(&mut self) {
        self.running.send_replace(self.system.cluster.running());
        let earlier = self.writes_without_nodes.take();
        let count = || earlier.unwrap_or_else(|| self.system.recorder.count_writes(None));
        self.writes_without_nodes = self.is_stopped().then(count);
        self.disk_use.observe(&self.system);
        self.last_members = self.members();
        let damage = self.damage();
        let (clients, nodes): (BTreeSet<_>, BTreeSet<_>) =
            damage.impaired.into_iter().partition(|(from, to)| from == CLIENTS || to == CLIENTS);
        let end = |(from, to)| if from == CLIENTS { to } else { from };
        let layout = &self.system.layout;
        let clients_impaired: BTreeSet<String> =
            clients.into_iter().map(end).filter(|node| layout.serves(node)).collect();
        let mut value = json!({
            "voters": self.quorums(),
            "down": damage.down,
            "impaired": nodes,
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
        if value != self.conditions {
            let line = Line::nemesis("conditions", value.clone());
            self.system.recorder.record(line);
            self.conditions = value;
        }
    }

    /// The sets of voters of each of which a majority is needed. Nothing while that may change.
    fn quorums(&self) -> Value {
        match self.members().filter(|_| !self.members_may_change()) {
            Some(Members { voters, outgoing, .. }) if outgoing.is_empty() => json!([voters]),
            Some(Members { voters, outgoing, .. }) => json!([voters, outgoing]),
            // A custom system does not report its members, and they never change.
            None if !self.system.system.follows_node_contract() => {
                json!([self.system.layout.voters()])
            }
            None => Value::Null,
        }
    }
}
