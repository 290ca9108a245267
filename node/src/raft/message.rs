//! Messages between nodes. They are one-way and may be lost, delayed or repeated.

use serde::{Deserialize, Serialize};

use super::log::Entry;
use super::snapshot::SnapshotMeta;
use crate::id::{LogIndex, RequestId, Term};

/// A message between two nodes. The sender is not part of it: the transport derives it from the
/// certificate of the connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// The sender's term.
    pub term: Term,
    /// The content.
    pub body: Body,
}

/// The content of a message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Body {
    /// Asks whether the sender would get a vote in the term after its own.
    PreVote {
        /// The index of the last entry of the sender's log.
        last_index: LogIndex,
        /// The term of that entry.
        last_term: Term,
    },
    /// Replies to a PreVote. It carries the term of the responding node, which may be lower.
    PreVoteReply {
        /// The term of the election that was asked about.
        campaign: Term,
        /// Whether the vote would be granted.
        granted: bool,
    },
    /// Asks for a vote in the candidate's term.
    RequestVote {
        /// The index of the last entry of the candidate's log.
        last_index: LogIndex,
        /// The term of that entry.
        last_term: Term,
        /// Whether the leader started this election with TimeoutNow. Then leader stickiness does
        /// not apply.
        transfer: bool,
    },
    /// Responds to a RequestVote.
    RequestVoteReply {
        /// Whether the candidate has the sender's vote of this term.
        granted: bool,
    },
    /// Replicates entries; without entries it is a heartbeat.
    AppendEntries {
        /// The index of the entry just before the new ones.
        prev_index: LogIndex,
        /// The term of that entry.
        prev_term: Term,
        /// The new entries, in order.
        entries: Vec<Entry>,
        /// The leader's commit index.
        commit: LogIndex,
        /// The leader's confirmation round, which the reply repeats.
        round: u64,
    },
    /// Acknowledges that the sender's log durably matches the leader's up to `match_index`.
    AppendAccepted {
        /// The last matching index.
        match_index: LogIndex,
        /// The confirmation round of the acknowledged message.
        round: u64,
        /// Whether the sender has lost entries and has not recovered them yet. It does not count
        /// for commits then, and its earlier acknowledgements are void.
        repairing: bool,
    },
    /// Rejects an AppendEntries whose previous entry is missing or different.
    AppendRejected {
        /// The `prev_index` of the rejected message.
        prev_index: LogIndex,
        /// The next index that the leader should try.
        retry_from: LogIndex,
        /// The confirmation round of the rejected message.
        round: u64,
        /// As in `AppendAccepted`.
        repairing: bool,
    },
    /// A follower asks the leader for the read index.
    ReadIndex {
        /// The sender's number of the read.
        id: RequestId,
    },
    /// Responds to a ReadIndex after the leadership was confirmed.
    ReadIndexReply {
        /// The receiver's number of the read.
        id: RequestId,
        /// The read index.
        index: LogIndex,
    },
    /// Sends a chunk of a snapshot to a follower whose next entry has been compacted.
    InstallSnapshot {
        /// The metadata of the snapshot.
        meta: SnapshotMeta,
        /// The offset of the chunk in bytes.
        offset: u64,
        /// The chunk.
        chunk: Vec<u8>,
        /// Whether it is the last chunk.
        done: bool,
        /// The leader's confirmation round, which the reply repeats.
        round: u64,
    },
    /// Acknowledges the chunks so far. A complete snapshot is acknowledged with `AppendAccepted`.
    SnapshotReceived {
        /// The last index that the snapshot covers.
        last_index: LogIndex,
        /// The number of bytes received without a gap.
        offset: u64,
        /// The confirmation round of the acknowledged message.
        round: u64,
    },
    /// Transfers the leadership: the receiver, which has the whole log, starts an election at once.
    TimeoutNow {
        /// The index of the last entry of the leader's log.
        last_index: LogIndex,
        /// The term of that entry.
        last_term: Term,
    },
}
