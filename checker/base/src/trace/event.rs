//! The events of a trace.

use serde::{Deserialize, Serialize};

/// The content of a line without the node and the incarnation, which are in the `Trace`.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Line {
    /// Nanoseconds on the run's clock. For drawing only: no verdict reads it.
    pub time: u64,
    /// The node's current term when the event happened.
    pub term: u64,
    /// What happened.
    #[serde(flatten)]
    pub event: Event,
}

/// An event of a node. It is written after it is durable and before any message reveals it.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum Event {
    /// The node started on an empty data directory.
    Started {
        /// The voters, the node itself included if it is one. Empty if the trace does not say.
        #[serde(skip_serializing_if = "<[String]>::is_empty")]
        voters: Box<[String]>,
    },
    /// The node started on the state of an earlier incarnation.
    Restarted {
        /// As in `Started`.
        #[serde(skip_serializing_if = "<[String]>::is_empty")]
        voters: Box<[String]>,
        /// The vote that it remembers for `term`.
        vote: Option<String>,
        /// Index of the last entry of its log, 0 when empty.
        last_index: u64,
        /// Term of that entry.
        last_term: u64,
        /// The last entry of the snapshot on which it starts, where there is one; the log may begin
        /// after it.
        #[serde(skip_serializing_if = "Option::is_none")]
        snapshot: Option<Position>,
        /// Chained hashes of the log up to each of its last entries, in their order. The node
        /// decides how many.
        last_hashes: Box<[Hash]>,
        /// The last index that its log may have had before its disk was damaged. The node knows
        /// that entries are missing, and neither votes nor acknowledges anything until it has
        /// committed that index again. None if nothing is missing.
        #[serde(skip_serializing_if = "Option::is_none")]
        repairing: Option<u64>,
    },
    /// It became a follower: at start, on a higher term, or on a message of a leader.
    BecameFollower {
        /// The leader, where it is known.
        leader: Option<String>,
    },
    /// It became a pre-candidate and asks for pre-votes for the term after `term`.
    BecamePreCandidate,
    /// It became a candidate in `term`.
    BecameCandidate,
    /// It became the leader of `term`.
    BecameLeader {
        /// Index of the last entry of its log at that moment.
        last_index: u64,
        /// Term of that entry.
        last_term: u64,
    },
    /// It granted its vote in `term`. A candidate votes for itself.
    VoteGranted {
        /// The candidate that got the vote.
        candidate: String,
    },
    /// An entry was appended to its log.
    Appended {
        /// The entry and the log before it.
        #[serde(flatten)]
        at: Position,
    },
    /// Entries that conflicted with the leader's log were removed.
    Truncated {
        /// The first index that is gone.
        from: u64,
    },
    /// It installed a snapshot from the leader of `term`. Everything up to `at` is committed and
    /// applied.
    Installed {
        /// The last entry that the snapshot covers, and the log up to it.
        #[serde(flatten)]
        at: Position,
        /// The last index of its log now. It is that of the snapshot, unless the log had that entry
        /// and continued after it.
        log_ends: u64,
    },
    /// It uses this configuration until the next such event. A configuration applies as soon as it
    /// is in the log.
    Configured {
        /// The voters.
        voters: Box<[String]>,
        /// The old voters during a joint configuration, which needs a majority of both. Empty
        /// otherwise.
        #[serde(skip_serializing_if = "<[String]>::is_empty")]
        outgoing: Box<[String]>,
        /// The learners, which get the log and do not vote.
        #[serde(skip_serializing_if = "<[String]>::is_empty")]
        learners: Box<[String]>,
    },
    /// It acknowledged a higher match index to the leader of `term`.
    Acked {
        /// The leader.
        leader: String,
        /// How far the logs match.
        match_index: u64,
    },
    /// The commit index advanced.
    Committed {
        /// The last committed entry and the log before it.
        #[serde(flatten)]
        at: Position,
    },
    /// An entry was applied to the state machine.
    Applied {
        /// The entry and the log before it.
        #[serde(flatten)]
        at: Position,
        /// Digest of the state machine after it, where the node takes one.
        #[serde(skip_serializing_if = "Option::is_none")]
        state: Option<Hash>,
    },
    /// A connection failed because one end did not accept the certificate of the other. No property
    /// uses it.
    ConnectionRefused {
        /// The other end.
        address: String,
        /// The node that was dialled, if the other end did not dial.
        #[serde(skip_serializing_if = "Option::is_none")]
        dialled: Option<String>,
        /// What was wrong.
        reason: String,
    },
    /// A digest of the state machine, at some indexes and at an orderly shutdown.
    StateDigest {
        /// The last entry that was applied.
        index: u64,
        /// A digest of the whole state.
        state: Hash,
    },
}

impl Event {
    /// Returns the position in the node's log that the event names, if it has a hash.
    pub fn position(&self) -> Option<Position> {
        match self {
            Self::Appended { at }
            | Self::Committed { at }
            | Self::Installed { at, .. }
            | Self::Applied { at, .. } => Some(*at),
            Self::Restarted { last_index: index, last_term, last_hashes, .. } => {
                let hash = *last_hashes.last()?;
                Some(Position { index: *index, entry_term: *last_term, hash })
            }
            _ => None,
        }
    }
}

/// An entry of a log together with the log before it: equal positions mean equal logs up to there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// Index of the entry, from 1.
    pub index: u64,
    /// Term of the leader that created it.
    pub entry_term: u64,
    /// Chained hash of the log up to and with it.
    pub hash: Hash,
}

/// A hash of a log or a state, written as 16 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Hash(pub u64);

impl std::fmt::Display for Hash {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl Serialize for Hash {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}
