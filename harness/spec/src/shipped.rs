//! The workloads that are part of the program. So they run in any directory, by their names.

mod systems;

use std::path::{Path, PathBuf};

use glob::{MatchOptions, Pattern, PatternError};

pub use self::systems::BUILT_IN;
pub use self::systems::BuiltIn;

/// Paths below `workloads/`, each with the text of the file.
const FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/workloads.rs"));

/// Returns the path of the file that `named` means if it is not on disk: `quickstart`,
/// `planted/figure-8` or `workloads/quickstart.yaml`. [`text`] knows it.
pub fn find(named: &Path) -> Option<PathBuf> {
    if named.exists() {
        return None;
    }
    let name = inside(named)?;
    let file =
        FILES.iter().map(|(file, _)| file).find(|file| file.strip_suffix(".yaml") == Some(name))?;
    Some(Path::new("workloads").join(file))
}

/// Returns the text of a file that is not on disk.
pub fn text(path: &Path) -> Option<&'static str> {
    let text = original(path)?;
    if path.exists() { None } else { Some(text) }
}

/// Returns the text that the program has for a path, whatever is on disk.
pub fn original(path: &Path) -> Option<&'static str> {
    let name = inside(path)?;
    FILES.iter().find(|(file, _)| file.strip_suffix(".yaml") == Some(name)).map(|(_, text)| *text)
}

/// Returns the names of all files.
pub fn names() -> impl Iterator<Item = &'static str> {
    FILES.iter().filter_map(|(file, _)| file.strip_suffix(".yaml"))
}

/// Returns the paths of all workloads. The other files are system files and such.
pub fn workloads() -> Vec<PathBuf> {
    let workloads = FILES.iter().filter(|(_, text)| text.contains("\nworkload:"));
    workloads.map(|(file, _)| Path::new("workloads").join(file)).collect()
}

/// Returns the paths of the workloads that a pattern matches: `workloads/swarm*.yaml`.
pub fn matching(pattern: &str) -> Result<Vec<PathBuf>, PatternError> {
    let pattern = Pattern::new(pattern)?;
    let options = MatchOptions { require_literal_separator: true, ..MatchOptions::new() };
    let mut paths = workloads();
    paths.retain(|path| pattern.matches_path_with(path, options));
    Ok(paths)
}

/// Returns the name of a workload: its path below `workloads/`, without the ending.
fn inside(path: &Path) -> Option<&str> {
    let path = path.strip_prefix(".").unwrap_or(path);
    let path = path.strip_prefix("workloads").unwrap_or(path).to_str()?;
    Some(path.strip_suffix(".yaml").unwrap_or(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn workload_is_found_by_its_name_and_by_its_path() {
        for named in ["quickstart", "quickstart.yaml"] {
            let path = find(Path::new(named)).unwrap();
            assert_eq!(path, Path::new("workloads/quickstart.yaml"));
        }
        assert_eq!(
            inside(Path::new("./workloads/planted/figure-8.yaml")),
            Some("planted/figure-8")
        );
        assert!(text(Path::new("planted/figure-8")).unwrap().contains("workload:"));
        assert!(find(Path::new("no-such-workload")).is_none());
    }

    #[test]
    fn pattern_finds_workloads_as_on_disk() {
        let found = matching("workloads/swarm*.yaml").unwrap();
        assert!(found.contains(&"workloads/swarm.yaml".into()), "{found:?}");
        assert!(found.iter().all(|path| path.starts_with("workloads/")), "{found:?}");
        assert!(matching("workloads/*figure-8*").unwrap().is_empty(), "that one is in a folder");
    }

    #[test]
    fn file_on_disk_comes_first() {
        let place = tempfile::tempdir().unwrap();
        let own = place.path().join("quickstart.yaml");
        std::fs::write(&own, "").unwrap();
        assert_eq!((find(&own), text(&own)), (None, None));
    }
}
