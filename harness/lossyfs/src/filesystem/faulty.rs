//! The requests that a fault can fail or delay: reads, writes, syncs and the creation of files.

use std::ffi::OsStr;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use fuser::{Errno, FileHandle, ReplyWrite, WriteFlags};
use rustix::fs::OFlags;

use super::{LossyFilesystem, lock};
use crate::disk::{Aim, Disk};
use crate::faults::{Access, AccessKind, Decision, Faults};
use crate::journal::Inode;

/// How often a held sync checks whether the power is off.
const PAUSE: Duration = Duration::from_millis(1);
/// The flag `O_DSYNC` alone. rustix's `OFlags::DSYNC` has all the bits of `O_SYNC`.
const O_DSYNC: OFlags = OFlags::from_bits_retain(0o10000);

/// A write without its data.
#[derive(Clone, Copy)]
pub(super) struct Write {
    pub(super) inode: Inode,
    pub(super) handle: FileHandle,
    pub(super) thread: u32,
    pub(super) offset: u64,
    pub(super) how: WriteFlags,
    pub(super) flags: OFlags,
}

impl LossyFilesystem {
    pub(super) fn is_full(&self) -> bool {
        self.active_faults().is_some_and(|faults| faults.is_full())
    }

    /// Asks the faults about a request. `kind` is only called if there are any.
    pub(super) fn decide(
        &self,
        inode: Inode,
        thread: u32,
        kind: impl FnOnce(&mut Disk) -> AccessKind,
    ) -> Decision {
        let Some(faults) = self.active_faults() else { return Decision::Proceed };
        let mut disk = lock(&self.disk);
        let access = Access {
            kind: kind(&mut disk),
            file: disk.path(inode).to_string_lossy().into(),
            thread,
        };
        drop(disk);
        faults.decide(&access)
    }

    pub(super) fn decide_write(&self, inode: Inode, thread: u32, range: Range<u64>) -> Decision {
        self.decide(inode, thread, |disk| match disk.objects.has_blocks(inode, &range) {
            Ok(true) => AccessKind::Overwrite,
            _ => AccessKind::Allocate,
        })
    }

    pub(super) fn may_create(&self, directory: Inode, name: &OsStr) -> Result<(), Errno> {
        let Some(faults) = self.active_faults() else { return Ok(()) };
        let file = lock(&self.disk).path(directory).join(name).to_string_lossy().into();
        match faults.decide(&Access { kind: AccessKind::Create, file, thread: 0 }) {
            Decision::Fail(error) => Err(errno(error)),
            _ => Ok(()),
        }
    }

    /// Calls `response` with the injected error, if any. A request that waits gets a thread.
    pub(super) fn after(
        &self,
        decision: Decision,
        response: impl FnOnce(&Self, Result<(), Errno>) + Send + 'static,
    ) {
        match decision {
            Decision::Proceed => response(self, Ok(())),
            Decision::Fail(error) | Decision::Lose(error) => response(self, Err(errno(error))),
            Decision::Wait(wait) => {
                let filesystem = self.clone();
                std::thread::spawn(move || {
                    wait();
                    response(&filesystem, Ok(()));
                });
            }
        }
    }

    pub(super) fn write_file(&self, write: Write, data: &[u8], reply: ReplyWrite) {
        let range = write.offset..write.offset + data.len() as u64;
        match self.decide_write(write.inode, write.thread, range) {
            Decision::Proceed => self.store(write, data, Ok(()), reply),
            decision => {
                let data = data.to_vec();
                self.after(decision, move |this, injected| {
                    this.store(write, &data, injected, reply)
                });
            }
        }
    }

    /// Executes a write, with the error that a fault injects, and responds to the kernel.
    fn store(&self, write: Write, data: &[u8], injected: Result<(), Errno>, reply: ReplyWrite) {
        let Write { inode, handle, thread, offset, how, flags } = write;
        let length = data.len() as u32;
        let allowed = match injected {
            // The kernel writes back a memory map. If it got the error, it would keep it for the
            // next process, even after the heal. So the next sync reports it instead.
            Err(error) if how.contains(WriteFlags::FUSE_WRITE_CACHE) => {
                lock(&self.disk).failed_maps.note(inode, error);
                Ok(())
            }
            other => other,
        };
        let stored = allowed.and_then(|()| {
            self.with(|disk| {
                if how.contains(WriteFlags::FUSE_WRITE_KILL_SUIDGID) {
                    disk.drop_privileges(inode)?;
                }
                disk.write(inode, offset, data)
            })
        });
        let response = move |result| match result {
            Ok(()) => reply.written(length),
            Err(error) => reply.error(error),
        };
        match stored {
            // The kernel asks for no sync after an asynchronous write.
            Ok(()) if flags.contains(O_DSYNC) => {
                if let Some(open) = lock(&self.handles).open.get_mut(&handle.0) {
                    open.syncing_writers.insert(thread);
                }
                let data_only = !flags.contains(OFlags::SYNC);
                self.sync_unless_held(inode, handle, data_only, response);
            }
            result => response(result),
        }
    }

    pub(super) fn sync_file(
        &self,
        inode: Inode,
        handle: FileHandle,
        thread: u32,
        data_only: bool,
        response: impl FnOnce(Result<(), Errno>) + Send + 'static,
    ) {
        // Faults have already decided about an `O_SYNC` write, so its closing sync just proceeds.
        let ends_write = lock(&self.handles)
            .open
            .get_mut(&handle.0)
            .is_some_and(|open| open.syncing_writers.remove(&thread));
        if let Err(error) = self.report_failed_map(inode, handle) {
            return response(Err(error));
        }
        let decision = if ends_write {
            Decision::Proceed
        } else {
            self.decide(inode, thread, |_| AccessKind::Sync)
        };
        if let Decision::Lose(error) = decision {
            self.lose_writes(inode, handle, errno(error));
        }
        self.after(decision, move |this, injected| match injected {
            Ok(()) => this.sync_unless_held(inode, handle, data_only, response),
            failed => response(failed),
        });
    }

    /// Fails once if writing back a memory map of the file has failed. `EIO` also loses the writes.
    fn report_failed_map(&self, inode: Inode, by: FileHandle) -> Result<(), Errno> {
        let Some(error) = lock(&self.disk).failed_maps.of_files.remove(&inode) else {
            return Ok(());
        };
        if error == Errno::EIO {
            self.lose_writes(inode, by, error);
        }
        Err(error)
    }

    /// Syncs a file. If a power loss is waiting for a sync of unsynced writes, holds the request
    /// until the power is off, and then fails it.
    fn sync_unless_held(
        &self,
        inode: Inode,
        handle: FileHandle,
        data_only: bool,
        response: impl FnOnce(Result<(), Errno>) + Send + 'static,
    ) {
        let mut disk = lock(&self.disk);
        let is_held = disk.aim != Aim::Off
            && disk.journal.changed().any(|(changed, old)| changed == inode && old.written > 0);
        if !is_held {
            drop(disk);
            return response(self.sync(inode, handle, data_only));
        }
        disk.aim = Aim::Holding;
        let shared = self.disk.clone();
        std::thread::spawn(move || {
            while !lock(&shared).is_off {
                std::thread::sleep(PAUSE);
            }
            response(Err(Errno::EIO));
        });
    }

    /// Makes the content of a file durable. The real disk is synced too, so that this takes as long
    /// as without this file system. If the power fails meanwhile, nothing has become durable.
    fn sync(&self, inode: Inode, handle: FileHandle, data_only: bool) -> Result<(), Errno> {
        let file = self.with(|disk| disk.objects.file(inode))?;
        file.sync_data()?;
        self.with(|disk| {
            disk.synced(inode, data_only);
            Ok(())
        })?;
        let open = &mut lock(&self.handles).open;
        let unreported = open.get_mut(&handle.0).and_then(|handle| handle.unreported.take());
        match unreported {
            Some(error) => Err(error),
            None => Ok(()),
        }
    }

    /// Loses the unsynced writes of a file after a sync through the handle `by` failed. As on
    /// Linux, each open file description of the file reports the error once.
    fn lose_writes(&self, inode: Inode, by: FileHandle, error: Errno) {
        let has_lost = self.with(|disk| disk.fail_writeback(inode)).unwrap_or(true);
        for (number, handle) in &mut lock(&self.handles).open {
            if *number == by.0 {
                handle.unreported = None;
            } else if has_lost && handle.inode == inode {
                handle.unreported = Some(error);
            }
        }
    }

    fn active_faults(&self) -> Option<Arc<dyn Faults>> {
        let faults = lock(&self.disk).faults.clone();
        faults.filter(|faults| faults.is_active())
    }
}

fn errno(error: rustix::io::Errno) -> Errno {
    Errno::from_i32(error.raw_os_error())
}
