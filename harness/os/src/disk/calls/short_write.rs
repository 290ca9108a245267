//! Writes half of what a program asked to write, in its place.

use std::io::{self, Write};
use std::os::unix::fs::FileExt;

use seccomp::Notification;

use super::process;

/// The longest write that is shortened, because the bytes pass through this process.
const BYTES_MAX: u64 = 1 << 20;

/// Writes the first half for a held call, and returns how much that was. Returns None if the call
/// writes too little to be halved, or in a way that is not shortened (vectors of buffers).
pub(super) fn write_half(held: &Notification) -> io::Result<Option<u32>> {
    let [descriptor, address, bytes, offset, ..] = held.arguments;
    let is_positioned = held.number == seccomp::PWRITE;
    if !is_positioned && held.number != seccomp::WRITE || bytes < 2 {
        return Ok(None);
    }
    let half = process::memory(held, address, (bytes / 2).min(BYTES_MAX) as usize)?;
    let mut file = process::file(held, descriptor)?;
    let written = match is_positioned {
        true => file.write_at(&half, offset)?,
        false => file.write(&half)?,
    };
    Ok(Some(written as u32))
}
