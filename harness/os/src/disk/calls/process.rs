//! Reads from `/proc` which file a held call concerns.
//!
//! The thread that made the call waits meanwhile, so its arguments stay as they are. Another thread
//! of the program could change the memory behind them. That would only disturb the wrong call.

use std::fs::File;
use std::io;
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::FileExt;
use std::path::{Component, Path, PathBuf};

use faultline_base::proc;
use procfs::process::{MMPermissions, MemoryMap};
use rustix::fs::OFlags;
use rustix::process::{Pid, PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};
use seccomp::{Call, Notification};

use crate::processes::kernel::has_pending_stop;

/// The longest path of the kernel (`PATH_MAX`).
const PATH_BYTES_MAX: usize = 4096;
/// The smallest size of a page. Larger ones are multiples of it.
const PAGE_BYTES: u64 = 4096;
/// The descriptor that stands for the current directory.
const CURRENT_DIRECTORY: i32 = -100;

/// Returns the path of the file that a call concerns. None if it cannot be known.
pub(super) fn path(held: &Notification, call: Call) -> Option<PathBuf> {
    let argument = |place: usize| held.arguments[place];
    let path = match call.file {
        seccomp::File::Descriptor(place) => return descriptor(held, argument(place) as i32),
        seccomp::File::Path(place) => text(held, argument(place))?,
        seccomp::File::PathAt(directory, place) => {
            let path = text(held, argument(place))?;
            let directory = argument(directory) as i32;
            if !path.is_absolute() && directory != CURRENT_DIRECTORY {
                return Some(plain(&descriptor(held, directory)?.join(path)));
            }
            path
        }
        seccomp::File::Mapping(place) => return mapped_at(held.thread, argument(place)),
        seccomp::File::None => return None,
    };
    if path.is_absolute() {
        return Some(plain(&path));
    }
    let current = std::fs::read_link(format!("/proc/{}/cwd", held.thread)).ok()?;
    Some(plain(&current.join(path)))
}

/// Returns a path by which this process reaches the open or mapped file of a call, although the
/// program has other mounts.
pub(super) fn reach(held: &Notification, call: Call) -> Option<PathBuf> {
    let thread = Path::new("/proc").join(held.thread.to_string());
    Some(match call.file {
        seccomp::File::Descriptor(at) => thread.join(format!("fd/{}", held.arguments[at] as i32)),
        _ => thread.join("root").join(path(held, call)?.strip_prefix("/").ok()?),
    })
}

/// Returns the flags of a call that opens a file.
pub(super) fn open_flags(held: &Notification, call: Call) -> Option<OFlags> {
    let flags = match (call.file, held.number) {
        (_, seccomp::OPENAT2) => {
            // The flags are the first field of `struct open_how`.
            let field = memory(held, held.arguments[2], 8).ok()?;
            u64::from_ne_bytes(field.try_into().ok()?)
        }
        #[cfg(target_arch = "x86_64")]
        (_, seccomp::CREAT) => return Some(OFlags::WRONLY | OFlags::TRUNC),
        (seccomp::File::Path(at) | seccomp::File::PathAt(_, at), _) => held.arguments[at + 1],
        _ => return None,
    };
    Some(OFlags::from_bits_retain(flags as u32))
}

/// Returns the path of a descriptor of the calling program.
pub(super) fn descriptor(held: &Notification, descriptor: i32) -> Option<PathBuf> {
    std::fs::read_link(format!("/proc/{}/fd/{descriptor}", held.thread)).ok()
}

/// Resolves `.` and `..` lexically. Links within a data directory are not followed.
fn plain(path: &Path) -> PathBuf {
    let mut plain = PathBuf::new();
    for component in path.components() {
        match component {
            Component::ParentDir => drop(plain.pop()),
            Component::CurDir => {}
            other => plain.push(other),
        }
    }
    plain
}

/// Reads a path from the memory of the program.
fn text(held: &Notification, address: u64) -> Option<PathBuf> {
    let mut bytes = Vec::new();
    while bytes.len() < PATH_BYTES_MAX {
        // The next page may not exist.
        let at = address + bytes.len() as u64;
        let more = memory(held, at, (PAGE_BYTES - at % PAGE_BYTES) as usize).ok()?;
        match more.iter().position(|byte| *byte == 0) {
            Some(end) => {
                bytes.extend(&more[..end]);
                return Some(std::ffi::OsString::from_vec(bytes).into());
            }
            None => bytes.extend(more),
        }
    }
    None
}

/// Reads so much of the memory of the program.
pub(super) fn memory(held: &Notification, address: u64, bytes: usize) -> io::Result<Vec<u8>> {
    let memory = File::open(format!("/proc/{}/mem", held.thread))?;
    let mut content = vec![0; bytes];
    memory.read_exact_at(&mut content, address)?;
    Ok(content)
}

/// Returns a file of the program, with the position that the program has in it.
pub(super) fn file(held: &Notification, descriptor: u64) -> io::Result<File> {
    let process = Pid::from_raw(id(held)? as i32).ok_or(io::ErrorKind::NotFound)?;
    let process = pidfd_open(process, PidfdFlags::empty())?;
    Ok(pidfd_getfd(process, descriptor as i32, PidfdGetfdFlags::empty())?.into())
}

/// Returns the id of the process that made a call.
pub(super) fn id(held: &Notification) -> io::Result<u32> {
    Ok(proc::status(held.thread)?.tgid as u32)
}

/// Returns the position and the flags of the descriptor that is the first argument of a call.
pub(super) fn position_and_flags(held: &Notification) -> io::Result<(u64, OFlags)> {
    let path = format!("/proc/{}/fdinfo/{}", held.thread, held.arguments[0] as i32);
    let info = std::fs::read_to_string(path)?;
    let number = |field, radix| {
        let value = info.lines().find_map(|line| line.strip_prefix(field))?;
        u64::from_str_radix(value.trim(), radix).ok()
    };
    let (Some(position), Some(flags)) = (number("pos:", 10), number("flags:", 8)) else {
        return Err(io::ErrorKind::InvalidData.into());
    };
    Ok((position, OFlags::from_bits_retain(flags as u32)))
}

/// Returns the files that a process can write to without a system call, through shared mappings.
pub(super) fn mapped(pid: u32) -> Vec<PathBuf> {
    let maps = proc::maps(pid).into_iter().flatten();
    let mut files = Vec::from_iter(maps.filter_map(|map| written_through(pid, &map)));
    files.sort();
    files.dedup();
    files
}

/// Returns the file that a process writes to through its memory at an address.
fn mapped_at(pid: u32, address: u64) -> Option<PathBuf> {
    let maps = proc::maps(pid).ok()?;
    written_through(pid, maps.iter().find(|map| (map.address.0..map.address.1).contains(&address))?)
}

/// Returns the file of a mapping, if writes to that memory reach it.
fn written_through(pid: u32, map: &MemoryMap) -> Option<PathBuf> {
    if !map.perms.contains(MMPermissions::WRITE | MMPermissions::SHARED) {
        return None;
    }
    proc::mapped_file(pid, map)
}

/// Whether a program waits for the effect of a call. An `msync` without `MS_SYNC` has none.
pub(super) fn is_waited_for(held: &Notification) -> bool {
    const MS_SYNC: u64 = 4;
    held.number != seccomp::MSYNC || held.arguments[2] & MS_SYNC != 0
}

/// Whether a thread has been signalled to stop, and will as soon as its call returns.
///
/// All threads show the signal of their process, but the kernel interrupts only the main thread.
/// Another one would not repeat its call, and the program would see the error number 513.
pub(super) fn is_to_stop(thread: u32) -> bool {
    proc::status(thread).is_ok_and(|status| status.pid == status.tgid && has_pending_stop(&status))
}

/// Whether a thread may be in the call with this number. The kernel names the call only of a thread
/// that sleeps.
pub(super) fn may_be_in_call(thread: u32, number: i64) -> bool {
    let state = std::fs::read_to_string(format!("/proc/{thread}/syscall")).unwrap_or_default();
    let current = state.split(' ').next().and_then(|it| it.parse::<i64>().ok());
    current.is_none_or(|current| current == number)
}

/// Whether a thread has stopped. None if it has gone.
pub(super) fn is_stopped(thread: u32) -> Option<bool> {
    Some(proc::status(thread).ok()?.state.starts_with(['T', 't']))
}
