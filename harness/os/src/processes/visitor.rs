//! Moves a thread into the namespaces of a node, and back.

use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::path::PathBuf;

use rustix::fs::{Mode, OFlags, open, openat};
use rustix::mount::{MountFlags, MountPropagationFlags, mount, mount_change};
use rustix::process::{chroot, fchdir};
use rustix::thread::{UnshareFlags, move_into_link_name_space};

use super::namespace::unshare;
use super::private_directory::clone_mounts;

/// Where programs of the host see the files.
pub(super) const SHARED_MEMORY: &str = "/dev/shm";

/// Where the files of a node's memory and machine are mounted.
#[derive(Clone, Debug)]
pub struct Places {
    pub(super) shared_memory: PathBuf,
    pub(super) tmp: PathBuf,
    pub(super) proc: PathBuf,
}

impl Places {
    /// `on_host` finds a path that the node sees.
    pub fn new(on_host: impl Fn(&str) -> PathBuf) -> Self {
        Self { shared_memory: on_host(SHARED_MEMORY), tmp: on_host("/tmp"), proc: on_host("/proc") }
    }
}

/// A thread that can move into the memory of a node, and back. This is its directory in the
/// `/proc` of the host.
#[derive(Debug)]
pub(crate) struct Visitor(OwnedFd);

impl Visitor {
    /// Gives the calling thread namespaces of its own: an ordinary user could not return to those
    /// of the host.
    pub(crate) fn new() -> io::Result<Self> {
        let thread = open("/proc/thread-self", OFlags::PATH | OFlags::CLOEXEC, Mode::empty())?;
        netns::leave_mounts()?;
        unshare(UnshareFlags::NEWIPC | UnshareFlags::NEWUTS)?;
        Ok(Self(thread))
    }

    /// Calls a function that moves this thread into other namespaces, and moves it back.
    pub(super) fn returning<T>(&self, call: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
        let home = self.position()?;
        home.enter()?; // Do not leave if there is no way back.
        let result = call();
        home.enter().and(result)
    }

    pub(super) fn position(&self) -> io::Result<Position> {
        Ok(Position {
            ipc: self.namespace("ipc")?,
            mounts: self.namespace("mnt")?,
            uts: self.namespace("uts")?,
            root: self.entry("root", OFlags::PATH)?,
            current: self.entry("cwd", OFlags::PATH)?,
        })
    }

    pub(super) fn namespace(&self, kind: &str) -> io::Result<OwnedFd> {
        self.entry(&format!("ns/{kind}"), OFlags::RDONLY)
    }

    fn entry(&self, name: &str, flags: OFlags) -> io::Result<OwnedFd> {
        Ok(openat(&self.0, name, flags | OFlags::CLOEXEC, Mode::empty())?)
    }
}

/// The namespaces, the root and the current directory of a thread.
#[derive(Debug)]
pub(super) struct Position {
    ipc: OwnedFd,
    mounts: OwnedFd,
    uts: OwnedFd,
    root: OwnedFd,
    current: OwnedFd,
}

impl Position {
    pub(super) fn enter(&self) -> io::Result<()> {
        enter(&self.ipc)?;
        enter(&self.uts)?;
        enter(&self.mounts)?;
        fchdir(&self.root)?;
        chroot(".")?;
        // An ordinary user may have been started in a directory that it cannot enter.
        let _ = fchdir(&self.current);
        Ok(())
    }
}

/// Moves this thread into a mount namespace with an empty file system at `/dev/shm`.
pub(super) fn mount_empty() -> io::Result<()> {
    copy_mounts()?;
    let flags = MountFlags::NOSUID | MountFlags::NODEV;
    mount("tmpfs", SHARED_MEMORY, "tmpfs", flags, Some(c"mode=1777"))?;
    clone_mounts(SHARED_MEMORY)?; // Fail early on old kernels, which cannot clone mounts.
    Ok(())
}

/// Moves this thread into a copy of its mount namespace. Disks that are later mounted or unmounted
/// in the original are so in the copy, but not the other way round.
pub(super) fn copy_mounts() -> io::Result<()> {
    mount_change("/", MountPropagationFlags::SHARED | MountPropagationFlags::REC)?;
    unshare(UnshareFlags::NEWNS)?;
    Ok(mount_change("/", MountPropagationFlags::DOWNSTREAM | MountPropagationFlags::REC)?)
}

pub(super) fn enter(namespace: &OwnedFd) -> io::Result<()> {
    Ok(move_into_link_name_space(namespace.as_fd(), None)?)
}
