//! The options of a node.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use crate::bug::Bug;
use crate::id::NodeId;
use crate::reads::Reads;

/// The options with which a node starts (`node/README.md`, node contract).
#[derive(Clone, Debug)]
pub struct Options {
    /// The node's name.
    pub id: NodeId,
    /// The address to serve on; with port 0 the system chooses a port.
    pub listen: SocketAddr,
    /// The address of each peer.
    pub peers: BTreeMap<NodeId, SocketAddr>,
    /// The initial voters of the cluster, the same at every start of every node. Other nodes wait
    /// until they are added.
    pub founders: BTreeSet<NodeId>,
    /// The address of each node for clients, for responses that name the leader.
    pub advertise: BTreeMap<NodeId, SocketAddr>,
    /// The data directory.
    pub data_dir: PathBuf,
    /// The directory with the run's certificates.
    pub certs: PathBuf,
    /// The file for the trace, if any.
    pub trace: Option<PathBuf>,
    /// The number of starts of this node, from 1.
    pub incarnation: u64,
    /// The seed of the election timeouts.
    pub seed: u64,
    /// The start of the run on the machine's monotonic clock, in nanoseconds.
    pub epoch: u64,
    /// The shortest election timeout. Each one is chosen between this and twice as much, except the
    /// first one of a new node, which is shorter.
    pub election_timeout: Duration,
    /// The end of the first election timeout, in nanoseconds on the run's clock.
    pub first_election_at: Option<u64>,
    /// The number of applied entries after which a snapshot is taken and the log compacted.
    pub snapshot_entries: u64,
    /// How a leader confirms reads.
    pub reads: Reads,
    /// Whether the node replaces a damaged data directory and recovers the missing entries from its
    /// peers. Otherwise it does not start on one.
    pub repair: bool,
    /// The planted bug, if any.
    pub plant: Option<Bug>,
}

/// The default of [`Options::snapshot_entries`].
pub const SNAPSHOT_ENTRIES: u64 = 8_192;
