//! Makes changes durable, takes snapshots and copes with a full disk.

use super::state::{DiskSpace, Replica};
use crate::error::Error;
use crate::id::LogIndex;
use crate::raft::{Effects, Input, LogWrite, Snapshot};
use crate::storage;

/// The size of the commands since the last snapshot at which another one is taken, unless that
/// snapshot was larger. The log is in memory until then.
const SNAPSHOT_LOG_BYTES: usize = 64 << 20;

/// The reason that clients get while the disk is full.
pub(super) const DISK_FULL: &str = "disk full";

impl Replica {
    /// Makes a batch's changes durable. It may be called again if the disk was full.
    pub(super) fn persist(&mut self, effects: &Effects) -> Result<(), storage::Error> {
        let Effects { hard_state, snapshot, log, compact, .. } = effects;
        if let Some(Snapshot { meta, data }) = snapshot {
            self.storage.persist(*hard_state, &[])?;
            let metadata = postcard::to_vec(&meta).expect("our own data always serialise");
            self.storage.save_snapshot(meta.last_index, meta.last_term, &metadata, data)?;
            self.snapshot_index = meta.last_index;
        }
        // Storage has already truncated the log if the snapshot does not continue it.
        let covered = self.snapshot_index;
        let is_done =
            |write: &&LogWrite| matches!(write, LogWrite::Truncate { from } if *from <= covered);
        let done = log.iter().take_while(is_done).count();
        let hard_state = if snapshot.is_none() { *hard_state } else { None };
        self.storage.persist(hard_state, &log[done..])?;
        compact.map_or(Ok(()), |keep_from| self.storage.compact(keep_from))
    }

    /// Pauses the node while its disk is full. Nothing was written, so no other node may learn of
    /// it. The node behaves as if isolated: another leader is elected, and clients get an error.
    pub(super) fn wait_for_space(&mut self) {
        if self.disk_space == DiskSpace::Available {
            tracing::error!("the disk is full: accepting no new work until space is available");
        }
        self.disk_space = DiskSpace::Exhausted;
        // Messages may be lost. Queued ones would pile up and arrive too late.
        self.effects.iter_mut().for_each(|batch| batch.messages.clear());
        self.fail_waiting_clients(DISK_FULL);
    }

    /// Ends the repair on disk once every lost entry is durable again.
    pub(super) fn maybe_end_repair(&mut self) -> Result<(), Error> {
        if self.storage.repairing().is_none() || self.raft.is_repairing() {
            return Ok(());
        }
        match self.storage.end_repair() {
            Err(storage::Error::NoSpace { .. }) => Ok(()), // Retried later.
            ended => {
                tracing::info!("log repair is complete");
                Ok(ended?)
            }
        }
    }

    /// Takes a snapshot after enough entries or bytes, so that the log can be compacted. `applied`
    /// is the last entry in the state.
    pub(super) fn maybe_snapshot(&mut self, applied: LogIndex) {
        let is_long = applied.0 >= self.snapshot_index.0 + self.snapshot_entries;
        let is_large = self.applied_bytes >= SNAPSHOT_LOG_BYTES.max(self.snapshot_bytes);
        if is_long || is_large {
            let data = self.store.snapshot();
            self.snapshot_bytes = data.len();
            self.applied_bytes = 0;
            let data = data.into();
            self.step(Input::Snapshotted { index: applied, data });
        }
    }
}
