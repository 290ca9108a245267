//! The `system` section: what is tested, and how its nodes are set up.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use schemars::{JsonSchema, json_schema};
use serde::{Deserialize, Deserializer, de};
use serde_json::Value;

use super::fault::DirectoryEntries;
use super::layout::{Layout, Role, Standing};
use super::limits::NodeLimits;
use super::maelstrom::{LatencyDistribution, MaelstromProgram, SetWorkload, Topology};
use super::protocol::Protocol;
use super::units;
use crate::check::Check;
use crate::shipped::{BUILT_IN, BuiltIn};
use crate::yaml::schema;

/// The system under test: the reference node, a built-in system, or a custom system defined by a
/// system file.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SystemSection {
    /// The kind of system; needed unless `file` is given.
    #[serde(default)]
    pub kind: Option<SystemKind>,
    /// The path of a system file, relative to the workload.
    #[serde(default)]
    pub file: Option<PathBuf>,
    /// The number of nodes, named n1, n2, …; default 3, or 1 for a single server, unless the system
    /// file decides it. With roles, the number of nodes of each role that has neither `count` nor
    /// `names`. A system file decides it by the first size in `search.nodes`. An existing cluster
    /// does not need the key.
    #[serde(default)]
    pub nodes: u32,
    /// Values for the templates of the system file.
    #[serde(default)]
    pub with: BTreeMap<String, Value>,
    /// The version of all nodes, as the system file names it.
    #[serde(default)]
    pub version: Option<String>,
    /// The versions of individual nodes, as in `{ n1: "3.5.1" }`.
    #[serde(default)]
    pub versions: BTreeMap<String, String>,
    /// The version that the `upgrade` fault switches to; by default the only one.
    #[serde(default)]
    pub next: Option<String>,
    /// The digests that images must have, by their reference in the system file.
    #[serde(default)]
    pub images: BTreeMap<String, String>,
    /// How nodes are connected. The default is `switch` for a system file, and `relay` for the
    /// reference node. On a machine without namespaces, it is `proxy` if the system file has
    /// `ports`, and otherwise `loopback`.
    #[serde(default)]
    pub links: Option<LinkKind>,
    /// `maelstrom`: the program of every node: a path relative to the workload, or a name on the
    /// PATH.
    #[serde(default)]
    pub program: Option<String>,
    /// `maelstrom`: the arguments of the program.
    #[serde(default)]
    pub arguments: Vec<String>,
    /// `maelstrom`: the names of the nodes; default n0, n1, …
    #[serde(default)]
    pub names: Vec<String>,
    /// `maelstrom`: the mean latency of messages between nodes; default 0ms. Clients have none.
    #[serde(default, with = "units::SomeDurationText")]
    pub latency: Option<Duration>,
    /// `maelstrom`: the latency distribution; default `constant`.
    #[serde(default)]
    pub latency_distribution: Option<LatencyDistribution>,
    /// `maelstrom`: the topology that `broadcast` sends to each node; default `grid`.
    #[serde(default)]
    pub topology: Option<Topology>,
    /// `maelstrom`: which of Maelstrom's workloads a `set-full` is; default `broadcast`.
    #[serde(default)]
    pub workload: Option<SetWorkload>,
    /// The description of the system, if it has a system file.
    #[serde(skip)]
    pub facts: Option<Arc<dyn SystemFacts>>,
    /// The variables with the secrets of `--set` outside of `with`.
    #[serde(skip)]
    pub set_secrets: Vec<String>,
    /// The names in `with` whose values come from `--set`.
    #[serde(skip)]
    pub set_values: Vec<String>,
    /// The program for Maelstrom, if the nodes run one.
    #[serde(skip)]
    pub maelstrom: Option<Arc<MaelstromProgram>>,
    /// The number of voters that form the cluster, counted from n1. The others are spares, which
    /// the fault `members` can add. Defaults to all.
    #[serde(default)]
    pub members: Option<u32>,
    /// The reference node's minimum election timeout; default 250ms. Each node chooses random
    /// timeouts between this and twice as much. The first one of a new node is shorter.
    #[serde(default, with = "units::SomeDurationText")]
    pub election_timeout: Option<Duration>,
    /// The first election timeout of every node, which expires at the same instant on all of them.
    /// If left out, each node chooses its own at random.
    ///
    /// With this key, clients and faults do not wait for the first leader, because the first
    /// election is part of the test. It cannot be combined with `initial` or `bank`.
    #[serde(default, with = "units::SomeDurationText")]
    pub first_election_timeout: Option<Duration>,
    /// The number of applied entries after which the reference node takes a snapshot and compacts
    /// its log; default 8192.
    #[serde(default)]
    pub snapshot_entries: Option<u64>,
    /// Lowers internal limits of the reference node. Small limits make rare code paths run often.
    /// No limit can be raised above its default.
    #[serde(default)]
    pub limits: Option<NodeLimits>,
    /// Whether to observe the messages between nodes even if no fault needs it. The messages show
    /// which node acts as leader. It needs the reference node, or `links.read` in the system file.
    #[serde(default)]
    pub observe_messages: bool,
    /// Whether to record which files the nodes write, sync and rename.
    #[serde(default)]
    pub observe_files: bool,
    /// Whether to record which kinds of request the nodes receive. Probes do not count. It needs
    /// the switch.
    #[serde(default)]
    pub observe_requests: bool,
    /// The least pause between two `status` requests to a node, unless the system file sets
    /// `every`. A longer one saves CPU time, and may miss a brief violation of an invariant.
    #[serde(default, with = "units::SomeDurationText")]
    pub status_pause: Option<Duration>,
    /// How the reference node's leader confirms its leadership before it serves a read; default
    /// `read-index`.
    #[serde(default)]
    pub reads: Option<ReadPath>,
    /// Which directory entries survive a `power_loss`: those that ext4 keeps (default), or those
    /// that POSIX guarantees.
    #[serde(default)]
    pub directory_entries: DirectoryEntries,
    /// Simulates kernel writeback: a file survives a `power_loss` without a sync once it has been
    /// dirty for this long. By default it never does, because no program may rely on writeback.
    /// With `directory_entries: ext4`, the journal then also commits within 5s.
    #[serde(default, with = "units::SomeDurationText")]
    pub writeback: Option<Duration>,
    /// Whether all files are durable when the clients start, so that a `power_loss` spares those of
    /// the first start.
    #[serde(default)]
    pub sync_after_start: bool,
}

/// The facts in a system file that shape a workload. The file itself belongs to the crate that can
/// run it, which gets it back by `SystemFile::of`.
pub trait SystemFacts: Any + Debug + Send + Sync {
    /// Returns the node names of an existing cluster. None if Faultline starts the nodes.
    fn existing_nodes(&self) -> Option<Vec<String>>;

    /// Returns the roles, if the file has any. A role without a size has `count` nodes.
    fn roles(&self, count: u32) -> Vec<Role>;

    /// Whether a node holds a copy of the data.
    fn is_replica(&self, node: &str) -> bool;

    /// Returns the protocol between nodes, if its messages can be read.
    fn protocol(&self) -> Option<Protocol>;

    /// Returns the TCP port of that protocol, if it is not the default.
    fn protocol_port(&self) -> Option<u16>;

    /// Returns the checks of nodes for which the system reports enough.
    fn node_checks(&self) -> Vec<Check>;
}

impl SystemSection {
    /// Whether the nodes are our own, or others that follow their contract.
    pub fn is_reference(&self) -> bool {
        self.facts.is_none() && self.maelstrom.is_none()
    }

    /// Returns how to run the program for Maelstrom, if the nodes run one. Relative paths begin in
    /// `directory`.
    pub fn maelstrom_program(&self, directory: &Path) -> Option<MaelstromProgram> {
        if !matches!(self.kind, Some(SystemKind::Maelstrom)) {
            return None;
        }
        Some(MaelstromProgram {
            program: self.program.clone().unwrap_or_default(),
            arguments: self.arguments.clone(),
            directory: directory.into(),
            latency: self.latency.unwrap_or_default(),
            latency_distribution: self.latency_distribution.unwrap_or_default(),
            topology: self.topology.unwrap_or_default(),
            set_workload: self.workload.unwrap_or_default(),
        })
    }

    /// Returns the names of all nodes.
    pub fn node_names(&self) -> Vec<String> {
        self.layout().nodes
    }

    /// Returns all nodes with their roles.
    pub fn layout(&self) -> Layout {
        let roles = self.facts.as_ref().map_or_else(Vec::new, |file| file.roles(self.nodes));
        let nodes = if roles.is_empty() {
            self.names_without_roles()
        } else {
            roles.iter().flat_map(|role| role.nodes.clone()).collect()
        };
        let mut layout = Layout { nodes, roles, standings: Vec::new() };
        let spares =
            layout.voters().into_iter().skip(self.members.map_or(usize::MAX, |it| it as _));
        layout.standings.extend(spares.map(|node| (node, Standing::Spare)));
        layout
    }

    /// Returns the first voter, which stands for the system in reports.
    pub fn first_voter(&self) -> String {
        self.layout().voters().into_iter().next().unwrap_or_default()
    }

    /// Whether there are two nodes that hold the same data, and can be compared.
    pub fn has_replicas(&self) -> bool {
        match &self.facts {
            Some(file) => self.node_names().iter().filter(|it| file.is_replica(it)).count() > 1,
            None => self.nodes > 1,
        }
    }

    fn names_without_roles(&self) -> Vec<String> {
        if let Some(names) = self.facts.as_ref().and_then(|file| file.existing_nodes()) {
            return names;
        }
        if !self.names.is_empty() {
            return self.names.clone();
        }
        // Programs for Maelstrom may know the name of its first node.
        let first = if self.maelstrom.is_some() { 0 } else { 1 };
        (first..first + self.nodes).map(|number| format!("n{number}")).collect()
    }

    /// Whether it is an existing cluster.
    pub fn is_existing_cluster(&self) -> bool {
        self.facts.as_ref().is_some_and(|file| file.existing_nodes().is_some())
    }

    /// Returns the protocol between third-party nodes, if the run can read it.
    pub fn protocol(&self) -> Option<Protocol> {
        if self.is_existing_cluster() {
            return None;
        }
        let protocol = self.facts.as_ref()?.protocol()?;
        if self.uses_host_network() { None } else { Some(protocol) }
    }

    /// Whether `links` puts the nodes of a system file on the host's loopback interface.
    pub fn uses_host_network(&self) -> bool {
        matches!(self.links, Some(LinkKind::Proxy | LinkKind::Loopback))
    }

    /// Returns the TCP port at which nodes listen for this protocol.
    pub fn protocol_port(&self, protocol: Protocol) -> u16 {
        let port = self.facts.as_ref().and_then(|file| file.protocol_port());
        port.unwrap_or_else(|| protocol.port())
    }

    /// Returns the path of the system file, for a workload in this directory.
    pub fn file_in(&self, directory: &Path) -> Option<PathBuf> {
        self.file.as_ref().map(|file| directory.join(file))
    }

    /// Returns the version of a node, if the workload names one.
    pub fn version_of(&self, node: &str) -> Option<&str> {
        self.versions.get(node).or(self.version.as_ref()).map(String::as_str)
    }

    /// Returns the version to which nodes are upgraded, if the workload names one.
    pub fn next_version(&self) -> Option<&str> {
        self.next.as_deref()
    }

    /// Returns the names of the initial cluster members, if `members` is given.
    pub fn member_names(&self) -> Option<Vec<String>> {
        self.members.map(|_| self.layout().members())
    }
}

/// How a leader confirms its leadership before it serves a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ReadPath {
    /// `read-index`: contacts a majority for each read.
    ReadIndex,
    /// `lease`: holds a leader lease, which relies on its clock. That is unsafe if a process can
    /// pause.
    Lease,
}

/// The kinds of systems that can be tested.
#[derive(Clone, Copy, Debug)]
pub enum SystemKind {
    /// `raft`: the reference node, or any binary that implements the same contract.
    Raft,
    /// `maelstrom`: a program that was written for Maelstrom.
    Maelstrom,
    BuiltIn(&'static BuiltIn),
}

impl<'de> Deserialize<'de> for SystemKind {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = String::deserialize(deserializer)?;
        match name.as_str() {
            "raft" => return Ok(Self::Raft),
            "maelstrom" => return Ok(Self::Maelstrom),
            _ if name.contains(['/', '.']) => {
                return Err(de::Error::custom(format!(
                    "`{name}` is no built-in system: describe your own in a system file, and name \
                     that, as in `system: system.yaml`"
                )));
            }
            _ => {}
        }
        BuiltIn::find(&name).map(Self::BuiltIn).ok_or_else(|| {
            let known = BUILT_IN.iter().map(|system| format!(", `{}`", system.name));
            let known: String = known.collect();
            de::Error::custom(format!(
                "unknown variant `{name}`, expected one of `raft`, `maelstrom`{known}"
            ))
        })
    }
}

schema!(SystemKind, |_| {
    let built_in = BUILT_IN.iter().map(|system| system.name);
    let names: Vec<_> = ["raft", "maelstrom"].into_iter().chain(built_in).collect();
    json_schema!({ "enum": names })
});

/// How nodes are connected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum LinkKind {
    /// `relay`: each datagram goes through a socket of the harness. For the reference node only.
    Relay,
    /// `switch`: a switch between network namespaces, for any program that speaks TCP or UDP.
    Switch,
    /// `proxy`: a proxy for each TCP connection, for hosts where the switch is unavailable. It
    /// supports fewer faults.
    Proxy,
    /// `loopback`: each node has its own address on the host's loopback interface. It needs no
    /// namespaces, and supports no network faults.
    Loopback,
}
