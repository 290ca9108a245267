//! The section `commands` of a system file: the user's own tests.

use std::path::{Component, Path, PathBuf};

use faultline_base::bounded_file::read_text;
use faultline_spec::workload::{Suite, Workload};
use serde_yaml::Value;
use walkdir::{DirEntry, WalkDir};

use super::{COPIES, SystemFile, dry_run};

/// More files than a run copies, so that a bundle names some of the rest as missing.
const FILES_MAX: usize = 200;

impl SystemFile {
    /// Whether the file names commands, so that `workload: { kind: commands }` is enough.
    pub fn has_commands(&self) -> bool {
        self.commands.is_some()
    }

    /// Returns the errors of a suite for this system, each with its key.
    pub(crate) fn suite_errors(&self, suite: &Suite) -> Vec<(&'static str, String)> {
        let scope = dry_run::scope(self);
        let words =
            suite.listed().flat_map(|(key, words)| words.iter().map(move |word| (key, word)));
        let values = suite.environment.iter().flatten().map(|(_, value)| ("environment", value));
        let all = words.chain(values).chain(suite.template.iter().map(|path| ("template", path)));
        let errors = all.filter_map(|(key, template)| Some((key, template.render(&scope).err()?)));
        errors.chain(suite.problems()).collect()
    }

    /// Returns the files in the directories below `base` that the commands of this file or of a
    /// workload name, without hidden files and caches.
    pub(in super::super) fn suite_files(&self, workload: &str, base: &Path) -> Vec<PathBuf> {
        let section =
            |text, key| serde_yaml::from_str::<Value>(text).unwrap_or_default()[key].clone();
        let sections = [section(&self.text, "commands"), section(workload, "workload")];
        let keys = ["template", "first", "drivers", "eventually", "test"];
        let words =
            sections.iter().flat_map(|section| keys.map(|key| &section[key])).flat_map(words);
        // pytest names a test as `FILE::NAME`.
        let words = words.filter_map(|word| word.split("::").next());
        let names = words
            .map(|word| Path::new(word.trim_start_matches("{{ here }}/").trim_start_matches("./")));
        let is_below = |name: &&Path| {
            name.file_name().is_some()
                && name.components().all(|part| matches!(part, Component::Normal(_)))
        };

        let files = names.filter(is_below).flat_map(|name| visible_files(base.join(name)));
        files.take(FILES_MAX).collect()
    }

    /// Returns the files and directories below `base` of which a run has no copy. They are only
    /// listed, because they may be a whole repository.
    pub(in super::super) fn unnamed_files(
        &self,
        workload: &Workload,
        base: &Path,
        run: &Path,
    ) -> Vec<PathBuf> {
        let run = run.canonicalize().unwrap_or_default();
        // A run stores the system file and the workload themselves, apart from the copies.
        let is_stored = |path: &Path| {
            let is_yaml =
                path.extension().is_some_and(|extension| extension == "yaml" || extension == "yml");
            let is_own_text = |text: String| text == self.text || text == workload.text;
            is_yaml && path.is_file() && read_text(path, 1).is_ok_and(is_own_text)
        };

        let mut to_visit = vec![PathBuf::new()];
        let mut unnamed = Vec::new();
        while let Some(directory) = to_visit.pop() {
            for entry in base.join(&directory).read_dir().into_iter().flatten().flatten() {
                let path = entry.path();
                let name = directory.join(entry.file_name());
                // A directory that has a copy may be copied only in part, so look inside.
                if run.join(COPIES).join(&name).exists() {
                    to_visit.push(name);
                } else if !is_hidden(&path) && !run.starts_with(&path) && !is_stored(&path) {
                    unnamed.push(name);
                }
            }
        }
        unnamed.truncate(FILES_MAX);
        unnamed
    }
}

/// Lists the files at or below a path. Links to directories are not followed.
fn visible_files(path: PathBuf) -> impl Iterator<Item = PathBuf> {
    let entries = WalkDir::new(path).follow_root_links(false).sort_by_file_name().into_iter();
    let visible = entries.filter_entry(|entry| !is_hidden(entry.path())).flatten();
    visible.map(DirEntry::into_path).filter(|path| path.is_file())
}

fn is_hidden(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with('.') || name == "__pycache__"
}

/// Returns the strings in a value and in its nested lists.
fn words(value: &Value) -> Vec<&str> {
    let nested = value.as_sequence().into_iter().flatten().flat_map(words);
    nested.chain(value.as_str()).collect()
}
