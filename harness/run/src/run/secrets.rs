//! Keeps the secrets of a system out of the run directory.

use std::borrow::Cow;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::{fs, io};

use faultline_base::bounded_file::MIB;
use faultline_base::console::err;
use faultline_base::run_directory::RunDirectory;
use faultline_base::sanitize::{self, secrets};
use faultline_os::ledger;
use faultline_spec::workload::Workload;
use faultline_systems::system_file::Secret;
use faultline_systems::system_file::file::SystemFile;
use walkdir::{DirEntry, WalkDir};

/// The largest file of a node that is searched.
const FILE_MIB_MAX: u64 = 256;

/// Reads the secrets, and masks them from now on.
pub(super) fn hide(workload: &Workload) -> anyhow::Result<()> {
    // Compiling the patterns would slow down each simulated run.
    if workload.system.facts.is_none() && workload.system.set_secrets.is_empty() {
        return Ok(());
    }
    for secret in Secret::hide_all(workload)? {
        err!(
            "faultline: warning: the secret {secret} is not masked in logs, because its value is \
             too short or too common; use at least 10 characters"
        );
    }
    Ok(())
}

/// Masks secrets in the files that needed them while the nodes ran.
pub(super) fn scrub(workload: &Workload, directory: &RunDirectory) {
    let system = &workload.system;
    if Secret::all(system).is_empty()
        && !SystemFile::of(system).is_some_and(SystemFile::keeps_values)
    {
        return;
    }
    // `cleanup` needs the commands that end open faults.
    let is_healed = ledger::open_repairs(directory.path()).is_ok_and(|open| open.is_empty());
    let device = directory.path().metadata().map_or(0, |directory| directory.dev());
    scrub_tree(&directory.file("data"), device);
    scrub_tree(&directory.file("logs"), device);
    if system.is_existing_cluster() && is_healed {
        scrub_tree(&directory.file("ledger.jsonl"), device);
    }
}

/// Masks secrets in an error. One without any keeps its type.
pub(super) fn masked(error: anyhow::Error) -> anyhow::Error {
    match secrets::masked(&format!("{error:#}")) {
        Cow::Owned(text) => anyhow::Error::msg(text),
        Cow::Borrowed(_) => error,
    }
}

/// Masks secrets in all files under a path. It follows no link and enters no mount, because those
/// lead to files that are not the run's.
fn scrub_tree(path: &Path, device: u64) {
    // Sorting lists a directory before any of its files is replaced.
    let entries = WalkDir::new(path).follow_root_links(false).sort_by_file_name().into_iter();
    for entry in entries.filter_entry(|entry| !is_other_mount(entry, device)).flatten() {
        let Some(file) = entry.metadata().ok().filter(|it| it.is_file()) else { continue };
        if let Err(error) = scrub_file(entry.path(), file.len()) {
            err!(
                "faultline: warning: {} may contain a secret: {error}",
                sanitize::line(&entry.path().display())
            );
        }
    }
}

fn is_other_mount(entry: &DirEntry, device: u64) -> bool {
    entry.file_type().is_dir() && !entry.path().metadata().is_ok_and(|it| it.dev() == device)
}

fn scrub_file(path: &Path, length: u64) -> io::Result<()> {
    if length > FILE_MIB_MAX * MIB {
        return Err(io::Error::other(format!("files above {FILE_MIB_MAX} MiB are not searched")));
    }
    let Cow::Owned(masked) = secrets::masked_bytes(&fs::read(path)?) else { return Ok(()) };
    // Replace the file instead of overwriting it, because it may be a hard link to a user's file.
    fs::remove_file(path)?;
    fs::write(path, masked)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_that_a_node_has_linked_keep_their_secret() {
        let place = tempfile::tempdir().unwrap();
        let [original, data] = ["original", "data"].map(|name| place.path().join(name));
        assert!(secrets::hide("Quagga-1883", ""));
        fs::create_dir(&data).unwrap();
        fs::write(&original, "a Quagga-1883").unwrap();
        fs::hard_link(&original, data.join("hard")).unwrap();
        std::os::unix::fs::symlink(place.path(), data.join("soft")).unwrap();
        scrub_tree(&data, data.metadata().unwrap().dev());
        assert_eq!(fs::read(data.join("hard")).unwrap(), b"a ***");
        assert_eq!(fs::read(original).unwrap(), b"a Quagga-1883");
    }
}
