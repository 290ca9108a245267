//! The data of nodes during the control of a suite: lists the files that have changed, and mounts a
//! copy over the data, so that it can be corrupted without harm.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::SystemTime;

use anyhow::{Context, ensure};
use faultline_os::spawner::Spawner;
use rustix::mount::{UnmountFlags, mount_bind, unmount};
use walkdir::WalkDir;

/// What replaces the content of a file. It is no text, and no valid header.
const GARBAGE: [u8; 4096] = [0xa5; 4096];

/// The time of the last change and the length of each regular file.
pub type Listing = BTreeMap<PathBuf, (Option<SystemTime>, u64)>;

/// The data directories and volumes of some nodes. Only the spawner's thread sees their disks.
pub struct Data {
    pub(super) directories: Vec<PathBuf>,
    /// The suite's own state, which has to match the data.
    pub(super) shared: PathBuf,
    /// Where copies go. None without a mount namespace.
    pub(super) copies: Option<PathBuf>,
    pub(super) spawner: Spawner,
}

/// A copy that covers the data until it is dropped.
pub struct DataCopy<'a>(&'a Data);

/// Files that may stand for others: `db-wal` for `db`, and `2.log` for `1.log`.
struct Sidecars(BTreeSet<String>);

impl Sidecars {
    fn of(files: &[PathBuf]) -> Self {
        Self(files.iter().map(|file| without_numbers(file)).collect())
    }

    fn stand_for(&self, file: &Path) -> bool {
        // In sorted order, the names that begin with `name` come right at or after it.
        let name = without_numbers(file);
        self.0.range(name.clone()..).next().is_some_and(|sidecar| sidecar.starts_with(&name))
    }
}

fn without_numbers(file: &Path) -> String {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    format!("{}/{}", file.parent().unwrap_or(file).display(), name.replace(char::is_numeric, ""))
}

impl Data {
    pub fn list(&self) -> Listing {
        let directories = self.directories.clone();
        self.spawner.call(move || {
            let mut files = Listing::new();
            for entry in directories.iter().flat_map(|it| WalkDir::new(it).min_depth(1)).flatten() {
                if let Ok(metadata) = entry.metadata()
                    && metadata.is_file()
                {
                    files.insert(entry.into_path(), (metadata.modified().ok(), metadata.len()));
                }
            }
            files
        })
    }

    /// Lists the files that are new or have changed since a listing.
    pub fn changed_since(&self, earlier: &Listing) -> Vec<PathBuf> {
        let files = self.list().into_iter();
        files
            .filter(|(path, stamp)| earlier.get(path) != Some(stamp))
            .map(|(path, _)| path)
            .collect()
    }

    /// Covers the data of stopped nodes with a copy. None without a mount namespace.
    pub fn cover(&self) -> anyhow::Result<Option<DataCopy<'_>>> {
        let Some(copies) = &self.copies else { return Ok(None) };
        fs::create_dir_all(copies)?;
        // The guard comes first, so that an error unmounts the copies made so far.
        let cover = DataCopy(self);
        for (number, directory) in self.covered().into_iter().enumerate() {
            let copy = copies.join(number.to_string());
            self.spawner.call(move || cover_with_copy(&directory, &copy))?;
        }
        Ok(Some(cover))
    }

    fn covered(&self) -> Vec<PathBuf> {
        self.directories.iter().chain([&self.shared]).cloned().collect()
    }
}

impl DataCopy<'_> {
    /// Overwrites the files that these stand for.
    pub fn corrupt(&self, files: &[PathBuf]) -> std::io::Result<()> {
        // Only regular files are listed, so no link leads out of the copy.
        let written = Sidecars::of(files);
        let mut present = self.0.list();
        present.retain(|file, _| written.stand_for(file));
        self.0.spawner.call(move || present.keys().try_for_each(|file| fs::write(file, GARBAGE)))
    }
}

impl Drop for DataCopy<'_> {
    fn drop(&mut self) {
        let Some(copies) = self.0.copies.clone() else { return };
        let directories = self.0.covered();
        self.0.spawner.call(move || {
            for (number, directory) in directories.iter().enumerate() {
                // Unmount only our copy. If it was never mounted, this may be the disk of a node.
                if is_same_file(directory, &copies.join(number.to_string())) {
                    let _ = unmount(directory, UnmountFlags::DETACH);
                }
            }
            let _ = fs::remove_dir_all(copies);
        });
    }
}

fn cover_with_copy(directory: &Path, copy: &Path) -> anyhow::Result<()> {
    if !directory.is_dir() {
        return Ok(());
    }
    let mut command = Command::new("cp");
    command.args(["-a", "--"]).arg(directory.join(".")).arg(copy).stdin(Stdio::null());
    let output = command.output().context("cannot start `cp`")?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(mount_bind(copy, directory)?)
}

fn is_same_file(one: &Path, other: &Path) -> bool {
    let id = |path: &Path| path.metadata().ok().map(|metadata| (metadata.dev(), metadata.ino()));
    id(one).is_some() && id(one) == id(other)
}
