//! What templates see of the nodes of a cluster: their names, numbers, addresses and roles.

use std::collections::BTreeMap;

use faultline_spec::template::Scope;
use faultline_spec::workload::{Layout, Role, Standing};
use serde_json::{Value, json};

use crate::Membership;

/// Returns `node`, `nodes`, `peers` and `roles` for the node at the place `own` among all.
pub(crate) fn scope_among(all: &[Value], own: usize, layout: &Layout) -> Scope {
    let peers = [&all[..own], &all[own + 1..]].concat();
    let scope = Scope::default().with("node", &all[own]).with("nodes", all).with("peers", peers);
    let of_role = |role: &Role| {
        let nodes: Vec<_> = all.iter().filter(|node| node["role"] == role.name).collect();
        (role.name.clone(), nodes)
    };
    let roles: BTreeMap<_, _> = layout.roles.iter().map(of_role).collect();
    if roles.is_empty() { scope } else { scope.with("roles", roles) }
}

/// Reduces `nodes`, `peers` and `roles` to the present members and the node `own`. One that is
/// being replaced will return, so only a joining node does not see it.
pub(crate) fn among_members(scope: &Scope, own: &str, membership: &Membership) -> Scope {
    let Some(Value::Array(mut all)) = scope.value("nodes") else { return scope.clone() };
    let layout = membership.layout();
    let is_joining = layout.standing(own) == Some(Standing::Joining);
    all.retain(|node| {
        let name = node["name"].as_str().unwrap_or_default();
        let may_return = !is_joining && layout.standing(name) == Some(Standing::Leaving);
        name == own || may_return || !membership.has_left(name)
    });
    for node in &mut all {
        node["generation"] = membership.joins(node["name"].as_str().unwrap_or_default()).into();
    }
    let place = all.iter().position(|node| node["name"] == own).unwrap_or_default();
    let narrowed = scope_among(&all, place, &layout);

    // The node itself has more fields than its peers see.
    let mut node = scope.value("node").unwrap_or_default();
    node["generation"] = membership.joins(own).into();
    let mut scope = scope.clone().with("node", node);
    for name in ["nodes", "peers", "roles"] {
        if let Some(value) = narrowed.value(name) {
            scope = scope.with(name, value);
        }
    }
    scope
}

/// Describes the nodes that the harness starts.
pub(crate) fn nodes(layout: &Layout, address: impl Fn(&str) -> Option<String>) -> Vec<Value> {
    let describe = |(number, name): (usize, &String)| {
        let mut node =
            json!({ "name": name, "number": number, "address": address(name), "generation": 0 });
        node["host"] = node["address"].clone();
        for role in &layout.roles {
            if let Some(index) = role.nodes.iter().position(|known| known == name) {
                node["role"] = json!(role.name);
                node["index"] = json!(index);
            }
        }
        node
    };
    (1..).zip(&layout.nodes).map(describe).collect()
}
