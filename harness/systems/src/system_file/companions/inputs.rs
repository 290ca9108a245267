//! The files whose contents decide which build of a system a workload tests.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use faultline_base::script_files::with_imports;
use faultline_spec::template::Template;
use faultline_spec::workload::Workload;

use super::omission::{Filter, Omission};
use super::{SystemFile, words};
use crate::system_file::find_program;

/// The files that an interpreter runs although they are not executable.
const SCRIPTS: [&str; 9] = ["jar", "js", "lua", "mjs", "pl", "py", "rb", "sh", "ts"];

impl SystemFile {
    /// Returns the programs and scripts that the file or the workload names, and the other files
    /// below its folder that it names. Elsewhere, those may be logs or belong to the host.
    pub fn inputs(&self, workload: &Workload) -> BTreeSet<PathBuf> {
        let (system, folder) = (&workload.system, self.folder.as_path());
        // Each machine may have its own secrets, and the hash of a password can be guessed.
        let filter = Filter::new(self, system);
        let is_secret = |name: &PathBuf| {
            matches!(filter.omission(folder, name), Some(Omission::Secret | Omission::PrivateKey))
        };
        let own = self.companions(system, "", folder).into_iter().filter(|it| !is_secret(it));
        let mut files = BTreeSet::from_iter(own.map(|name| folder.join(name)));
        let suite = workload.workload.suite().map(|suite| suite.directory());
        for base in suite.into_iter().chain([folder]) {
            let named = self.companions(system, &workload.text, base).into_iter();
            files.extend(named.map(|name| base.join(name)).filter(|file| is_program(file)));
        }
        let scopes = self.node_scopes(system);
        for (node, scope) in &scopes {
            let render = |template: &Template| template.render(scope).ok();
            let specs = node.iter().copied().chain(self.setup_programs());
            for spec in specs.filter(|spec| spec.image.is_none()) {
                let sidecars = spec.sidecars.values().map(|it| (&it.program, &it.arguments));
                let main = spec.program.iter().map(|program| (program, &spec.arguments));
                for (program, arguments) in main.chain(sidecars) {
                    let arguments = Vec::from_iter(arguments.iter().filter_map(render));
                    let program = render(program).unwrap_or_default();
                    files.extend(command_inputs(&program, &arguments, folder));
                }
            }
        }
        let scopes = Vec::from_iter(scopes.into_iter().map(|(_, scope)| scope));
        let above = words(&self.text, &scopes).into_iter().filter(|it| it.starts_with("./.."));
        files.extend(programs_among(above.map(|name| folder.join(name))));
        files.retain(|file| file.is_file());
        files
    }
}

/// Returns the program of a command, and the programs and scripts among its arguments.
pub fn command_inputs(program: &str, arguments: &[String], folder: &Path) -> BTreeSet<PathBuf> {
    let parts = arguments.iter().flat_map(|it| it.split([' ', '\n', '=', ':', '"', '\'', ';']));
    let named = arguments.iter().map(String::as_str).chain(parts).map(|it| folder.join(it));
    programs_among(find_program(program, Some(folder)).into_iter().chain(named))
}

/// Keeps the programs and scripts, and adds what they import from beside them.
fn programs_among(files: impl Iterator<Item = PathBuf>) -> BTreeSet<PathBuf> {
    let programs = BTreeSet::from_iter(files.filter(|file| is_program(file)));
    programs.iter().flat_map(|program| with_imports(program)).collect()
}

fn is_program(path: &Path) -> bool {
    let is_script = path.extension().is_some_and(|end| SCRIPTS.iter().any(|it| end == *it));
    let is_executable = |file: &std::fs::Metadata| file.permissions().mode() & 0o111 != 0;
    path.metadata().is_ok_and(|file| file.is_file() && (is_script || is_executable(&file)))
}
