//! What templates see of the nodes of a cluster: their names, numbers, addresses and roles.

use std::collections::BTreeMap;

use faultline_net::Links;
use faultline_spec::template::Scope;
use faultline_spec::workload::{Layout, Role, SystemSection};
use serde_json::{Value, json};

use super::file::SystemFile;

/// Returns `node`, `nodes`, `peers` and `roles` for the node `name`, as an observer reaches them.
pub(super) fn scope(
    system: &SystemSection,
    file: &SystemFile,
    links: &dyn Links,
    name: &str,
    observer: &str,
) -> Scope {
    let layout = system.layout();
    let all: Vec<_> = if file.is_existing_cluster() {
        (1..).zip(&file.nodes).map(|(number, node)| node.described(number)).collect()
    } else {
        nodes(&layout, |node| Some(links.address_seen_by(observer, node)?.to_string()))
    };
    let own = all.iter().position(|node| node["name"] == name);
    scope_among(&all, own.expect("the node belongs to the cluster"), &layout)
}

/// Returns the same for the node at the place `own` among the descriptions of all.
pub(super) fn scope_among(all: &[Value], own: usize, layout: &Layout) -> Scope {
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
pub(super) fn nodes(layout: &Layout, address: impl Fn(&str) -> Option<String>) -> Vec<Value> {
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
