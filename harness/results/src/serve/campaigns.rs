//! The campaigns of a directory. A name counts only if a listing has it, and links are not
//! followed.

use std::io;
use std::path::{Path, PathBuf};

use faultline_search::campaign::{RUNS, is_campaign};

/// Returns the names of the campaigns: the directory itself, or those in it.
pub(super) fn names(directory: &Path) -> io::Result<Vec<String>> {
    let mut names: Vec<_> = all(directory)?.into_iter().map(|(name, _)| name).collect();
    names.sort();
    Ok(names)
}

/// Finds a campaign by its name.
pub(super) fn find(directory: &Path, name: &str) -> io::Result<Option<PathBuf>> {
    Ok(all(directory)?.into_iter().find(|(own, _)| own == name).map(|(_, path)| path))
}

/// Finds the directory in a campaign that contains a run directory.
pub(super) fn run(directory: &Path, campaign: &str, run: &str) -> io::Result<Option<PathBuf>> {
    let Some(campaign) = find(directory, campaign)? else { return Ok(None) };
    let runs = subfolders(&campaign)?.into_iter().find(|(name, _)| name == RUNS);
    let Some((_, runs)) = runs else { return Ok(None) };
    Ok(subfolders(&runs)?.into_iter().find(|(name, _)| name == run).map(|(_, path)| path))
}

fn all(directory: &Path) -> io::Result<Vec<(String, PathBuf)>> {
    if is_campaign(directory) {
        let path = directory.canonicalize()?;
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        return Ok(vec![(name, path)]);
    }
    let mut found = subfolders(directory)?;
    found.retain(|(_, path)| is_campaign(path));
    Ok(found)
}

fn subfolders(directory: &Path) -> io::Result<Vec<(String, PathBuf)>> {
    let entries = std::fs::read_dir(directory)?.flatten();
    let directories = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    let named =
        |entry: std::fs::DirEntry| (entry.file_name().to_string_lossy().into(), entry.path());
    Ok(directories.map(named).collect())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn campaigns_and_runs_are_found_by_name_and_never_through_a_link() {
        let place = tempfile::tempdir().unwrap();
        let directory = place.path();
        std::fs::create_dir_all(directory.join("a/trials/w-1")).unwrap();
        std::fs::create_dir_all(directory.join("no campaign")).unwrap();
        std::fs::write(directory.join("a/trials.jsonl"), "").unwrap();
        symlink(directory.join("a"), directory.join("link")).unwrap();
        symlink(directory.join("no campaign"), directory.join("a/trials/w-2")).unwrap();
        assert_eq!(names(directory).unwrap(), ["a"]);
        assert_eq!(names(&directory.join("a")).unwrap(), ["a"]);
        assert!(
            find(directory, "..").unwrap().is_none() && find(directory, "link").unwrap().is_none()
        );
        assert!(run(directory, "a", "w-1").unwrap().is_some());
        assert!(["w-2", "..", "."].iter().all(|name| run(directory, "a", name).unwrap().is_none()));
    }
}
