//! The state of a replica, and the inputs of its core.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;

use super::network::Network;
use super::ticker::election_timeout_ticks;
use super::transfer::TransferWaiter;
use crate::bug::Bug;
use crate::client::{ReadCounts, Request};
use crate::id::{LogIndex, NodeId, RequestId};
use crate::kv::{Predecessor, Store};
use crate::options::Options;
use crate::raft::{Effects, Input, Message, Raft, Role};
use crate::reply::Reply;
use crate::storage::Storage;
use crate::trace::{Event, Record};
use crate::trace_file::TraceFile;

/// The maximal number of inputs that share one sync.
pub(crate) const BATCH_INPUTS_MAX: usize = 256;
/// The maximal number of refused connections in the trace.
const REFUSALS_TRACED_MAX: u32 = 64;

/// A client that waits for a response.
pub(super) struct Waiting {
    pub(super) request: Request,
    pub(super) reply: Reply,
}

/// Whether the disk has space.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DiskSpace {
    /// No write has failed for lack of space.
    Available,
    /// The last write failed for lack of space.
    Exhausted,
    /// The last write failed for lack of space, and may be retried now.
    Retry,
}

/// A replica: the core, the store, storage, and the waiting clients.
pub(crate) struct Replica {
    pub(super) raft: Raft,
    pub(super) store: Store,
    /// The release that the cluster ran before, if the operator has named it.
    pub(crate) predecessor: Option<Predecessor>,
    /// The last entry that was applied to `store`.
    pub(super) applied: LogIndex,
    /// The last index that the latest durable snapshot covers.
    pub(super) snapshot_index: LogIndex,
    /// The number of entries after which a snapshot is taken.
    pub(super) snapshot_entries: u64,
    /// The size of the commands applied since the last snapshot.
    pub(super) applied_bytes: usize,
    /// The size of the last snapshot that this node took.
    pub(super) snapshot_bytes: usize,
    /// The ticks since the last entry was applied.
    pub(super) idle_ticks: u32,
    /// The last applied entry whose state digest is in the trace.
    pub(super) digested: LogIndex,
    pub(super) storage: Storage,
    pub(super) trace: TraceFile,
    pub(super) peers: Box<dyn Network>,
    /// The address at which clients reach each node, for redirects to the leader.
    pub(super) advertise: BTreeMap<NodeId, SocketAddr>,
    /// The longest election timeout.
    pub(super) election_timeout_ticks: u32,
    pub(super) bug: Option<Bug>,
    /// The number of the next request. Each incarnation has its own range, so numbers are never
    /// reused.
    pub(super) next_request: u64,
    pub(super) waiting: BTreeMap<RequestId, Waiting>,
    /// Counts of reads on the optional read paths.
    pub(super) reads: ReadCounts,
    /// The client that waits for the end of a leadership transfer.
    pub(super) transfer: Option<TransferWaiter>,
    /// The effects of the steps since the last `execute`, in batches.
    pub(super) effects: VecDeque<Effects>,
    pub(super) disk_space: DiskSpace,
    /// The effects that wait for the next write, by the planted bug `io-out-of-order`.
    pub(super) overtaken: Option<Effects>,
    /// The number of refused connections in the trace.
    pub(super) refusals: u32,
}

/// The parts of a replica.
pub(super) struct Parts {
    pub(super) raft: Raft,
    /// The core's first effects.
    pub(super) effects: Effects,
    /// The last index that the snapshot covers from which the node starts.
    pub(super) snapshot_index: LogIndex,
    pub(super) storage: Storage,
    pub(super) trace: TraceFile,
    pub(super) peers: Box<dyn Network>,
}

impl Replica {
    pub(super) fn new(parts: Parts, options: &Options) -> Self {
        let Parts { raft, effects, snapshot_index, storage, trace, peers } = parts;
        Self {
            raft,
            store: Store::default(),
            predecessor: None,
            applied: LogIndex(0),
            snapshot_index,
            snapshot_entries: options.snapshot_entries,
            applied_bytes: 0,
            snapshot_bytes: 0,
            idle_ticks: 0,
            digested: LogIndex(0),
            storage,
            trace,
            peers,
            advertise: options.advertise.clone(),
            election_timeout_ticks: election_timeout_ticks(options.election_timeout).end,
            bug: options.plant,
            next_request: options.incarnation << 32,
            waiting: BTreeMap::new(),
            reads: ReadCounts::default(),
            transfer: None,
            effects: VecDeque::from([effects]),
            disk_space: DiskSpace::Available,
            overtaken: None,
            refusals: 0,
        }
    }

    /// Passes a tick to the core. Ticks continue with a full disk, so that an isolated leader steps
    /// down.
    pub(crate) fn tick(&mut self) {
        if self.disk_space == DiskSpace::Exhausted {
            self.disk_space = DiskSpace::Retry;
        }
        self.idle_ticks = self.idle_ticks.saturating_add(1);
        self.step(Input::Tick);
        if let Some(waiter) = &mut self.transfer {
            waiter.tick();
        }
    }

    /// Passes a message to the core. With a full disk the message is dropped, because its effects
    /// could not be made durable.
    pub(crate) fn receive(&mut self, from: NodeId, message: Message) {
        if self.disk_space == DiskSpace::Available {
            self.step(Input::Message { from, message });
        }
    }

    /// Adds an event about connections to the trace, up to a limit. A peer without a valid
    /// certificate may dial for ever.
    pub(crate) fn trace_connection(&mut self, event: Event) {
        if self.refusals < REFUSALS_TRACED_MAX {
            self.refusals += 1;
            let trace = vec![Record { term: self.raft.term(), event }];
            self.enqueue(Effects { trace, ..Effects::default() });
        }
    }

    /// Begins a leadership transfer if this node leads and another can take over.
    pub(crate) fn transfer_leadership(&mut self) {
        self.step(Input::TransferLeadership { to: None });
    }

    /// Whether a leadership transfer is in progress that can still succeed. If the whole cluster
    /// shuts down, the successor has left before it could take over.
    pub(crate) fn is_transferring(&self) -> bool {
        self.raft.successor().is_some_and(|successor| self.peers.is_connected(successor))
    }

    pub(super) fn leads(&self) -> bool {
        matches!(self.raft.role(), Role::Leader(_))
    }

    /// Passes an input to the core, and queues its effects for the next `execute`.
    pub(super) fn step(&mut self, input: Input) {
        let effects = self.raft.step(input);
        self.enqueue(effects);
    }

    /// Adds effects to the last batch if they may share it.
    fn enqueue(&mut self, effects: Effects) {
        match self.effects.back_mut() {
            Some(batch) if !batch.stand_alone() && !effects.stand_alone() => batch.extend(effects),
            _ => self.effects.push_back(effects),
        }
    }
}
