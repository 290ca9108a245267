//! What a machine keeps in memory beside its processes: `/dev/shm`, and System V and POSIX IPC.
//!
//! Each node has its own. Only descriptors and processes refer to it, so it vanishes with the run.

use std::io;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::sync::Arc;

use rustix::fs::fstat;
use rustix::thread::UnshareFlags;

use super::machine::Machine;
use super::namespace::unshare;
use super::own_directory::{Covered, attach};
use super::private_directory::clone_mounts;
use super::visitor::{Places, SHARED_MEMORY, Visitor, copy_mounts, enter, mount_empty};

/// The memory of a node, from one power failure to the next.
#[derive(Debug)]
pub struct Memory {
    ipc: OwnedFd,
    /// A mount namespace that only keeps the file system alive.
    mounts: OwnedFd,
    of_host: Covered,
    machine: Arc<Machine>,
}

impl Visitor {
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
