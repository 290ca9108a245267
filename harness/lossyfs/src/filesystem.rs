//! Answers the kernel's requests about a disk.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

use fuser::{
    BsdFileFlags, Errno, FileAttr, FileHandle, FileType, Filesystem, FopenFlags, Generation,
    INodeNo, KernelConfig, LockOwner, OpenFlags, Owner, RenameFlags, ReplyAttr, ReplyCreate,
    ReplyData, ReplyDirectory, ReplyEmpty, ReplyEntry, ReplyOpen, ReplyStatfs, ReplyWrite, Request,
    TimeOrNow, WriteFlags,
};

use rustix::fs::OFlags;

use crate::disk::{Disk, Kind};
use crate::journal::Inode;

/// How long the kernel may remember names and attributes. Nobody else changes them while the disk
/// is mounted.
const REMEMBERED: Duration = Duration::from_secs(24 * 60 * 60);
/// The largest write that the kernel sends at once.
const WRITE_MAX: u32 = 1 << 20;
/// Flags of `fallocate` that keep the size of the file.
const KEEP_SIZE: i32 = 1;

/// The file system of a disk.
pub(crate) struct LossyFilesystem {
    pub(crate) disk: Arc<Mutex<Disk>>,
    /// The names in folders that are being read, as they were in the beginning.
    listings: Mutex<BTreeMap<u64, Listing>>,
    next_listing: AtomicU64,
}

type Listing = Arc<Vec<(Inode, FileType, OsString)>>;

/// Locks a disk. A request that has panicked leaves it usable.
pub(crate) fn lock<T>(of: &Mutex<T>) -> MutexGuard<'_, T> {
    of.lock().unwrap_or_else(PoisonError::into_inner)
}

impl LossyFilesystem {
    pub(crate) fn new(disk: Arc<Mutex<Disk>>) -> Self {
        Self { disk, listings: Mutex::default(), next_listing: AtomicU64::new(1) }
    }

    /// Does something with the disk, if it has power.
    fn with<T>(&self, act: impl FnOnce(&mut Disk) -> io::Result<T>) -> Result<T, Errno> {
        let mut disk = lock(&self.disk);
        if disk.is_off {
            return Err(Errno::EIO);
        }
        disk.write_back();
        act(&mut disk).map_err(Errno::from)
    }

    /// Makes the content of a file durable. The real disk is synced too, so that this takes as long
    /// as without this file system. If the power fails meanwhile, nothing has become durable.
    fn sync(&self, inode: Inode, data_only: bool) -> Result<(), Errno> {
        let file = self.with(|disk| disk.objects.file(inode))?;
        file.sync_data()?;
        self.with(|disk| {
            disk.synced(inode, data_only);
            Ok(())
        })
    }

    /// Creates a file, folder or link.
    fn make(
        &self,
        at: (INodeNo, &OsStr),
        (kind, mode): (FileType, u32),
        owner: Owner,
        target: &Path,
    ) -> Result<FileAttr, Errno> {
        let permissions = (mode & 0o7777) as u16;
        let kind = Kind { kind, permissions, user: owner.uid, group: owner.gid };
        self.with(|disk| {
            let inode = disk.create((at.0.0, at.1), kind, target.to_path_buf())?;
            Ok(disk.get(inode)?.attributes)
        })
    }
}

/// Answers with what the kernel wants to know of a file.
fn entry(found: Result<FileAttr, Errno>, reply: ReplyEntry) {
    match found {
        Ok(attributes) => reply.entry(&REMEMBERED, &attributes, Generation(0)),
        Err(error) => reply.error(error),
    }
}

fn done(result: Result<(), Errno>, reply: ReplyEmpty) {
    match result {
        Ok(()) => reply.ok(),
        Err(error) => reply.error(error),
    }
}

impl Filesystem for LossyFilesystem {
    fn init(&mut self, _: &Request, config: &mut KernelConfig) -> io::Result<()> {
        let refused = |_| io::Error::other("the kernel rejected the maximum write size");
        config.set_max_write(WRITE_MAX).map(drop).map_err(refused)
    }

    fn lookup(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        let found = self.with(|disk| {
            let inode = disk.find(parent.0, name)?;
            Ok(disk.get(inode)?.attributes)
        });
        entry(found, reply);
    }

    fn getattr(&self, _: &Request, inode: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        match self.with(|disk| Ok(disk.get(inode.0)?.attributes)) {
            Ok(attributes) => reply.attr(&REMEMBERED, &attributes),
            Err(error) => reply.error(error),
        }
    }

    fn setattr(
        &self,
        _: &Request,
        inode: INodeNo,
        mode: Option<u32>,
        uid: Option<u32>,
        gid: Option<u32>,
        size: Option<u64>,
        atime: Option<TimeOrNow>,
        mtime: Option<TimeOrNow>,
        _: Option<SystemTime>,
        _: Option<FileHandle>,
        _: Option<SystemTime>,
        _: Option<SystemTime>,
        _: Option<SystemTime>,
        _: Option<BsdFileFlags>,
        _: bool,
        reply: ReplyAttr,
    ) {
        let time = |time| match time {
            TimeOrNow::SpecificTime(time) => time,
            TimeOrNow::Now => SystemTime::now(),
        };
        let changed = self.with(|disk| {
            if let Some(size) = size {
                disk.resize(inode.0, size)?;
            }
            disk.journal.touched(inode.0);
            let attributes = &mut disk.get(inode.0)?.attributes;
            attributes.perm = mode.map_or(attributes.perm, |mode| (mode & 0o7777) as u16);
            attributes.uid = uid.unwrap_or(attributes.uid);
            attributes.gid = gid.unwrap_or(attributes.gid);
            attributes.atime = atime.map_or(attributes.atime, time);
            attributes.mtime = mtime.map_or(attributes.mtime, time);
            attributes.ctime = SystemTime::now();
            Ok(*attributes)
        });
        match changed {
            Ok(attributes) => reply.attr(&REMEMBERED, &attributes),
            Err(error) => reply.error(error),
        }
    }

    fn readlink(&self, _: &Request, inode: INodeNo, reply: ReplyData) {
        match self.with(|disk| Ok(disk.get(inode.0)?.target.clone())) {
            Ok(target) => reply.data(target.as_os_str().as_encoded_bytes()),
            Err(error) => reply.error(error),
        }
    }

    fn mknod(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: u32,
        _: u32,
        _: u32,
        owner: Owner,
        reply: ReplyEntry,
    ) {
        let kind = match rustix::fs::FileType::from_raw_mode(mode) {
            rustix::fs::FileType::RegularFile => FileType::RegularFile,
            rustix::fs::FileType::Fifo => FileType::NamedPipe,
            rustix::fs::FileType::Socket => FileType::Socket,
            _ => return reply.error(Errno::EPERM),
        };
        entry(self.make((parent, name), (kind, mode), owner, Path::new("")), reply);
    }

    fn mkdir(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: u32,
        _: u32,
        owner: Owner,
        reply: ReplyEntry,
    ) {
        let kind = (FileType::Directory, mode);
        entry(self.make((parent, name), kind, owner, Path::new("")), reply);
    }

    fn symlink(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        target: &Path,
        owner: Owner,
        reply: ReplyEntry,
    ) {
        entry(self.make((parent, name), (FileType::Symlink, 0o777), owner, target), reply);
    }

    fn create(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: u32,
        _: u32,
        _: i32,
        _: bool,
        owner: Owner,
        reply: ReplyCreate,
    ) {
        let kind = (FileType::RegularFile, mode);
        let made = self.make((parent, name), kind, owner, Path::new(""));
        let opened = made.and_then(|made| self.with(|disk| disk.open(made.ino.0)).map(|()| made));
        match opened {
            Ok(made) => {
                let (handle, flags) = (FileHandle(0), FopenFlags::FOPEN_KEEP_CACHE);
                reply.created(&REMEMBERED, &made, Generation(0), handle, flags);
            }
            Err(error) => reply.error(error),
        }
    }

    fn link(&self, _: &Request, inode: INodeNo, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        let linked = self.with(|disk| {
            disk.link(inode.0, (parent.0, name))?;
            Ok(disk.get(inode.0)?.attributes)
        });
        entry(linked, reply);
    }

    fn unlink(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        done(self.with(|disk| disk.remove(parent.0, name)), reply);
    }

    fn rmdir(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        done(self.with(|disk| disk.remove(parent.0, name)), reply);
    }

    fn rename(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        to: INodeNo,
        new: &OsStr,
        flags: RenameFlags,
        _: Option<Owner>,
        reply: ReplyEmpty,
    ) {
        if !RenameFlags::RENAME_NOREPLACE.contains(flags) {
            return reply.error(Errno::EINVAL);
        }
        let renamed = self.with(|disk| {
            if !flags.is_empty() && disk.find(to.0, new).is_ok() {
                return Err(rustix::io::Errno::EXIST.into());
            }
            disk.rename((parent.0, name), (to.0, new))
        });
        done(renamed, reply);
    }

    fn open(&self, _: &Request, inode: INodeNo, _: OpenFlags, _: bool, reply: ReplyOpen) {
        match self.with(|disk| disk.open(inode.0)) {
            // Pages stay valid, and so memory maps do: nobody else changes the file.
            Ok(()) => reply.opened(FileHandle(0), FopenFlags::FOPEN_KEEP_CACHE),
            Err(error) => reply.error(error),
        }
    }

    fn release(
        &self,
        _: &Request,
        inode: INodeNo,
        _: FileHandle,
        _: OpenFlags,
        _: Option<LockOwner>,
        _: bool,
        reply: ReplyEmpty,
    ) {
        done(self.with(|disk| disk.close(inode.0)), reply);
    }

    fn read(
        &self,
        _: &Request,
        inode: INodeNo,
        _: FileHandle,
        offset: u64,
        size: u32,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        match self.with(|disk| disk.read(inode.0, offset, size)) {
            Ok(bytes) => reply.data(&bytes),
            Err(error) => reply.error(error),
        }
    }

    fn write(
        &self,
        _: &Request,
        inode: INodeNo,
        _: FileHandle,
        offset: u64,
        data: &[u8],
        _: WriteFlags,
        flags: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyWrite,
    ) {
        let written = self.with(|disk| disk.write(inode.0, offset, data));
        // Not every kernel asks for the sync itself.
        let flags = OFlags::from_bits_retain(flags.0 as u32);
        let written = match flags.contains(OFlags::DSYNC) {
            true => written.and_then(|()| self.sync(inode.0, !flags.contains(OFlags::SYNC))),
            false => written,
        };
        match written {
            Ok(()) => reply.written(data.len() as u32),
            Err(error) => reply.error(error),
        }
    }

    /// Only the last close matters, which is `release`. The kernel asks once and never again.
    fn flush(&self, _: &Request, _: INodeNo, _: FileHandle, _: LockOwner, reply: ReplyEmpty) {
        reply.error(Errno::ENOSYS);
    }

    fn fsync(
        &self,
        _: &Request,
        inode: INodeNo,
        _: FileHandle,
        data_only: bool,
        reply: ReplyEmpty,
    ) {
        done(self.sync(inode.0, data_only), reply);
    }

    fn fsyncdir(&self, _: &Request, inode: INodeNo, _: FileHandle, _: bool, reply: ReplyEmpty) {
        let synced = self.with(|disk| {
            disk.synced_folder(inode.0);
            Ok(())
        });
        done(synced, reply);
    }

    fn fallocate(
        &self,
        _: &Request,
        inode: INodeNo,
        _: FileHandle,
        offset: u64,
        length: u64,
        mode: i32,
        reply: ReplyEmpty,
    ) {
        if mode & !KEEP_SIZE != 0 {
            return reply.error(Errno::EOPNOTSUPP);
        }
        let size = if mode == KEEP_SIZE { 0 } else { offset.saturating_add(length) };
        done(self.with(|disk| disk.allocate(inode.0, size)), reply);
    }

    fn opendir(&self, _: &Request, inode: INodeNo, _: OpenFlags, reply: ReplyOpen) {
        let listing = self.with(|disk| {
            let names = disk.journal.names(inode.0).into_iter().flatten();
            let kind = |inode| disk.nodes.get(inode).map(|node| node.attributes.kind);
            let all = names.filter_map(|(name, inode)| Some((*inode, kind(inode)?, name.clone())));
            let own = [".", ".."].map(|own| (inode.0, FileType::Directory, own.into()));
            Ok(Arc::new(own.into_iter().chain(all).collect()))
        });
        match listing {
            Ok(listing) => {
                let handle = self.next_listing.fetch_add(1, Ordering::Relaxed);
                lock(&self.listings).insert(handle, listing);
                reply.opened(FileHandle(handle), FopenFlags::empty());
            }
            Err(error) => reply.error(error),
        }
    }

    fn readdir(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        offset: u64,
        mut reply: ReplyDirectory,
    ) {
        let listing = lock(&self.listings).get(&handle.0).cloned().unwrap_or_default();
        for (place, (inode, kind, name)) in listing.iter().enumerate().skip(offset as usize) {
            if reply.add(INodeNo(*inode), place as u64 + 1, *kind, name) {
                break;
            }
        }
        reply.ok();
    }

    fn releasedir(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        _: OpenFlags,
        reply: ReplyEmpty,
    ) {
        lock(&self.listings).remove(&handle.0);
        reply.ok();
    }

    fn statfs(&self, _: &Request, _: INodeNo, reply: ReplyStatfs) {
        let real = self.with(|disk| Ok(rustix::fs::statvfs(disk.objects.folder())?));
        match real {
            Ok(real) => reply.statfs(
                real.f_blocks,
                real.f_bfree,
                real.f_bavail,
                real.f_files,
                real.f_ffree,
                real.f_bsize as u32,
                real.f_namemax as u32,
                real.f_frsize as u32,
            ),
            Err(error) => reply.error(error),
        }
    }
}
