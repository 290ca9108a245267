//! A disk as a FUSE file system. `requests.rs` translates the requests of the kernel.

mod faulty;
mod metadata;
mod requests;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use fuser::{Errno, FallocateFlags, FileAttr, FileHandle, FileType, INodeNo, RenameFlags, Whence};
use rustix::fs::SeekFrom;

use crate::disk::{Disk, Kind, Location};
use crate::journal::Inode;

/// The file system of a disk.
#[derive(Clone)]
pub(crate) struct LossyFilesystem {
    disk: Arc<Mutex<Disk>>,
    handles: Arc<Mutex<Handles>>,
}

/// The open files and directories.
#[derive(Default)]
struct Handles {
    /// The number of the handle that was opened last.
    last: u64,
    open: BTreeMap<u64, Handle>,
}

#[derive(Default)]
struct Handle {
    inode: Inode,
    /// The error of a sync through another handle, which the next sync through this one reports.
    unreported: Option<Errno>,
    /// The threads whose next sync only ends their `O_SYNC` write, which faults treat as a write.
    syncing_writers: BTreeSet<u32>,
    /// The names in a directory, as they were when the program began to read them.
    listing: Option<Listing>,
}

type Listing = Arc<Vec<(Inode, FileType, OsString)>>;

/// Locks a disk. A request that has panicked leaves it usable.
pub(crate) fn lock<T>(of: &Mutex<T>) -> MutexGuard<'_, T> {
    of.lock().unwrap_or_else(PoisonError::into_inner)
}

impl LossyFilesystem {
    pub(crate) fn new(disk: Arc<Mutex<Disk>>) -> Self {
        Self { disk, handles: Arc::default() }
    }

    /// Runs `act` on the locked disk, after any writeback that is due. Fails with `EIO` if the disk
    /// has no power.
    fn with<T>(&self, act: impl FnOnce(&mut Disk) -> io::Result<T>) -> Result<T, Errno> {
        let mut disk = lock(&self.disk);
        if disk.is_off {
            return Err(Errno::EIO);
        }
        disk.write_back();
        act(&mut disk).map_err(Errno::from)
    }

    /// Finds or creates a file for the kernel, which refers to it until it sends `forget`.
    fn look_up(
        &self,
        find: impl FnOnce(&mut Disk) -> io::Result<Inode>,
    ) -> Result<FileAttr, Errno> {
        self.with(|disk| {
            let inode = find(disk)?;
            disk.get(inode)?.references += 1;
            disk.attributes(inode)
        })
    }

    /// Creates a file, directory or link.
    fn make(
        &self,
        parent: INodeNo,
        name: &OsStr,
        kind: Kind,
        target: &Path,
    ) -> Result<FileAttr, Errno> {
        self.may_create(parent.0, name)?;
        self.look_up(|disk| disk.create(parent.0, name, kind, target.to_path_buf()))
    }

    /// Refuses what Linux supports, and reports that.
    fn refuse(&self, what: &str, error: Errno) -> Errno {
        lock(&self.disk).unsupported.report(&format!("{what} in the data directory"));
        error
    }

    fn new_handle(&self, inode: INodeNo) -> FileHandle {
        let Handles { last, open } = &mut *lock(&self.handles);
        *last += 1;
        open.insert(*last, Handle { inode: inode.0, ..Handle::default() });
        FileHandle(*last)
    }

    fn close_handle(&self, handle: FileHandle) {
        lock(&self.handles).open.remove(&handle.0);
    }

    fn rename_with(
        &self,
        from: Location<'_>,
        to: Location<'_>,
        flags: RenameFlags,
    ) -> Result<(), Errno> {
        if flags.contains(RenameFlags::RENAME_WHITEOUT) {
            return Err(self.refuse("renameat2 with RENAME_WHITEOUT", Errno::EINVAL));
        }
        self.with(|disk| {
            if flags.contains(RenameFlags::RENAME_EXCHANGE) {
                return disk.exchange(from, to);
            }
            if flags.contains(RenameFlags::RENAME_NOREPLACE)
                && disk.find(to.directory, to.name).is_ok()
            {
                return Err(rustix::io::Errno::EXIST.into());
            }
            disk.rename(from, to)
        })
    }

    /// Reserves blocks, zeroes a range, or punches a hole. The kernel refuses all other modes.
    fn allocate(
        &self,
        inode: Inode,
        offset: u64,
        length: u64,
        mode: FallocateFlags,
    ) -> Result<(), Errno> {
        let end = offset + length;
        self.with(|disk| {
            if mode.intersects(
                FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_ZERO_RANGE,
            ) {
                disk.punch(inode, offset..end)?;
            }
            if mode.contains(FallocateFlags::FALLOC_FL_PUNCH_HOLE) {
                return Ok(());
            }
            disk.objects.reserve(inode, offset..end)?;
            let size_min = if mode.contains(FallocateFlags::FALLOC_FL_KEEP_SIZE) { 0 } else { end };
            disk.allocate(inode, size_min)
        })
    }

    /// Finds the next data or hole.
    fn seek(&self, inode: Inode, offset: u64, whence: Whence) -> Result<u64, Errno> {
        let to = match whence {
            Whence::Data => SeekFrom::Data(offset),
            Whence::Hole => SeekFrom::Hole(offset),
        };
        self.with(|disk| Ok(rustix::fs::seek(disk.objects.file(inode)?, to)?))
    }

    /// Returns the names in a directory. A program that starts over sees the current ones.
    fn listing(&self, directory: Inode, handle: FileHandle, offset: u64) -> Result<Listing, Errno> {
        let open = &mut lock(&self.handles).open;
        let kept = &mut open.get_mut(&handle.0).ok_or(Errno::EBADF)?.listing;
        if let Some(listing) = kept.as_ref()
            && offset > 0
        {
            return Ok(listing.clone());
        }
        let listing = self.with(|disk| {
            let parent = disk.get(directory)?.parent;
            let names = disk.journal.names(directory).into_iter().flatten();
            let kind = |inode| disk.nodes.get(inode).map(|node| node.attributes.kind);
            let all = names.filter_map(|(name, inode)| Some((*inode, kind(inode)?, name.clone())));
            let own = [(directory, "."), (parent, "..")];
            let own = own.map(|(inode, name)| (inode, FileType::Directory, name.into()));
            Ok(Arc::new(own.into_iter().chain(all).collect()))
        })?;
        Ok(kept.insert(listing).clone())
    }
}
