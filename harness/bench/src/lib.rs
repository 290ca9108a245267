//! `faultline bench-node`: measures the performance of the reference node, and of etcd for
//! comparison.
//!
//! Three nodes run on this machine. Each client has a connection to the leader, and sends the next
//! operation when the last has its response (a closed loop). Both systems get the same clients,
//! durations and values, and sync every write to the same file system. The heading of the table
//! names the differences: our nodes encrypt, etcd does not.

#[cfg(feature = "etcd")]
mod etcd;
mod links;
mod load;
mod messages;
mod ours;
mod outages;
mod processes;
mod recording;
mod switch;
mod table;

use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use faultline_base::console::err;

pub use self::links::{LinksPlan, bench_links};
use self::load::{LoadResult, failover, load};
pub use self::messages::bench_messages;
pub use self::recording::bench_recording;
pub use self::switch::bench_switch;
pub(crate) use self::table::Table;

/// The extent of the measurement.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The numbers of clients to measure.
    pub clients: Vec<usize>,
    /// Duration of each load.
    pub duration: Duration,
    /// How often the leader is killed, and all links are cut and healed.
    pub kills: usize,
    /// Entries in the log of the node that is restarted; 0 restarts none.
    pub restart_entries: u64,
}

/// The kind of operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Write,
    /// Linearizable.
    Read,
}

/// The number of nodes of each system.
const NODES: usize = 3;
/// The pause between two polls of a node's state.
const POLL: Duration = Duration::from_millis(20);
/// The most polls of one wait.
const POLLS_MAX: u32 = 500;

/// A running system. A `place` is the index of one of its nodes, from 0.
trait System: Sized {
    /// A client with a connection to one node.
    type Client: Client;
    /// The name in the table, with remarks.
    const NAME: &'static str;

    /// Starts the nodes.
    async fn start(dir: &Path) -> anyhow::Result<Self>;

    /// Starts a node.
    fn launch(&self, place: usize) -> anyhow::Result<processes::Process>;

    /// Returns the state of a node, if it responds.
    async fn state(&self, place: usize) -> Option<State>;

    /// Connects a client to a node.
    async fn connect(&self, place: usize) -> anyhow::Result<Self::Client>;

    /// Returns the processes of the nodes.
    fn processes(&mut self) -> &mut [processes::Process];

    /// Waits for a leader, and returns its index.
    async fn leader(&self) -> anyhow::Result<usize> {
        for _ in 0..POLLS_MAX {
            for place in 0..NODES {
                if self.state(place).await.is_some_and(|state| state.leads) {
                    return Ok(place);
                }
            }
            tokio::time::sleep(POLL).await;
        }
        anyhow::bail!("there is no leader")
    }

    /// Restarts a node and waits until it has caught up.
    async fn restart(&mut self, place: usize) -> anyhow::Result<()> {
        self.processes()[place] = self.launch(place)?;
        let leader = self.leader().await?;
        for _ in 0..POLLS_MAX {
            let own = self.state(place).await;
            let of_leader = self.state(leader).await;
            if let (Some(own), Some(of_leader)) = (own, of_leader)
                && own.index >= of_leader.index
            {
                return Ok(());
            }
            tokio::time::sleep(POLL).await;
        }
        anyhow::bail!("the node at index {place} did not catch up")
    }
}

/// The state of a node, as it reports it.
#[derive(Clone, Copy, Debug)]
struct State {
    leads: bool,
    /// The node's position in the log: its commit index, or its applied index for etcd.
    index: u64,
}

/// A client of one node.
trait Client: Clone + Send + 'static {
    /// Writes a key, and returns whether that was acknowledged.
    fn write(&mut self, key: String, value: i64) -> impl Future<Output = bool> + Send;

    /// Reads a key linearizably, and returns whether there was a response.
    fn read(&mut self, key: String) -> impl Future<Output = bool> + Send;
}

/// The measurements of one system.
#[derive(Debug)]
struct Row {
    system: &'static str,
    /// The number of clients, the kind of operation and the result of each load.
    loads: Vec<(usize, Kind, LoadResult)>,
    /// Durations that were measured several times, with their names.
    outages: Vec<(String, Vec<Duration>)>,
}

/// Measures our system, and etcd if asked for.
pub async fn bench(plan: &Plan, against_etcd: bool) -> anyhow::Result<Table> {
    #[cfg(not(feature = "etcd"))]
    if against_etcd {
        anyhow::bail!(
            "this binary was built without etcd's client: cargo build --release --features etcd (needs protoc)"
        );
    }
    let mut rows = vec![measure::<ours::Cluster>(plan).await?];
    rows[0].outages.extend(outages::measure(plan).await?);
    #[cfg(feature = "etcd")]
    if against_etcd {
        match measure::<etcd::Cluster>(plan).await {
            Ok(row) => rows.push(row),
            // What was measured is not thrown away.
            Err(error) => return Err(error.context(Table::new(&rows).to_string())),
        }
    }
    Ok(Table::new(&rows))
}

async fn measure<S: System>(plan: &Plan) -> anyhow::Result<Row> {
    let dir = scratch()?;
    let measured = measure_in::<S>(plan, dir.path()).await;
    measured.map_err(|error| keep_logs(error, dir))
}

/// Creates a directory for the nodes on the current file system, because memory is faster than any
/// disk.
fn scratch() -> std::io::Result<tempfile::TempDir> {
    tempfile::Builder::new().prefix("faultline-bench-").tempdir_in(".")
}

/// Keeps the logs after an error, and adds their path to it.
fn keep_logs(error: anyhow::Error, dir: tempfile::TempDir) -> anyhow::Error {
    error.context(format!("the logs are in {}", dir.keep().display()))
}

async fn measure_in<S: System>(plan: &Plan, dir: &Path) -> anyhow::Result<Row> {
    let mut system = S::start(dir).await.with_context(|| S::NAME.to_string())?;
    let mut loads = Vec::new();
    for clients in &plan.clients {
        for kind in [Kind::Write, Kind::Read] {
            let measured = load(&mut system, *clients, kind, plan.duration).await?;
            err!("{}: {clients} clients, {kind:?}: {measured}", S::NAME);
            loads.push((*clients, kind, measured));
        }
    }
    let mut failovers = Vec::new();
    for _ in 0..plan.kills {
        failovers.push(failover(&mut system).await?);
    }
    let what = "from the kill of the leader to the first acknowledged write";
    Ok(Row { system: S::NAME, loads, outages: vec![(what.to_string(), failovers)] })
}
