//! The binaries that the nodes run, for `run.json`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use faultline_os::processes::{OURSELVES, Programs, fingerprint};
use faultline_spec::workload::{SystemSection, Workload};
use faultline_systems::maelstrom::program_path;
use faultline_systems::system_file::file::SystemFile;
use faultline_systems::system_file::program_of;

/// The path and the SHA-256 hash of a binary.
type Binary = BTreeMap<String, String>;

#[derive(Default)]
pub(super) struct Binaries {
    /// That of every node that `single` does not name.
    pub(super) all: Binary,
    pub(super) single: BTreeMap<String, Binary>,
    /// That of upgraded nodes.
    pub(super) next: Option<Binary>,
}

impl Binaries {
    pub(super) fn of(workload: &Workload, programs: &Programs) -> anyhow::Result<Self> {
        let system = &workload.system;
        let names = system.node_names();
        let first = system.first_voter();
        let mut candidates = std::iter::once(&first).chain(&names);
        let usual = candidates.find(|node| !programs.single.contains_key(*node)).unwrap_or(&first);

        let all = binary_of(system, programs, usual)?;
        let mut single = BTreeMap::new();
        for node in &names {
            if programs.single.contains_key(node) || !run_same(system, programs, node, usual) {
                single.insert(node.clone(), binary_of(system, programs, node)?);
            }
        }

        let upgraded = own_program(system, usual, true);
        let next = match (&programs.next, system.next_version()) {
            (Some(next), _) if workload.may_upgrade() => Some(describe(Some(next))?),
            // Such a version changes only settings, so a replacement stays.
            (_, Some(_)) if upgraded == own_program(system, usual, false) => Some(all.clone()),
            (_, Some(_)) => Some(describe(upgraded.as_deref())?),
            (_, None) => None,
        };
        Ok(Self { all, single, next })
    }
}

fn run_same(system: &SystemSection, programs: &Programs, one: &str, other: &str) -> bool {
    match (programs.of(one, false), programs.of(other, false)) {
        (None, None) => own_program(system, one, false) == own_program(system, other, false),
        (one, other) => one == other,
    }
}

fn binary_of(system: &SystemSection, programs: &Programs, node: &str) -> anyhow::Result<Binary> {
    match programs.record(node)? {
        Some(replacement) => Ok(replacement),
        None => describe(own_program(system, node, false).as_deref()),
    }
}

/// Finds the program that a node runs unless the command line replaces it.
fn own_program(system: &SystemSection, node: &str, upgraded: bool) -> Option<PathBuf> {
    match (SystemFile::of(system), &system.maelstrom) {
        (Some(file), _) => program_of(file, system, node, upgraded),
        (None, Some(program)) => program_path(program),
        (None, None) => Some(OURSELVES.into()),
    }
}

/// A program that was not found has neither path nor hash. The run will say that it is missing.
fn describe(binary: Option<&Path>) -> anyhow::Result<Binary> {
    let Some(binary) = binary else { return Ok(Binary::new()) };
    let path = std::fs::canonicalize(binary).unwrap_or_else(|_| binary.to_path_buf());
    Ok(Binary::from([
        ("path".to_string(), path.display().to_string()),
        ("sha256".to_string(), fingerprint(binary)?),
    ]))
}
