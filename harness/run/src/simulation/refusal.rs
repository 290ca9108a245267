//! Refuses workloads that cannot be simulated: those that need a kernel, certificates or another
//! system.

use std::path::Path;

use faultline_spec::workload::{LinkKind, Trigger, Workload};
use faultline_spec::yaml::Diagnostics;
use faultline_systems::load;

/// Says what of a workload has no counterpart in a simulation, with its place in the file. Returns
/// None if everything has.
pub fn problems(path: &Path, workload: &Workload) -> Option<Diagnostics> {
    let whole = unsupported_system(workload).map(str::to_string);
    load::object(path, workload, whole, |fault| load::unsupported_in_simulation(fault, workload))
}

fn unsupported_system(workload: &Workload) -> Option<&'static str> {
    if !workload.system.is_reference() {
        return Some("only the reference node can be simulated (`system: { kind: raft }`)");
    }
    if workload.system.observe_files || workload.triggers().any(Trigger::watches_process) {
        return Some("the simulation supports neither `observe_files` nor `file` and `log` events");
    }
    if workload.system.links == Some(LinkKind::Switch) {
        return Some("the simulation has links of its own, and does not support `links: switch`");
    }
    let needs_kernel = workload.system.writeback.is_some() || workload.system.sync_after_start;
    needs_kernel.then_some("the simulation supports neither `writeback` nor `sync_after_start`")
}
