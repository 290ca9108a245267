//! What a system file documents about the system: its programs, their versions and its guarantees.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use faultline_base::child::wait_within;
use faultline_os::processes::open_files;
use faultline_spec::template::{Scope, arguments};
use faultline_spec::workload::{ObjectKind, SystemSection};

use super::companions::scopes_before_run;
use super::program_of;
use crate::system_file::file::clients::ClientSpec;
use crate::system_file::file::request::Request;
use crate::system_file::file::{NodeSpec, SystemFile};

/// How long a program may take to print its version.
const VERSION_LIMIT: Duration = Duration::from_secs(20);
/// How much of that is kept, in characters.
const VERSION_CHARS_MAX: usize = 500;

impl SystemFile {
    /// Returns the programs that must be installed: their names on the PATH, or absolute paths.
    pub fn programs(&self, system: &SystemSection) -> BTreeSet<String> {
        let ready_requests = self.ready_sections().map(|ready| &ready.request);
        let probes = ready_requests.filter_map(|request| match request {
            Request::Command(command) => command.first(),
            _ => None,
        });
        let specs = self.node_specs();
        let on_host = specs.iter().map(|(_, node)| node).filter(|node| node.image.is_none());
        let own = on_host.clone().flat_map(|node| &node.program);
        let sidecars =
            on_host.flat_map(|node| node.sidecars.values()).map(|sidecar| &sidecar.program);
        let clients = self.clients.values().filter_map(ClientSpec::program);
        let all = own.chain(sidecars).chain(probes).chain(clients);

        let scopes: Vec<_> = system
            .node_names()
            .iter()
            .map(|name| self.scope(system, name).with("here", "."))
            .collect();
        let names = all.flat_map(|program| scopes.iter().map(|scope| program.render(scope)));
        names.flatten().filter(|name| !name.contains('/') || name.starts_with('/')).collect()
    }

    /// Returns the program of each node that runs one of the host, as the file names it.
    pub fn node_programs(&self, system: &SystemSection) -> BTreeMap<String, String> {
        let mut programs = BTreeMap::new();
        for (node, scope) in scopes_before_run(system) {
            if let Some(NodeSpec { image: None, program: Some(program), .. }) =
                self.node_of(system, &node)
            {
                let scope = scope.with("with", self.values(&system.with, system.version_of(&node)));
                // It may use a name that only a run has.
                let name = program.render(&scope).unwrap_or_else(|_| program.source().into());
                programs.insert(node, name);
            }
        }
        programs
    }

    /// Runs the program of a node, or its replacement, to ask for its version, if the file says
    /// how. Returns None after any failure.
    pub fn ask_version(
        &self,
        system: &SystemSection,
        node: &str,
        replacement: Option<&Path>,
    ) -> Option<String> {
        let templates = self.node_of(system, node)?.version.as_ref()?;
        let program = match replacement {
            Some(path) => path.into(),
            None => program_of(self, system, node, false)?,
        };
        let version_arguments = arguments(templates, &self.scope(system, node)).ok()?;

        let directory = tempfile::tempdir().ok()?;
        let output_path = directory.path().join("version");
        let output = std::fs::File::create(&output_path).ok()?;
        let mut command = Command::new(program);
        command.args(version_arguments).current_dir(directory.path()).stdin(Stdio::null());
        command.stderr(output.try_clone().ok()?).stdout(output);
        open_files::restore_limit_at_start(&mut command);
        let mut child = command.spawn().ok()?;

        if wait_within(&mut child, VERSION_LIMIT).ok()?.is_none() {
            let _ = child.kill();
            let _ = child.wait();
            return None;
        }

        let bytes = std::fs::read(output_path).ok()?;
        let text: String =
            String::from_utf8_lossy(&bytes).chars().take(VERSION_CHARS_MAX).collect();
        let lines: Vec<_> = text.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
        Some(lines.join("; ")).filter(|version| !version.is_empty())
    }

    /// Returns what the system guarantees for a check, with the place in its documentation.
    pub fn promise(&self, system: &SystemSection, check: &str) -> Option<String> {
        let (_, promise) = self.promises.iter().find(|(known, _)| known.name() == check)?;
        let promise = promise.render(&self.scope(system, &system.first_voter())).ok()?;
        Some(promise.trim().to_string()).filter(|promise| !promise.is_empty())
    }

    /// Returns the values of `with` that the run had, one on each line.
    pub fn settings(&self, system: &SystemSection) -> String {
        let values = self.values(&system.with, system.version_of(&system.first_voter()));
        values.iter().map(|(name, value)| format!("{name}: {value}\n")).collect()
    }

    /// Whether a program speaks for the clients.
    pub fn has_adapter(&self, kind: ObjectKind) -> bool {
        matches!(self.clients.get(&kind), Some(ClientSpec::Adapter(_)))
    }

    /// Returns the names that do not depend on a run.
    pub(crate) fn scope(&self, system: &SystemSection, node: &str) -> Scope {
        let values = self.values(&system.with, system.version_of(node));
        Scope::default().with("with", values).with("here", &self.directory)
    }
}
