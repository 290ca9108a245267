//! The calls that write from the memory of a program, in one form.

use std::io::{self, IoSlice};

use rustix::io::{ReadWriteFlags, pwritev2};
use seccomp::Notification;

use super::process;

/// The longest write that is shortened, because the bytes pass through this process.
const BYTES_MAX: u64 = 1 << 20;
/// The most buffers of one call (`IOV_MAX`).
const BUFFERS_MAX: u64 = 1024;
/// The offset that stands for the position of the descriptor.
const AT_POSITION: u64 = u64::MAX;

/// A `write`, `pwrite`, `writev`, `pwritev` or `pwritev2`.
#[derive(Debug)]
pub(super) struct Write {
    /// The address and length of each buffer.
    buffers: Vec<(u64, u64)>,
    /// None if it writes at the position of the descriptor.
    pub(super) offset: Option<u64>,
    pub(super) flags: ReadWriteFlags,
}

impl Write {
    /// Decodes a held call. None if it is another one, or the kernel will refuse it.
    pub(super) fn of(held: &Notification) -> Option<Self> {
        let [_, address, count, offset, _, flags] = held.arguments;
        let (buffers, offset, flags) = match held.number {
            seccomp::WRITE => (vec![(address, count)], AT_POSITION, 0),
            seccomp::PWRITE => (vec![(address, count)], offset, 0),
            seccomp::WRITEV => (vector(held, address, count)?, AT_POSITION, 0),
            seccomp::PWRITEV => (vector(held, address, count)?, offset, 0),
            seccomp::PWRITEV2 => (vector(held, address, count)?, offset, flags),
            _ => return None,
        };
        let offset = if offset == AT_POSITION { None } else { Some(offset) };
        Some(Self { buffers, offset, flags: ReadWriteFlags::from_bits_retain(flags as u32) })
    }

    pub(super) fn bytes(&self) -> u64 {
        self.buffers.iter().fold(0, |sum, (_, length)| sum.saturating_add(*length))
    }

    /// Returns the first half of the write. None if it is too short for that.
    pub(super) fn first_half(mut self) -> Option<Self> {
        let half = (self.bytes() / 2).min(BYTES_MAX);
        if half == 0 {
            return None;
        }
        let mut left = half;
        for (_, length) in &mut self.buffers {
            *length = left.min(*length);
            left -= *length;
        }
        Some(self)
    }

    /// Writes in place of the program. Returns the number of bytes written.
    pub(super) fn execute(&self, held: &Notification) -> io::Result<u32> {
        let mut bytes = Vec::new();
        for (address, length) in self.buffers.iter().filter(|(_, length)| *length > 0) {
            bytes.extend(process::memory(held, *address, *length as usize)?);
        }
        let file = process::file(held, held.arguments[0])?;
        let offset = self.offset.unwrap_or(AT_POSITION);
        Ok(pwritev2(file, &[IoSlice::new(&bytes)], offset, self.flags)? as u32)
    }
}

/// Reads an array of `struct iovec`.
fn vector(held: &Notification, address: u64, count: u64) -> Option<Vec<(u64, u64)>> {
    if count > BUFFERS_MAX {
        return None;
    }
    // Each entry has two words: an address and a length.
    let length = 2 * size_of::<u64>() * count as usize;
    let bytes = process::memory(held, address, length).ok()?;
    let pairs = bytes.as_chunks().0.as_chunks().0.iter();
    Some(pairs.map(|pair| pair.map(u64::from_ne_bytes).into()).collect())
}
