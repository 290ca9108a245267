//! What templates see of the nodes of a cluster: their names, numbers, addresses and roles.

use std::collections::BTreeMap;

use faultline_spec::template::Scope;
use faultline_spec::workload::{Layout, Role};
use serde_json::{Value, json};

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

/// Describes the nodes that the harness starts.
pub(crate) fn nodes(layout: &Layout, address: impl Fn(&str) -> Option<String>) -> Vec<Value> {
    let describe = |(number, name): (usize, &String)| {
        let mut node = json!({ "name": name, "number": number, "address": address(name) });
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
