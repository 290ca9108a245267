//! Errors of a data directory.

use std::fmt;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use serde::Serialize;

use crate::id::NodeId;

/// An error of storage. After any error but [`Error::NoSpace`] the process must end: the page cache
/// and the disk may differ, and a second sync may report success for pages that were dropped.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// An operation of the operating system failed.
    #[error("{action} {}: {source}", path.display())]
    Io {
        /// The operation.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The cause.
        source: std::io::Error,
    },
    /// The disk is full. Nothing was written, and storage is as it was before the call.
    #[error("no space left to {action} {}", path.display())]
    NoSpace {
        /// The operation.
        action: &'static str,
        /// The file.
        path: PathBuf,
    },
    /// An earlier write failed, so no more writes are allowed.
    #[error("{} failed before; nothing more is written to it", path.display())]
    Failed {
        /// The directory.
        path: PathBuf,
    },
    /// Another process uses the directory.
    #[error("{} is in use by another process", path.display())]
    InUse {
        /// The directory.
        path: PathBuf,
    },
    /// Acknowledged entries may be lost.
    #[error("{0}; the node must not take part with an incomplete log")]
    Damaged(Damage),
    /// Acknowledged entries may be lost, and without a watermark no repair could know when it is
    /// complete.
    #[error(
        "{0}; without a watermark the extent of the data loss is unknown: remove the node from its \
         cluster and replace it with a node of another name"
    )]
    Irreparable(Damage),
    /// The directory belongs to another node.
    #[error("{} belongs to node {owner}, not to {id}", path.display())]
    WrongNode {
        /// The directory.
        path: PathBuf,
        /// The node that owns it.
        owner: NodeId,
        /// The node that tried to open it.
        id: NodeId,
    },
}

/// Damage in a data directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Damage {
    /// The file.
    pub path: PathBuf,
    /// The offset of the first damage in bytes; 0 if the file is missing.
    pub offset: u64,
    /// The kind of damage.
    pub reason: &'static str,
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { path, offset, reason } = self;
        write!(f, "{} is damaged at byte {offset}: {reason}", path.display())
    }
}

/// Converts an I/O error.
pub(super) fn io<'a>(
    action: &'static str,
    path: &'a Path,
) -> impl Fn(std::io::Error) -> Error + Copy + 'a {
    move |source| Error::Io { action, path: path.to_path_buf(), source }
}

/// Converts an I/O error of an operation that can be undone. A full disk, an exceeded quota and a
/// file size limit become [`Error::NoSpace`].
pub(super) fn io_or_no_space<'a>(
    action: &'static str,
    path: &'a Path,
) -> impl Fn(std::io::Error) -> Error + Copy + 'a {
    move |source| {
        if is_no_space(&source) {
            Error::NoSpace { action, path: path.to_path_buf() }
        } else {
            Error::Io { action, path: path.to_path_buf(), source }
        }
    }
}

/// Whether a write failed because the disk is full, a quota is exceeded or a file would get too
/// large.
pub(super) fn is_no_space(error: &std::io::Error) -> bool {
    use ErrorKind::{FileTooLarge, QuotaExceeded, StorageFull};
    matches!(error.kind(), StorageFull | QuotaExceeded | FileTooLarge)
}
