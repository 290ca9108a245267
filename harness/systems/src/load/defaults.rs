//! The defaults of a workload that depend on its system.

use faultline_spec::workload::{
    Fault, FaultRule, Guarantee, ObjectKind, RuleStep, SystemSection, Workload,
};
use faultline_spec::yaml::Node;

use crate::maelstrom::Api;
use crate::system_file::file::SystemFile;

/// The size of the smallest cluster that survives the loss of a node.
const NODES: u32 = 3;

const UNKNOWN_LEADER: &str = "its faults may have missed the leader, because the system file does \
    not say which node leads: add a `leader` probe (docs/system-files.md#probes), or `leader: none`";

/// Fills in what the workload leaves open, and adapts its rules to the system.
pub(super) fn complete(workload: &mut Workload, map: &Node) {
    complete_sizes(workload, map);
    workload.limit_waits();
    workload.stretch_storms();
    complete_rules(workload);
    complete_next_version(workload);
    match SystemFile::of(&workload.system) {
        Some(file) if file.has_no_leaders() => {
            workload.adapt_to_no_leader();
            workload.aim_guarantees_at_any_node(None);
        }
        Some(file) if !file.reports_leader() => {
            // No fault can miss the only voter.
            let may_miss = workload.system.layout().voters().len() > 1;
            workload.aim_guarantees_at_any_node(may_miss.then_some(UNKNOWN_LEADER));
        }
        Some(file) if file.sharded => workload.await_no_elections(),
        _ => {}
    }
}

/// Counts the laps of rules with `per_node`. A guarantee also suits a system without hooks, so it
/// loses its steps for each of them. A built-in one also suits nodes without a shutdown, and test
/// commands, which cannot rest.
fn complete_rules(workload: &mut Workload) {
    let members = workload.system.layout().members().len();
    let file = SystemFile::of(&workload.system);
    let has_hooks = file.is_some_and(|file| !file.maintenance_hooks().is_empty());
    let lacks_shutdown = file.is_some_and(|file| !file.has_shutdown());
    let has_commands = workload.workload.kind == ObjectKind::Commands;
    for rule in &mut workload.faults {
        rule.laps = rule.laps.map(|_| members);
        let Some(guarantee) = &rule.guarantee else { continue };
        if !has_hooks {
            rule.steps.retain(|step| !step.runs_each_hook());
        }
        let is_built_in = Guarantee::built_in_text(guarantee).is_some();
        if is_built_in && lacks_shutdown {
            rule.steps.retain(|step| !shuts_down(step));
        }
        if is_built_in && has_commands {
            rule.steps.retain(|step| !step.is_rest);
        }
    }
}

fn shuts_down(step: &RuleStep) -> bool {
    step.faults.iter().any(|it| matches!(it.fault, Fault::Terminate(_)))
}

/// An upgrade goes to the only version that the system file has.
fn complete_next_version(workload: &mut Workload) {
    let mut faults = workload.faults.iter().flat_map(FaultRule::faults);
    if let Some(file) = SystemFile::of(&workload.system)
        && file.versions.len() == 1
        && workload.system.next.is_none()
        && faults.any(|fault| matches!(fault, Fault::Upgrade(_)))
    {
        workload.system.next = file.versions.keys().next().cloned();
    }
}

/// Fills in the numbers of nodes and keys, unless the workload has them.
fn complete_sizes(workload: &mut Workload, map: &Node) {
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
