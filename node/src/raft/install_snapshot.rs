//! Snapshots on both sides (7; dissertation, 5): compacts the log behind one, and sends it in
//! chunks to peers that need compacted entries.

use std::sync::Arc;

use super::core::{INDEX_MAX, Raft};
use super::effects::{Apply, LogWrite};
use super::log::{Log, LogPosition};
use super::message::Body;
use super::progress::{Limits, ReplicationMode};
use super::role::Role;
use super::snapshot::{IncomingSnapshot, OutgoingSnapshot, Snapshot, SnapshotChunk, SnapshotMeta};
use crate::id::{LogIndex, NodeId};
use crate::trace::Event;

impl Raft {
    /// Keeps a snapshot that the shell has taken, and compacts the log behind it. A tail of the log
    /// stays for followers that are only a little behind.
    pub(super) fn handle_snapshotted(&mut self, index: LogIndex, data: Arc<[u8]>) {
        assert!(index <= self.commit, "only what is applied is in the state machine");
        if index <= self.snapshot_index() {
            return; // A newer one has been installed.
        }
        let LogPosition { index, term, hash } =
            self.log.position(index).expect("it is not forgotten yet");
        let configuration = self.configuration_at(index).clone();
        let meta = SnapshotMeta { last_index: index, last_term: term, hash, configuration };
        let snapshot = Snapshot { meta, data };
        self.snapshot = Some(snapshot.clone());
        self.effects.snapshot = Some(snapshot);
        let Limits { retained_entries, retained_bytes_max, .. } = self.config.limits;
        let retained = self.log.count_before(index, retained_bytes_max).min(retained_entries);
        let through = LogIndex(index.0 - retained);
        if through > self.log.base_index() {
            let configuration = self.configuration_at(through).clone();
            self.configurations_begin(through, configuration);
            self.log.compact(through);
            self.effects.compact = Some(through.next());
        }
    }

    /// The last index that the latest snapshot covers.
    pub(super) fn snapshot_index(&self) -> LogIndex {
        self.snapshot.as_ref().map_or(LogIndex(0), |snapshot| snapshot.meta.last_index)
    }

    /// Starts to send the snapshot to a peer whose next entry has been compacted.
    pub(super) fn begin_snapshot(&mut self, peer: NodeId) {
        let snapshot = self.snapshot.clone().expect("only what a snapshot covers is forgotten");
        let Role::Leader(leadership) = &mut self.role else { return };
        let Some(progress) = leadership.progress.get_mut(&peer) else { return };
        progress.mode =
            ReplicationMode::Snapshot(OutgoingSnapshot { snapshot, offset: 0, waiting: false });
        self.send_chunk(peer);
    }

    /// Sends the next chunk, unless one is in flight.
    pub(super) fn send_chunk(&mut self, peer: NodeId) {
        let chunk_bytes = self.config.limits.chunk_bytes_max;
        let Role::Leader(leadership) = &mut self.role else { return };
        let round = leadership.round;
        let Some(progress) = leadership.progress.get_mut(&peer) else { return };
        let ReplicationMode::Snapshot(outgoing) = &mut progress.mode else { return };
        if std::mem::replace(&mut outgoing.waiting, true) {
            return;
        }
        let offset = outgoing.offset;
        let data = &outgoing.snapshot.data;
        let end = (offset + chunk_bytes).min(data.len());
        let body = Body::InstallSnapshot {
            meta: outgoing.snapshot.meta.clone(),
            offset: offset as u64,
            chunk: data[offset..end].to_vec(),
            done: end == data.len(),
            round,
        };
        self.send(peer, body);
    }

    /// Handles the acknowledgement of a chunk. A lower offset than before means that the peer
    /// restarted the transfer.
    pub(super) fn handle_snapshot_received(
        &mut self,
        from: NodeId,
        last_index: LogIndex,
        offset: u64,
        round: u64,
    ) {
        let Role::Leader(leadership) = &mut self.role else { return };
        let Some(progress) = leadership.progress.get_mut(&from) else { return };
        progress.acked_round = progress.acked_round.max(round);
        if let ReplicationMode::Snapshot(outgoing) = &mut progress.mode {
            let offset = usize::try_from(offset).unwrap_or(usize::MAX);
            let about_this = outgoing.snapshot.meta.last_index == last_index
                && offset <= outgoing.snapshot.data.len();
            if about_this && offset != outgoing.offset {
                outgoing.offset = offset;
                outgoing.waiting = false;
            }
            self.send_chunk(from);
        }
        self.maybe_confirm_reads();
    }

    /// Handles InstallSnapshot: collects the chunks and installs a complete snapshot.
    pub(super) fn handle_install_snapshot(&mut self, leader: NodeId, chunk: SnapshotChunk) {
        if !self.follow(leader) {
            return;
        }
        let SnapshotMeta { last_index, last_term, configuration, .. } = &chunk.meta;
        let last_index = *last_index;
        let round = chunk.round;
        // Input of peers is validated, never trusted. The node could not restart with such a
        // snapshot.
        if last_index > INDEX_MAX || *last_term > self.term() || configuration.voters.is_empty() {
            return;
        }
        if last_index <= self.commit {
            // This node has every entry of the snapshot, and so does the leader (leader
            // completeness). The leader may continue after our commit index.
            self.incoming = None;
            self.acknowledge(leader, self.commit, round);
            return;
        }
        if let Some(snapshot) = self.collect(leader, chunk) {
            self.install(snapshot);
            self.acknowledge(leader, last_index, round);
        }
    }

    /// Adds a chunk to the incoming snapshot. Returns the snapshot once it is complete; until then
    /// the leader learns how much has arrived.
    pub(super) fn collect(&mut self, leader: NodeId, chunk: SnapshotChunk) -> Option<Snapshot> {
        let SnapshotChunk { meta, offset, data, done, round } = chunk;
        let same = self.incoming.take().filter(|incoming| incoming.meta == meta);
        let mut received = same.map_or_else(Vec::new, |incoming| incoming.data);
        // Otherwise a repeated chunk, or one after a gap.
        let is_next = received.len() as u64 == offset;
        if is_next {
            received.extend(data);
        }
        if is_next && done {
            // If it is unreadable, the next heartbeat makes the leader start again. A request to do
            // so at once could loop for ever.
            let is_readable = (self.config.is_readable)(&received);
            return is_readable.then(|| Snapshot { meta, data: received.into() });
        }
        let last_index = meta.last_index;
        let offset = received.len() as u64;
        self.incoming = Some(IncomingSnapshot { meta, data: received });
        let (round, _) = self.confirmable_round(round);
        self.send(leader, Body::SnapshotReceived { last_index, offset, round });
        None
    }

    /// Installs a snapshot beyond the commit index. The rest of the log stays only if the log has
    /// the snapshot's last entry.
    fn install(&mut self, snapshot: Snapshot) {
        let place = snapshot.meta.log_position();
        if self.log.term(place.index) == Some(place.term) {
            self.log.compact(place.index);
        } else {
            if self.log.last_index() > self.commit {
                let from = self.commit.next();
                self.effects.log.push(LogWrite::Truncate { from });
            }
            self.log = Log::after(place, Vec::new());
            self.configurations.clear();
        }
        self.configurations_begin(place.index, snapshot.meta.configuration.clone());
        self.effects.compact = Some(place.index.next());
        self.effects.snapshot = Some(snapshot.clone());
        self.commit = place.index;
        self.trace(Event::Installed {
            at: snapshot.meta.position(),
            log_ends: self.log.last_index(),
        });
        self.configuration_changed();
        self.effects.apply.push(Apply::Restore(snapshot.clone()));
        self.snapshot = Some(snapshot);
        self.maybe_end_repair();
        self.maybe_respond_to_forwarded();
    }
}
