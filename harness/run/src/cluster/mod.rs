//! Manages the nodes as OS processes: starts, stops, kills, pauses, starves, limits and restarts
//! them, and makes sure that none is left behind.
//!
//! A `Cluster` has one owner at a time: the fault injector while faults run, the run before and
//! after. So no two things are done to a node at once.

mod address;
mod clock;
mod clocks;
mod control;
mod disk;
mod existing;
mod first_start;
mod hosts;
mod limits;
mod log_matches;
mod log_watch;
mod node_log;
mod one_process;
mod power;
mod process;
mod recent_output;
mod recovery;
mod restart_policy;
mod spawn;
mod starter;
mod starting;
mod starve;
mod stop;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use checker::nemesis::ProcessEnd;
use faultline_base::harness_mutant::HarnessMutant;
use faultline_base::recorder::Recorder;
use faultline_base::run_directory::RunDirectory;
use faultline_net::Links;
use faultline_os::disk::{FileCalls, LossyDisks};
use faultline_os::processes::{Family, Memory};
use faultline_os::spawner::Spawner;
use faultline_systems::{Membership, System};
use rustix::process::Signal;
use tokio::sync::mpsc;

pub(crate) use self::clock::{ClockReport, Measurements};
use self::clocks::ChangedClocks;
pub use self::disk::{Copies, OptionalDisks};
pub use self::first_start::SetupFailure;
pub(crate) use self::hosts::{Host, Hosts};
pub(crate) use self::limits::Limited;
pub(crate) use self::log_watch::{LogWatch, LogWatches};
pub(crate) use self::one_process::{MissingProcess, NamedProcess};
pub(crate) use self::power::PowerLost;
use self::process::Process;
pub use self::process::StartError;
pub(crate) use self::restart_policy::RESTART_DELAY;
pub use self::starter::Exit;
pub(crate) use self::starting::StartingNodes;
use self::starve::Starvation;
pub(crate) use self::starve::Starved;
use crate::simulation::Simulation;

/// The default of the shortest election timeout.
pub const ELECTION_TIMEOUT_MS: u64 = 250;
/// How long a process may take to end after SIGKILL. One that takes longer counts as alive.
const KILL_LIMIT: Duration = Duration::from_secs(5);
/// How often a node is started whose address is in use, and the pause in between.
const RESTART_ATTEMPTS: u32 = 5;
const RESTART_PAUSE: Duration = Duration::from_millis(100);

/// The state of a node.
#[derive(Debug, Default)]
enum State {
    Running(Process),
    Paused(Process),
    Starved(Process, Starvation),
    /// It belongs to an existing cluster.
    Existing,
    #[default]
    Down,
}

impl State {
    /// Returns the process of a node that is not down.
    fn process(&self) -> Option<&Process> {
        match self {
            Self::Running(process) | Self::Paused(process) | Self::Starved(process, _) => {
                Some(process)
            }
            Self::Existing | Self::Down => None,
        }
    }

    fn process_mut(&mut self) -> Option<&mut Process> {
        match self {
            Self::Running(process) | Self::Paused(process) | Self::Starved(process, _) => {
                Some(process)
            }
            Self::Existing | Self::Down => None,
        }
    }

    fn into_process(self) -> Option<Process> {
        match self {
            Self::Running(process) | Self::Paused(process) | Self::Starved(process, _) => {
                Some(process)
            }
            Self::Existing | Self::Down => None,
        }
    }
}

/// How a process was ended.
#[derive(Clone, Debug)]
pub struct Ended {
    pub pid: u32,
    pub status: ProcessEnd,
}

impl Ended {
    /// Describes a process that has survived SIGKILL.
    fn alive(pid: u32) -> Self {
        Self { pid, status: ProcessEnd::Other("alive".into()) }
    }
}

#[derive(Debug, Default)]
struct Node {
    state: State,
    incarnation: u64,
    /// Whether its next start is a reboot.
    has_lost_power: bool,
    has_image: bool,
    memory: Option<Arc<Memory>>,
    /// The processes of its last start.
    family: Family,
    /// Records what the harness cannot do for it.
    unsupported: lossyfs::Unsupported,
    /// Whether the node is started as the next version.
    upgraded: bool,
}

/// What the nodes run on.
#[derive(Debug)]
pub enum Platform {
    /// This machine, where they are programs.
    Machine(Spawner),
    Simulation(Arc<Simulation>),
}

/// The processes of a run.
pub struct Cluster {
    system: Arc<dyn System>,
    membership: Membership,
    directory: RunDirectory,
    /// The start of the run on the monotonic clock.
    epoch: u64,
    links: Arc<dyn Links>,
    platform: Platform,
    nodes: BTreeMap<String, Node>,
    /// The order in which nodes start, each with those that must be ready before its first start.
    order: Vec<(String, Vec<String>)>,
    disks: LossyDisks,
    exits: mpsc::UnboundedSender<Exit>,
    starting: StartingNodes,
    starting_after_heal: StartingNodes,
    /// The processes with a changed limit.
    limited: BTreeSet<u32>,
    /// The processes that had errors because of a fault, and may end of them yet.
    had_errors: BTreeSet<u32>,
    /// The nodes whose clocks a fault changes.
    clocks: BTreeMap<String, ChangedClocks>,
    /// The intercepted file operations of nodes whose disk may be disturbed.
    pub(crate) intercepted: BTreeMap<String, Arc<FileCalls>>,
    pub(crate) log_watches: LogWatches,
    /// Gets the log lines that show a violation, if the cluster is that of a run.
    recorder: Option<Arc<Recorder>>,
    pub(crate) hosts: Hosts,
    /// The node from which an operator forms the cluster anew, during a start for that.
    bootstrap: Option<String>,
    is_over: bool,
    /// The planted bug of the harness itself, if any.
    mutant: Option<HarnessMutant>,
}

impl Cluster {
    /// Creates a cluster whose nodes are all down. Unexpected deaths are sent to `exits`.
    pub fn new(
        names: &[String],
        system: Arc<dyn System>,
        directory: RunDirectory,
        epoch: u64,
        links: Arc<dyn Links>,
        platform: Platform,
        exits: mpsc::UnboundedSender<Exit>,
    ) -> Self {
        let nodes: BTreeMap<_, _> =
            names.iter().map(|name| (name.clone(), Node::default())).collect();
        let together = || nodes.keys().map(|name| (name.clone(), Vec::new())).collect();
        let order = system.start_order().unwrap_or_else(together);
        Self {
            system,
            membership: Membership::default(),
            directory,
            epoch,
            links,
            platform,
            nodes,
            order,
            disks: LossyDisks::default(),
            exits,
            starting: StartingNodes::default(),
            starting_after_heal: StartingNodes::default(),
            limited: BTreeSet::new(),
            had_errors: BTreeSet::new(),
            clocks: BTreeMap::new(),
            intercepted: BTreeMap::new(),
            log_watches: LogWatches::default(),
            recorder: None,
            hosts: Hosts::default(),
            bootstrap: None,
            is_over: false,
            mutant: None,
        }
    }

    /// Records the lines of nodes that show a violation.
    pub(crate) fn checking_logs(mut self, recorder: &Arc<Recorder>) -> Self {
        self.recorder = Some(recorder.clone());
        self
    }

    pub(crate) fn with_membership(self, membership: &Membership) -> Self {
        Self { membership: membership.clone(), ..self }
    }

    /// Sets the deliberate defect of the harness, if any.
    pub(crate) fn with_mutant(mut self, mutant: Option<HarnessMutant>) -> Self {
        self.mutant = mutant;
        self
    }

    /// Returns the cluster with disks that may lose their power.
    pub(crate) fn with_disks(self, disks: LossyDisks) -> Self {
        Self { disks, ..self }
    }

    /// Marks the run as over. No node is restarted afterwards.
    pub fn end(&mut self) {
        self.is_over = true;
    }

    /// Returns the directory of the run.
    pub(crate) fn directory(&self) -> &Path {
        self.directory.path()
    }

    pub(crate) fn is_simulated(&self) -> bool {
        matches!(self.platform, Platform::Simulation(_))
    }

    /// Whether the run is over.
    pub(crate) fn is_over(&self) -> bool {
        self.is_over
    }

    /// Returns the nodes that are neither down, paused nor starved, in the order of their start.
    pub fn running(&self) -> Vec<String> {
        let runs = |node: &Node| matches!(node.state, State::Running(_) | State::Existing);
        let names = self.order.iter().map(|(name, _)| name);
        names.filter(|name| runs(&self.nodes[*name])).cloned().collect()
    }

    /// Returns the pid of a node that is not down.
    pub fn pid(&self, name: &str) -> anyhow::Result<u32> {
        let process = self.nodes[name].state.process();
        Ok(process.with_context(|| format!("node {name} is down already"))?.pid())
    }

    /// Fails if one of the nodes is down. Called before a fault begins with the first of them.
    pub(crate) fn ensure_up(&self, names: &[String]) -> anyhow::Result<()> {
        names.iter().try_for_each(|name| self.pid(name).map(drop))
    }

    /// Fails if one of the nodes is down, paused or starved.
    pub(crate) fn ensure_running(&self, names: &[String]) -> anyhow::Result<()> {
        let running = self.running();
        for name in names {
            ensure!(running.contains(name), "node {name} is not running");
        }
        Ok(())
    }

    /// Decides whether the next starts of a node use the next version.
    pub(crate) fn set_upgraded(&mut self, name: &str, upgraded: bool) {
        self.node_mut(name).upgraded = upgraded;
    }

    pub(crate) fn is_upgraded(&self, name: &str) -> bool {
        self.nodes[name].upgraded
    }

    /// Whether a node stays down until an operator adds it. A server with a system file may refuse
    /// to run as no member, or join by itself. The reference node waits.
    pub(crate) fn stays_down(&self, name: &str) -> bool {
        self.system.system_file().is_some() && self.membership.has_left(name)
    }

    /// Whether a node has run since its data was last set aside.
    pub(crate) fn has_data(&self, name: &str) -> bool {
        self.directory.data(name).exists()
    }

    /// Returns the last message in the log of a node.
    pub(crate) fn last_words(&self, name: &str) -> String {
        let log = self.directory.log(name, self.incarnation(name));
        recovery::last_messages(&log).last().cloned().unwrap_or_default()
    }

    /// Whether the process of a node runs the binary that it was started with.
    pub(crate) fn runs_its_program(&self, name: &str) -> bool {
        let process = self.nodes[name].state.process();
        process.is_some_and(Process::runs_its_program)
    }

    /// Restarts a node that is down, with the data that it left. Returns its pid and its
    /// incarnation.
    ///
    /// Retries only if the address of the node is in use: another process may have taken its port
    /// in the moment before the start.
    pub async fn restart(&mut self, name: &str) -> anyhow::Result<(u32, u64)> {
        ensure!(matches!(self.nodes[name].state, State::Down), "node {name} is not down");
        if self.system.restart_limit().is_some() {
            self.starting.add(name);
        }
        let started = self.start_again(name).await;
        let process = self.nodes[name].state.process();
        // A node that is not ready yet is awaited in the background.
        match &started {
            Ok((_, incarnation)) if process.is_some_and(|process| !process.is_ready()) => {
                self.starting.follow(&self.system, name, *incarnation);
            }
            _ => self.starting.remove(name),
        }
        started
    }

    /// Starts a node and waits until it is ready. An expected failure also returns `Ok`, because it
    /// is reported as an exit.
    async fn start_again(&mut self, name: &str) -> anyhow::Result<(u32, u64)> {
        let mut attempt = 1;
        loop {
            let node = self.node_mut(name);
            node.incarnation += 1;
            let incarnation = node.incarnation;
            let process = self.spawn(name, incarnation).await?;
            let pid = process.pid();
            match self.ready(name, process).await {
                Ok(process) => {
                    self.up(name, process);
                    return Ok((pid, incarnation));
                }
                Err(error) if self.failed_as_expected(name, &error) => {
                    return Ok((pid, incarnation));
                }
                Err(error) if error.is_address_in_use() && attempt < RESTART_ATTEMPTS => {
                    attempt += 1;
                    tokio::time::sleep(RESTART_PAUSE).await;
                }
                Err(error) => {
                    self.note_interrupted_call(name, &error.output.lines);
                    self.set_down(name);
                    return Err(error).with_context(|| format!("node {name}"));
                }
            }
        }
    }

    /// Pauses a node (SIGSTOP). Returns its pid and the state that the kernel shows. A node that
    /// does not stop keeps running.
    pub async fn pause(&mut self, name: &str) -> anyhow::Result<(u32, char)> {
        self.ensure_running(&[name.to_string()])?;
        // A planted bug of the harness sends nothing, to test that such a fault is detected.
        let sends_signal = self.mutant != Some(HarnessMutant::PausePausesNothing);
        let node = self.node_mut(name);
        let state = std::mem::replace(&mut node.state, State::Down);
        let process = state.into_process().context("it runs")?;
        let pid = process.pid();
        if let Err(error) = process.control().stopping() {
            node.state = State::Running(process);
            return Err(error);
        }
        if sends_signal {
            process.control().signal(Signal::STOP);
        }
        let seen = process.control().stopped(sends_signal).await;
        if seen.is_err() {
            process.control().signal(Signal::CONT);
            node.state = State::Running(process);
        } else {
            node.state = State::Paused(process);
        }
        Ok((pid, seen?))
    }

    /// Resumes the paused process of a node (SIGCONT). Returns the state that the kernel shows.
    pub async fn resume(&mut self, name: &str, pid: u32) -> anyhow::Result<char> {
        let node = self.node_mut(name);
        match std::mem::replace(&mut node.state, State::Down) {
            State::Paused(process) if process.pid() == pid => {
                let seen = process.resume().await;
                node.state = State::Running(process);
                seen
            }
            other => {
                node.state = other;
                bail!("pid {pid} of node {name} is not paused");
            }
        }
    }

    /// Starves a node of CPU: it may run during `fraction` of each cycle. Returns its pid.
    pub fn starve(&mut self, name: &str, fraction: f64, cycle: Duration) -> anyhow::Result<u32> {
        self.ensure_running(&[name.to_string()])?;
        let node = self.node_mut(name);
        let state = std::mem::replace(&mut node.state, State::Down);
        let process = state.into_process().context("it runs")?;
        let pid = process.pid();
        if let Err(error) = process.control().stopping() {
            node.state = State::Running(process);
            return Err(error);
        }
        let starvation = Starvation::start(process.control(), fraction, cycle);
        node.state = State::Starved(process, starvation);
        Ok(pid)
    }

    /// Ends the CPU starvation of a process. Returns None if the process ended meanwhile.
    pub(crate) async fn end_starvation(
        &mut self,
        name: &str,
        pid: u32,
    ) -> anyhow::Result<Option<Starved>> {
        let node = self.node_mut(name);
        match std::mem::replace(&mut node.state, State::Down) {
            State::Starved(process, starving) if process.pid() == pid => {
                let starved = starving.end().await;
                process.control().continued();
                node.state = State::Running(process);
                starved.map(Some)
            }
            other => {
                node.state = other;
                Ok(None)
            }
        }
    }

    /// Returns the directory in which a node keeps what must survive.
    fn data(&self, name: &str) -> PathBuf {
        self.system.data(self.directory.data(name))
    }

    fn node_mut(&mut self, name: &str) -> &mut Node {
        self.nodes.get_mut(name).expect("faults are planned for nodes of the cluster")
    }

    /// Marks a node as down.
    fn set_down(&mut self, name: &str) {
        self.node_mut(name).state = State::Down;
        self.starting.remove(name);
        self.starting_after_heal.remove(name);
        self.system.stopped(name);
    }

    /// Marks a node as running.
    fn up(&mut self, name: &str, process: Process) {
        self.node_mut(name).state = State::Running(process);
    }
}
