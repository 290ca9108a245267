//! The files whose contents decide which build of a system a workload tests.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use faultline_base::script_files::with_imports;
use faultline_spec::template::Template;
use faultline_spec::workload::{SystemSection, Workload};

use super::omission::{Filter, Omission};
use super::words;
use crate::system_file::file::SystemFile;
use crate::system_file::nodes::program::find_program;

/// The files that an interpreter runs although they are not executable.
const SCRIPTS: [&str; 9] = ["jar", "js", "lua", "mjs", "pl", "py", "rb", "sh", "ts"];

impl SystemFile {
    /// Returns the files that the system file names by a relative path, and the programs and
    /// scripts of its nodes. Other files with an absolute path may be logs, or belong to the host.
    pub fn inputs(&self, system: &SystemSection) -> BTreeSet<PathBuf> {
        let directory = self.directory.as_path();
        let mut files = BTreeSet::new();
        let scopes = self.node_scopes(system);
        for (node, scope) in &scopes {
            let render = |template: &Template| template.render(scope).ok();
            let specs = node.iter().copied().chain(self.setup_programs());
            for spec in specs.filter(|spec| spec.image.is_none()) {
                let sidecars =
                    spec.sidecars.values().map(|sidecar| (&sidecar.program, &sidecar.arguments));
                let main = spec.program.iter().map(|program| (program, &spec.arguments));
                for (program, arguments) in main.chain(sidecars) {
                    let arguments = Vec::from_iter(arguments.iter().filter_map(render));
                    let program = render(program).unwrap_or_default();
                    files.extend(command_inputs(&program, &arguments, directory));
                }
            }
        }

        // `companions` finds only files below the directory, so add those that `./..` leads to.
        let scopes = Vec::from_iter(scopes.into_iter().map(|(_, scope)| scope));
        let above = words(&self.text, &scopes).into_iter().filter(|word| word.starts_with("./.."));
        let above = above.flat_map(|name| with_imports(&directory.join(name)));
        // Each machine may have its own secrets, and the hash of a password can be guessed.
        let filter = Filter::new(self, system);
        let is_secret = |name: &PathBuf| {
            matches!(
                filter.omission(directory, name),
                Some(Omission::Secret | Omission::PrivateKey)
            )
        };
        let named = self.companions(system, "", directory).into_iter().chain(above);
        files.extend(named.filter(|name| !is_secret(name)).map(|name| directory.join(name)));
        files.retain(|file| file.is_file());
        files
    }

    /// Returns the inputs that are left if `--node-bin` replaces the program of the nodes.
    pub fn inputs_beside_program(&self, system: &SystemSection) -> BTreeSet<PathBuf> {
        let mut files = self.inputs(system);
        for name in self.node_programs(system).into_values() {
            if let Some(path) = find_program(&name, Some(&self.directory)) {
                files.remove(&path);
            }
        }
        files
    }

    /// Returns the programs and scripts that only a workload names, such as its tests. Its other
    /// files may be the reports that those write.
    pub fn inputs_of_workload(&self, workload: &Workload) -> BTreeSet<PathBuf> {
        let suite = workload.workload.suite().map(|suite| suite.directory());
        let named = suite.into_iter().chain([self.directory.as_path()]).flat_map(|base| {
            let names = self.companions(&workload.system, &workload.text, base).into_iter();
            names.map(move |name| base.join(name))
        });
        let programs = BTreeSet::from_iter(named.filter(|file| is_program(file)));
        &programs - &self.inputs(&workload.system)
    }
}

/// Returns the program of a command, the programs and scripts among its arguments, and what these
/// import from beside them.
pub fn command_inputs(program: &str, arguments: &[String], directory: &Path) -> BTreeSet<PathBuf> {
    // A path may be part of an argument, as in `--script=a.py` or `sh -c "python3 a.py"`.
    let parts =
        arguments.iter().flat_map(|argument| argument.split([' ', '\n', '=', ':', '"', '\'', ';']));
    let named = arguments.iter().map(String::as_str).chain(parts).map(|word| directory.join(word));
    let modules = python_modules(arguments).map(|file| directory.join(file));
    let files = find_program(program, Some(directory)).into_iter().chain(named).chain(modules);
    let programs = BTreeSet::from_iter(files.filter(|file| is_program(file)));
    programs.iter().flat_map(|program| with_imports(program)).collect()
}

/// Lists the files that `-m NAME` can mean.
fn python_modules(arguments: &[String]) -> impl Iterator<Item = String> {
    let named = arguments.windows(2).filter(|pair| pair[0] == "-m");
    let paths = named.map(|pair| pair[1].replace('.', "/"));
    paths.flat_map(|path| [format!("{path}.py"), format!("{path}/__main__.py")])
}

/// Whether a file is an executable or a script.
pub fn is_program(path: &Path) -> bool {
    let is_script = path.extension().is_some_and(|end| SCRIPTS.iter().any(|script| end == *script));
    let Ok(file) = path.metadata() else { return false };
    let is_executable = file.permissions().mode() & 0o111 != 0;
    let can_run = is_script || is_executable;
    file.is_file() && can_run
}
