//! What a command changes of the nodes of a workload. Every command asks here whether that can take
//! effect, so that no report names a program or a bug that did not run.

use std::collections::BTreeSet;

use faultline_os::processes::Programs;
use faultline_spec::workload::{SystemSection, Workload};

use crate::system_file::file::SystemFile;

/// The flags, and the keys of campaigns and audits, that change what runs as a node.
#[derive(Clone, Copy, Debug)]
pub struct Overrides<'a> {
    pub programs: &'a Programs,
    pub plants_bug: bool,
    pub is_simulated: bool,
}

impl Overrides<'_> {
    /// Fails unless each of them takes effect on the system of a workload.
    pub fn check(self, workload: &Workload) -> Result<(), String> {
        self.check_system(&workload.system).map_err(|why| format!("{}: {why}", workload.name))
    }

    fn check_system(self, system: &SystemSection) -> Result<(), String> {
        let Self { programs, plants_bug, is_simulated } = self;
        if plants_bug && !system.is_reference() {
            return Err("--plant applies only to the reference node: leave it out, or use \
                        `system: raft`"
                .into());
        }
        if programs.next.is_some() && !system.is_reference() {
            return Err(
                "--next-bin applies only to the reference node: in a system file, add the \
                        binary to `versions`, and name that in `system.next`"
                    .into(),
            );
        }
        let names = system.node_names();
        if let Some(unknown) = programs.single.keys().find(|node| !names.contains(node)) {
            let names = names.join(", ");
            return Err(format!("--node-bin {unknown}=…: there is no such node, only {names}"));
        }
        if !programs.replace_any() {
            return Ok(());
        }
        let replaceable = match SystemFile::of(system) {
            _ if is_simulated => Err("a simulation starts none; use real nodes".into()),
            Some(file) => check_replacement(file, system, programs),
            None => Ok(()),
        };
        replaceable.map_err(|why| format!("--node-bin cannot replace the nodes' program: {why}"))
    }
}

/// Fails unless it is clear which program of a system file each binary replaces.
fn check_replacement(
    file: &SystemFile,
    system: &SystemSection,
    programs: &Programs,
) -> Result<(), String> {
    if file.is_existing_cluster() {
        return Err(format!("{} is an existing cluster; deploy the binary yourself", file.name));
    }
    let own = file.node_programs(system);
    let mut without_choices =
        SystemSection { version: None, versions: Default::default(), ..system.clone() };
    without_choices.with.retain(|name, _| !system.set_values.contains(name));
    let by_default = file.node_programs(&without_choices);

    let chosen = Vec::from_iter(own.keys().filter(|node| by_default.get(*node) != own.get(*node)));
    let some_node_runs_the_choice = chosen.iter().any(|node| programs.of(node, false).is_none());

    let mut replaced = BTreeSet::new();
    for node in system.node_names().iter().filter(|node| programs.of(node, false).is_some()) {
        let Some(program) = own.get(node) else {
            return Err(format!(
                "{node} runs from an image; add another image to `versions` in the system file, \
                 and choose it with `--set system.version=NAME`"
            ));
        };
        // `NODE=PATH` leaves no doubt.
        let is_named = programs.single.contains_key(node);
        if chosen.contains(&node) && !(is_named && some_node_runs_the_choice) {
            return Err(format!(
                "a version or `--set` chooses `{program}` for {node}; leave one of them out"
            ));
        }
        if !is_named {
            replaced.insert(program.as_str());
        }
    }
    if replaced.len() > 1 {
        return Err(format!(
            "they run different ones ({}); choose a build with `versions` in the system file, or \
             give `faultline run` a `--node-bin NODE=PATH` for each node",
            Vec::from_iter(replaced).join(", ")
        ));
    }
    Ok(())
}
