//! Makes operations on files fail or wait.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{DELAY_MAX, Errors, FaultSpec, certain, is_certain};
use crate::capability::Capability;
use crate::workload::units::{self, duration_words};
use crate::workload::{FilePattern, Target};

/// A disk fault: the file operations that fail or are delayed. Set exactly one effect.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Disk {
    /// The nodes with a bad disk. The fault has an effect if it affects an operation on each of
    /// them. For an `error`, one is enough, because the others may then have nothing to write.
    pub node: Target,
    /// The files, by a glob pattern for their path within the data directory: `*` matches any part
    /// of a name, `**` for any directories. Default all.
    #[serde(default = "Disk::all_files", skip_serializing_if = "Disk::is_all_files")]
    pub files: String,
    /// The operation. Set exactly one of `delay`, `stall`, `error` and `short` for it.
    pub on: FileOperation,
    /// The error with which it fails. With `ENOSPC` on `write`, and without `files` and `share`,
    /// the disk is full: `statvfs` shows no free space, and only what needs space fails.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<DiskError>,
    /// Whether a failed fsync also loses what it should have made durable, as Linux does.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lose: bool,
    /// How long the operation is delayed.
    #[serde(default, with = "units::DurationText", skip_serializing_if = "Duration::is_zero")]
    pub delay: Duration,
    /// Whether the operation blocks until the fault ends.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stall: bool,
    /// Whether only the first half is written and reported as written (a short write). It needs
    /// `on: write`, and the call `pidfd_getfd`. In Docker, that takes `--cap-add SYS_PTRACE`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub short: bool,
    /// The fraction of matching operations that are affected; default 100%.
    #[serde(default = "certain", with = "units::ShareText", skip_serializing_if = "is_certain")]
    pub share: f64,
}

/// An operation on files.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum FileOperation {
    /// Syncs files: `fsync`, `fdatasync`, `msync` with `MS_SYNC`, `sync_file_range`, `syncfs`, and
    /// `sync`, which cannot fail.
    Fsync,
    /// Writes to a file, or allocates space for it. Writes with `O_SYNC` or `O_DSYNC` count here
    /// too.
    Write,
    /// Opens or creates a file.
    Open,
    /// Renames a file to this name.
    Rename,
    /// Reads from a file.
    Read,
}

/// An error of the operating system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum DiskError {
    /// The disk failed.
    #[serde(rename = "EIO")]
    Io,
    /// The disk is full.
    #[serde(rename = "ENOSPC")]
    NoSpace,
    /// The user's quota is used up.
    #[serde(rename = "EDQUOT")]
    Quota,
}

/// What happens to an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disturbance {
    /// It fails.
    Fail(DiskError),
    /// It is late.
    Delay(Duration),
    /// It waits for the end of the fault.
    Stall,
    /// It writes less than it was asked to.
    Shorten,
}

impl Disk {
    pub(crate) fn all_files() -> String {
        "**".into()
    }

    pub(crate) fn is_all_files(files: &str) -> bool {
        files == "**"
    }

    fn disturbances(&self) -> impl Iterator<Item = Disturbance> {
        let has_delay = !self.delay.is_zero();
        let delay = has_delay.then_some(Disturbance::Delay(self.delay));
        let stall = self.stall.then_some(Disturbance::Stall);
        let short = self.short.then_some(Disturbance::Shorten);
        [self.error.map(Disturbance::Fail), delay, stall, short].into_iter().flatten()
    }

    /// Whether the disk is full, so that only what needs space fails. An error for some files or
    /// some writes also hits overwrites, as on a copy-on-write file system.
    pub fn is_full_disk(&self) -> bool {
        let lacks_space = self.on == FileOperation::Write && self.error == Some(DiskError::NoSpace);
        let hits_every_write = Self::is_all_files(&self.files) && is_certain(&self.share);
        lacks_space && hits_every_write
    }

    /// Whether the FUSE disk injects it for all requests, if the node has one. That disk does not
    /// see cached reads, and a thread that waits in it blocks its file and cannot be paused.
    pub fn needs_no_seccomp(&self) -> bool {
        self.error.is_some() && matches!(self.on, FileOperation::Write | FileOperation::Fsync)
    }

    /// Returns what happens to the operations.
    pub fn disturbance(&self) -> Disturbance {
        self.disturbances().next().expect("a workload with anything else is refused")
    }

    /// Returns why the fault makes no sense, with the key that is wrong.
    fn first_error(&self) -> Option<(&'static str, String)> {
        if self.disturbances().count() != 1 {
            let message = "expected exactly one of `error`, `delay`, `stall`, `short`";
            return Some(("", message.into()));
        }
        if let Some(message) = FilePattern::problem(&self.files) {
            return Some(("files", message));
        }
        if self.short && self.on != FileOperation::Write {
            return Some(("short", "only a `write` can be short".into()));
        }
        let fails_fsync = self.on == FileOperation::Fsync && self.error.is_some();
        if self.lose && !fails_fsync {
            return Some(("lose", "only an `fsync` with an `error` can lose data".into()));
        }
        if self.delay > DELAY_MAX {
            return Some(("delay", "the delay must be at most a minute".into()));
        }
        if self.share <= 0.0 {
            return Some(("share", "a probability of 0% affects no operation".into()));
        }
        None
    }
}

impl Disturbance {
    /// Describes what happens in words: `fails with EIO`.
    pub fn describe(self) -> String {
        match self {
            Self::Fail(error) => format!("fails with {}", error.name()),
            Self::Delay(delay) => format!("is late by {}", duration_words(delay)),
            Self::Stall => "stalls".into(),
            Self::Shorten => "writes half".into(),
        }
    }
}

impl FileOperation {
    /// Returns the name as in workloads.
    pub fn name(self) -> &'static str {
        match self {
            Self::Fsync => "fsync",
            Self::Write => "write",
            Self::Open => "open",
            Self::Rename => "rename",
            Self::Read => "read",
        }
    }
}

impl DiskError {
    /// Returns the name as in workloads.
    pub fn name(self) -> &'static str {
        match self {
            Self::Io => "EIO",
            Self::NoSpace => "ENOSPC",
            Self::Quota => "EDQUOT",
        }
    }
}

impl FaultSpec for Disk {
    const NEEDS: &'static [Capability] = &[Capability::FileCalls];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }

    fn validate(&self, errors: &mut Errors<'_>) {
        if let Some((key, message)) = self.first_error() {
            errors.add(key, message);
        }
    }
}
