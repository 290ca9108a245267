//! The workload for a set-up with test templates.

use super::text::{Text, scalar};
use crate::cluster::{Cluster, Role};

/// `system` is the name of the system file.
pub(super) fn write(cluster: &Cluster, system: &str) -> String {
    let mut text = Text::default();
    text.comment("Runs the test templates of the system under faults. Expected verdict: pass.");
    text.line(&format!("system: {{ file: {} }}", scalar(system)));
    text.line("workload: { kind: commands }");
    text.line("clients: { count: 4, timeout: 60s }   # commands at once; the limit for each");
    text.line("duration: 60s");
    let is_target = |role: &&Role| !role.nodes[0].is_client && !role.nodes[0].is_exempt;
    let targets = Vec::from_iter(cluster.roles.iter().filter(is_target));
    let has_peers = cluster.roles.iter().flat_map(|role| &role.nodes).count() > 1;
    if targets.is_empty() {
        text.line("faults: none");
    } else {
        text.line("faults:\n  - every: 10s\n    for: 3s\n    one_of:");
        let faults = targets.into_iter().flat_map(|role| faults(role, has_peers));
        faults.for_each(|fault| text.line(&format!("      {fault}")));
    }
    text.text
}

fn faults(role: &Role, has_peers: bool) -> Vec<String> {
    let line = |fault, key| format!("- {fault}: {{ {key}: any of {} }}", role.name);
    let mut lines = Vec::new();
    if has_peers {
        lines.push(line("partition", "isolate"));
    }
    let power_loss = line("power_loss", "node");
    lines.push(line("kill", "node"));
    lines.push(if role.nodes[0].has_data() {
        power_loss
    } else {
        format!("# {power_loss}   # needs `data` in the system file")
    });
    lines
}
