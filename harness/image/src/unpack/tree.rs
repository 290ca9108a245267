//! A root file system in the making, which no path can leave.
//!
//! The kernel never follows a link of an image. This module resolves each path as if the root were
//! `/`, to a path of the host with only real directories before its last part. Nothing else writes
//! to the tree, so that stays true until the path is used.

use std::collections::HashSet;
use std::ffi::{OsStr, OsString};
use std::fs::{self, FileType, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::PermissionsExt;
use std::path::{Component, Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};

use crate::limits::{LINKS_MAX, PATH_BYTES_MAX};

/// The mode of a directory that has no entry of its own.
const IMPLIED_MODE: u32 = 0o755;

/// The root file system. Its methods take paths of the image that are [`cleaned`], and return paths
/// of the host.
pub(super) struct Tree {
    root: PathBuf,
    /// What the current layer has written, with all parents. Its whiteouts spare these.
    written: HashSet<PathBuf>,
    files: u64,
    files_max: u64,
}

/// Why a directory is looked up.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Read,
    /// Missing directories are created.
    Write,
    /// Links of the current layer are not followed: they have replaced what the whiteout means.
    Hide,
}

impl Tree {
    pub(super) fn create(root: &Path, files_max: u64) -> io::Result<Self> {
        create_directory(root, IMPLIED_MODE)?;
        Ok(Self { root: root.into(), written: HashSet::new(), files: 0, files_max })
    }

    pub(super) fn begin_layer(&mut self) {
        self.written.clear();
    }

    /// Removes an entry of the root directory, if it exists.
    pub(super) fn discard(&self, name: &str) -> io::Result<()> {
        remove(&self.root.join(name))
    }

    pub(super) fn count_file(&mut self) -> Result<()> {
        self.files += 1;
        ensure!(self.files <= self.files_max, "the image has more than {} files", self.files_max);
        Ok(())
    }

    /// Creates a directory. One that exists keeps its contents, and anything else is replaced.
    pub(super) fn directory(&mut self, path: &Path, mode: u32) -> Result<()> {
        let path = if path.as_os_str().is_empty() { self.root.clone() } else { self.claim(path)? };
        if kind(&path)?.is_some_and(|kind| kind.is_dir()) {
            return Ok(fs::set_permissions(path, Permissions::from_mode(mode))?);
        }
        remove(&path)?;
        Ok(create_directory(&path, mode)?)
    }

    /// Makes room for a new file. An old one is never written to, since it may be a link.
    pub(super) fn vacate(&mut self, path: &Path) -> Result<PathBuf> {
        let path = self.claim(path)?;
        remove(&path)?;
        Ok(path)
    }

    /// Links to a file that [`Self::find`] has returned.
    pub(super) fn hard_link(&mut self, path: &Path, original: &Path) -> Result<()> {
        let path = self.claim(path)?;
        if path != original {
            remove(&path)?;
            fs::hard_link(original, path).context("cannot create the hard link")?;
        }
        Ok(())
    }

    /// Returns an existing file. If it is a symbolic link, that is the link itself.
    pub(super) fn find(&mut self, path: &Path) -> Result<Option<PathBuf>> {
        let Some(path) = self.locate(path, Purpose::Read)? else { return Ok(None) };
        Ok(kind(&path)?.map(|_| path))
    }

    /// Removes what lower layers have under a name.
    pub(super) fn hide(&mut self, directory: &Path, name: &OsStr) -> Result<()> {
        match self.resolve(directory, Purpose::Hide)? {
            Some(directory) => Ok(self.remove_lower(&directory.join(name))?),
            None => Ok(()),
        }
    }

    /// Removes what lower layers have in a directory.
    pub(super) fn hide_contents(&mut self, directory: &Path) -> Result<()> {
        match self.resolve(directory, Purpose::Hide)? {
            Some(directory) => Ok(self.remove_lower_contents(&directory)?),
            None => Ok(()),
        }
    }

    fn remove_lower(&self, path: &Path) -> io::Result<()> {
        let found = kind(path)?;
        if !self.written.contains(path) {
            return remove(path);
        }
        match found {
            Some(kind) if kind.is_dir() => self.remove_lower_contents(path),
            _ => Ok(()),
        }
    }

    fn remove_lower_contents(&self, directory: &Path) -> io::Result<()> {
        let entries = fs::read_dir(directory)?.collect::<io::Result<Vec<_>>>()?;
        entries.iter().try_for_each(|entry| self.remove_lower(&entry.path()))
    }

    /// Creates the parents of a path, and notes that the current layer writes it.
    fn claim(&mut self, path: &Path) -> Result<PathBuf> {
        let path = self.locate(path, Purpose::Write)?.context("its parent is not a directory")?;
        self.written.insert(path.clone());
        for parent in path.ancestors().skip(1).take_while(|parent| *parent != self.root) {
            // If a parent is already recorded, so are all above it.
            if !self.written.insert(parent.into()) {
                break;
            }
        }
        Ok(path)
    }

    /// Resolves all of a path but its last part.
    fn locate(&mut self, path: &Path, purpose: Purpose) -> Result<Option<PathBuf>> {
        let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else {
            bail!("the root must be a directory")
        };
        Ok(self.resolve(parent, purpose)?.map(|parent| parent.join(name)))
    }

    /// Resolves the path of a directory. Returns None if there is no such directory.
    fn resolve(&mut self, path: &Path, purpose: Purpose) -> Result<Option<PathBuf>> {
        // `pending` is a stack with the next part on top. A link pushes the parts of its target.
        let parts = |path: &Path| Vec::from_iter(path.iter().rev().map(OsString::from));
        let mut resolved = self.root.clone();
        let mut pending = parts(path);
        let mut links = 0;
        while let Some(part) = pending.pop() {
            match part.as_encoded_bytes() {
                b"/" => resolved.clone_from(&self.root),
                b".." if resolved != self.root => drop(resolved.pop()),
                b"." | b".." => {}
                _ => {
                    let next = resolved.join(part);
                    match self.kind_for(&next, purpose)? {
                        Some(kind) if kind.is_dir() => resolved = next,
                        Some(kind) if kind.is_symlink() => {
                            links += 1;
                            ensure!(links <= LINKS_MAX, "too many levels of symbolic links");
                            pending.extend(parts(&fs::read_link(next)?));
                        }
                        _ => return Ok(None),
                    }
                }
            }
        }
        Ok(Some(resolved))
    }

    /// Returns the type of one part of a path that is being resolved. For a write, a missing
    /// directory is created.
    fn kind_for(&mut self, path: &Path, purpose: Purpose) -> Result<Option<FileType>> {
        check_length(path.as_os_str().len() - self.root.as_os_str().len())?;
        match (kind(path)?, purpose) {
            (None, Purpose::Write) => {
                self.count_file()?;
                create_directory(path, IMPLIED_MODE)?;
                Ok(kind(path)?)
            }
            (Some(kind), Purpose::Hide) if kind.is_symlink() && self.written.contains(path) => {
                Ok(None)
            }
            (kind, _) => Ok(kind),
        }
    }
}

/// Makes a path of an archive relative to its top, without `.` and `..`.
pub(crate) fn cleaned(path: &Path) -> Result<PathBuf> {
    check_length(path.as_os_str().len())?;
    let mut clean = PathBuf::new();
    for component in path.components() {
        match component {
            Component::Normal(name) => clean.push(name),
            Component::ParentDir => ensure!(clean.pop(), "it leads out of the image"),
            Component::RootDir | Component::CurDir | Component::Prefix(_) => {}
        }
    }
    Ok(clean)
}

fn check_length(bytes: usize) -> Result<()> {
    ensure!(bytes <= PATH_BYTES_MAX, "the path is longer than {PATH_BYTES_MAX} bytes");
    Ok(())
}

/// Returns the type of a file, if it exists, without following a link.
fn kind(path: &Path) -> io::Result<Option<FileType>> {
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        metadata => Ok(Some(metadata?.file_type())),
    }
}

fn remove(path: &Path) -> io::Result<()> {
    match kind(path)? {
        Some(kind) if kind.is_dir() => fs::remove_dir_all(path),
        Some(_) => fs::remove_file(path),
        None => Ok(()),
    }
}

/// Sets the mode separately, so that the umask does not apply.
fn create_directory(path: &Path, mode: u32) -> io::Result<()> {
    fs::create_dir(path)?;
    fs::set_permissions(path, Permissions::from_mode(mode))
}
