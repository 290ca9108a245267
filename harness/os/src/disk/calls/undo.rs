//! Takes back the writes of a failed fsync where a node has no lossy disk, for want of FUSE.
//!
//! System calls show less than a file system sees. So this never takes back what the lossy disk
//! would keep, and it says when it cannot take back what that disk would lose. It only knows the
//! writes since the fault began.

use std::collections::BTreeMap;
use std::fs::{File, Metadata};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;

use rustix::fs::OFlags;
use rustix::io::ReadWriteFlags;
use seccomp::Notification;

use super::process;
use super::write::Write;

/// The longest write that is taken back.
const BYTES_MAX: u64 = 64 << 20;

/// The writes to each file since its last sync, by device and inode. None if the file has also
/// changed in another way.
#[derive(Debug, Default)]
pub(super) struct Undo(BTreeMap<(u64, u64), Option<Log>>);

/// The writes through one descriptor. With several, each would have to report the error.
#[derive(Debug)]
struct Log {
    /// The process and its descriptor.
    writer: (u32, i32),
    /// The length of the file before the first write, and after the last.
    length_before: u64,
    length: u64,
    /// The offsets of the writes, and the bytes that they replaced.
    replaced: Vec<(u64, Vec<u8>)>,
}

impl Undo {
    /// Notes a call that is about to change a file. `write` is None unless it writes from memory.
    pub(super) fn note(
        &mut self,
        held: &Notification,
        path: &Path,
        write: Option<&Write>,
    ) -> io::Result<()> {
        let found = path.metadata()?;
        // Mark the file as changed in an unknown way. It stays so unless the write is logged or
        // durable at once.
        let earlier = self.0.insert(identity(&found), None);
        let Some(write) = write.filter(|write| write.bytes() <= BYTES_MAX) else { return Ok(()) };
        let (position, flags) = process::position_and_flags(held)?;
        let is_synchronous = write.flags.intersects(ReadWriteFlags::DSYNC | ReadWriteFlags::SYNC);
        if is_synchronous || flags.intersects(OFlags::SYNC) {
            return self.keep(path);
        }

        // Continue the log only if the writer is the same and nothing else has changed the length.
        let writer = writer(held)?;
        let length = found.len();
        let empty = Log { writer, length_before: length, length, replaced: Vec::new() };
        let log = earlier.unwrap_or(Some(empty));
        let Some(mut log) = log.filter(|log| (log.writer, log.length) == (writer, length)) else {
            return Ok(());
        };

        // Save the bytes that the write replaces.
        let appends =
            flags.contains(OFlags::APPEND) || write.flags.contains(ReadWriteFlags::APPEND);
        let offset = if appends { length } else { write.offset.unwrap_or(position) };
        let end = offset.saturating_add(write.bytes());
        let mut old = vec![0; end.min(length).saturating_sub(offset) as usize];
        File::open(path)?.read_exact_at(&mut old, offset)?;
        log.replaced.push((offset, old));
        log.length = length.max(end);
        self.0.insert(identity(&found), Some(log));
        Ok(())
    }

    /// Gives a file the bytes of its last sync, and keeps its size. Returns false if that is not
    /// possible.
    pub(super) fn take_back(&mut self, held: &Notification, path: &Path) -> io::Result<bool> {
        let found = path.metadata()?;
        // A file without an entry may have unsynced writes from before the fault.
        let Some(log) = self.0.insert(identity(&found), None) else {
            return self.keep(path).map(|()| false);
        };
        let now = (writer(held)?, found.len());
        let Some(log) = log.filter(|log| (log.writer, log.length) == now) else { return Ok(false) };

        // Undo the writes, the latest first. Cutting and extending the file zeroes what they added.
        let file = File::options().write(true).open(path)?;
        log.replaced.iter().rev().try_for_each(|(offset, old)| file.write_all_at(old, *offset))?;
        file.set_len(log.length_before)?;
        file.set_len(log.length)?;
        self.keep(path).map(|()| true)
    }

    /// Notes that a file is durable as it is.
    pub(super) fn keep(&mut self, path: &Path) -> io::Result<()> {
        self.0.remove(&identity(&path.metadata()?));
        Ok(())
    }

    /// Notes that all files may be durable as they are.
    pub(super) fn keep_all(&mut self) {
        self.0.clear();
    }
}

fn identity(file: &Metadata) -> (u64, u64) {
    (file.dev(), file.ino())
}

fn writer(held: &Notification) -> io::Result<(u32, i32)> {
    Ok((process::id(held)?, held.arguments[0] as i32))
}
