//! Errors and delays that a disk injects. It sees every request, also those of Linux AIO, io_uring
//! and memory maps, which make no system call of their own.

use std::fmt::Debug;

use rustix::io::Errno;

/// Decides what becomes of the requests to a disk.
pub trait Faults: Debug + Send + Sync {
    /// Whether any fault is active. Otherwise nothing else is asked.
    fn is_active(&self) -> bool;

    /// Whether the disk reports that it has no free space.
    fn is_full(&self) -> bool;

    /// Decides about one request.
    fn decide(&self, access: &Access) -> Decision;
}

/// A request to a disk.
#[derive(Debug)]
pub struct Access {
    /// What it does.
    pub kind: AccessKind,
    /// The path of its file on the disk.
    pub file: String,
    /// The thread that made it, or 0 for the kernel's writeback.
    pub thread: u32,
}

/// What a request does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AccessKind {
    /// It reads what the kernel has not cached.
    Read,
    /// It changes blocks that the file has.
    Overwrite,
    /// It needs new blocks.
    Allocate,
    /// It creates a file, a directory or a symbolic link.
    Create,
    /// It syncs a file or a directory.
    Sync,
}

/// What becomes of a request.
pub enum Decision {
    /// It is executed.
    Proceed,
    /// It fails.
    Fail(Errno),
    /// A sync fails, and what it should have written never reaches the device.
    Lose(Errno),
    /// It is executed when this function returns. Other requests go on meanwhile.
    Wait(Box<dyn FnOnce() + Send>),
}
