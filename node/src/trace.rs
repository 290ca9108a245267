//! Trace events: one JSON line for each event of a node (`checker/base/src/trace/README.md`).
//!
//! The checker defines the same format independently. A test here writes every variant with this
//! definition and reads it with the checker's.

use std::net::SocketAddr;

use serde::Serialize;

use crate::id::{LogIndex, NodeId, Term};

/// A line of a trace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Line {
    /// The node that wrote it.
    pub node: NodeId,
    /// The number of starts of the node, from 1.
    pub incarnation: u64,
    /// The position within the incarnation, from 0.
    pub seq: u64,
    /// Nanoseconds on the run's clock, for display only.
    pub time: u64,
    /// The event and its term.
    #[serde(flatten)]
    pub record: Record,
}

/// An event with the node's term at that moment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Record {
    /// The node's current term.
    pub term: Term,
    /// The event.
    #[serde(flatten)]
    pub event: Event,
}

/// An event. Events about durable state are written once it is durable, and before any other node
/// or client learns of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum Event {
    /// The node started on an empty data directory.
    Started {
        /// The voters.
        voters: Vec<NodeId>,
    },
    /// The node started on the state of an earlier incarnation.
    Restarted {
        /// The voters.
        voters: Vec<NodeId>,
        /// The vote in the current term.
        vote: Option<NodeId>,
        /// Last index of the log, 0 when empty.
        last_index: LogIndex,
        /// Term of the last entry.
        last_term: Term,
        /// The latest snapshot, if there is one.
        #[serde(skip_serializing_if = "Option::is_none")]
        snapshot: Option<Position>,
        /// Chained hashes of the log up to each of its last entries, at most [`TAIL_ENTRIES_MAX`],
        /// in order. The previous incarnation may have been killed before it traced them.
        last_hashes: Vec<Hash>,
        /// The last index that its log may have had before its disk was damaged, until it has
        /// committed that index again.
        #[serde(skip_serializing_if = "Option::is_none")]
        repairing: Option<LogIndex>,
    },
    /// The node became a follower.
    BecameFollower {
        /// The leader, where known.
        leader: Option<NodeId>,
    },
    /// The node started a pre-vote.
    BecamePreCandidate,
    /// The node started an election.
    BecameCandidate,
    /// The node became the leader.
    BecameLeader {
        /// The last index of its log at that moment.
        last_index: LogIndex,
        /// Term of the last entry.
        last_term: Term,
    },
    /// The node granted its vote.
    VoteGranted {
        /// The candidate.
        candidate: NodeId,
    },
    /// The node appended an entry.
    Appended {
        /// The position of the entry.
        #[serde(flatten)]
        at: Position,
    },
    /// The node removed conflicting entries.
    Truncated {
        /// The first removed index.
        from: LogIndex,
    },
    /// The node installed a snapshot of its leader.
    Installed {
        /// The position of the last entry that the snapshot covers.
        #[serde(flatten)]
        at: Position,
        /// The last index of the log afterwards.
        log_ends: LogIndex,
    },
    /// These members are active from here on.
    Configured {
        /// The voters.
        voters: Vec<NodeId>,
        /// The previous voters during a joint change: both majorities are needed.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        outgoing: Vec<NodeId>,
        /// The learners.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        learners: Vec<NodeId>,
    },
    /// The node acknowledged a longer matching log than before.
    Acked {
        /// The leader.
        leader: NodeId,
        /// The last matching index.
        match_index: LogIndex,
    },
    /// The commit index advanced.
    Committed {
        /// The position of the last committed entry.
        #[serde(flatten)]
        at: Position,
    },
    /// The node applied an entry.
    Applied {
        /// The position of the entry.
        #[serde(flatten)]
        at: Position,
    },
    /// A connection was refused by either end because of its certificate: of another authority,
    /// expired, or for another node.
    ConnectionRefused {
        /// The other end.
        address: SocketAddr,
        /// The node that was dialled; `None` if the other end dialled.
        #[serde(skip_serializing_if = "Option::is_none")]
        dialled: Option<NodeId>,
        /// The reason.
        reason: String,
    },
    /// A digest of the state machine. Nodes write one at common indexes, when they are idle, and
    /// when they shut down.
    StateDigest {
        /// The last applied entry.
        index: LogIndex,
        /// The digest of the whole state.
        state: Hash,
    },
}

/// The number of entries that a restarted node shows of its log, as many as one batch may have
/// added.
pub const TAIL_ENTRIES_MAX: usize = 256;

/// A position in the log with the hash of the log up to it. Equal positions mean equal prefixes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Position {
    /// Index of the entry.
    pub index: LogIndex,
    /// Its term.
    pub entry_term: Term,
    /// Chained hash of the log up to and with it.
    pub hash: Hash,
}

/// A hash, written as 16 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hash(pub u64);

impl Serialize for Hash {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("{:016x}", self.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One event of each variant. A new variant does not compile without a line here.
    fn every_event() -> Vec<Event> {
        let hash = Hash(0x9c1f_0a00);
        let at = Position { index: LogIndex(4), entry_term: Term(2), hash };
        let voters = vec![NodeId(1), NodeId(2)];
        let restarted = |vote, last_hashes| Event::Restarted {
            voters: voters.clone(),
            vote,
            last_index: LogIndex(4),
            last_term: Term(2),
            snapshot: vote.map(|_| at),
            last_hashes,
            repairing: vote.map(|_| LogIndex(7)),
        };
        let refused = |dialled| Event::ConnectionRefused {
            address: SocketAddr::from(([127, 0, 0, 1], 4001)),
            dialled,
            reason: "expired".into(),
        };
        let all = vec![
            Event::Started { voters: voters.clone() },
            restarted(Some(NodeId(2)), vec![hash, hash]),
            restarted(None, vec![]),
            Event::BecameFollower { leader: None },
            Event::BecamePreCandidate,
            Event::BecameCandidate,
            Event::BecameLeader { last_index: LogIndex(4), last_term: Term(2) },
            Event::VoteGranted { candidate: NodeId(3) },
            Event::Appended { at },
            Event::Truncated { from: LogIndex(3) },
            Event::Installed { at, log_ends: LogIndex(9) },
            Event::Configured { voters: voters.clone(), outgoing: vec![], learners: vec![] },
            Event::Configured {
                voters: voters.clone(),
                outgoing: vec![NodeId(3)],
                learners: vec![NodeId(4)],
            },
            Event::Acked { leader: NodeId(3), match_index: LogIndex(4) },
            Event::Committed { at },
            Event::Applied { at },
            Event::StateDigest { index: LogIndex(4), state: hash },
            refused(None),
            refused(Some(NodeId(3))),
        ];
        for event in &all {
            match event {
                Event::Started { .. }
                | Event::Restarted { .. }
                | Event::BecameFollower { .. }
                | Event::BecamePreCandidate
                | Event::BecameCandidate
                | Event::BecameLeader { .. }
                | Event::VoteGranted { .. }
                | Event::Appended { .. }
                | Event::Truncated { .. }
                | Event::Installed { .. }
                | Event::Configured { .. }
                | Event::Acked { .. }
                | Event::Committed { .. }
                | Event::Applied { .. }
                | Event::ConnectionRefused { .. }
                | Event::StateDigest { .. } => {}
            }
        }
        all
    }

    #[test]
    fn the_checker_reads_every_event_that_a_node_writes() {
        for (seq, event) in every_event().into_iter().enumerate() {
            let line = Line {
                node: NodeId(2),
                incarnation: 3,
                seq: seq as u64,
                time: 88,
                record: Record { term: Term(9), event },
            };
            let text = serde_json::to_vec(&line).unwrap();
            let read = checker::trace::TraceLine::parse(&text).unwrap();
            assert_eq!((read.node.as_str(), read.incarnation, read.line.term), ("n2", 3, 9));
            // The checker writes the same line, so no field is lost.
            let again = serde_json::to_value(&read).unwrap();
            assert_eq!(again, serde_json::to_value(&line).unwrap());
        }
    }
}
