//! Directories of the host in which a run has entries of its own.

use std::ffi::CStr;
use std::fs::{self, DirEntry};
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::fs::{MetadataExt, lchown, symlink};
use std::path::Path;

use rustix::fs::CWD;
use rustix::mount::{
    MountFlags, MoveMountFlags, OpenTreeFlags, mount, mount_bind_recursive, move_mount, open_tree,
};

/// Gives the processes that this thread starts a `/tmp` in which parallel runs do not collide.
pub fn own_tmp() -> io::Result<()> {
    make_private(Path::new("/tmp"), c"mode=1777").map(drop)
}

/// Makes new entries of a directory private to this thread and the processes that it starts. Those
/// that exist stay shared with the host: programs, system files and runs may be located there.
///
/// Returns false, and does nothing, where the kernel allows no mount namespace.
pub fn make_private(directory: &Path, options: &CStr) -> io::Result<bool> {
    let Ok(mounts) = netns::leave_mounts().and_then(|()| clone_mounts(directory)) else {
        return Ok(false);
    };
    // Within another run, the directory has links into the `.host` of that run.
    let mut host = directory.join(".host");
    while host.exists() {
        host.as_mut_os_string().push("+");
    }
    mount("tmpfs", directory, "tmpfs", MountFlags::NOSUID | MountFlags::NODEV, Some(options))?;
    fs::create_dir(&host)?;
    move_mount(mounts.as_fd(), "", CWD, &host, MoveMountFlags::MOVE_MOUNT_F_EMPTY_PATH)?;
    for entry in fs::read_dir(host)? {
        // Others remove their entries meanwhile.
        let _ = share(&entry?, directory);
    }
    Ok(true)
}

/// Returns a detached bind mount of a path, with all mounts below it.
pub(crate) fn clone_mounts(path: impl AsRef<Path>) -> io::Result<OwnedFd> {
    clone_mounts_at(CWD, path)
}

/// The same for a path that is relative to an open directory.
pub(super) fn clone_mounts_at(directory: impl AsFd, path: impl AsRef<Path>) -> io::Result<OwnedFd> {
    let whole = OpenTreeFlags::OPEN_TREE_CLONE
        | OpenTreeFlags::OPEN_TREE_CLOEXEC
        | OpenTreeFlags::AT_RECURSIVE;
    Ok(open_tree(directory, path.as_ref(), whole)?)
}

fn share(entry: &DirEntry, directory: &Path) -> io::Result<()> {
    let path = directory.join(entry.file_name());
    let found = entry.metadata()?;
    if found.is_dir() {
        fs::create_dir(&path)?;
        return Ok(mount_bind_recursive(entry.path(), path)?);
    }
    // Unlike a mount point, a link can be removed, as servers do with stale sockets.
    symlink(entry.path().read_link().unwrap_or_else(|_| entry.path()), &path)?;
    lchown(path, Some(found.uid()), Some(found.gid()))
}
