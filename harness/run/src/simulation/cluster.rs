//! The simulated cluster of a run, as a system under test.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::BufWriter;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use async_trait::async_trait;
use checker::nemesis::ProcessEnd;
use faultline_base::random::{Random, stream};
use faultline_base::recorder::Recorder;
use faultline_base::run_directory::RunDirectory;
use faultline_net::{Journal, Links, MessageLinks};
use faultline_os::disk::{DurableWrites, FileCalls};
use faultline_spec::workload::{ClockChange, Workload};
use faultline_systems::raft::arguments::{damages_files, limits, node_seed, reads};
use faultline_systems::raft::{Connections, PlantedBug, RaftClient, RaftMonitor, RaftOperator};
use faultline_systems::{Client, Launch, Monitor, NodeStart, Operator, System};
use lossyfs::{Choose, DirectoryEntries, Loss, TornWrite};
use node::limits::LowerLimits;
use node::raft::NodeId;
use node::reads::Reads;
use node::server::{Options, SNAPSHOT_ENTRIES};
use rustix::process::Signal;
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;

use super::calls::SimulatedCalls;
use super::clock::SimulatedClock;
use super::disk::HostDisk;
use super::host::HostStart;
use super::world::SharedWorld;

/// The step by which the simulated time advances. All its times are multiples of this.
const STEP: Duration = Duration::from_millis(1);
/// The longest time that the start of a node takes, in steps. Nodes differ, so that their ticks do.
const START_STEPS_MAX: u64 = 10;
/// A placeholder. The options of a node need addresses, but simulated nodes never use them.
const NO_ADDRESS: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::UNSPECIFIED), 0);

/// The size of the buffer in front of a trace file.
const TRACE_BUFFER_BYTES: usize = 1 << 16;

/// What a simulation needs to know of its run.
#[derive(Clone, Copy)]
pub struct SimulationSetup<'a> {
    pub workload: &'a Workload,
    pub seed: u64,
    /// The planted bug, if any.
    pub plant: Option<&'a str>,
    /// The shortest election timeout.
    pub election_timeout: Duration,
    pub directory: &'a RunDirectory,
    pub recorder: &'a Arc<Recorder>,
    /// When the names on the disks become durable.
    pub(crate) directory_entries: DirectoryEntries,
}

/// The simulated cluster of a run.
#[derive(Debug)]
pub struct Simulation {
    world: Arc<SharedWorld>,
    names: Arc<[String]>,
    directory: RunDirectory,
    seed: u64,
    /// The options that all nodes share.
    options: Options,
    limits: LowerLimits,
    follower_reads: bool,
    /// Sees single messages, if the run needs that.
    messages: Option<Arc<MessageLinks>>,
    _clock: AbortOnDropHandle<()>,
}

impl Simulation {
    /// Prepares the nodes and starts their clock, which follows that of the recorder.
    pub fn open(setup: &SimulationSetup<'_>) -> anyhow::Result<Self> {
        let names: Arc<[String]> = setup.workload.system.node_names().into();
        let messages = if setup.workload.needs_messages() {
            let path = setup.directory.file("messages.jsonl");
            let journal = Journal::create(&path, setup.recorder.clone())?;
            Some(Arc::new(MessageLinks::new(&names, setup.seed, journal)))
        } else {
            None
        };
        let world = Arc::new(SharedWorld::new(
            &names,
            setup.seed,
            messages.clone(),
            setup.directory_entries,
        ));
        let clock = tokio::spawn({
            let world = world.clone();
            let recorder = setup.recorder.clone();
            async move {
                loop {
                    tokio::time::sleep(STEP).await;
                    world.lock().advance(recorder.now());
                }
            }
        });
        let simulation = Self {
            world,
            names,
            directory: setup.directory.clone(),
            seed: setup.seed,
            options: options(setup)?,
            limits: limits(setup.workload.system.limits.unwrap_or_default()),
            follower_reads: setup.workload.clients.follower_reads,
            messages,
            _clock: AbortOnDropHandle::new(clock),
        };
        if setup.workload.expect.copies.is_some() {
            for name in &*simulation.names {
                let writes = DurableWrites::new(name, setup.recorder.clone());
                simulation.disk(name).follow(writes);
            }
        }
        Ok(simulation)
    }

    /// The links between the nodes, and between them and clients.
    pub fn links(&self) -> Arc<dyn Links> {
        self.world.clone()
    }

    /// Starts a node, whose file operations faults may disturb.
    pub async fn start(
        &self,
        start: NodeStart<'_>,
        calls: Option<Arc<FileCalls>>,
    ) -> anyhow::Result<SimulatedProcess> {
        let NodeStart { node, incarnation, .. } = start;
        let seed = node_seed(self.seed, node, incarnation);
        let mut random: Random = stream(seed, "start");
        tokio::time::sleep(STEP * random.below(START_STEPS_MAX) as u32).await;

        let mut options = Options { incarnation, seed, ..self.options.clone() };
        options.id = node.parse().expect("nodes are named by us");
        options.peers.remove(&options.id);
        if incarnation != 1 {
            options.first_election_at = None;
        }

        let path = self.directory.trace(node, incarnation);
        let trace = File::create(&path);
        let trace = trace.with_context(|| format!("cannot write {}", path.display()))?;
        let trace = Box::new(BufWriter::with_capacity(TRACE_BUFFER_BYTES, trace));
        let number = self.number(node);
        let world = self.world.clone();
        let log = self.directory.log(node, incarnation);
        let start = HostStart { options: (&options, &self.limits), trace, calls, log };
        let (pid, status) = world.lock().start(number, start);
        Ok(SimulatedProcess { world, number, pid, status })
    }

    /// Empties the disk of a node.
    pub(crate) fn wipe(&self, node: &str) {
        self.disk(node).wipe();
    }

    /// Discards the unsynced writes on the disk of a node that is down.
    pub(crate) fn lose_power(
        &self,
        node: &str,
        torn: Option<(TornWrite, Choose<'_>)>,
    ) -> anyhow::Result<Loss> {
        self.disk(node).lose_power(torn).context("cannot restore a simulated disk")
    }

    /// Writes the files of a node to its data directory in the run directory.
    pub(crate) fn store_files(&self, node: &str) -> anyhow::Result<()> {
        let data = self.directory.data(node);
        let stored = self.disk(node).store(&data);
        stored.with_context(|| format!("cannot write {}", data.display()))
    }

    /// Replaces the files of a node that is down by those in its data directory.
    pub(crate) fn load_files(&self, node: &str) -> anyhow::Result<()> {
        let data = self.directory.data(node);
        let loaded = self.disk(node).load(&data);
        loaded.with_context(|| format!("cannot read {}", data.display()))
    }

    /// Changes the clock of a node, or lets it run at the right speed again without a change.
    pub(crate) fn change_clock(&self, node: &str, change: Option<&ClockChange>) -> SimulatedClock {
        let mut world = self.world.lock();
        let now = world.now;
        world.hosts[self.number(node)].clock.change(change, now)
    }

    fn disk(&self, node: &str) -> HostDisk {
        self.world.lock().hosts[self.number(node)].disk.clone()
    }

    fn connections(&self) -> Connections {
        let calls = SimulatedCalls::new(self.world.clone(), self.names.clone());
        Connections::over(Box::new(calls))
    }

    fn number(&self, node: &str) -> usize {
        let place = self.names.iter().position(|name| name == node);
        place.expect("nodes are named by us")
    }
}

/// Returns the options that all nodes share. `start` sets the id, the incarnation and the seed.
fn options(setup: &SimulationSetup<'_>) -> anyhow::Result<Options> {
    let system = &setup.workload.system;
    let ids = |names: Vec<String>| -> Vec<NodeId> {
        names.iter().map(|name| name.parse().expect("nodes are named by us")).collect()
    };
    let addresses: BTreeMap<_, _> =
        ids(system.node_names()).into_iter().map(|id| (id, NO_ADDRESS)).collect();
    let first_election_at = system.first_election_timeout.map(|after| setup.recorder.now() + after);
    let plant = setup.plant.map(str::parse::<PlantedBug>).transpose();
    Ok(Options {
        id: NodeId(0),
        listen: NO_ADDRESS,
        peers: addresses.clone(),
        founders: ids(system.member_names().unwrap_or_else(|| system.node_names()))
            .into_iter()
            .collect(),
        advertise: addresses,
        data_dir: PathBuf::new(),
        certs: PathBuf::new(),
        trace: Some(PathBuf::new()),
        incarnation: 0,
        seed: 0,
        epoch: 0,
        election_timeout: setup.election_timeout,
        first_election_at: first_election_at.map(|at| at.as_nanos() as u64),
        snapshot_entries: system.snapshot_entries.unwrap_or(SNAPSHOT_ENTRIES),
        reads: system.reads.map_or_else(Reads::default, reads),
        repair: damages_files(setup.workload),
        plant: plant.map_err(anyhow::Error::msg)?,
    })
}

#[async_trait]
impl System for Simulation {
    async fn launch(&self, start: NodeStart<'_>) -> anyhow::Result<Launch> {
        bail!("node {} is simulated and has no program", start.node)
    }

    fn printed(&self, _node: &str, _incarnation: u64, _line: &[u8]) -> bool {
        false
    }

    async fn ready(&self, _node: &str, _incarnation: u64) -> Result<(), String> {
        Ok(())
    }

    fn ready_limit(&self) -> Duration {
        Duration::from_secs(1)
    }

    fn ready_hint(&self) -> String {
        String::new()
    }

    fn stopped(&self, _node: &str) {}

    fn client(&self, _number: usize) -> Box<dyn Client> {
        Box::new(RaftClient::new(self.connections().with_follower_reads(self.follower_reads)))
    }

    fn monitor(&self, node: &str) -> Box<dyn Monitor> {
        Box::new(RaftMonitor { node: node.to_string(), connections: self.connections() })
    }

    fn operator(&self) -> Option<Box<dyn Operator>> {
        Some(Box::new(RaftOperator::new(self.connections())))
    }

    fn messages(&self) -> Option<&Arc<MessageLinks>> {
        self.messages.as_ref()
    }
}

/// A process of a simulation.
#[derive(Clone, Debug)]
pub struct SimulatedProcess {
    world: Arc<SharedWorld>,
    number: usize,
    pub pid: u32,
    /// Receives its exit status when it ends.
    pub status: watch::Receiver<Option<ProcessEnd>>,
}

impl SimulatedProcess {
    pub fn signal(&self, signal: Signal) {
        self.world.lock().signal(self.number, self.pid, signal);
    }

    /// Returns its state as `/proc` shows it: `T` if it is paused. None if it has ended.
    pub fn state(&self) -> Option<char> {
        let is_stopped = self.world.lock().is_stopped(self.number, self.pid)?;
        Some(if is_stopped { 'T' } else { 'S' })
    }
}
