//! The command line of nodes.

use std::net::{Ipv4Addr, SocketAddr};
use std::num::NonZeroU64;
use std::time::Duration;

use faultline_base::run_directory::RunDirectory;
use faultline_os::processes::Programs;
use faultline_spec::plan::CLIENTS;
use faultline_spec::workload::{Fault, FaultRule, NodeLimits, ReadPath, Workload};
use node::limits::LowerLimits;
use node::reads::Reads;

use super::{PORT, Raft, entrance};
use crate::{NodeStart, Setup};

/// The settings with which nodes are started.
#[derive(Clone, Debug)]
pub(super) struct Settings {
    /// The programs that run as nodes.
    pub(super) programs: Programs,
    pub(super) directory: RunDirectory,
    names: Vec<String>,
    seed: u64,
    /// The start of the run on the monotonic clock, in nanoseconds.
    epoch: u64,
    /// The shortest election timeout, if the workload sets it.
    election_timeout: Option<Duration>,
    /// When the first election timeout of every node ends, on the run's clock, in nanoseconds.
    first_election_at: Option<u64>,
    /// The number of entries between snapshots, if the workload sets it.
    snapshot_entries: Option<u64>,
    pub(super) limits: LowerLimits,
    /// The initial members, if not all nodes are.
    members: Option<Vec<String>>,
    /// How a leader confirms its leadership before it serves a read, if the workload says so.
    reads: Option<Reads>,
    /// Whether nodes repair their data directory if it is damaged. Only where a fault damages it:
    /// anywhere else, damage is the fault of the node.
    repairs: bool,
    /// The name of the bug to plant in every node.
    plant: Option<String>,
}

impl Settings {
    pub(super) fn new(setup: &Setup<'_>) -> Self {
        let system = &setup.workload.system;
        let recorder = setup.recorder;
        let first_election_at =
            system.first_election_timeout.map(|after| (recorder.now() + after).as_nanos() as u64);
        Self {
            programs: setup.programs.clone(),
            directory: setup.directory.clone(),
            names: system.node_names(),
            seed: setup.seed,
            epoch: recorder.epoch(),
            election_timeout: system.election_timeout,
            first_election_at,
            snapshot_entries: system.snapshot_entries,
            limits: limits(system.limits.unwrap_or_default()),
            members: system.member_names(),
            reads: system.reads.map(reads),
            repairs: damages_files(setup.workload),
            plant: setup.plant.map(str::to_string),
        }
    }
}

/// Whether a fault of a workload damages files.
pub fn damages_files(workload: &Workload) -> bool {
    let mut faults = workload.faults.iter().flat_map(FaultRule::faults);
    faults.any(|fault| matches!(fault, Fault::Damage(_)))
}

/// Converts the read path of a workload to the node's type.
pub fn reads(path: ReadPath) -> Reads {
    match path {
        ReadPath::ReadIndex => Reads::ReadIndex,
        ReadPath::Lease => Reads::Lease,
    }
}

/// Converts the limits of a workload to the node's type. A limit of 0 counts as unset.
pub fn limits(limits: NodeLimits) -> LowerLimits {
    let NodeLimits { segment, snapshot_chunk, append_entries, in_flight } = limits;
    LowerLimits {
        segment: segment.and_then(NonZeroU64::new),
        snapshot_chunk: snapshot_chunk.and_then(NonZeroU64::new),
        append_entries: append_entries.and_then(NonZeroU64::new),
        in_flight: in_flight.and_then(NonZeroU64::new),
    }
}

impl Raft {
    /// Returns the arguments of the node contract (`node/README.md`). A node that has served
    /// before listens where it did.
    pub(super) fn arguments(
        &self,
        start: NodeStart<'_>,
        listen: Option<SocketAddr>,
    ) -> Vec<String> {
        let NodeStart { node: name, incarnation, .. } = start;
        let listen = match self.links.address_seen_by(name, name) {
            Some(address) => SocketAddr::new(address, PORT),
            None => listen.unwrap_or_else(|| SocketAddr::from((loopback(), 0))),
        };
        let settings = &self.settings;
        let mut arguments = vec!["node".to_string()];
        let mut flag = |name: &str, value: String| {
            arguments.push(format!("--{name}"));
            arguments.push(value);
        };

        flag("id", name.to_string());
        flag("listen", listen.to_string());
        for peer in settings.names.iter().filter(|peer| *peer != name) {
            // With a message relay, messages go to the relay first, and from there over the same
            // link.
            let entrance = match &self.relay {
                Some(relay) => relay.entrance(name, peer),
                None => entrance(&*self.links, name, peer),
            };
            flag("peer", format!("{peer}={entrance}"));
        }
        for node in &settings.names {
            flag("advertise", format!("{node}={}", entrance(&*self.links, CLIENTS, node)));
        }

        flag("data-dir", settings.directory.data(name).display().to_string());
        flag("certs", settings.directory.certs().display().to_string());
        flag("trace", settings.directory.trace(name, incarnation).display().to_string());
        flag("incarnation", incarnation.to_string());
        flag("seed", node_seed(settings.seed, name, incarnation).to_string());
        flag("epoch", settings.epoch.to_string());

        if let Some(timeout) = settings.election_timeout {
            flag("election-timeout", timeout.as_millis().to_string());
        }
        // The fixed first timeout applies to the start of the run. A restarted node chooses its
        // own.
        if incarnation == 1
            && let Some(at) = settings.first_election_at
        {
            flag("first-election-at", at.to_string());
        }
        if let Some(entries) = settings.snapshot_entries {
            flag("snapshot-entries", entries.to_string());
        }
        if let Some(members) = &settings.members {
            flag("members", members.join(","));
        }
        if let Some(reads) = settings.reads {
            flag("reads", reads.to_string());
        }
        if settings.repairs {
            flag("on-corruption", "repair".to_string());
        }
        if let Some(bug) = &settings.plant {
            flag("plant", bug.clone());
        }
        arguments
    }
}

/// Returns the loopback address for the nodes of this harness. No other harness on this machine
/// uses it, because its last three bytes are the process ID.
fn loopback() -> Ipv4Addr {
    let [high, rest @ ..] = std::process::id().to_be_bytes();
    assert_eq!(high, 0, "Linux has at most 2²² processes");
    Ipv4Addr::new(127, rest[0], rest[1], rest[2])
}

/// Derives the seed of an incarnation from the seed of the run.
pub fn node_seed(seed: u64, name: &str, incarnation: u64) -> u64 {
    faultline_base::random::stream(seed, &format!("node {name}.{incarnation}")).next_u64()
}
