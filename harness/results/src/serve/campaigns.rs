//! The campaigns of a folder. A name counts only if a listing has it, and links are not followed.

use std::io;
use std::path::{Path, PathBuf};

use faultline_search::campaign::{TRIALS, is_campaign};

/// Returns the names of the campaigns: the folder itself, or those in it.
pub(super) fn names(folder: &Path) -> io::Result<Vec<String>> {
    let mut names: Vec<_> = all(folder)?.into_iter().map(|(name, _)| name).collect();
    names.sort();
    Ok(names)
}

/// Finds a campaign by its name.
pub(super) fn find(folder: &Path, name: &str) -> io::Result<Option<PathBuf>> {
    Ok(all(folder)?.into_iter().find(|(own, _)| own == name).map(|(_, path)| path))
}

/// Finds the folder of a trial, which has its run directory.
pub(super) fn trial(folder: &Path, campaign: &str, trial: &str) -> io::Result<Option<PathBuf>> {
    let Some(campaign) = find(folder, campaign)? else { return Ok(None) };
    let trials = subfolders(&campaign)?.into_iter().find(|(name, _)| name == TRIALS);
    let Some((_, trials)) = trials else { return Ok(None) };
    Ok(subfolders(&trials)?.into_iter().find(|(name, _)| name == trial).map(|(_, path)| path))
}

fn all(folder: &Path) -> io::Result<Vec<(String, PathBuf)>> {
    if is_campaign(folder) {
        let path = folder.canonicalize()?;
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        return Ok(vec![(name, path)]);
    }
    let mut found = subfolders(folder)?;
    found.retain(|(_, path)| is_campaign(path));
    Ok(found)
}

fn subfolders(folder: &Path) -> io::Result<Vec<(String, PathBuf)>> {
    let entries = std::fs::read_dir(folder)?.flatten();
    let folders = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    let named =
        |entry: std::fs::DirEntry| (entry.file_name().to_string_lossy().into(), entry.path());
    Ok(folders.map(named).collect())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn campaigns_and_trials_are_found_by_name_and_never_through_a_link() {
        let place = tempfile::tempdir().unwrap();
        let folder = place.path();
        std::fs::create_dir_all(folder.join("a/trials/w-1")).unwrap();
        std::fs::create_dir_all(folder.join("no campaign")).unwrap();
        std::fs::write(folder.join("a/trials.jsonl"), "").unwrap();
        symlink(folder.join("a"), folder.join("link")).unwrap();
        symlink(folder.join("no campaign"), folder.join("a/trials/w-2")).unwrap();
        assert_eq!(names(folder).unwrap(), ["a"]);
        assert_eq!(names(&folder.join("a")).unwrap(), ["a"]);
        assert!(find(folder, "..").unwrap().is_none() && find(folder, "link").unwrap().is_none());
        assert!(trial(folder, "a", "w-1").unwrap().is_some());
        assert!(["w-2", "..", "."].iter().all(|name| trial(folder, "a", name).unwrap().is_none()));
    }
}
