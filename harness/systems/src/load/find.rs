//! Finds workload files: by name, in directories, and by patterns.

use std::path::{Path, PathBuf};

use faultline_spec::shipped;
use faultline_spec::yaml::{self, FileKind};

/// Replaces directories and patterns by the files of these kinds in them, sorted by name. A file
/// with errors is one of them, so that it is reported and not left out. The name of a shipped
/// workload means that one, and a pattern may mean several where there is no directory `workloads`.
pub fn find(named: &[PathBuf], kinds: &[FileKind]) -> Result<Vec<PathBuf>, String> {
    let mut found = Vec::new();
    for path in named {
        if let Some(shipped) = shipped::find(path) {
            found.push(shipped);
            continue;
        }
        let pattern = path.to_string_lossy();
        let is_pattern = pattern.contains(['*', '?', '[']) && !path.exists();
        if !path.is_dir() && !is_pattern {
            found.push(path.clone());
            continue;
        }
        let wrong = |reason: &dyn std::fmt::Display| format!("{}: {reason}", path.display());
        let mut files = if is_pattern {
            matching(&pattern).map_err(|error| wrong(&error))?
        } else {
            in_directory(path).map_err(|error| wrong(&error))?
        };
        files.retain(|path| is_yaml(path) && is_any_of(path, kinds));
        // Whoever has workloads, and misspells them, must not pass by ours.
        let may_be_shipped = is_pattern && !Path::new("workloads").exists();
        if files.is_empty() && may_be_shipped && kinds.contains(&FileKind::Workload) {
            files = shipped::matching(&pattern).map_err(|error| wrong(&error))?;
        }
        if files.is_empty() {
            return Err(wrong(&if is_pattern {
                "no workload matches".to_string()
            } else {
                format!("no workload in this directory; '{pattern}/**/*' includes subdirectories")
            }));
        }
        files.sort();
        found.extend(files);
    }
    Ok(found)
}

fn in_directory(directory: &Path) -> std::io::Result<Vec<PathBuf>> {
    std::fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect()
}

fn matching(pattern: &str) -> Result<Vec<PathBuf>, glob::PatternError> {
    // Directories that cannot be read hold no workloads for this user.
    Ok(glob::glob(pattern)?.flatten().collect())
}

/// Whether the name is that of a YAML file. Editors and file systems keep hidden ones for
/// themselves.
fn is_yaml(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    let is_named = name.ends_with(".yaml") || name.ends_with(".yml");
    is_named && !name.starts_with('.') && !path.is_dir()
}

/// Whether a file is of one of these kinds. One that cannot be read may be: loading it says why.
fn is_any_of(path: &Path, kinds: &[FileKind]) -> bool {
    yaml::read(path, "file")
        .map_or(true, |text| FileKind::of(&text).is_some_and(|kind| kinds.contains(&kind)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directories_and_patterns_mean_the_workloads_in_them() {
        let place = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str| {
            let path = place.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(&path, text).unwrap();
            path
        };
        let b = file("b.yaml", "workload: {}");
        let a = file("a.yaml", "workload: {}");
        let deep = file("deep/c.yaml", "workload: {}");
        let system = file("system.yaml", "node: {}");
        for (name, text) in [
            ("notes.txt", "workload: {}"),
            ("compose.yml", "services: {}"),
            (".c.yaml", "workload: {}"),
        ] {
            file(name, text);
        }
        let found = |pattern: &str| find(&[place.path().join(pattern)], &[FileKind::Workload]);
        assert_eq!(found("").unwrap(), [a.clone(), b.clone()]);
        assert_eq!(found("*.yaml").unwrap(), [a.clone(), b.clone()]);
        assert_eq!(found("**/*.yaml").unwrap(), [a, b, deep]);
        assert_eq!(find(&[place.path().join("s*")], &[FileKind::System]).unwrap(), [system]);
        assert!(found("z*.yaml").unwrap_err().ends_with("z*.yaml: no workload matches"));
        assert_eq!(found("missing.yaml").unwrap().len(), 1, "loading it says what is wrong");
    }

    #[test]
    fn directory_omits_no_file_intended_as_a_workload() {
        let place = tempfile::tempdir().unwrap();
        for (name, text) in [
            ("a b é.yml", b"workload: {}".as_slice()),
            ("misspelt.yaml", b"Workload: {}"),
            ("not-text.YAML", b"\xff\xfe\x00"),
            ("torn.yaml", b"workload: {"),
        ] {
            std::fs::write(place.path().join(name), text).unwrap();
        }
        assert_eq!(find(&[place.path().into()], &[FileKind::Workload]).unwrap().len(), 4);
    }
}
