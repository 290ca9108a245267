//! The section `clients` of a workload file.

mod generator;

use std::time::Duration;

use schemars::JsonSchema;
use serde::Deserialize;

use super::units;

/// The clients.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Clients {
    /// The number of clients. Each has one operation in flight, unless `workload.in_flight` is set.
    pub count: u32,
    /// The total rate of operations of all clients, such as `500/s`. Only `kind: commands` has a
    /// default.
    #[serde(default = "default_rate", with = "units::RateText")]
    pub rate: f64,
    /// Which node a client sends its operations to. Default `pinned`, or `leader` if there are
    /// fewer clients than nodes: pinned clients would fail every operation while another node is
    /// the leader.
    #[serde(default)]
    pub routing: Option<Routing>,
    /// With `routing: leader`, a client that has not been served for this long asks random nodes
    /// until one serves it. So a `leader` probe that misses the leader causes no outage. By default
    /// it never does.
    #[serde(default, with = "units::SomeDurationText")]
    pub reroute_after: Option<Duration>,
    /// How often each client closes its connections between two operations, so that a server which
    /// accepts no new ones has an outage. If left out, clients keep connections that work.
    /// Connecting counts towards the `timeout` of the next operation. A client adapter is replaced
    /// instead, but only after it has run for 30 times as long as it takes to start, and not if its
    /// last operation was not served. If the new adapters hang in `init`, the run is unknown. The
    /// key has no effect on Maelstrom programs and test commands.
    #[serde(default, with = "units::SomeDurationText")]
    pub reconnect_every: Option<Duration>,
    /// Whether a follower serves reads itself, at the read index of the leader. If not, it
    /// redirects the client to the leader. Only for the reference node, whose eventually consistent
    /// workloads need it. Default false.
    #[serde(default)]
    pub follower_reads: bool,
    /// The fraction of reads that target an object which another client has just changed; default
    /// 0%. These reads detect the most bugs, because the write has not been overwritten yet.
    #[serde(default, with = "units::ShareText")]
    pub read_after_write: f64,
    /// How long a client waits for a response; default 1s. After that the operation is *info*, or
    /// is retried if `retry_for` is given. Drivers have 1m by default, other commands at least 5m.
    #[serde(default = "default_timeout", with = "units::DurationText")]
    pub timeout: Duration,
    /// How long a client retries an operation without a response on other nodes, counted from its
    /// start. Operations that change state are numbered within a session, so each takes effect only
    /// once. If left out, nothing is retried. Only for the reference node. It must be longer than
    /// `timeout`. All attempts are one operation in the history, which is *info* if none got a
    /// response, or if the store evicted the session.
    #[serde(default, with = "units::SomeDurationText")]
    pub retry_for: Option<Duration>,
    /// The version of the operation generator. It can only be 2, which is the default. A stored
    /// workload with version 1 is read without the key, so its seed gives other operations.
    #[serde(default = "latest_generator")]
    pub generator: u32,
}

/// Returns the version of the generator, which runs record.
pub fn latest_generator() -> u32 {
    2
}

fn default_rate() -> f64 {
    100.0
}

fn default_timeout() -> Duration {
    Duration::from_secs(1)
}

/// Which node a client sends its operations to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Routing {
    /// Always the same node, leader or not. Its rejections are recorded. This finds stale responses
    /// from deposed leaders. If some node has no client, clients try other nodes after the final
    /// heal.
    Pinned,
    /// The leader, as far as the client knows it, or as `leader` in the system file says.
    Leader,
    /// A random node for each operation.
    Any,
    /// Reads go to the client's own node, and everything else to the leader. With follower reads,
    /// different nodes then serve reads and writes.
    Near,
}
