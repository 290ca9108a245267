//! What a machine keeps in memory beside its processes: `/dev/shm`, and System V and POSIX IPC.
//!
//! Each node has its own. Only descriptors and processes refer to it, so it vanishes with the run.

use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustix::fs::{Mode, OFlags, fstat, open, openat};
use rustix::mount::{MountFlags, MountPropagationFlags, mount, mount_change};
use rustix::process::{chroot, fchdir};
use rustix::thread::{UnshareFlags, move_into_link_name_space};

use super::machine::Machine;
use super::namespace::unshare;
use super::own_directory::{Covered, attach};
use super::private_directory::clone_mounts;

/// Where programs of the host see the files.
pub(super) const SHARED_MEMORY: &str = "/dev/shm";

/// Where the files of a node's memory and machine are mounted.
#[derive(Clone, Debug)]
pub struct Places {
    shared_memory: PathBuf,
    pub(super) tmp: PathBuf,
    pub(super) proc: PathBuf,
}

impl Places {
    /// `on_host` finds a path that the node sees.
    pub fn new(on_host: impl Fn(&str) -> PathBuf) -> Self {
        Self { shared_memory: on_host(SHARED_MEMORY), tmp: on_host("/tmp"), proc: on_host("/proc") }
    }
}

/// The memory of a node, from one power failure to the next.
#[derive(Debug)]
pub struct Memory {
    ipc: OwnedFd,
    /// A mount namespace that only keeps the file system alive.
    mounts: OwnedFd,
    of_host: Covered,
    machine: Arc<Machine>,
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

    pub(crate) fn create_memory(&self, machine: Arc<Machine>) -> io::Result<Memory> {
        self.returning(|| {
            unshare(UnshareFlags::NEWIPC)?;
            mount_empty()?;
            let ipc = self.namespace("ipc")?;
            let mounts = self.namespace("mnt")?;
            Ok(Memory { ipc, mounts, of_host: Covered::default(), machine })
        })
    }

    /// Calls a function while the files of a memory are in place. A process that it starts keeps
    /// that view.
    pub(crate) fn within<T>(
        &self,
        memory: &Memory,
        places: &Places,
        call: impl FnOnce() -> io::Result<T>,
    ) -> io::Result<T> {
        let files =
            self.returning(|| enter(&memory.mounts).and_then(|()| clone_mounts(SHARED_MEMORY)))?;
        self.returning(|| {
            copy_mounts()?;
            enter(&memory.ipc)?;
            // An image sees nothing of the host.
            if places.shared_memory == Path::new(SHARED_MEMORY) {
                memory.of_host.cover(&places.shared_memory, &files)?
            } else {
                attach(&files, &places.shared_memory)?
            }
            memory.machine.enter(self, places)?;
            call()
        })
    }

    /// Calls a function that moves this thread into other namespaces, and moves it back.
    pub(super) fn returning<T>(&self, call: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
        let ipc = self.namespace("ipc")?;
        let mounts = self.namespace("mnt")?;
        let uts = self.namespace("uts")?;
        let root = self.entry("root", OFlags::PATH)?;
        let current = self.entry("cwd", OFlags::PATH)?;
        let go_back = || -> io::Result<()> {
            enter(&ipc)?;
            enter(&uts)?;
            enter(&mounts)?;
            fchdir(&root)?;
            chroot(".")?;
            // An ordinary user may have been started in a directory that it cannot enter.
            let _ = fchdir(&current);
            Ok(())
        };
        go_back()?; // Do not leave if there is no way back.
        let result = call();
        go_back().and(result)
    }

    pub(super) fn namespace(&self, kind: &str) -> io::Result<OwnedFd> {
        self.entry(&format!("ns/{kind}"), OFlags::RDONLY)
    }

    fn entry(&self, name: &str, flags: OFlags) -> io::Result<OwnedFd> {
        Ok(openat(&self.0, name, flags | OFlags::CLOEXEC, Mode::empty())?)
    }
}

impl Memory {
    pub fn machine(&self) -> Arc<Machine> {
        self.machine.clone()
    }

    /// Returns the number of its IPC namespace.
    pub(crate) fn id(&self) -> Option<u64> {
        Some(fstat(&self.ipc).ok()?.st_ino)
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
fn copy_mounts() -> io::Result<()> {
    mount_change("/", MountPropagationFlags::SHARED | MountPropagationFlags::REC)?;
    unshare(UnshareFlags::NEWNS)?;
    Ok(mount_change("/", MountPropagationFlags::DOWNSTREAM | MountPropagationFlags::REC)?)
}

pub(super) fn enter(namespace: &OwnedFd) -> io::Result<()> {
    Ok(move_into_link_name_space(namespace.as_fd(), None)?)
}
