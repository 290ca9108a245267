//! The system under test of a run: its processes, links and clients.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anyhow::Context;
use checker::nemesis::Effect;
use checker::verdict::OutcomeCounts;
use faultline_base::console::err;
use faultline_base::harness_mutant::HarnessMutant;
use faultline_base::output_file;
use faultline_base::recorder::{Line, Recorder};
use faultline_base::run_directory::RunDirectory;
use faultline_net::{
    DirectLinks, Journal, LinkName, Links, MessageLinks, NAME_SERVER, PacketRelays, Reading,
    StreamRelays, Switch,
};
use faultline_os::disk::LossyDisks;
use faultline_os::ledger::Ledger;
use faultline_os::spawner::Spawner;
use faultline_spec::plan::{CLIENTS, Schedule};
use faultline_spec::workload::{
    DirectoryEntries, Fault, FaultRule, Layout, LinkKind, Protocol, Workload,
};
use faultline_systems::maelstrom::{Maelstrom, MaelstromLinks};
use faultline_systems::raft::Raft;
use faultline_systems::system_file::SystemFromFile;
use faultline_systems::system_file::file::SystemFile;
use faultline_systems::{Membership, Setup, System};
use serde_json::json;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::description::{is_routed, knows_election_timeout};
use super::limits::election_timeout;
use super::progress::{Progress, Snapshot};
use super::{Options, Run};
use crate::clients::{ClientPool, Router};
use crate::cluster::{Cluster, Platform};
use crate::faults::{
    FaultInjector, Joins, OperatorActions, RequestWatch, ScheduleLog, TestedSystem,
};
use crate::leader_address::{EarlyWatch, LeaderAddress};
use crate::observer::{Leader, Observer};
use crate::on_demand::Server;
use crate::simulation::{Simulation, SimulationSetup};
use crate::suite::SuiteRunner;
use crate::traffic::Traffic;

/// The pause between two updates of the progress line.
const PROGRESS_PAUSE: Duration = Duration::from_millis(250);

/// The processes, links and clients of a run.
pub(super) struct TestBed {
    pub(super) injector: FaultInjector,
    pub(super) clients: Arc<ClientPool>,
    /// The test commands that run in place of the clients.
    pub(super) suite: Option<Arc<SuiteRunner>>,
    pub(super) system: Arc<dyn System>,
    pub(super) observer: Arc<Observer>,
    pub(super) leader_address: Option<Arc<LeaderAddress>>,
    _address_watch: Option<AbortOnDropHandle<()>>,
    pub(super) recorder: Arc<Recorder>,
    pub(super) requests: Arc<RequestWatch>,
    pub(super) names: Vec<String>,
    pub(super) membership: Membership,
    /// Whether the harness knows how fast the nodes should be.
    pub(super) knows_timeouts: bool,
    /// Whether some node was recorded as not ready.
    pub(super) has_unready_node: AtomicBool,
    /// Is cancelled when a violation is certain, if the run then ends early.
    pub(super) has_violation: CancellationToken,
    /// Limits the waits after the heal, once there is such a violation.
    pub(super) violation_watch: Option<AbortOnDropHandle<()>>,
    /// Since when a node has lacked an update after the heal, if it has never caught up.
    pub(super) behind_since: Option<Duration>,
    /// When the cluster had recovered from the last rule of a guarantee.
    pub(super) recovered_at: Option<Instant>,
    /// Takes requests, if the run has commands or may be held.
    pub(super) server: Option<Server>,
}

impl TestBed {
    /// Opens the links and starts the nodes. After `stop` they may not all be ready.
    pub(super) async fn start(
        run: &Run<'_>,
        schedule: &Schedule,
        recorder: &Arc<Recorder>,
        stop: &CancellationToken,
    ) -> anyhow::Result<Self> {
        let Run { workload, seed, options, directory, disks: optional_disks, .. } = *run;
        phase(recorder, "settle");
        let names = workload.system.node_names();
        let membership = Membership::new(workload.system.layout());

        // The links come first, because they decide at which addresses nodes reach each other.
        let surroundings = Surroundings::open(run, recorder, &membership)?;
        let Surroundings { system, links, platform } = surroundings;
        let spawner =
            if let Platform::Machine(spawner) = &platform { Some(spawner.clone()) } else { None };
        record_existing_nodes(workload, recorder);
        let requests = RequestWatch::new(recorder.clone());
        if let Some(switch) = links.switch()
            && needs_requests(workload, schedule)
        {
            requests.start(switch)?;
        }

        // The cluster reports each exit to the injector, which knows whether a fault explains it.
        let (exit_sender, exits) = mpsc::unbounded_channel();
        let mut cluster = Cluster::new(
            &names,
            system.clone(),
            directory.clone(),
            recorder.epoch(),
            links.clone(),
            platform,
            exit_sender,
        )
        .checking_logs(recorder)
        .with_membership(&membership)
        .with_mutant(options.mutant)
        .with_disks(disks(workload, schedule, recorder));
        cluster.intercept(workload, recorder, optional_disks);

        let waiting = options.progress.then(|| show_start(system.clone()));
        let leader_address = LeaderAddress::of(&*system, &*links, &names, recorder);
        // Before the nodes start, because an application among them opens its connections then.
        let applications = leader_address.as_deref().map_or(&[][..], LeaderAddress::applications);
        let traffic =
            system.suite().map(|_| Traffic::start(&links, &names, applications, recorder));
        traffic.iter().for_each(|traffic| requests.announce_connections(traffic));
        let early = leader_address.as_ref().and_then(|it| EarlyWatch::start(it, &*system, &names));
        start_nodes(&mut cluster, early, stop).await?;
        drop(waiting);

        let observer = Arc::new(Observer::start(&*system, &names, recorder));
        let clients = client_pool(workload, &system, &observer, recorder, &membership);
        if let Some(traffic) = traffic.as_ref().filter(|_| leader_address.is_some()) {
            traffic.follow_leader(&observer);
        }
        let runner = |(suite, traffic)| {
            SuiteRunner::new(suite, workload, &cluster, directory, recorder, traffic, stop)
        };
        let suite = system.suite().cloned().zip(traffic).map(runner).transpose()?;

        // From here on the injector owns the cluster, so only one task ever changes it.
        let (join_sender, joins) = mpsc::unbounded_channel();
        let tested = TestedSystem {
            operator: OperatorActions::new(
                system.clone(),
                observer.clone(),
                recorder.clone(),
                membership.clone(),
                Joins(join_sender),
                stop.clone(),
            ),
            system: system.clone(),
            cluster,
            network: links.clone(),
            observer: observer.clone(),
            recorder: recorder.clone(),
            requests: requests.clone(),
            membership: membership.clone(),
        };
        let schedule_log = ScheduleLog::create(&directory.file("schedule.jsonl"))?;
        let injector = FaultInjector::new(tested, workload.budget, exits, joins, schedule_log);

        let mut bed = Self {
            injector,
            clients,
            suite,
            system,
            _address_watch: leader_address.as_ref().map(|address| address.follow(&observer)),
            leader_address,
            observer,
            recorder: recorder.clone(),
            requests,
            names,
            membership,
            knows_timeouts: knows_election_timeout(workload, options),
            has_unready_node: false.into(),
            has_violation: CancellationToken::new(),
            violation_watch: None,
            behind_since: None,
            recovered_at: None,
            server: None,
        };

        // Test commands can request faults, and so can the user of a held cluster.
        let takes_requests = bed.suite.is_some() || options.hold;
        if takes_requests && let Some(spawner) = spawner {
            bed.listen(workload, seed, options, directory, links, spawner);
        }
        Ok(bed)
    }

    /// Shows the progress of the run until the task is aborted.
    pub(super) fn show_progress(&self, workload: &Workload) -> AbortOnDropHandle<()> {
        let recorder = self.recorder.clone();
        let observer = self.observer.clone();
        let drain = self.clients.drain_progress.clone();
        let actions = self.injector.actions();
        let ends_with_rules = workload.faults.iter().any(|rule| rule.when.is_chained());
        let duration = (!ends_with_rules).then_some(workload.duration);
        AbortOnDropHandle::new(tokio::spawn(async move {
            let mut progress = Progress::new();
            let began = recorder.now();
            let mut last = Sample { time: began, operations: 0 };
            loop {
                let faults = actions.borrow().iter().map(|it| it.action.clone()).collect();
                let draining = drain.lock().expect("no client panics").words();
                let total = duration.map(|duration| began + duration);
                let now = snapshot(&recorder, &observer, total, faults, &mut last);
                progress.update(&Snapshot { draining, ..now });
                tokio::time::sleep(PROGRESS_PAUSE).await;
            }
        }))
    }
}

/// Whether a run counts its requests, or may lose responses. Test commands can ask for that fault.
fn needs_requests(workload: &Workload, schedule: &Schedule) -> bool {
    let loses_responses = schedule.faults().any(|it| matches!(it.fault, Fault::Responses(_)));
    loses_responses || workload.system.observe_requests || workload.workload.suite().is_some()
}

/// Records the addresses of the nodes, if they belong to an existing cluster.
fn record_existing_nodes(workload: &Workload, recorder: &Recorder) {
    let Some(file) = SystemFile::of(&workload.system) else { return };
    if file.is_existing_cluster() {
        let addresses = file.nodes.iter().map(|node| (&node.name, &node.address));
        let value = json!({ "nodes": addresses.collect::<BTreeMap<_, _>>() });
        recorder.record(Line::nemesis("nodes-found", value));
    }
}

/// Creates the clients, with a router if they go to the leader that the system file identifies.
fn client_pool(
    workload: &Workload,
    system: &Arc<dyn System>,
    observer: &Arc<Observer>,
    recorder: &Arc<Recorder>,
    membership: &Membership,
) -> Arc<ClientPool> {
    let for_clients = system.clone();
    let connect = Box::new(move |number| for_clients.client(number));
    let router = if is_routed(workload) {
        Some(Router { observer: observer.clone(), system: system.clone() })
    } else {
        None
    };
    // A spare gets clients when it joins.
    let layout = workload.system.layout();
    let nodes = layout.nodes.iter().filter(|node| layout.serves(node)).cloned().collect();
    let clients = ClientPool::new(recorder.clone(), connect, nodes);
    Arc::new(ClientPool { router, membership: membership.clone(), ..clients })
}

/// How long an interrupted run still waits for nodes that start.
const START_GRACE: Duration = Duration::from_secs(2);

/// Starts all nodes, and waits until they are ready or the run is interrupted.
async fn start_nodes(
    cluster: &mut Cluster,
    early: Option<EarlyWatch>,
    stop: &CancellationToken,
) -> anyhow::Result<()> {
    let given_up = async {
        stop.cancelled().await;
        tokio::time::sleep(START_GRACE).await;
    };
    tokio::select! {
        biased; // A simulation has to repeat itself.
        started = cluster.start_all(early.as_ref()) => started,
        () = given_up => Ok(()),
    }
}

/// How often a start that takes long is explained.
const START_PAUSE: Duration = Duration::from_secs(5);

/// Shows the responses of nodes that are not ready yet, until the task is aborted.
fn show_start(system: Arc<dyn System>) -> AbortOnDropHandle<()> {
    AbortOnDropHandle::new(tokio::spawn(async move {
        let mut last = None;
        loop {
            tokio::time::sleep(START_PAUSE).await;
            let response = system.unready_response(None);
            if let Some(response) = &response
                && last.as_ref() != Some(response)
            {
                err!("faultline: waiting until all nodes are ready; {response}");
            }
            last = response;
        }
    }))
}

/// What the nodes need before they start.
struct Surroundings {
    system: Arc<dyn System>,
    links: Arc<dyn Links>,
    platform: Platform,
}

impl Surroundings {
    fn open(
        run: &Run<'_>,
        recorder: &Arc<Recorder>,
        membership: &Membership,
    ) -> anyhow::Result<Self> {
        let Run { workload, seed, options, directory, defers_setup, .. } = *run;
        if options.simulated {
            return Self::simulated(workload, seed, options, directory, recorder);
        }
        let names = workload.system.node_names();
        let maelstrom = match &workload.system.maelstrom {
            None => None,
            Some(program) => {
                let links = MaelstromLinks::open(&names, program, seed, directory, recorder)?;
                Some((program, links))
            }
        };
        let mut links: Box<dyn Links> = match &maelstrom {
            Some((_, links)) => Box::new(links.clone()),
            None => links(workload, seed, directory, recorder)?,
        };
        if options.mutant == Some(HarnessMutant::RelayIgnoresFaults) {
            links.ignore_faults();
        }
        let links: Arc<dyn Links> = links.into();

        // What clients start must see the machine as the user does.
        let is_isolated = options.mutant != Some(HarnessMutant::NoPidNamespace)
            && !workload.system.is_existing_cluster();
        let spawner = spawner(directory, &*links, is_isolated)?;

        let programs = &options.programs;
        let plant = options.plant.as_deref();
        let is_prepared =
            membership.layout().members().iter().all(|name| directory.data(name).exists());
        if is_prepared {
            recorder.record(Line::nemesis("prepared", json!({})));
        }
        let setup = Setup {
            workload,
            seed,
            programs,
            plant,
            directory,
            recorder,
            spawner: &spawner,
            membership,
            is_prepared,
            defers_setup,
        };
        let system: Arc<dyn System> = match (SystemFile::of(&workload.system), maelstrom) {
            (Some(file), _) => Arc::new(SystemFromFile::open(&setup, file, &*links)?),
            (None, Some((program, links))) => Arc::new(Maelstrom::open(&setup, program, links)?),
            (None, None) => Arc::new(Raft::open(&setup, &links)?),
        };
        if let Some(names) = links.names() {
            // Readers of the run find the nodes in its logs by these names and addresses.
            let written = output_file::write_text(&directory.file("hosts"), &names.listing());
            written.context("cannot write the node names")?;
        }
        Ok(Self { system, links, platform: Platform::Machine(spawner) })
    }

    /// Opens a cluster without processes.
    fn simulated(
        workload: &Workload,
        seed: u64,
        options: &Options,
        directory: &RunDirectory,
        recorder: &Arc<Recorder>,
    ) -> anyhow::Result<Self> {
        let system = Arc::new(Simulation::open(&SimulationSetup {
            workload,
            seed,
            plant: options.plant.as_deref(),
            election_timeout: election_timeout(workload),
            directory,
            recorder,
            directory_entries: directory_entries(workload),
        })?);
        let links = system.links();
        let platform = Platform::Simulation(system.clone());
        #[cfg(test)]
        if let Some(flaws) = &options.flaws {
            return Ok(Self { system: flaws.give_to(system, recorder), links, platform });
        }
        Ok(Self { system, links, platform })
    }
}

/// Opens the links between processes that speak over a network.
fn links(
    workload: &Workload,
    seed: u64,
    directory: &RunDirectory,
    recorder: &Arc<Recorder>,
) -> anyhow::Result<Box<dyn Links>> {
    let names = workload.system.node_names();
    if workload.system.is_existing_cluster() {
        return Ok(Box::new(DirectLinks::default()));
    }
    if workload.system.links == Some(LinkKind::Loopback) {
        return Ok(Box::new(DirectLinks::on_loopback(&names)?));
    }

    let file = SystemFile::of(&workload.system);
    if workload.needs_switch() {
        return Ok(match file.and_then(|file| file.links.read) {
            Some(protocol) => {
                Box::new(readable_switch(protocol, workload, seed, directory, recorder)?)
            }
            None => Box::new(Switch::open(&names, seed)?.reporting_to(recorder)),
        });
    }
    Ok(match file {
        Some(file) => {
            Box::new(StreamRelays::open(&names, &file.ports(), seed)?.reporting_to(recorder))
        }
        None => Box::new(PacketRelays::open(&dials(&names), seed)?),
    })
}

/// Joins nodes by a switch that reads what they send to each other. A relay between them lets
/// faults affect single messages, if the workload has such faults.
fn readable_switch(
    protocol: Protocol,
    workload: &Workload,
    seed: u64,
    directory: &RunDirectory,
    recorder: &Arc<Recorder>,
) -> anyhow::Result<Switch> {
    let names = workload.system.node_names();
    let journal = if workload.needs_messages() {
        Journal::create(&directory.file("messages.jsonl"), recorder.clone())?
    } else {
        Journal::without_file(recorder.clone())
    };
    let messages = Arc::new(MessageLinks::new(&names, seed, journal));
    let relayed = if workload.affects_messages() {
        Some(workload.system.protocol_port(protocol))
    } else {
        None
    };
    let mut switch = Switch::with_proxies(&names, relayed, seed)?.reporting_to(recorder);
    let changes_members = |fault: &Fault| fault.history_kind().has(Effect::ChangesMembers);
    let mut faults = workload.faults.iter().flat_map(FaultRule::faults);
    let voters = Layout { standings: Vec::new(), ..workload.system.layout() }.voters();
    let may_be_requested = workload.prepares_for("members") || workload.prepares_for("replace");
    let reading = Reading {
        protocol,
        nodes: voters
            .into_iter()
            .map(|name| (name.clone(), switch.current_address(&name)))
            .collect(),
        has_fixed_members: !faults.any(changes_members) && !may_be_requested,
        directory: directory.file("wire"),
        recorder: recorder.clone(),
    };
    switch.read(reading, messages).context("cannot read the links")?;
    Ok(switch)
}

/// Returns the disks of the nodes that may lose their power.
fn disks(workload: &Workload, schedule: &Schedule, recorder: &Arc<Recorder>) -> LossyDisks {
    let names = workload.system.node_names();
    let entries = directory_entries(workload);
    let writeback = workload.system.writeback;
    // The schedule says which nodes lose power. But any node may, if commands can request that.
    if workload.follows_writes() {
        LossyDisks::new(names.into_iter().collect(), entries, writeback)
            .record_writes(recorder.clone())
    } else if workload.prepares_for("power_loss") {
        LossyDisks::new(names.into_iter().collect(), entries, writeback)
    } else {
        LossyDisks::new(schedule.fragile(&names), entries, writeback)
    }
}

fn directory_entries(workload: &Workload) -> lossyfs::DirectoryEntries {
    match workload.system.directory_entries {
        DirectoryEntries::Ext4 => lossyfs::DirectoryEntries::Ext4,
        DirectoryEntries::Posix => lossyfs::DirectoryEntries::Posix,
    }
}

/// Starts the thread that starts processes, and its ledger.
fn spawner(directory: &RunDirectory, links: &dyn Links, isolated: bool) -> anyhow::Result<Spawner> {
    let ledger = Ledger::create(directory.path()).context("cannot write the cleanup ledger")?;
    let name_server = links.names().map(|_| *NAME_SERVER.ip());
    let spawner = Spawner::start(Arc::new(ledger), isolated, name_server);
    spawner.context("cannot start the thread that starts nodes")
}

/// Returns all pairs of dialer and listener: every node dials every other node, and clients dial
/// every node.
fn dials(nodes: &[String]) -> Vec<LinkName> {
    let clients = CLIENTS.to_string();
    let dialers = nodes.iter().chain([&clients]);
    let pairs = dialers.flat_map(|from| nodes.iter().map(|to| (from.clone(), to.clone())));
    pairs.filter(|(from, to)| from != to).collect()
}

/// Records that a phase begins.
pub(super) fn phase(recorder: &Recorder, name: &str) {
    recorder.record(Line::nemesis("phase", json!({ "phase": name })));
}

/// How many operations had completed at some time.
struct Sample {
    time: Duration,
    operations: u64,
}

/// Collects what the progress line shows. The rate is measured since `last`, which is updated.
fn snapshot(
    recorder: &Recorder,
    observer: &Observer,
    planned_end: Option<Duration>,
    faults: Vec<String>,
    last: &mut Sample,
) -> Snapshot {
    let elapsed = recorder.now();
    let counts = recorder.counts();
    let sum = |of: fn(&OutcomeCounts) -> u64| counts.values().map(of).sum::<u64>();
    let ok = sum(|c| c.ok);
    let fail = sum(|c| c.fail);
    let info = sum(|c| c.info);
    let operations = ok + fail + info;
    let seconds = elapsed.saturating_sub(last.time).as_secs_f64();
    let rate = if seconds > 0.0 { (operations - last.operations) as f64 / seconds } else { 0.0 };
    *last = Sample { time: elapsed, operations };

    // Healing and the final reads take as long as they need.
    let total =
        planned_end.map(|end| Duration::from_secs_f64(end.max(elapsed).as_secs_f64().ceil()));
    let describe = |newest: Leader| match observer.shard_leaders() {
        Some(all) => format!("leaders {}", all.join(", ")),
        None => newest.to_string(),
    };
    let phase = recorder.phase();
    let leader = observer.leader().map(describe);
    let draining = None;
    Snapshot { elapsed, total, phase, draining, operations, rate, ok, fail, info, leader, faults }
}
