//! What a container has beside its volumes, where faults could miss it.

use std::path::{Path, PathBuf};
use std::time::Duration;

use walkdir::{DirEntry, WalkDir};

use super::Container;
use super::root::LAYER;

/// How long after a write a file counts as being in use.
const IN_USE: Duration = Duration::from_secs(1);
/// Directories in which programs keep no state.
const SCRATCH: [&str; 5] = ["etc", "run", "tmp", "var/log", "var/run"];

impl Container {
    /// Returns a file outside the volumes that was just written, and may hold state.
    pub fn file_in_use_outside_volumes(&self) -> Option<PathBuf> {
        let layer = self.root.with_file_name(LAYER);
        let entries = WalkDir::new(layer).into_iter().filter_entry(|entry| !is_scratch(entry));
        let found = entries.flatten().find(is_in_use)?;
        Some(Path::new("/").join(found.relative_path()))
    }
}

fn is_scratch(entry: &DirEntry) -> bool {
    SCRATCH.iter().any(|scratch| entry.relative_path() == Path::new(scratch))
}

fn is_in_use(entry: &DirEntry) -> bool {
    let Ok(found) = entry.metadata() else { return false };
    let age = found.modified().ok().and_then(|time| time.elapsed().ok());
    found.is_file() && found.len() > 0 && age.is_some_and(|age| age < IN_USE)
}
