//! Finds the keys of `system` that are valid, but that nothing in this system reads.
//!
//! They are errors only in what a user writes. A stored workload ran with them, and runs the same
//! again.

use std::sync::LazyLock;

use faultline_spec::workload::{
    Fault, FaultRule, SetWorkload, SystemSection, Upgrade, Version, Workload,
};
use faultline_spec::yaml::{Diagnostic, Node, Place, Setting};
use regex::Regex;

use crate::maelstrom::Api;
use crate::system_file::file::SystemFile;
use crate::system_file::file::secrets::secrets_in;

/// The name `with` as a key of YAML, with a field, or alone.
static WITH: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"with\b(:|\.\w+)?").expect("it is well-formed"));

pub(super) fn unused_keys(
    workload: &Workload,
    map: &Node,
    settings: &[Setting],
) -> Vec<Diagnostic> {
    let mut keys = versions_never_run(workload);
    // `doctor` and `--set faults=none` leave out the upgrades of a correct workload.
    if settings.iter().any(|setting| ["faults", "guarantees"].contains(&setting.first_key())) {
        keys.retain(|(key, _)| *key != "next");
    }
    keys.extend(unread_keys(workload));

    let mut problems = Vec::new();
    for (key, why) in keys {
        let mut place = map.key_at(&["system", key]);
        // An upgrade chooses the only other version by itself.
        if key == "next" && place.is_none() {
            place = map.key_at(&["system"]);
        }
        if let Some(place) = place {
            let message = format!("`{key}` has no effect, because {why}: remove it");
            problems.push(Diagnostic { place: Some(place), message });
        }
    }
    // A workload may have values for versions that it does not choose itself.
    for name in &workload.system.set_values {
        if let Some(why) = why_value_is_unread(workload, name) {
            let message = format!("`with.{name}` has no effect, because {why}: remove it");
            problems.push(Diagnostic { place: Some(place_of_value(map, name)), message });
        }
    }
    problems
}

/// Returns the names of the values of `with` that the command line sets.
pub(super) fn set_values(system: &SystemSection, map: &Node) -> Vec<String> {
    system.with.keys().filter(|name| place_of_value(map, name).is_in_setting()).cloned().collect()
}

fn place_of_value(map: &Node, name: &str) -> Place {
    map.at(&["system".into(), "with".into(), name.into()]).place
}

/// Lists the keys that would have no effect, each with the reason.
fn unread_keys(workload: &Workload) -> Vec<(&'static str, String)> {
    let system = &workload.system;
    let file = SystemFile::of(system);
    let mut keys = Vec::new();
    if !file.is_some_and(SystemFile::has_status) {
        keys.push(("status_pause", "no system file defines `status`".into()));
    }
    if system.is_existing_cluster() {
        for key in ["directory_entries", "images", "writeback"] {
            keys.push((key, "Faultline does not start these nodes".into()));
        }
    }
    if let Some(file) = file
        && file.has_fixed_roles()
    {
        let layout = system.layout();
        let nodes = layout.nodes.len();
        let voters = layout.voters().len();
        if ![nodes, voters].contains(&(system.nodes as usize)) {
            let name = &file.name;
            let why = format!("the roles of {name} have {nodes} nodes, of which {voters} vote");
            keys.push(("nodes", why));
        }
    }
    if let Some(file) = file {
        keys.extend(unread_versions(workload, file));
    }
    if let Some(program) = &system.maelstrom {
        let is_set = Api::of(workload.workload.kind) == Api::Set;
        if !is_set || program.set_workload != SetWorkload::Broadcast {
            keys.push(("topology", "only `broadcast` has one".into()));
        }
        if program.latency.is_zero() {
            keys.push(("latency_distribution", "there is no `latency`".into()));
        }
    }
    keys
}

/// Lists the keys of `system` that choose a version which no node will run, each with the reason.
pub fn versions_never_run(workload: &Workload) -> Vec<(&'static str, String)> {
    let system = &workload.system;
    let mut keys = Vec::new();
    if system.version.is_some()
        && workload.drawn.is_empty()
        && system.node_names().iter().all(|node| system.versions.contains_key(node))
    {
        keys.push(("version", "`versions` names every node".into()));
    }
    if system.next.is_some() && !may_run_next_version(workload) {
        keys.push(("next", "no `upgrade` fault or guarantee switches a node to it".into()));
    }
    keys
}

/// Whether a rule upgrades a node, or one that this run does not show may do so.
fn may_run_next_version(workload: &Workload) -> bool {
    let mut faults = workload.faults.iter().flat_map(FaultRule::faults);
    let upgrades = faults.any(|it| matches!(it, Fault::Upgrade(Upgrade { to: Version::Next, .. })));
    let commands_may_request_it = workload.workload.suite().is_some();
    let leaves_out_guarantees =
        workload.guarantees.iter().any(|it| workload.rules_of(it).next().is_none());
    upgrades || commands_may_request_it || leaves_out_guarantees || workload.draws_faults()
}

/// Lists the keys that choose a version of which no template uses any value.
fn unread_versions(workload: &Workload, file: &SystemFile) -> Vec<(&'static str, String)> {
    let system = &workload.system;
    let mut chosen = Vec::from_iter(system.versions.values().map(|it| ("versions", it.as_str())));
    chosen.extend(system.version.as_deref().map(|version| ("version", version)));
    chosen.extend(system.next_version().map(|version| ("next", version)));

    let mut keys = Vec::new();
    for (key, version) in chosen {
        let Some(values) = file.versions.get(version) else { continue };
        if !values.is_empty() && !values.keys().any(|name| is_read(workload, file, name)) {
            keys.push((key, format!("no template of {} uses a value of {version}", file.name)));
        }
    }
    keys
}

fn is_read(workload: &Workload, file: &SystemFile, name: &str) -> bool {
    may_read(file, &file.text, name) || may_read(file, &workload.text, name)
}

/// Says why a value of `with` has no effect, if that is certain.
fn why_value_is_unread(workload: &Workload, name: &str) -> Option<String> {
    let system = &workload.system;
    let file = SystemFile::of(system)?;
    // A secret is masked in all output, even if no template uses it.
    let is_secret = !secrets_in(std::iter::once(system.with[name].clone())).is_empty();
    if !is_secret && !is_read(workload, file, name) {
        return Some(format!("no template of {} uses it", file.name));
    }
    // Another seed may draw another version.
    if workload.drawn.is_empty() && is_set_by_every_version(file, system, name) {
        return Some("the chosen version has its own value".into());
    }
    None
}

/// Whether a YAML text may use a value of `with`. A use of the whole mapping counts for each value,
/// as in `with | tojson` or `with.items()`.
fn may_read(file: &SystemFile, text: &str, name: &str) -> bool {
    let document: serde_yaml::Value = serde_yaml::from_str(text).unwrap_or_default();
    let without_comments = serde_yaml::to_string(&document).unwrap_or_else(|_| text.into());
    WITH.find_iter(&without_comments).any(|found| match found.as_str().strip_prefix("with.") {
        Some(field) => field == name || !file.with.contains_key(field),
        None => found.as_str() == "with",
    })
}

fn is_set_by_every_version(file: &SystemFile, system: &SystemSection, name: &str) -> bool {
    let names = system.node_names();
    let at_start = names.iter().map(|node| system.version_of(node));
    at_start.chain(system.next_version().map(Some)).all(|version| match version {
        Some(version) => file.versions[version].contains_key(name),
        None => false,
    })
}
