//! The defaults of a workload that depend on its system.

use faultline_spec::workload::{SystemSection, Workload};
use faultline_spec::yaml::Node;

use crate::maelstrom::Api;
use crate::system_file::file::SystemFile;

/// The size of the smallest cluster that survives the loss of a node.
const NODES: u32 = 3;

/// Fills in the numbers of nodes and keys, unless the workload has them.
pub(super) fn complete(workload: &mut Workload, map: &Node) {
    let system = &mut workload.system;
    let has_nodes = map.key_at(&["system", "nodes"]).is_some();
    if system.nodes == 0 && (!has_nodes || system.is_existing_cluster()) {
        system.nodes = default_nodes(system);
    }

    let work = &mut workload.workload;
    let has_keys = map.key_at(&["workload", "keys"]).is_some();
    if !has_keys && system.maelstrom.is_some() && Api::of(work.kind).has_single_object() {
        work.keys = 1;
    }
}

fn default_nodes(system: &SystemSection) -> u32 {
    match SystemFile::of(system) {
        Some(file) if file.is_existing_cluster() => system.node_names().len() as u32,
        // No role takes its size from `nodes`.
        Some(file) if file.has_fixed_roles() => 0,
        Some(file) => file.cluster_sizes()[0],
        None if system.names.is_empty() => NODES,
        None => system.names.len() as u32,
    }
}
