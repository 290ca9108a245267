//! Calls that work on Linux, but not with intercepted operations or on a lossy disk.

use std::fs::File;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustix::fs::{FallocateFlags, Mode, OFlags, ResolveFlags, openat2};
use rustix::io::Errno;
use seccomp::{Call, Group, Notification, Reply};

use super::{FileCalls, process};

impl FileCalls {
    /// Reports a call if it is unsupported. Returns its response, unless the kernel gives that.
    pub(super) fn refuse(&self, held: &Notification) -> Option<Reply> {
        let call = Call::all(held.number).next()?;
        // The disk would see its requests, but only seccomp can hold and count operations.
        let needs_seccomp = || !self.has_fuse_disk() || self.is_watched;
        if call.group == Group::Asynchronous && needs_seccomp() {
            self.rules().refused += 1;
            self.unsupported.report(match held.number {
                seccomp::IO_URING_SETUP => "io_uring_setup while it intercepts file operations",
                _ => "io_setup (Linux AIO) while it intercepts file operations",
            });
            return Some(Reply::Fail(Errno::NOSYS.raw_os_error()));
        }

        // The other calls fail only on the FUSE disk, and the kernel refuses them itself.
        if !self.has_fuse_disk() {
            return None;
        }
        let what = match call.group {
            Group::Allocate if self.shifts_data(held, call) => {
                "fallocate that collapses or inserts a range in the data directory"
            }
            Group::Rename if self.leaves_mount(held) => {
                "rename of the data directory, or into or out of it"
            }
            Group::Link if self.leaves_mount(held) => {
                "a hard link into or out of the data directory"
            }
            Group::Remove if self.removes_mount(held, call) => "rmdir of the data directory",
            _ => return None,
        };
        self.unsupported.report(what);
        if call.group != Group::Allocate && self.works_without_mount(held) {
            self.blocked_by_mount.report(what);
        }
        None
    }

    /// Whether a `fallocate` has a mode that the kernel does not pass on to FUSE.
    fn shifts_data(&self, held: &Notification, call: Call) -> bool {
        let mode = FallocateFlags::from_bits_retain(held.arguments[1] as u32);
        mode.intersects(FallocateFlags::COLLAPSE_RANGE | FallocateFlags::INSERT_RANGE)
            && process::path(held, call).is_some_and(|path| self.within(&path).is_some())
    }

    fn removes_mount(&self, held: &Notification, call: Call) -> bool {
        let file = process::path(held, call).and_then(|path| self.within(&path));
        self.volumes().is_empty() && file.is_some_and(|file| file.is_empty())
    }

    /// Whether a rename or link fails only because the data directory is a mount. A volume is one.
    fn leaves_mount(&self, held: &Notification) -> bool {
        let paths = paths(held);
        let [to, from] = paths.as_slice() else { return false };
        if !self.volumes().is_empty() {
            return false;
        }
        if paths.contains(&self.data) {
            return true;
        }
        // Devices decide, because a path may lead there through a symbolic link.
        let Some(to) = parent_device(held, to) else { return false };
        let Some(from) = parent_device(held, from) else { return false };
        to != from && device(held, &self.data).is_some_and(|disk| disk == to || disk == from)
    }

    /// Whether a call stays on the file system below the mount. Linux refuses to leave that too.
    fn works_without_mount(&self, held: &Notification) -> bool {
        let Some(below) = parent_device(held, &self.data) else { return false };
        paths(held).iter().any(|path| parent_device(held, path) == Some(below))
    }
}

/// Returns the paths of a call. A link may name an open file, as for `O_TMPFILE`.
fn paths(held: &Notification) -> Vec<PathBuf> {
    let resolved = |path: PathBuf| {
        if !path.starts_with("/proc") && !path.starts_with("/dev/fd") {
            return Some(path);
        }
        process::descriptor(held, path.file_name()?.to_str()?.parse().ok()?)
    };
    Call::all(held.number)
        .filter_map(|call| process::path(held, call))
        .filter_map(resolved)
        .collect()
}

fn parent_device(held: &Notification, path: &Path) -> Option<u64> {
    device(held, path.parent()?)
}

/// Returns the device of a path, with the mounts of the calling program.
fn device(held: &Notification, path: &Path) -> Option<u64> {
    let root = File::open(format!("/proc/{}/root", held.thread)).ok()?;
    let flags = OFlags::PATH | OFlags::CLOEXEC;
    let file = openat2(root, path, flags, Mode::empty(), ResolveFlags::IN_ROOT).ok()?;
    Some(File::from(file).metadata().ok()?.dev())
}
