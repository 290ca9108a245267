//! The leader's view of a peer, and limits on the messages in flight.

use std::collections::VecDeque;

use super::snapshot::OutgoingSnapshot;
use crate::id::LogIndex;

/// Limits on messages, proposals and the log. Sizes are bytes of payload plus a little for each
/// entry.
#[derive(Clone, Debug)]
pub struct Limits {
    /// The maximal bytes of entries in one message; a single entry may be larger.
    pub message_bytes_max: u64,
    /// The maximal number of messages with entries in flight to a peer.
    pub inflight_messages_max: usize,
    /// The maximal bytes of entries in flight to a peer; a single message may be larger.
    pub inflight_bytes_max: u64,
    /// The maximal bytes of uncommitted proposals on the leader. Beyond it proposals are refused,
    /// so that an isolated leader does not grow for ever.
    pub uncommitted_bytes_max: u64,
    /// The maximal bytes of a snapshot chunk.
    pub chunk_bytes_max: usize,
    /// The number of entries behind a snapshot that stay in the log for peers that are a little
    /// behind.
    pub retained_entries: u64,
    /// The maximal bytes of these entries.
    pub retained_bytes_max: u64,
    /// The number of entries that a learner may lack when it becomes a voter.
    pub learner_lag_entries: u64,
}

impl Default for Limits {
    /// Far below the frame limit of the transport, which is 4 MiB.
    fn default() -> Self {
        Self {
            message_bytes_max: 256 * 1024,
            inflight_messages_max: 64,
            inflight_bytes_max: 4 * 1024 * 1024,
            uncommitted_bytes_max: 64 * 1024 * 1024,
            chunk_bytes_max: 256 * 1024,
            retained_entries: 1_024,
            retained_bytes_max: 16 * 1024 * 1024,
            learner_lag_entries: 1_024,
        }
    }
}

/// The leader's view of a peer.
#[derive(Clone, Debug)]
pub(super) struct Progress {
    /// The last index up to which the peer's log durably matches.
    pub(super) match_index: LogIndex,
    /// The index up to which the peer counts for commits. It differs from `match_index` while the
    /// peer repairs its log.
    pub(super) counted_index: LogIndex,
    /// The next entry to send. Always beyond `match_index`.
    pub(super) next_index: LogIndex,
    /// The highest commit index that was sent to the peer.
    pub(super) sent_commit: LogIndex,
    /// The latest confirmation round that the peer has acknowledged.
    pub(super) acked_round: u64,
    /// Whether the peer was repairing its log when it last replied.
    pub(super) repairing: bool,
    /// The leadership tick of the peer's last message.
    pub(super) heard_at: u64,
    /// The replication mode.
    pub(super) mode: ReplicationMode,
}

/// The replication mode of a peer.
#[derive(Clone, Debug)]
pub(super) enum ReplicationMode {
    /// The matching index is unknown, or a message was lost: send one message and wait for its
    /// reply.
    Probe {
        /// Whether that message is in flight. A heartbeat ends the wait, because the message may
        /// have been lost.
        waiting: bool,
    },
    /// The logs match: send messages without waiting for replies, within the limits.
    Replicate {
        /// The messages in flight.
        inflight: Inflight,
    },
    /// The next entry has been compacted: send the snapshot first.
    Snapshot(OutgoingSnapshot),
}

impl Progress {
    /// Creates the view of a new peer. The first guess is that it has the whole log.
    pub(super) fn unknown(next_index: LogIndex, now: u64) -> Self {
        Self {
            match_index: LogIndex(0),
            counted_index: LogIndex(0),
            next_index,
            sent_commit: LogIndex(0),
            acked_round: 0,
            repairing: false,
            heard_at: now,
            mode: ReplicationMode::Probe { waiting: false },
        }
    }

    /// Whether another message with entries may be sent now.
    pub(super) fn may_send(&self, limits: &Limits) -> bool {
        match &self.mode {
            ReplicationMode::Probe { waiting } => !waiting,
            ReplicationMode::Replicate { inflight } => !inflight.is_full(limits),
            ReplicationMode::Snapshot(_) => false,
        }
    }

    /// Records that entries up to `last` were sent.
    pub(super) fn sent(&mut self, last: LogIndex, bytes: u64) {
        match &mut self.mode {
            ReplicationMode::Probe { waiting } => *waiting = true,
            ReplicationMode::Replicate { inflight } => {
                inflight.add(last, bytes);
                self.next_index = last.next();
            }
            ReplicationMode::Snapshot(_) => unreachable!("entries follow the snapshot"),
        }
    }

    /// Records that the peer's log matches up to `match_index`.
    pub(super) fn accepted(&mut self, match_index: LogIndex) {
        self.match_index = self.match_index.max(match_index);
        match &mut self.mode {
            // The peer still needs the snapshot; this acknowledges a heartbeat.
            ReplicationMode::Snapshot(outgoing)
                if self.match_index < outgoing.snapshot.meta.last_index => {}
            ReplicationMode::Probe { .. } | ReplicationMode::Snapshot(_) => {
                self.next_index = self.match_index.next();
                self.mode = ReplicationMode::Replicate { inflight: Inflight::default() };
            }
            ReplicationMode::Replicate { inflight } => {
                inflight.free_up_to(match_index);
                self.next_index = self.next_index.max(match_index.next());
            }
        }
    }

    /// Handles a rejection of the entries after `prev_index`, and goes back to `retry_from`.
    /// Returns false for outdated rejections, which must not undo later progress.
    pub(super) fn refused(&mut self, prev_index: LogIndex, retry_from: LogIndex) -> bool {
        let asked = match self.mode {
            ReplicationMode::Probe { .. } => prev_index.next() == self.next_index,
            ReplicationMode::Replicate { .. } => prev_index < self.next_index,
            ReplicationMode::Snapshot(_) => false,
        };
        if !asked || prev_index <= self.match_index {
            return false;
        }
        self.next_index = retry_from.min(prev_index).max(self.match_index.next());
        self.mode = ReplicationMode::Probe { waiting: false };
        true
    }

    /// Records whether the peer is repairing its log. At the start of a repair its earlier
    /// acknowledgements become void. Delayed messages from before the damage must not count.
    pub(super) fn record_repair(&mut self, repairing: bool) {
        if repairing && !self.repairing {
            self.forget_acknowledgements();
        }
        self.repairing = repairing;
    }

    /// Whether the peer rejects, in a new round, entries that it has acknowledged. Reordered
    /// messages can rarely look the same. Then the leader only sends some entries twice.
    pub(super) fn may_have_lost_entries(&self, prev_index: LogIndex, round: u64) -> bool {
        round > self.acked_round && prev_index <= self.match_index
    }

    /// Assumes nothing about the peer's log any more.
    pub(super) fn forget_acknowledgements(&mut self) {
        self.match_index = LogIndex(0);
        self.counted_index = LogIndex(0);
        self.mode = ReplicationMode::Probe { waiting: false };
    }

    /// Records that the peer's log matches up to `match_index` and counts for commits.
    pub(super) fn counts(&mut self, match_index: LogIndex) {
        self.counted_index = self.counted_index.max(match_index);
    }

    /// Allows sending again, because the last message may have been lost.
    pub(super) fn allow_retry(&mut self) {
        match &mut self.mode {
            ReplicationMode::Probe { waiting } => *waiting = false,
            ReplicationMode::Snapshot(outgoing) => outgoing.waiting = false,
            ReplicationMode::Replicate { .. } => {}
        }
    }
}

/// The messages with entries in flight to a peer.
#[derive(Clone, Debug, Default)]
pub(super) struct Inflight {
    /// The last index and the size of each message, in order.
    messages: VecDeque<(LogIndex, u64)>,
    bytes: u64,
}

impl Inflight {
    fn is_full(&self, limits: &Limits) -> bool {
        self.messages.len() >= limits.inflight_messages_max
            || self.bytes >= limits.inflight_bytes_max
    }

    fn add(&mut self, last: LogIndex, bytes: u64) {
        self.messages.push_back((last, bytes));
        self.bytes += bytes;
    }

    fn free_up_to(&mut self, match_index: LogIndex) {
        while let Some((last, bytes)) = self.messages.front()
            && *last <= match_index
        {
            self.bytes -= bytes;
            self.messages.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMITS: Limits = Limits {
        message_bytes_max: 10,
        inflight_messages_max: 2,
        inflight_bytes_max: 30,
        uncommitted_bytes_max: 0,
        chunk_bytes_max: 1,
        retained_entries: 0,
        retained_bytes_max: 0,
        learner_lag_entries: 0,
    };

    fn replicating() -> Progress {
        let mut progress = Progress::unknown(LogIndex(5), 0);
        progress.accepted(LogIndex(4));
        progress
    }

    #[test]
    fn a_probe_is_one_message_until_a_response_or_a_heartbeat() {
        let mut progress = Progress::unknown(LogIndex(5), 0);
        assert!(progress.may_send(&LIMITS));
        progress.sent(LogIndex(6), 9);
        assert!(!progress.may_send(&LIMITS));
        assert_eq!(progress.next_index, LogIndex(5), "nothing is taken for granted");
        progress.allow_retry();
        assert!(progress.may_send(&LIMITS));
    }

    #[test]
    fn window_is_limited_by_messages_and_bytes() {
        let mut progress = replicating();
        progress.sent(LogIndex(5), 1);
        assert!(progress.may_send(&LIMITS));
        progress.sent(LogIndex(6), 1);
        assert!(!progress.may_send(&LIMITS), "two messages");
        progress.accepted(LogIndex(5));
        assert!(progress.may_send(&LIMITS));
        progress.sent(LogIndex(9), 40);
        progress.accepted(LogIndex(6));
        assert!(!progress.may_send(&LIMITS), "41 bytes");
        progress.accepted(LogIndex(9));
        assert!(progress.may_send(&LIMITS));
        assert_eq!(progress.next_index, LogIndex(10));
    }

    #[test]
    fn acknowledgements_during_a_repair_never_count() {
        let mut progress = replicating();
        progress.counts(LogIndex(4));
        progress.record_repair(true);
        progress.accepted(LogIndex(6));
        assert_eq!((progress.match_index, progress.counted_index), (LogIndex(6), LogIndex(0)));
        // Sent before the damage and delivered late.
        progress.record_repair(false);
        progress.accepted(LogIndex(3));
        progress.counts(LogIndex(3));
        assert_eq!((progress.match_index, progress.counted_index), (LogIndex(6), LogIndex(3)));
    }

    #[test]
    fn next_index_stays_beyond_match_index_after_late_messages() {
        let mut progress = replicating();
        progress.sent(LogIndex(8), 1);
        assert!(!progress.refused(LogIndex(3), LogIndex(1)), "accepted meanwhile");
        assert!(!progress.refused(LogIndex(9), LogIndex(1)), "never sent");
        assert!(progress.refused(LogIndex(7), LogIndex(2)));
        assert_eq!(progress.next_index, LogIndex(5), "4 is known to match");
        assert!(!progress.refused(LogIndex(7), LogIndex(2)), "no longer asked");
        progress.accepted(LogIndex(2));
        assert_eq!((progress.match_index, progress.next_index), (LogIndex(4), LogIndex(5)));
    }
}
