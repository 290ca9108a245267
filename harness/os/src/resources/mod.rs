//! Notices that the host runs out of open files, processes or disk space.
//!
//! Any call of the harness or of a node can fail then, and would look like a bug of the system. So
//! nothing here interprets errors: a run ends while a reserve is still left, which is enough to
//! clean up.

mod processes;
mod watch;

use std::fmt;
use std::path::{Path, PathBuf};

use faultline_base::bounded_file::MIB;
use serde::{Deserialize, Serialize};

pub use self::watch::ResourceWatch;
use crate::processes::open_files;

/// No run starts or goes on with less.
const RESERVE: Minimum = Minimum { processes: 16, bytes: 4 * MIB };
/// What a node may ask for at once and give back as it exits, unseen between two measurements: a
/// pool of threads, or a preallocated log.
const BURST: Minimum = Minimum { processes: 128, bytes: 128 * MIB };

/// What a host can run out of, as `--json` names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Resource {
    OpenFiles,
    Processes,
    DiskSpace,
}

/// Too little is left of a resource.
#[derive(Clone, Debug)]
pub enum Shortage {
    OpenFiles { limit: u64 },
    Processes { left: u64 },
    DiskSpace { left: u64, directory: PathBuf },
}

/// Fails if less than the reserve is left. `directory` gets the runs, and need not exist yet.
pub fn check(directory: &Path) -> Result<(), Shortage> {
    RESERVE.check(directory)
}

/// Fails if less than the reserve of open files or processes is left. Ignores the disk.
pub fn check_limits() -> Result<(), Shortage> {
    RESERVE.check_limits()
}

impl Shortage {
    pub fn resource(&self) -> Resource {
        match self {
            Self::OpenFiles { .. } => Resource::OpenFiles,
            Self::Processes { .. } => Resource::Processes,
            Self::DiskSpace { .. } => Resource::DiskSpace,
        }
    }
}

impl fmt::Display for Shortage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OpenFiles { limit } => write!(
                f,
                "the host is short of file descriptors (Faultline may have {limit} open files; \
                 raise `ulimit -Hn`)"
            ),
            Self::Processes { left } => write!(
                f,
                "the host is short of processes and threads ({left} more can start; raise \
                 `ulimit -u` or the cgroup's `pids.max`, or run less in parallel)"
            ),
            Self::DiskSpace { left, directory } => write!(
                f,
                "the host is short of disk space ({} MiB left in {}; use `faultline prune`, or \
                 another --out)",
                left / MIB,
                directory.display()
            ),
        }
    }
}

impl std::error::Error for Shortage {}

/// How much must be left. What cannot be measured counts as plentiful.
struct Minimum {
    processes: u64,
    bytes: u64,
}

impl Minimum {
    fn check(&self, directory: &Path) -> Result<(), Shortage> {
        self.check_limits()?;
        match free_bytes(directory) {
            Some(left) if left < self.bytes => {
                Err(Shortage::DiskSpace { left, directory: directory.into() })
            }
            _ => Ok(()),
        }
    }

    fn check_limits(&self) -> Result<(), Shortage> {
        if open_files::are_scarce() {
            return Err(Shortage::OpenFiles { limit: open_files::limit() });
        }
        match processes::left_below(self.processes) {
            Some(left) => Err(Shortage::Processes { left }),
            None => Ok(()),
        }
    }
}

/// Returns the free space on the file system of a directory, or of its nearest existing ancestor.
/// A file system without free inodes counts as full.
fn free_bytes(directory: &Path) -> Option<u64> {
    let directory = std::path::absolute(directory).ok()?;
    let disk = directory.ancestors().find_map(|path| rustix::fs::statvfs(path).ok())?;
    // A file system that has no such limit reports a total of zero.
    if disk.f_files > 0 && disk.f_ffree == 0 {
        return Some(0);
    }
    if disk.f_blocks == 0 {
        return None;
    }
    Some(disk.f_bavail.saturating_mul(disk.f_frsize))
}
