//! The files beside a system file that it needs: adapters, scripts, servers.
//!
//! Runs and bundles have copies of them, so that they can be repeated anywhere. They are passed
//! around, so they only name the files that may hold a secret.

mod inputs;
mod omission;
mod upgrade;

use std::collections::BTreeSet;
use std::io;
use std::path::{Component, Path, PathBuf};

use faultline_base::script_files::with_imports;
use faultline_spec::template::{Scope, Template};
use faultline_spec::workload::{SystemSection, Workload};
use serde_json::json;
use serde_yaml::Value;
use walkdir::{DirEntry, WalkDir};

pub use self::inputs::{command_inputs, is_program};
use self::omission::Filter;
pub use self::omission::{Omission, Omissions, is_private};
pub use self::upgrade::StoredCompanions;
use crate::system_file::file::{COPIES, NodeSpec, SystemFile, topology};

/// The most files that are copied.
const FILES_MAX: usize = 100;
/// The file of a run that has its [`Omissions`], if there are any.
const OMITTED: &str = "omitted.json";
/// A placeholder for the directories of a node, which do not exist before a run.
const OWN: &str = "/faultline/node";

impl SystemFile {
    /// Copies the files into a run directory, and records which ones it omits.
    pub fn keep_companions(&self, workload: &Workload, run: &Path) -> io::Result<()> {
        let filter = Filter::new(self, &workload.system).with_values(self, &workload.system);
        let mut omitted = Omissions::new();
        let suite = workload.workload.suite().map(|suite| suite.directory());
        for from in suite.into_iter().chain([self.directory.as_path()]) {
            omitted.extend(self.copy(workload, &filter, from, &run.join(COPIES))?);
        }
        for name in suite.into_iter().flat_map(|suite| self.unnamed_files(workload, suite, run)) {
            omitted.entry(text_of(&name)).or_insert(Omission::Unnamed);
        }
        if omitted.is_empty() {
            return Ok(());
        }
        // Create the directory even if it stays empty, or the originals would stand in for it.
        std::fs::create_dir_all(run.join(COPIES))?;
        std::fs::write(run.join(OMITTED), json!(omitted).to_string())
    }

    /// Copies the files of a run to `to`. Returns what the system needs and `to` lacks.
    pub fn copy_companions(
        &self,
        workload: &Workload,
        stored: &StoredCompanions,
        to: &Path,
    ) -> io::Result<Omissions> {
        let system = &workload.system;
        let mut omitted = stored.lacking.clone();
        omitted.extend(self.copy(workload, &Filter::new(self, system), &stored.directory, to)?);
        omitted.extend(stored.recorded.clone());

        // Add the mounts, images and secret files that are neither copied nor listed yet. Images
        // are added even if a part of them is listed.
        for (path, reason) in self.declared_paths(system) {
            let has_part = omitted.keys().any(|name| Path::new(name).starts_with(&path));
            let is_copied_or_named = || has_part || to.join(&path).exists();
            let is_covered = is_below(&path) && is_copied_or_named();
            if !is_covered || reason == Omission::Image {
                omitted.insert(text_of(&path), reason);
            }
        }

        // What was copied after all is no omission.
        omitted.retain(|name, _| !is_below(Path::new(name)) || !to.join(name).exists());
        Ok(omitted)
    }

    /// Returns the files below a directory that this one or its workload names, and what they
    /// import.
    pub fn companions(
        &self,
        system: &SystemSection,
        workload: &str,
        directory: &Path,
    ) -> BTreeSet<PathBuf> {
        if directory.as_os_str().is_empty() {
            return BTreeSet::new(); // It has no directory, because it is part of the program.
        }
        let scopes: Vec<_> = self.node_scopes(system).into_iter().map(|(_, scope)| scope).collect();
        let names =
            [self.text.as_str(), workload].into_iter().flat_map(|text| named(text, &scopes));
        let named_files = names.map(|name| directory.join(name)).filter(|file| file.is_file());
        let files = named_files
            .flat_map(|file| with_imports(&file))
            .chain(self.mounted(system, directory))
            .chain(self.suite_files(workload, directory));
        files.filter_map(|file| Some(plain(file.strip_prefix(directory).ok()?))).collect()
    }

    /// Copies the files that the workload needs from a directory. Returns those that it omits.
    fn copy(
        &self,
        workload: &Workload,
        filter: &Filter,
        from: &Path,
        to: &Path,
    ) -> io::Result<Omissions> {
        for (name, text) in self.assets {
            std::fs::create_dir_all(to)?;
            std::fs::write(to.join(name), text)?;
        }
        let mut omitted = Omissions::new();
        // A `test` stays in its project, where pytest would trip over a copy below `runs/`.
        let text = if workload.is_test() { "" } else { &workload.text };
        for (count, name) in (0..).zip(self.companions(&workload.system, text, from)) {
            let original = from.join(&name);
            let copy = to.join(&name);
            // Omitted files do not count towards the limit.
            let is_over_limit = count >= FILES_MAX + omitted.len();
            if original.is_dir() {
                std::fs::create_dir_all(copy)?;
            } else if let Some(reason) = filter.omission(from, &name) {
                omitted.insert(text_of(&name), reason);
            } else if is_over_limit {
                omitted.insert(text_of(&name), Omission::Absent);
            } else {
                std::fs::create_dir_all(copy.parent().unwrap_or(to))?;
                std::fs::copy(original, copy)?;
            }
        }
        Ok(omitted)
    }

    /// Returns the files and empty directories below a directory that images mount.
    fn mounted(&self, system: &SystemSection, directory: &Path) -> Vec<PathBuf> {
        let paths = self.declared_paths(system).into_iter();
        let paths = paths.filter(|(path, kind)| *kind == Omission::Mount && is_below(path));
        let paths = BTreeSet::from_iter(paths.map(|(path, _)| directory.join(path)));
        let walks = paths.iter().map(|path| WalkDir::new(path).follow_root_links(false));
        let entries = walks.flat_map(WalkDir::sort_by_file_name).flatten();
        let leaves = entries.filter(|entry| entry.path().is_file() || is_empty_directory(entry));
        // More than can be copied, so that a bundle names some of the rest as missing.
        leaves.map(DirEntry::into_path).take(2 * FILES_MAX).collect()
    }

    /// Returns the mounts, local images and secret files, whether they exist or not.
    fn declared_paths(&self, system: &SystemSection) -> Vec<(PathBuf, Omission)> {
        let secrets = self.secrets(system);
        let files = secrets.iter().filter(|secret| secret.unique_variable(&secrets).is_none());
        let files = files.filter_map(|secret| secret.file());
        let mut paths: Vec<_> = files.map(|file| (plain(file), Omission::Secret)).collect();
        for (number, (spec, scope)) in self.node_scopes(system).into_iter().enumerate() {
            let mut specs = Vec::from_iter(spec);
            // The programs of `setup` belong to no node, so they are listed only once.
            if number == 0 {
                specs.extend(self.setup_programs());
            }
            for spec in specs {
                let mounts = spec.mounts.values().flat_map(|source| source.render(&scope));
                let mounts = mounts.filter(|source| !source.starts_with(OWN));
                paths.extend(mounts.map(|source| (plain(Path::new(&source)), Omission::Mount)));
                let image = spec.image.as_ref().and_then(|image| image.render(&scope).ok());
                let image = image.as_deref().and_then(faultline_image::local_path);
                paths.extend(image.map(|path| (plain(&path), Omission::Image)));
            }
        }
        paths
    }

    /// Returns each node in each of its versions, with what templates know of it before a run.
    fn node_scopes(&self, system: &SystemSection) -> Vec<(Option<&NodeSpec>, Scope)> {
        let mut scopes = Vec::new();
        for (name, scope) in scopes_before_run(system) {
            let next = system.next_version().map(Some);
            for version in [system.version_of(&name)].into_iter().chain(next) {
                let scope = scope.clone().with("with", self.values(&system.with, version));
                scopes.push((self.node_of(system, &name), scope));
            }
        }
        scopes
    }
}

/// Returns each node with what templates know of it before a run, except `with`.
pub(super) fn scopes_before_run(system: &SystemSection) -> Vec<(String, Scope)> {
    let layout = system.layout();
    let mut nodes = topology::nodes(&layout, |name| Some(name.into()));
    for node in &mut nodes {
        node["data"] = OWN.into();
        node["files"] = OWN.into();
        node["root"] = OWN.into();
        node["here"] = ".".into();
    }
    let mut scopes = Vec::new();
    for (own, name) in layout.nodes.iter().enumerate() {
        scopes.push((name.clone(), topology::scope_among(&nodes, own, &layout).with("here", ".")));
    }
    scopes
}

/// Returns everything in a YAML text that could be the path of a file below its directory:
/// `my bridge.py` in `"{{ here }}/my bridge.py"`, and `a.py` in `python3 a.py`.
fn named(text: &str, scopes: &[Scope]) -> BTreeSet<String> {
    let words = words(text, scopes);
    let names = words.iter().map(|name| name.trim_start_matches("./").trim_start_matches('/'));
    names.filter(|name| is_below(Path::new(name))).map(String::from).collect()
}

/// Returns everything in a YAML text that could be any path.
fn words(text: &str, scopes: &[Scope]) -> BTreeSet<String> {
    let document = serde_yaml::from_str(text).unwrap_or_default();
    let is_part = |c: char| c.is_alphanumeric() || "_-./".contains(c);
    let written = strings(&document);
    let templates = written
        .iter()
        .filter(|string| string.contains("{{"))
        .flat_map(|string| Template::parse(string));
    let rendered: BTreeSet<_> = templates
        .flat_map(|template| scopes.iter().flat_map(move |scope| template.render(scope)))
        .collect();

    // A path may contain spaces or stand in a shell command, so split each string in three ways,
    // from coarse to fine. Callers discard what is not a file.
    let mut names = Vec::new();
    for string in written.iter().copied().chain(rendered.iter().map(String::as_str)) {
        names.extend(string.split(['{', '}']));
        names.extend(string.split(['{', '}', '\'', '"', '=']));
        names.extend(string.split(|c| !is_part(c)));
    }
    let names = names.into_iter().filter(|name| name.contains(['.', '/']));
    names.map(|name| name.trim().into()).collect()
}

fn strings(value: &Value) -> Vec<&str> {
    match value {
        Value::String(string) => vec![string],
        Value::Sequence(items) => items.iter().flat_map(strings).collect(),
        // The variable can replace its `env_file`.
        Value::Mapping(fields) if fields.contains_key("secret_env") => Vec::new(),
        Value::Mapping(fields) => fields.values().flat_map(strings).collect(),
        Value::Tagged(tagged) => strings(&tagged.value),
        Value::Null | Value::Bool(_) | Value::Number(_) => Vec::new(),
    }
}

/// Whether a relative path stays below the directory in which it begins.
fn is_below(path: &Path) -> bool {
    !path.as_os_str().is_empty()
        && path.components().all(|part| matches!(part, Component::Normal(_)))
}

/// Removes `.` from a path.
fn plain(path: &Path) -> PathBuf {
    path.components().filter(|part| *part != Component::CurDir).collect()
}

fn is_empty_directory(entry: &DirEntry) -> bool {
    entry.file_type().is_dir() && entry.path().read_dir().is_ok_and(|mut it| it.next().is_none())
}

fn text_of(path: &Path) -> String {
    path.display().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_named_in_templates_values_and_lists_but_not_in_comments() {
        let text = "\
# README.md says more
with: { server: server.py }   # mended.py loses nothing
node: { program: ./bin/server, arguments: [\"{{ here }}/tools/a-b.sh\", ../secret.txt, plain] }
ready: { command: [sh, -c, \"python3 'is ready.py' && cat a.txt\"] }
client: \"{{ here }}/my adapter (2).py\"
";
        let found = named(text, &[]);
        for name in
            ["server.py", "bin/server", "tools/a-b.sh", "is ready.py", "a.txt", "my adapter (2).py"]
        {
            assert!(found.contains(name), "{name}: {found:?}");
        }
        assert!(!found.iter().any(|name| name.contains("secret") || name.contains("mended")));
    }
}
