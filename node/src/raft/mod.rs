//! Raft as a pure state machine: inputs go in, effects come out.
//!
//! This essay explains the protocol as it is implemented here, and the files follow in its order.
//! Section numbers refer to Ongaro and Ousterhout, "In Search of an Understandable Consensus
//! Algorithm" (extended version), or to Ongaro's dissertation where it says so.
//!
//! # The problem
//!
//! Several nodes keep copies of one log of commands. If all copies agree on the command at each
//! index, and every node applies its copy in order to a deterministic state machine, then all state
//! machines pass through the same states. The cluster behaves like a single machine that survives
//! the loss of a minority of its nodes.
//!
//! # Terms and roles (`role.rs`, `dispatch.rs`, `core.rs`)
//!
//! Time is divided into *terms*, numbered from 0. A node is a *follower*, a *pre-candidate*, a
//! *candidate* or the *leader* ([`Role`]). Every message carries its sender's term. A node that
//! sees a higher term adopts it and becomes a follower. A node that sees a lower term replies with
//! its own, so that an outdated leader or candidate steps down.
//!
//! # Election (`election.rs`)
//!
//! A follower that hears from no leader within its *election timeout* campaigns: it enters the
//! next term, votes for itself and requests votes from all others. A node grants one vote a term,
//! to the first candidate whose log is at least as up to date as its own: it has a later last term,
//! or the same last term and at least the same length (5.4.1). A majority of votes makes a leader.
//! As two majorities share a node, a term has at most one. Each timeout is chosen at random from an
//! interval, so that split votes do not repeat. Missing votes are requested again at every
//! heartbeat interval, because a request may have been lost (5.1).
//!
//! Three rules keep partitioned and removed nodes from disturbing the others. They need each other.
//!
//! * *PreVote* (dissertation, 9.6): before a node raises its term, it asks whether it would win.
//!   The request changes no term and writes nothing. It always gets a reply with the receiver's
//!   term. The sender adopts a higher one, or it would ask in vain for ever.
//! * *Leader stickiness* (dissertation, 6.2 and 4.2.3): a node that heard from a leader within the
//!   shortest election timeout grants no vote and ignores candidates, even of higher terms. The
//!   exception is a candidate to which the leader has sent TimeoutNow.
//! * *CheckQuorum* (dissertation, 6.2): a leader without contact to a majority for the longest
//!   election timeout steps down. Otherwise a leader that can send but not receive would block
//!   every election.
//!
//! A node may still be in a higher term than the leader. It gets no vote, and it rejects the
//! leader's messages with its own term. The leader then steps down, and the next election takes
//! place in a term that every node accepts.
//!
//! # Replication (`replication.rs`, `progress.rs`, `append.rs`)
//!
//! The leader appends each command to its own log and sends it to all others. An `AppendEntries`
//! names the entry just before the new ones. The receiver rejects the message unless it has exactly
//! that entry, so by induction equal positions mean equal prefixes (5.3). After a rejection the
//! leader goes back by whole terms until the logs match. The receiver removes entries only if a
//! *different* entry is at the same index: a delayed message must never truncate newer entries that
//! match. Empty `AppendEntries` are heartbeats.
//!
//! An entry of the leader's own term that a majority has is *committed*, and so is every entry
//! before it. Entries of earlier terms are never committed by counting (5.4.2, figure 8). So a new
//! leader appends an empty entry at once, which commits those of its predecessors.
//!
//! For each peer the leader *probes*, with one message at a time, until it knows where the logs
//! match. Then it *replicates*, with as many messages and bytes in flight as [`Limits`] allow. A
//! rejection shows that a message was lost, and the leader probes again. A peer with a full window
//! still learns the commit index. Beyond a limit of uncommitted bytes the leader refuses proposals.
//!
//! # Reads (`reads.rs`)
//!
//! A leader may have been deposed without knowing it. So it notes the commit index when a read
//! arrives, the *read index*, and confirms that it still leads: a majority must acknowledge a
//! message that was sent *after* that. The read is served once the state machine has reached the
//! read index (dissertation, 6.4). The read index is never below the empty entry of the term,
//! because until that is committed a new leader does not know the commit index of its predecessors.
//! Messages carry the number of their confirmation *round*, by which replies are distinguished.
//! Reads that arrive during a round share the next one.
//!
//! A follower may ask the leader for the read index and serve the read from its own state. It
//! accepts a reply only from the leader that it asked.
//!
//! *Leases* are off unless [`Config::lease_ticks`] is set. A majority that has acknowledged a round
//! votes for no other candidate within the shortest election timeout. So the leader need not
//! confirm reads for a little less than that, counted from the start of the round. This is the only
//! place where safety depends on clocks. The shell must process a due tick and ask
//! [`Raft::lease_holds`] again right before it responds. Our ticks do not catch up after a pause,
//! so a stopped process extends its own lease. The lease ends when the leader sends TimeoutNow. A
//! restarted node first waits as long as leader stickiness may have bound it.
//!
//! # Snapshots (`snapshot.rs`, `log.rs`)
//!
//! Without snapshots the log would grow for ever. The shell may take a snapshot of its state
//! machine and pass it in ([`Input::Snapshotted`]). From then on this [`Snapshot`] replaces the log
//! up to its index, and entries before it are compacted, except for a short tail (7). A peer that
//! needs compacted entries gets the snapshot in chunks. Each chunk is acknowledged, so that a lost
//! chunk or a restart costs little, and heartbeats continue meanwhile. The receiver ignores
//! snapshots of committed entries. It keeps the log after the snapshot only if it has the
//! snapshot's last entry. It drops an incomplete snapshot when the term or the leader changes.
//!
//! # Membership (`configuration.rs`, `membership.rs`)
//!
//! The members are an entry of the log, and they are active as soon as it is *appended*. If it is
//! truncated, the previous members are active again. A change of voters takes two entries. During
//! the first, elections, commits, reads and CheckQuorum need a majority of the old voters and one
//! of the new (*joint consensus*, 6). When that entry is committed, the leader appends the second,
//! with the new voters alone. A new leader completes a change that it finds in its log. A new voter
//! must first catch up as a *learner*, which receives the log without a vote. A leader begins a
//! change only when the previous one and an entry of its own term are committed. A leader that
//! removes itself leads, and campaigns again if necessary, without counting itself, until the
//! change is committed: its log may be the only one that is long enough to win. The name of a
//! removed node is never used again.
//!
//! # Leadership transfer (`transfer.rs`)
//!
//! A leader that shuts down stops accepting proposals, waits until another voter has its whole log,
//! and sends it TimeoutNow, which starts an election at once (dissertation, 3.10). If the transfer
//! fails within the longest election timeout, the leader continues. An operator can ask for a
//! transfer, too.
//!
//! # Durable state
//!
//! Term, vote, log and snapshot are durable. Each [`Effects`] lists the changes that must be on
//! disk before its messages are sent, and the shell executes its fields in order. The commit
//! index is not durable; a restarted node learns it again.
//!
//! If storage finds that the end of the log is lost, the node starts with
//! [`Durable::damaged_up_to`], the highest index that it may have acknowledged. Until it has
//! committed that index again, it neither votes nor campaigns, and its acknowledgements do not
//! count. It cannot check which logs have the entries that it once acknowledged.
//!
//! # Time and randomness
//!
//! Time is [`Input::Tick`]. Random numbers come from a generator with a seed from outside. The same
//! inputs give the same effects.
//!
//! # Planted bugs (`planted.rs`)
//!
//! A node can have one known bug on purpose, to prove that the checker finds it. That file has all
//! of them, and the rules that some of them break. The others follow the protocol.
//!
//! # Limitations
//!
//! *Client sessions* (section 8) belong to the state machine; to Raft a retried command is a second
//! command. *Flushing while sending* (dissertation, 10.2.1): a leader's messages wait for its own
//! disk. *Witnesses, priorities, flexible quorums, group commit*: every decision takes a plain
//! majority. *Forwarding of proposals*: a follower names the leader instead, so that a client knows
//! which node it asked. Sender and receiver hold a snapshot in memory as a whole, and rely on the
//! transport for its integrity; a snapshot that the state machine cannot decode is not installed. A
//! removed node is not informed. It campaigns in vain until it is stopped. *Byzantine nodes*: a
//! node's certificate authenticates its messages, but a node that lies about its own state can
//! break the cluster.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod append;
mod configuration;
mod core;
mod dispatch;
mod effects;
mod election;
mod install_snapshot;
mod log;
mod membership;
mod message;
mod planted;
mod progress;
mod random;
mod reads;
mod refusal;
mod replication;
mod role;
mod snapshot;
mod start;
mod transfer;

#[cfg(test)]
mod tests;

pub use self::configuration::{Configuration, MemberChange};
pub use self::core::{Config, Raft};
pub use self::effects::{
    Answer, Apply, Commit, ConfirmedRead, Durable, Effects, HardState, Input, LogWrite,
};
pub use self::log::{Entry, Payload};
pub use self::message::{Body, Message};
pub use self::progress::Limits;
pub use self::refusal::Refusal;
pub use self::role::{Leadership, Role};
pub use self::snapshot::{Snapshot, SnapshotMeta};
pub use self::transfer::TransferState;
pub use crate::id::{LogIndex, NodeId, RequestId, Term};
