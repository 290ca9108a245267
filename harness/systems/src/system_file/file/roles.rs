//! The section `roles` of a system file, and which section applies to which node.

mod problems;
#[cfg(test)]
mod tests;

use std::fmt;
use std::time::Duration;

use faultline_spec::workload::{ROLE_NODES_MAX, Role, SystemSection};
use faultline_spec::yaml::schema;
use schemars::{JsonSchema, json_schema};
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::{Asked, INITIALIZE_LIMIT, NodeSpec, ReadyRules, StartOrder, SystemFile};

/// The roles of a system file, in its order.
#[derive(Clone, Debug, Default)]
pub(super) struct Roles(Vec<RoleSpec>);

/// A group of nodes that run the same program.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct RoleSpec {
    #[serde(skip)]
    pub(super) name: String,
    /// The number of nodes, named ROLE-1, ROLE-2, …; defaults to `system.nodes` of the workload.
    count: Option<u32>,
    /// The names of the nodes, instead of `count`. They consist of letters, digits, `-`, `_` and
    /// `.`, and are also host names.
    names: Option<Vec<String>>,
    /// How to start a node.
    node: NodeSpec,
    /// When a node is ready; defaults to the file's `ready`.
    pub(super) ready: Option<Asked<ReadyRules>>,
    /// The roles whose nodes must be ready before the first start of these. Restarts do not wait
    /// for them.
    #[serde(default)]
    after: Vec<String>,
    /// Whether the nodes count for majorities, `expect.copies`, `members` and `links`.
    #[serde(default = "yes")]
    votes: bool,
    /// Whether clients use the nodes.
    #[serde(default = "yes")]
    serves: bool,
    /// Whether the file's `leader` applies to the nodes; defaults to `votes`.
    leader: Option<bool>,
    /// Whether the file's `digest` applies to the nodes; defaults to `votes`. It is false for an
    /// arbiter, which holds no data, and true for a read replica.
    digest: Option<bool>,
}

fn yes() -> bool {
    true
}

impl SystemFile {
    /// Returns how to start a node. None for an existing cluster.
    pub(crate) fn node_of(&self, _system: &SystemSection, name: &str) -> Option<&NodeSpec> {
        self.role_of(name).map(|role| &role.node).or(self.node.as_ref())
    }

    /// Returns every section that starts nodes, with the path of its key.
    pub(crate) fn node_specs(&self) -> Vec<(Vec<&str>, &NodeSpec)> {
        let of_roles =
            self.roles.iter().map(|role| (vec!["roles", &*role.name, "node"], &role.node));
        self.node.iter().map(|node| (vec!["node"], node)).chain(of_roles).collect()
    }

    /// Whether every node changes to another user of the host, if Faultline runs as root.
    pub fn has_own_user(&self) -> bool {
        let changes_user = |node: &NodeSpec| {
            node.image.is_none() && node.user.as_ref().is_some_and(|user| user != "root")
        };
        let nodes = self.node_specs();
        !nodes.is_empty() && nodes.iter().all(|(_, node)| changes_user(node))
    }

    /// Returns how to detect that a node is ready.
    pub(in super::super) fn ready_of(&self, node: &str) -> &Asked<ReadyRules> {
        let own = self.role_of(node).and_then(|role| role.ready.as_ref());
        own.or(self.ready.as_ref()).expect("validation found `ready` for every node")
    }

    /// Returns all `ready` sections.
    pub(in super::super) fn ready_sections(&self) -> impl Iterator<Item = &Asked<ReadyRules>> {
        self.ready.iter().chain(self.roles.iter().filter_map(|role| role.ready.as_ref()))
    }

    /// Returns how long the slowest node may take until it is ready.
    pub fn ready_limit(&self) -> Duration {
        self.ready_sections().map(|ready| ready.rules.within).max().unwrap_or_default()
    }

    /// Whether `leader` applies to a node.
    pub fn may_lead(&self, node: &str) -> bool {
        self.role_of(node).is_none_or(RoleSpec::may_lead)
    }

    /// Whether `digest` applies to a node.
    pub fn has_digest(&self, node: &str) -> bool {
        self.has_digest_probe() && self.role_of(node).is_none_or(RoleSpec::has_digest)
    }

    /// Whether the roles leave nothing for `system.nodes` of a workload to decide.
    pub fn has_fixed_roles(&self) -> bool {
        !self.roles.is_empty() && self.roles.iter().all(|role| role.fixed_count().is_some())
    }

    /// Returns how long all nodes may take until they are ready and agree. `count` is
    /// `system.nodes` of the workload.
    pub fn start_limit(&self, count: u32) -> Duration {
        let within = self.ready_limit();
        let limit = |node: &NodeSpec, nodes: u32| {
            let in_turn = if node.start == StartOrder::InOrder { nodes } else { 1 };
            let commands = (node.initialize.len() + node.before_start.len()) as u32;
            in_turn * within + nodes * commands * INITIALIZE_LIMIT
        };
        // At worst each role waits for the one before it.
        let roles =
            self.roles.iter().map(|role| limit(&role.node, role.fixed_count().unwrap_or(count)));
        let starts: Duration = self.node.iter().map(|node| limit(node, count)).chain(roles).sum();
        let agreements = self.ready_sections().filter(|ready| ready.rules.agree.is_some()).count();
        starts.max(within) + agreements.max(1) as u32 * within
    }

    /// Returns the nodes in start order, each with the nodes that must be ready before its first
    /// start.
    pub(in super::super) fn start_order(
        &self,
        system: &SystemSection,
    ) -> Vec<(String, Vec<String>)> {
        let mut order = Vec::new();
        let mut add = |node: &NodeSpec, names: Vec<String>, mut after: Vec<String>| {
            for name in names {
                order.push((name.clone(), after.clone()));
                if node.start == StartOrder::InOrder {
                    after.push(name);
                }
            }
        };
        if let Some(node) = &self.node {
            add(node, system.node_names(), Vec::new());
        }
        for role in self.roles.in_start_order() {
            let before = self.roles.iter().filter(|other| role.after.contains(&other.name));
            let before = before.flat_map(|other| other.node_names(system.nodes)).collect();
            add(&role.node, role.node_names(system.nodes), before);
        }
        order
    }

    fn role_of(&self, node: &str) -> Option<&RoleSpec> {
        self.roles.iter().find(|role| role.has(node))
    }
}

impl Roles {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn iter(&self) -> std::slice::Iter<'_, RoleSpec> {
        self.0.iter()
    }

    /// Returns the roles with their nodes. A role without a size has `count` nodes.
    pub(super) fn with_nodes(&self, count: u32) -> Vec<Role> {
        let role = |role: &RoleSpec| Role {
            name: role.name.clone(),
            nodes: role.node_names(count),
            votes: role.votes,
            serves: role.serves,
        };
        self.iter().map(role).collect()
    }

    /// Returns each role after those that it waits for. Roles that wait for a cycle are missing.
    fn in_start_order(&self) -> Vec<&RoleSpec> {
        let mut order: Vec<&RoleSpec> = Vec::new();
        loop {
            let is_placed = |name: &String| order.iter().any(|role| role.name == *name);
            let is_next =
                |role: &&RoleSpec| !is_placed(&role.name) && role.after.iter().all(is_placed);
            let Some(next) = self.iter().find(is_next) else { return order };
            order.push(next);
        }
    }
}

impl RoleSpec {
    /// Returns the number of its nodes, unless the workload decides it.
    fn fixed_count(&self) -> Option<u32> {
        self.names.as_ref().map(|names| names.len() as u32).or(self.count)
    }

    fn node_names(&self, count: u32) -> Vec<String> {
        // Validation rejects more, but only after it has asked for the names.
        let count = self.count.unwrap_or(count).min(ROLE_NODES_MAX + 1);
        let numbered = || (1..=count).map(|number| format!("{}-{number}", self.name)).collect();
        self.names.clone().unwrap_or_else(numbered)
    }

    /// Whether a node can belong to the role. Without `count`, any `ROLE-NUMBER` can, because the
    /// workload decides the size.
    fn has(&self, node: &str) -> bool {
        if let Some(names) = &self.names {
            return names.iter().any(|name| name == node);
        }
        let number = node.strip_prefix(&self.name).and_then(|rest| rest.strip_prefix('-'));
        let number =
            number.filter(|digits| !digits.starts_with('0')).and_then(|digits| digits.parse().ok());
        number.is_some_and(|number: u32| self.count.is_none_or(|count| number <= count))
    }

    fn may_lead(&self) -> bool {
        self.leader.unwrap_or(self.votes)
    }

    fn has_digest(&self) -> bool {
        self.digest.unwrap_or(self.votes)
    }
}

schema!(Roles, |generator| {
    let role = generator.subschema_for::<RoleSpec>();
    json_schema!({ "type": "object", "additionalProperties": role })
});

impl<'de> Deserialize<'de> for Roles {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct InOrder;
        impl<'de> Visitor<'de> for InOrder {
            type Value = Roles;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a mapping of roles by name")
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Roles, A::Error> {
                let mut roles = Vec::new();
                while let Some((name, role)) = map.next_entry::<String, RoleSpec>()? {
                    roles.push(RoleSpec { name, ..role });
                }
                Ok(Roles(roles))
            }
        }
        deserializer.deserialize_map(InOrder)
    }
}
