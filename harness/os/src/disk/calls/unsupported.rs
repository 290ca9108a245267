//! Calls that work on Linux, but not with intercepted operations or on a lossy disk.

use std::os::unix::fs::MetadataExt;

use rustix::fs::FallocateFlags;
use rustix::io::Errno;
use seccomp::{Answer, Call, Group, Notification};

use super::{FileCalls, process};

impl FileCalls {
    /// Reports a call if it is unsupported. Returns its answer, unless the kernel gives that.
    pub(super) fn refuse(&self, held: &Notification) -> Option<Answer> {
        let call = Call::all(held.number).next()?;
        let what = match call.group {
            // The disk would see its requests, but only seccomp can hold and count operations.
            Group::Asynchronous if !self.has_fuse_disk() || self.is_watched => {
                self.rules().refused += 1;
                self.unsupported.report(match held.number {
                    seccomp::IO_URING_SETUP => "io_uring_setup while it intercepts file operations",
                    _ => "io_setup (Linux AIO) while it intercepts file operations",
                });
                return Some(Answer::Fail(Errno::NOSYS.raw_os_error()));
            }
            Group::Allocate if self.shifts_data(held, call) => {
                "fallocate that collapses or inserts a range in the data directory"
            }
            Group::Rename if self.leaves_mount(held) => {
                "rename of the data directory, or into or out of it"
            }
            Group::Link if self.leaves_mount(held) && !links_descriptor(held) => {
                "a hard link into or out of the data directory"
            }
            Group::Remove if self.removes_mount(held, call) => "rmdir of the data directory",
            _ => return None,
        };
        if self.lossy_disk().is_some() {
            self.unsupported.report(what);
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
        let file = |call| self.within(&process::path(held, call)?);
        let device = |call| Some(process::reach(held, call)?.parent()?.metadata().ok()?.dev());
        let calls: Vec<_> = Call::all(held.number).collect();
        let ([to, from], true) = (calls.as_slice(), self.volumes().is_empty()) else {
            return false;
        };
        match [file(*to), file(*from)] {
            files if files.iter().flatten().any(String::is_empty) => true,
            // One of the paths may lead there through a link.
            [Some(_), None] | [None, Some(_)] => {
                device(*to).zip(device(*from)).is_some_and(|(to, from)| to != from)
            }
            _ => false,
        }
    }
}

/// Whether a link names an open file, as for `O_TMPFILE`. Its path then shows no mount.
fn links_descriptor(held: &Notification) -> bool {
    let source = Call::all(held.number).last().and_then(|call| process::path(held, call));
    source.is_none_or(|path| path.starts_with("/proc") || path.starts_with("/dev/fd"))
}
