//! Finds state that a node keeps outside its data directory, where a power loss does not reach it.
//!
//! Nodes also write logs and lock files there. A file holds state if the node changes it while it
//! serves, and reads it after the power loss.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use rustix::fs::{Mode, OFlags, ResolveFlags, StatVfsMountFlags, fstatvfs, openat2};
use seccomp::{Call, Group, Notification};

use super::{FileCalls, lock, process};

/// The most paths that are remembered, and the most files that are kept open.
const PATHS_MAX: usize = 4096;
const FILES_MAX: usize = 16;
/// Directories that interpreters and test runners write, and read again.
const CACHES: [&str; 4] = ["__pycache__", ".pytest_cache", ".hypothesis", "go-build"];

/// The files that a node writes, by the paths with which it opens them.
#[derive(Debug, Default)]
pub(super) struct Outside {
    /// Since when the latest start of the node serves clients.
    serves_since: Option<SystemTime>,
    /// The files that it has opened for writing, or renamed.
    written: BTreeSet<PathBuf>,
    /// The written files that a power loss has spared.
    spared: BTreeMap<PathBuf, Spared>,
    /// Whether the node has yet to restart after the power loss. Its old processes run for a
    /// moment longer, and their reads do not count.
    awaits_start: bool,
    /// The spared files that it reopened to read and append, as is common for logs, each with the
    /// time of the power loss. Their access time indicates whether they were read.
    appended: BTreeMap<PathBuf, (File, SystemTime)>,
    found: SparedFiles,
}

#[derive(Clone, Copy, Debug)]
struct Spared {
    at: SystemTime,
    was_mapped: bool,
}

/// The files outside its data directory that a node changed while it served, before a power loss.
#[derive(Clone, Debug, Default)]
pub struct SparedFiles {
    pub changed: BTreeSet<PathBuf>,
    /// The changed files that it read after the power loss.
    pub read: BTreeSet<PathBuf>,
}

impl FileCalls {
    /// Notes that the node serves clients from now on, until its next start.
    pub fn note_serving(&self) {
        lock(&self.outside).serves_since.get_or_insert_with(SystemTime::now);
    }

    /// Notes the files that a power loss is about to spare, but for some that hold no state. `pids`
    /// are the processes of the node.
    pub fn note_power_loss(&self, pids: &[u32], ignored: &BTreeSet<PathBuf>) {
        let mut outside = lock(&self.outside);
        let Some(since) = outside.serves_since else { return };
        let Some(pid) = pids.first() else { return };
        outside.awaits_start = true;
        let mapped: BTreeSet<_> = pids.iter().copied().flat_map(process::mapped).collect();
        let is_ignored = |path: &Path| {
            path.ancestors()
                .any(|it| ignored.contains(it) || CACHES.iter().any(|name| it.ends_with(name)))
        };

        for path in std::mem::take(&mut outside.written).into_iter().filter(|it| !is_ignored(it)) {
            let Some((real, file)) = self.find_outside(*pid, &path) else { continue };
            let modified = file.metadata().and_then(|found| found.modified());
            // A write through a mapping may leave the time of the file as it is.
            let was_mapped = mapped.contains(&real);
            let was_modified = modified.is_ok_and(|time| time >= since) && !is_ignored(&real);
            if was_mapped || was_modified {
                outside.spared.insert(path.clone(), Spared { at: SystemTime::now(), was_mapped });
                outside.found.changed.insert(path);
            }
        }
    }

    /// Returns the files that power losses have spared.
    pub fn spared_files(&self) -> SparedFiles {
        let outside = lock(&self.outside);
        let mut found = outside.found.clone();
        let read = outside.appended.iter().filter(|(_, (file, at))| may_be_read(file, *at));
        found.read.extend(read.map(|(path, _)| path.clone()));
        found
    }

    pub(super) fn note_start(&self) {
        let mut outside = lock(&self.outside);
        outside.serves_since = None;
        outside.awaits_start = false;
    }

    /// Follows a call that opens or replaces a file.
    pub(super) fn follow_open(&self, held: &Notification) {
        if !self.follows_opens {
            return;
        }
        let Some(call) = Call::all(held.number).next() else { return };
        let flags = match call.group {
            Group::Open => process::open_flags(held, call),
            Group::Rename => Some(OFlags::WRONLY | OFlags::TRUNC),
            _ => None,
        };
        let Some(flags) = flags else { return };
        if flags.contains(OFlags::PATH) {
            return;
        }

        let mut outside = lock(&self.outside);
        let writes = flags.intersects(OFlags::WRONLY | OFlags::RDWR);
        if !writes && outside.spared.is_empty() {
            return;
        }
        let Some(path) = process::path(held, call) else { return };
        if !outside.awaits_start && outside.spared.contains_key(&path) {
            let file = self.find_outside(held.thread, &path).map(|(_, file)| file);
            outside.reopen(&path, file, flags);
        }

        // Make room by forgetting files that are gone, or within the data directory.
        if outside.written.len() >= PATHS_MAX {
            let paths = std::mem::take(&mut outside.written).into_iter();
            let kept = paths.filter(|path| self.find_outside(held.thread, path).is_some());
            outside.written = kept.take(PATHS_MAX / 2).collect();
        }
        if writes {
            outside.written.insert(path);
        }
    }

    /// Returns a regular file of a process with its path without links, unless it is in the data
    /// directory.
    fn find_outside(&self, pid: u32, path: &Path) -> Option<(PathBuf, File)> {
        let root = File::open(format!("/proc/{pid}/root")).ok()?;
        let flags = OFlags::PATH | OFlags::CLOEXEC;
        let file = openat2(root, path, flags, Mode::empty(), ResolveFlags::IN_ROOT).ok()?;
        let real = std::fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd())).ok()?;
        let is_of_kernel = real.starts_with("/proc") || real.starts_with("/sys");
        if is_of_kernel || self.within(&real).is_some() {
            return None;
        }
        let file = File::from(file);
        let is_regular = file.metadata().ok()?.is_file();
        is_regular.then_some((real, file))
    }
}

impl Outside {
    /// Notes that a spared file is opened again. It may be gone.
    fn reopen(&mut self, path: &Path, file: Option<File>, flags: OFlags) {
        let Spared { at, was_mapped } = self.spared[path];
        let file = match file {
            Some(file) if !flags.contains(OFlags::TRUNC) => file,
            _ => {
                // The file is gone or truncated, so its old content can no longer be read.
                self.spared.remove(path);
                return;
            }
        };

        // A JVM opens the mapped statistics of its predecessor only to remove them.
        let reads_unmapped = !flags.contains(OFlags::WRONLY) && !was_mapped;
        let reads = flags.contains(OFlags::RDWR) || reads_unmapped;
        if !reads {
            return;
        }
        if flags.contains(OFlags::APPEND) && self.appended.len() < FILES_MAX {
            self.appended.entry(path.into()).or_insert((file, at));
        } else {
            self.found.read.insert(path.into());
        }
    }
}

/// Whether a file may have been read since a time. Without access times, any file may.
fn may_be_read(file: &File, since: SystemTime) -> bool {
    let accessed = file.metadata().and_then(|found| found.accessed());
    let has_times = fstatvfs(file).is_ok_and(|it| !it.f_flag.contains(StatVfsMountFlags::NOATIME));
    !has_times || accessed.map_or(true, |time| time >= since)
}
