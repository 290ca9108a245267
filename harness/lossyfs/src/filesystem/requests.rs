//! Responds to the kernel's requests about a disk.

use std::ffi::OsStr;
use std::io;
use std::path::Path;
use std::time::Duration;

use fuser::{
    Errno, FallocateFlags, FileAttr, FileHandle, FileType, Filesystem, FopenFlags, Generation,
    INodeNo, InitFlags, IoctlFlags, KernelConfig, LockOwner, Mode, OpenFlags, Owner, RenameFlags,
    ReplyAttr, ReplyCreate, ReplyData, ReplyDirectory, ReplyEmpty, ReplyEntry, ReplyIoctl,
    ReplyLseek, ReplyOpen, ReplyStatfs, ReplyWrite, ReplyXattr, Request, SecurityContext, SetAttr,
    TimeOrNow, Whence, WriteFlags, XattrFlags,
};
use rustix::fs::OFlags;

use super::faulty::Write;
use super::{LossyFilesystem, lock};
use crate::disk::{Disk, Kind, Location};
use crate::faults::AccessKind;

/// How long the kernel may remember names and attributes. Nothing else changes them while the disk
/// is mounted.
const CACHE_TTL: Duration = Duration::from_secs(24 * 60 * 60);
/// The largest write that the kernel sends at once.
const WRITE_MAX: u32 = 1 << 20;
/// Pages stay valid when a file is opened, and so memory maps do: nothing else changes the file.
const KEEP_CACHE: FopenFlags = FopenFlags::FOPEN_KEEP_CACHE;

fn kind(kind: FileType, mode: Mode, owner: Owner) -> Kind {
    Kind { kind, permissions: mode.bits(), user: owner.uid, group: owner.gid, device: 0 }
}

/// Responds with what the kernel wants to know of a file.
fn reply_entry(found: Result<FileAttr, Errno>, reply: ReplyEntry) {
    match found {
        Ok(attributes) => reply.entry(&CACHE_TTL, &attributes, Generation(0)),
        Err(error) => reply.error(error),
    }
}

fn reply_empty(result: Result<(), Errno>, reply: ReplyEmpty) {
    match result {
        Ok(()) => reply.ok(),
        Err(error) => reply.error(error),
    }
}

/// Responds with bytes, or with their number if the program has no room for any.
fn reply_xattr(bytes: Result<Vec<u8>, Errno>, room: u32, reply: ReplyXattr) {
    match bytes {
        Ok(bytes) if room == 0 => reply.size(bytes.len() as u32),
        Ok(bytes) if bytes.len() > room as usize => reply.error(Errno::ERANGE),
        Ok(bytes) => reply.data(&bytes),
        Err(error) => reply.error(error),
    }
}

impl LossyFilesystem {
    fn created(&self, made: Result<FileAttr, Errno>, reply: ReplyCreate) {
        match made.map(|made| (made, self.new_handle(made.ino))) {
            Ok((made, open)) => reply.created(&CACHE_TTL, &made, Generation(0), open, KEEP_CACHE),
            Err(error) => reply.error(error),
        }
    }
}

impl Filesystem for LossyFilesystem {
    fn init(&mut self, _: &Request, config: &mut KernelConfig) -> io::Result<()> {
        // Both are optional. Without the first, the kernel reads an extended attribute before
        // every write.
        let _ = config.add_capabilities(InitFlags::FUSE_HANDLE_KILLPRIV_V2);
        let _ = config.add_capabilities(InitFlags::FUSE_HAS_IOCTL_DIR);
        let refused = |_| io::Error::other("the kernel rejected the maximum write size");
        config.set_max_write(WRITE_MAX).map(drop).map_err(refused)
    }

    fn lookup(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        reply_entry(self.look_up(|disk| disk.find(parent.0, name)), reply);
    }

    fn forget(&self, _: &Request, inode: INodeNo, references: u64) {
        lock(&self.disk).release(inode.0, references);
    }

    fn getattr(&self, _: &Request, inode: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        match self.with(|disk| disk.attributes(inode.0)) {
            Ok(attributes) => reply.attr(&CACHE_TTL, &attributes),
            Err(error) => reply.error(error),
        }
    }

    fn setattr(
        &self,
        _: &Request,
        inode: INodeNo,
        changes: SetAttr,
        _: Option<FileHandle>,
        drops_privileges: bool,
        reply: ReplyAttr,
    ) {
        let SetAttr { mode, uid, gid, size, atime, mtime, .. } = changes;
        let now = lock(&self.disk).now();
        let time = |time| match time {
            TimeOrNow::SpecificTime(time) => time,
            TimeOrNow::Now => now,
        };
        let changed = self.with(|disk| {
            if let Some(size) = size {
                disk.resize(inode.0, size)?;
            }
            if drops_privileges {
                disk.drop_privileges(inode.0)?;
            }
            disk.journal.touched(inode.0);
            disk.changes += 1;
            let attributes = &mut disk.get(inode.0)?.attributes;
            attributes.perm = mode.map_or(attributes.perm, |mode| mode.bits());
            attributes.uid = uid.unwrap_or(attributes.uid);
            attributes.gid = gid.unwrap_or(attributes.gid);
            attributes.atime = atime.map_or(attributes.atime, time);
            attributes.mtime = mtime.map_or(attributes.mtime, time);
            attributes.ctime = now;
            disk.attributes(inode.0)
        });
        match changed {
            Ok(attributes) => reply.attr(&CACHE_TTL, &attributes),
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
        of: FileType,
        mode: Mode,
        _: Mode,
        device: u32,
        owner: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let kind = Kind { device, ..kind(of, mode, owner) };
        reply_entry(self.make(parent, name, kind, Path::new("")), reply);
    }

    fn mkdir(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: Mode,
        _: Mode,
        owner: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let kind = kind(FileType::Directory, mode, owner);
        reply_entry(self.make(parent, name, kind, Path::new("")), reply);
    }

    fn symlink(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        target: &Path,
        owner: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let kind = kind(FileType::Symlink, Mode::from_bits_retain(0o777), owner);
        reply_entry(self.make(parent, name, kind, target), reply);
    }

    fn create(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: Mode,
        _: Mode,
        _: OpenFlags,
        _: bool,
        owner: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyCreate,
    ) {
        let kind = kind(FileType::RegularFile, mode, owner);
        self.created(self.make(parent, name, kind, Path::new("")), reply);
    }

    fn tmpfile(
        &self,
        _: &Request,
        parent: INodeNo,
        mode: Mode,
        _: Mode,
        _: OpenFlags,
        _: bool,
        owner: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyCreate,
    ) {
        let kind = kind(FileType::RegularFile, mode, owner);
        let create = |()| self.look_up(|disk| disk.create_nameless(parent.0, kind));
        self.created(self.may_create(parent.0, OsStr::new("#")).and_then(create), reply);
    }

    fn link(&self, _: &Request, inode: INodeNo, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        reply_entry(
            self.look_up(|disk| disk.link(inode.0, parent.0, name).map(|()| inode.0)),
            reply,
        );
    }

    fn unlink(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        reply_empty(self.with(|disk| disk.remove(parent.0, name)), reply);
    }

    fn rmdir(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        reply_empty(self.with(|disk| disk.remove(parent.0, name)), reply);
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
        let from = Location { directory: parent.0, name };
        let to = Location { directory: to.0, name: new };
        reply_empty(self.rename_with(from, to, flags), reply);
    }

    fn open(&self, _: &Request, inode: INodeNo, _: OpenFlags, _: bool, reply: ReplyOpen) {
        // This only checks that the disk has power.
        match self.with(|_| Ok(())) {
            Ok(()) => reply.opened(self.new_handle(inode), KEEP_CACHE),
            Err(error) => reply.error(error),
        }
    }

    fn release(
        &self,
        _: &Request,
        inode: INodeNo,
        handle: FileHandle,
        _: OpenFlags,
        _: Option<LockOwner>,
        _: bool,
        reply: ReplyEmpty,
    ) {
        self.close_handle(handle);
        reply_empty(self.with(|disk| disk.close(inode.0)), reply);
    }

    fn read(
        &self,
        request: &Request,
        inode: INodeNo,
        _: FileHandle,
        offset: u64,
        size: u32,
        flags: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        let is_direct = OFlags::from_bits_retain(flags.0 as u32).contains(OFlags::DIRECT);
        let read = if is_direct { Disk::read } else { Disk::read_cached };
        let decision = self.decide(inode.0, request.pid(), |_| AccessKind::Read);
        self.after(decision, move |this, injected| {
            match injected.and_then(|()| this.with(|disk| read(disk, inode.0, offset, size))) {
                Ok(bytes) => reply.data(&bytes),
                Err(error) => reply.error(error),
            }
        });
    }

    fn write(
        &self,
        request: &Request,
        inode: INodeNo,
        handle: FileHandle,
        offset: u64,
        data: &[u8],
        how: WriteFlags,
        flags: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyWrite,
    ) {
        let flags = OFlags::from_bits_retain(flags.0 as u32);
        self.write_file(
            Write { inode: inode.0, handle, thread: request.pid(), offset, how, flags },
            data,
            reply,
        );
    }

    /// Declines flushes, because only the last close matters, which is `release`. After `ENOSYS`
    /// the kernel does not ask again.
    fn flush(&self, _: &Request, _: INodeNo, _: FileHandle, _: LockOwner, reply: ReplyEmpty) {
        reply.error(Errno::ENOSYS);
    }

    fn fsync(
        &self,
        request: &Request,
        inode: INodeNo,
        handle: FileHandle,
        data_only: bool,
        reply: ReplyEmpty,
    ) {
        self.sync_file(inode.0, handle, request.pid(), data_only, |result| {
            reply_empty(result, reply)
        });
    }

    fn fsyncdir(
        &self,
        request: &Request,
        inode: INodeNo,
        _: FileHandle,
        _: bool,
        reply: ReplyEmpty,
    ) {
        let decision = self.decide(inode.0, request.pid(), |_| AccessKind::Sync);
        self.after(decision, move |this, injected| {
            let sync = |disk: &mut Disk| {
                disk.synced_directory(inode.0);
                Ok(())
            };
            reply_empty(injected.and_then(|()| this.with(sync)), reply);
        });
    }

    fn fallocate(
        &self,
        request: &Request,
        inode: INodeNo,
        _: FileHandle,
        offset: u64,
        length: u64,
        mode: FallocateFlags,
        reply: ReplyEmpty,
    ) {
        let frees = mode.contains(FallocateFlags::FALLOC_FL_PUNCH_HOLE);
        let needed = if frees { 0..0 } else { offset..offset + length };
        self.after(self.decide_write(inode.0, request.pid(), needed), move |this, injected| {
            reply_empty(
                injected.and_then(|()| this.allocate(inode.0, offset, length, mode)),
                reply,
            );
        });
    }

    fn lseek(
        &self,
        _: &Request,
        file: INodeNo,
        _: FileHandle,
        offset: u64,
        whence: Whence,
        reply: ReplyLseek,
    ) {
        match self.seek(file.0, offset, whence) {
            Ok(offset) => reply.offset(offset),
            Err(error) => reply.error(error),
        }
    }

    fn setxattr(
        &self,
        _: &Request,
        inode: INodeNo,
        name: &OsStr,
        value: &[u8],
        flags: XattrFlags,
        _: u32,
        _: bool,
        reply: ReplyEmpty,
    ) {
        reply_empty(self.change_xattr(inode.0, name, Some(value), flags), reply);
    }

    fn removexattr(&self, _: &Request, inode: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        reply_empty(self.change_xattr(inode.0, name, None, XattrFlags::XATTR_REPLACE), reply);
    }

    fn getxattr(&self, _: &Request, inode: INodeNo, name: &OsStr, room: u32, reply: ReplyXattr) {
        reply_xattr(self.xattr(inode.0, name), room, reply);
    }

    fn listxattr(&self, _: &Request, inode: INodeNo, room: u32, reply: ReplyXattr) {
        reply_xattr(self.xattr_names(inode.0), room, reply);
    }

    fn ioctl(
        &self,
        _: &Request,
        _: INodeNo,
        _: FileHandle,
        _: IoctlFlags,
        command: u32,
        input: &[u8],
        room: u32,
        reply: ReplyIoctl,
    ) {
        match self.control(command, input, room) {
            Ok(output) => reply.ioctl(0, &output),
            Err(error) => reply.error(error),
        }
    }

    fn opendir(&self, _: &Request, inode: INodeNo, _: OpenFlags, reply: ReplyOpen) {
        reply.opened(self.new_handle(inode), FopenFlags::empty());
    }

    fn readdir(
        &self,
        _: &Request,
        inode: INodeNo,
        handle: FileHandle,
        offset: u64,
        mut reply: ReplyDirectory,
    ) {
        let listing = match self.listing(inode.0, handle, offset) {
            Ok(listing) => listing,
            Err(error) => return reply.error(error),
        };
        for (place, (inode, kind, name)) in listing.iter().enumerate().skip(offset as usize) {
            let next_offset = place as u64 + 1;
            let is_full = reply.add(INodeNo(*inode), next_offset, *kind, name);
            if is_full {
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
        self.close_handle(handle);
        reply.ok();
    }

    fn statfs(&self, _: &Request, _: INodeNo, reply: ReplyStatfs) {
        let real = self.with(|disk| Ok(rustix::fs::statvfs(disk.objects.directory())?));
        let is_full = self.is_full();
        let free = |count| if is_full { 0 } else { count };
        match real {
            Ok(real) => reply.statfs(
                real.f_blocks,
                free(real.f_bfree),
                free(real.f_bavail),
                real.f_files,
                free(real.f_ffree),
                real.f_bsize as u32,
                real.f_namemax as u32,
                real.f_frsize as u32,
            ),
            Err(error) => reply.error(error),
        }
    }
}
