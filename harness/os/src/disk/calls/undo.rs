//! Takes back what a failed fsync should have made durable.
//!
//! After a failed fsync, Linux forgets the content that it could not write: the program reads what
//! was on the disk before, at the latest after the next start. A second fsync then succeeds and
//! saves nothing.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use seccomp::Notification;

use super::process;

/// The longest write that is taken back.
const BYTES_MAX: u64 = 64 << 20;

/// The writes to each file since its last fsync, in their order.
#[derive(Debug, Default)]
pub(super) struct Undo(BTreeMap<String, Vec<Overwritten>>);

/// What was in a file before a write.
#[derive(Debug)]
struct Overwritten {
    offset: u64,
    content: Vec<u8>,
    /// The length of the file.
    length: u64,
}

impl Undo {
    /// Notes what a write is about to replace. Writes from vectors of buffers are not noted.
    pub(super) fn note(&mut self, held: &Notification, path: &str) -> io::Result<()> {
        let [descriptor, _, bytes, offset, ..] = held.arguments;
        let offset = match held.number {
            seccomp::PWRITE => offset,
            seccomp::WRITE => process::position(held, descriptor)?,
            _ => return Ok(()),
        };
        let file = open(held)?;
        let length = file.metadata()?.len();
        let end = (offset + bytes.min(BYTES_MAX)).min(length);
        let mut content = vec![0; end.saturating_sub(offset) as usize];
        file.read_exact_at(&mut content, offset)?;
        let writes = self.0.entry(path.to_string()).or_default();
        writes.push(Overwritten { offset, content, length });
        Ok(())
    }

    /// Makes a file what it was at its last fsync.
    pub(super) fn take_back(&mut self, held: &Notification, path: &str) -> io::Result<()> {
        let Some(writes) = self.0.remove(path) else { return Ok(()) };
        let file = open(held)?;
        for Overwritten { offset, content, length } in writes.into_iter().rev() {
            file.write_all_at(&content, offset)?;
            file.set_len(length)?;
        }
        Ok(())
    }

    /// Notes that a file is durable as it is.
    pub(super) fn keep(&mut self, path: &str) {
        self.0.remove(path);
    }

    /// Notes that all files are durable as they are.
    pub(super) fn keep_all(&mut self) {
        self.0.clear();
    }
}

/// Opens the file of a held call for reading and writing, whatever the program opened it for.
fn open(held: &Notification) -> io::Result<File> {
    let path = format!("/proc/{}/fd/{}", held.thread, held.arguments[0] as i32);
    File::options().read(true).write(true).open(path)
}
