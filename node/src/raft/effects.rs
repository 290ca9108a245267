//! The interface of the core: inputs, effects and responses.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::log::Entry;
use super::message::Message;
use super::refusal::Refusal;
use super::snapshot::Snapshot;
use crate::id::{LogIndex, NodeId, RequestId, Term};
use crate::trace::Record;

/// An input of the core.
#[derive(Clone, Debug)]
pub enum Input {
    /// One tick has passed.
    Tick,
    /// A message arrived.
    Message {
        /// The sender.
        from: NodeId,
        /// The message.
        message: Message,
    },
    /// A client proposes a command.
    Propose {
        /// The number of the request, for the response.
        id: RequestId,
        /// The command, opaque to Raft.
        command: Vec<u8>,
    },
    /// A client asks for a linearizable read.
    Read {
        /// The number of the request, for the response.
        id: RequestId,
        /// Whether a follower asks the leader for the read index and serves the read itself,
        /// instead of naming the leader.
        forward: bool,
    },
    /// An operator changes the members. The response is sent when the last entry of the change is
    /// committed.
    ChangeMembers {
        /// The number of the request, for the response.
        id: RequestId,
        /// The new voters. Nodes that are not voters yet must have caught up as learners.
        voters: BTreeSet<NodeId>,
        /// The new learners.
        learners: BTreeSet<NodeId>,
    },
    /// Starts a leadership transfer if this node leads. It has no response and may fail.
    TransferLeadership {
        /// The next leader; `None` chooses the voter with the longest matching log.
        to: Option<NodeId>,
    },
    /// The shell has taken a snapshot of the state machine.
    Snapshotted {
        /// The last applied entry.
        index: LogIndex,
        /// The serialised state.
        data: Arc<[u8]>,
    },
}

/// The effects that the shell must execute after a step, *in the order of the fields*.
///
/// Everything down to `compact` must be durable before the trace is written. The trace is written
/// before any message or client response is sent or any entry is applied. So a node that is killed
/// after it sent a message has persisted and traced its reason.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Effects {
    /// The new term and vote, if they changed.
    pub hard_state: Option<HardState>,
    /// The latest snapshot. It must be durable before the log loses the entries that it covers.
    pub snapshot: Option<Snapshot>,
    /// Changes of the log, in order.
    pub log: Vec<LogWrite>,
    /// The first entry that must be kept. The snapshot covers those before it. A log that ends
    /// earlier restarts there.
    pub compact: Option<LogIndex>,
    /// Events for the trace.
    pub trace: Vec<Record>,
    /// Messages to send, in order.
    pub messages: Vec<(NodeId, Message)>,
    /// Changes of the state machine, in order.
    pub apply: Vec<Apply>,
    /// Reads that may be served now, after all entries above have been applied.
    pub reads: Vec<ConfirmedRead>,
    /// Responses to requests that have no result.
    pub answers: Vec<(RequestId, Answer)>,
}

impl Effects {
    /// Appends the effects of a later step, so that a batch needs one write to disk. Effects that
    /// [stand alone](Self::stand_alone) cannot be combined.
    pub fn extend(&mut self, later: Self) {
        assert!(!self.stand_alone() && !later.stand_alone(), "snapshots are not batched");
        self.hard_state = later.hard_state.or(self.hard_state);
        self.log.extend(later.log);
        self.trace.extend(later.trace);
        self.messages.extend(later.messages);
        self.apply.extend(later.apply);
        self.reads.extend(later.reads);
        self.answers.extend(later.answers);
    }

    /// Whether the effects concern a snapshot, and must not be combined with earlier or later ones.
    pub fn stand_alone(&self) -> bool {
        self.snapshot.is_some() || self.compact.is_some()
    }
}

/// The part of a node's state, beside log and snapshot, that must survive a crash (figure 2,
/// "persistent state").
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HardState {
    /// The latest term that the node has seen.
    pub term: Term,
    /// The vote in that term.
    pub vote: Option<NodeId>,
}

/// A change of the durable log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogWrite {
    /// Removes the entry at `from` and all after it.
    Truncate {
        /// The first index to remove.
        from: LogIndex,
    },
    /// Appends an entry.
    Append(Entry),
}

/// A change of the state machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Apply {
    /// Applies the next entry.
    Entry(Commit),
    /// Replaces the state by that of a snapshot.
    Restore(Snapshot),
}

impl Apply {
    /// The snapshot, if this restores one.
    pub fn snapshot(&self) -> Option<&Snapshot> {
        match self {
            Self::Entry(_) => None,
            Self::Restore(snapshot) => Some(snapshot),
        }
    }
}

/// The durable state of a node when it starts.
#[derive(Clone, Debug, Default)]
pub struct Durable {
    /// Term and vote.
    pub hard_state: HardState,
    /// The latest snapshot.
    pub snapshot: Option<Snapshot>,
    /// The log. It may begin before the snapshot's index, and end before it.
    pub entries: Vec<Entry>,
    /// The last index that the node may have had, if entries are missing. The shell keeps it over
    /// restarts until [`Raft::is_repairing`](super::Raft::is_repairing) is false.
    pub damaged_up_to: Option<LogIndex>,
}

impl Durable {
    /// Whether the node has no term and no entry yet, because it has never heard of a leader.
    pub fn is_new(&self) -> bool {
        let Self { hard_state, snapshot, entries, .. } = self;
        *hard_state == HardState::default() && snapshot.is_none() && entries.is_empty()
    }
}

/// A committed entry and the request that waits for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Commit {
    /// The entry to apply.
    pub entry: Entry,
    /// Chained hash of the log up to and with it.
    pub hash: u64,
    /// The request that proposed the entry on this node in this term, if any.
    pub request: Option<RequestId>,
}

/// A confirmed read. It is linearizable if it is served from the state after this step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConfirmedRead {
    /// The request.
    pub id: RequestId,
    /// Whether the read rests on a lease. Then the shell must process due ticks and ask
    /// [`Raft::lease_holds`](super::Raft::lease_holds) right before it responds. If the lease has
    /// expired, the read is abandoned.
    pub leased: bool,
}

/// The response to a request without a result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// This node is not the leader. The request has no effect.
    NotLeader {
        /// The leader, if known.
        leader: Option<NodeId>,
    },
    /// The command was appended before leadership was lost. A successor may still commit it.
    OutcomeUnknown,
    /// Leadership was lost before the read was confirmed, or the leader did not reply. Definite,
    /// because a read has no effect.
    ReadAbandoned,
    /// The leader refused. The request has no effect.
    Refused(Refusal),
}
