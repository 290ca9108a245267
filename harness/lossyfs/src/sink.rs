//! A file system whose files pass on all that is written to them, whatever is truncated.
//!
//! Every number is the name of a file. Unlike a pipe, such a file accepts `ftruncate` and `fsync`,
//! and keeps its writers apart.

use std::ffi::OsStr;
use std::io;
use std::os::fd::OwnedFd;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, UNIX_EPOCH};

use fuser::{
    Config, Errno, FileAttr, FileHandle, FileType, Filesystem, FopenFlags, Generation, INodeNo,
    LockOwner, OpenFlags, ReplyAttr, ReplyData, ReplyDirectory, ReplyEntry, ReplyOpen, ReplyWrite,
    Request, Session, SessionACL, SetAttr, WriteFlags,
};
use rustix::process::{getegid, geteuid};

/// The inode of the file `0`.
const FIRST_FILE: u64 = 2;
/// How long the kernel may cache names and attributes.
const CACHE_TTL: Duration = Duration::from_secs(60);

/// Serves a device from [`mount`](crate::mount) until it is unmounted. Before a write returns,
/// `written` gets the number of the file, a number for the open file description, and the bytes.
pub fn serve_sink(
    device: OwnedFd,
    written: impl Fn(u64, u64, &[u8]) + Send + Sync + 'static,
) -> io::Result<()> {
    let sink = Sink { written, handles: AtomicU64::new(0) };
    let session = Session::from_fd(sink, device, SessionACL::All, Config::default())?;
    std::thread::Builder::new().name("sink".into()).spawn(move || session.run()).map(drop)
}

struct Sink<F> {
    written: F,
    handles: AtomicU64,
}

impl<F: Fn(u64, u64, &[u8]) + Send + Sync + 'static> Filesystem for Sink<F> {
    fn lookup(&self, _: &Request, _: INodeNo, name: &OsStr, reply: ReplyEntry) {
        match name.to_str().and_then(|name| name.parse::<u64>().ok()?.checked_add(FIRST_FILE)) {
            Some(inode) => reply.entry(&CACHE_TTL, &attributes(INodeNo(inode)), Generation(0)),
            None => reply.error(Errno::ENOENT),
        }
    }

    fn getattr(&self, _: &Request, inode: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        reply.attr(&CACHE_TTL, &attributes(inode));
    }

    fn setattr(
        &self,
        _: &Request,
        inode: INodeNo,
        _: SetAttr,
        _: Option<FileHandle>,
        _: bool,
        reply: ReplyAttr,
    ) {
        reply.attr(&CACHE_TTL, &attributes(inode));
    }

    /// Lists nothing. It must not fail, because test runners walk through `runs/` and stop at an
    /// error.
    fn readdir(&self, _: &Request, _: INodeNo, _: FileHandle, _: u64, reply: ReplyDirectory) {
        reply.ok();
    }

    fn open(&self, _: &Request, _: INodeNo, _: OpenFlags, _: bool, reply: ReplyOpen) {
        let handle = FileHandle(self.handles.fetch_add(1, Ordering::Relaxed));
        reply.opened(handle, FopenFlags::FOPEN_DIRECT_IO);
    }

    fn read(
        &self,
        _: &Request,
        _: INodeNo,
        _: FileHandle,
        _: u64,
        _: u32,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        reply.data(&[]);
    }

    fn write(
        &self,
        _: &Request,
        inode: INodeNo,
        handle: FileHandle,
        _: u64,
        data: &[u8],
        _: WriteFlags,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyWrite,
    ) {
        (self.written)(inode.0 - FIRST_FILE, handle.0, data);
        reply.written(data.len() as u32);
    }
}

fn attributes(ino: INodeNo) -> FileAttr {
    let (kind, perm) = if ino.0 < FIRST_FILE {
        (FileType::Directory, 0o555)
    } else {
        (FileType::RegularFile, 0o666)
    };
    FileAttr {
        ino,
        size: 0,
        blocks: 0,
        atime: UNIX_EPOCH,
        mtime: UNIX_EPOCH,
        ctime: UNIX_EPOCH,
        crtime: UNIX_EPOCH,
        kind,
        perm,
        nlink: 1,
        uid: geteuid().as_raw(),
        gid: getegid().as_raw(),
        rdev: 0,
        blksize: 4096,
        flags: 0,
    }
}
