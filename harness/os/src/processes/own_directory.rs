//! A directory in memory that only one node sees, such as its `/dev/shm`.

use std::ffi::OsString;
use std::fs::{self, DirEntry, File};
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::Path;
use std::sync::OnceLock;

use rustix::fs::{CWD, Mode, OFlags, mkdirat, open, openat, symlinkat};
use rustix::mount::{MoveMountFlags, move_mount};

use super::private_directory::clone_mounts_at;

/// The largest file of the covered directory of which a node gets a copy.
const COPY_BYTES_MAX: u64 = 64 * 1024;

/// The entries of the covered directory that are mounted in it.
#[derive(Debug, Default)]
pub(super) struct Covered(OnceLock<Vec<OsString>>);

impl Covered {
    /// Mounts `files` over a directory, whose entries stay visible: programs, system files and runs
    /// may be located there.
    pub(super) fn cover(&self, place: &Path, files: &OwnedFd) -> io::Result<()> {
        let names = self.0.get_or_init(|| show_host(place, files));
        // A descriptor still reaches the covered directory, so its entries need not all be open at
        // once. There may be more of them than this process can open.
        let covered = open(place, OFlags::PATH | OFlags::CLOEXEC, Mode::empty())?;
        attach(files, place)?;
        for name in names {
            let mounts = clone_mounts_at(&covered, name);
            // Others remove their entries meanwhile.
            let _ = mounts.and_then(|mounts| attach(&mounts, &place.join(name)));
        }
        Ok(())
    }
}

/// Gives a new file system the entries of a directory of the host. Returns those that are only
/// mount points so far.
fn show_host(place: &Path, files: &OwnedFd) -> Vec<OsString> {
    let entries = fs::read_dir(place).into_iter().flatten().flatten();
    let needs_mount = |entry: &DirEntry| add_entry(files, entry).unwrap_or(false);
    entries.filter(needs_mount).map(|entry| entry.file_name()).collect()
}

/// Copies an entry of the host, or creates a mount point for it. Returns whether it is the latter.
fn add_entry(files: &OwnedFd, entry: &DirEntry) -> io::Result<bool> {
    let name = entry.file_name();
    let found = entry.metadata()?;
    let mode = Mode::from_raw_mode(found.mode());
    if found.is_symlink() {
        symlinkat(entry.path().read_link()?, files, name)?;
        return Ok(false);
    }
    if found.is_dir() {
        mkdirat(files, name, mode)?;
        return Ok(true);
    }
    // A small file may be state from a run without Faultline, which nodes must not share.
    let is_copied = found.is_file() && found.len() <= COPY_BYTES_MAX;
    let flags = OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let original = if is_copied { Some(open(entry.path(), flags, Mode::empty())?) } else { None };
    let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | OFlags::CLOEXEC;
    let mut copy = File::from(openat(files, name, flags, mode)?);
    if let Some(original) = original {
        io::copy(&mut File::from(original), &mut copy)?;
        let _ = fchown(&copy, Some(found.uid()), Some(found.gid())); // Only root can.
        copy.set_permissions(found.permissions())?;
    }
    Ok(!is_copied)
}

pub(crate) fn attach(mounts: &OwnedFd, place: &Path) -> io::Result<()> {
    let flags = MoveMountFlags::MOVE_MOUNT_F_EMPTY_PATH | MoveMountFlags::MOVE_MOUNT_T_SYMLINKS;
    Ok(move_mount(mounts.as_fd(), "", CWD, place, flags)?)
}
