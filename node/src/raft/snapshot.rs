//! Snapshots: the state of the state machine at some index, which replaces the log up to there.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::configuration::Configuration;
use super::log::LogPosition;
use crate::id::{LogIndex, Term};
use crate::trace::{Hash, Position};

/// The metadata of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotMeta {
    /// The last index that it covers.
    pub last_index: LogIndex,
    /// The term of that entry.
    pub last_term: Term,
    /// The chained hash of the log up to that entry.
    pub hash: u64,
    /// The members of the cluster as of that entry.
    pub configuration: Configuration,
}

/// A serialised state with its metadata. Its content is opaque to Raft.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    /// The metadata.
    pub meta: SnapshotMeta,
    /// The serialised state.
    pub data: Arc<[u8]>,
}

impl SnapshotMeta {
    pub(super) fn log_position(&self) -> LogPosition {
        LogPosition { index: self.last_index, term: self.last_term, hash: self.hash }
    }

    pub(super) fn position(&self) -> Position {
        let index = self.last_index;
        let entry_term = self.last_term;
        Position { index, entry_term, hash: Hash(self.hash) }
    }
}

/// A snapshot that the leader is sending. Dropped when the term or the leader changes.
#[derive(Clone, Debug)]
pub(super) struct IncomingSnapshot {
    pub(super) meta: SnapshotMeta,
    /// The bytes received so far, from the first on.
    pub(super) data: Vec<u8>,
}

/// A snapshot that is being sent to a peer. A newer one does not interrupt it.
#[derive(Clone, Debug)]
pub(super) struct OutgoingSnapshot {
    pub(super) snapshot: Snapshot,
    /// The number of bytes that the peer has acknowledged.
    pub(super) offset: usize,
    /// Whether a chunk is in flight. A heartbeat ends the wait, because the chunk may have been
    /// lost.
    pub(super) waiting: bool,
}

/// A received chunk of a snapshot.
pub(super) struct SnapshotChunk {
    pub(super) meta: SnapshotMeta,
    pub(super) offset: u64,
    pub(super) data: Vec<u8>,
    pub(super) done: bool,
    pub(super) round: u64,
}
