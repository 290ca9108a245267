//! Errors that end a node.

use std::path::PathBuf;

use crate::{kv, storage, transport};

/// The reason why a node could not start, or stopped.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The data directory failed.
    #[error("storage: {0}")]
    Storage(#[from] storage::Error),
    /// The network failed.
    #[error("transport: {0}")]
    Transport(#[from] transport::Error),
    /// The trace cannot be written.
    #[error("trace {}: {source}", path.display())]
    Trace {
        /// The trace file.
        path: PathBuf,
        /// The cause.
        source: std::io::Error,
    },
    /// A snapshot, its own or the leader's, cannot be restored.
    #[error("snapshot: {0}")]
    Snapshot(#[from] kv::RestoreError),
    /// The metadata of its own snapshot cannot be decoded.
    #[error("cannot decode the state in the snapshot: {0}")]
    SnapshotMeta(kv::DecodeError),
    /// Another error of the operating system.
    #[error(transparent)]
    Io(#[from] std::io::Error),
}
