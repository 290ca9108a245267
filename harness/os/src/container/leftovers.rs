//! What a container has beside its volumes, where faults could miss it.

use std::path::{Path, PathBuf};
use std::time::Duration;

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
        let mut open = vec![PathBuf::new()];
        while let Some(path) = open.pop() {
            let Ok(found) = layer.join(&path).symlink_metadata() else { continue };
            let age = found.modified().ok().and_then(|time| time.elapsed().ok());
            if found.is_file() && found.len() > 0 && age.is_some_and(|age| age < IN_USE) {
                return Some(Path::new("/").join(path));
            }
            if found.is_dir() && !SCRATCH.iter().any(|scratch| path == Path::new(scratch)) {
                let entries = layer.join(&path).read_dir().into_iter().flatten().flatten();
                open.extend(entries.map(|entry| path.join(entry.file_name())));
            }
        }
        None
    }
}
