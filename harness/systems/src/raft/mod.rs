//! Runs the reference node, or any binary that follows its contract (`node/README.md`). Nothing
//! outside this directory knows the crate `node`, apart from the simulation, the benchmark and the
//! subcommands that are about nodes.

pub mod arguments;
pub mod calls;
mod client;
mod connections;
mod dialling;
mod listening;
pub mod messages;
mod operator;
mod requests;

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use faultline_net::{Journal, Links, MessageLinks, PacketRelays};
use faultline_os::processes::OURSELVES;
use faultline_spec::plan::CLIENTS;
pub use node::bug::Bug as PlantedBug;
use node::client::{Client as NodeClient, Status as NodeStatus};
use node::transport::Authority;

use self::arguments::Settings;
pub use self::client::RaftClient;
pub use self::connections::Connections;
use self::listening::Listening;
pub use self::messages::MessageRelay;
pub use self::operator::RaftOperator;
pub use self::requests::json_of;
pub(crate) use self::requests::unsupported;
use super::{
    Client, KnownLeader, Launch, LogEnds, Members, Monitor, NodeStart, Operator, Program,
    ReadCounts, Setup, Status, Stop, System,
};

/// How long a node may take until it prints its ready line.
const READY_LIMIT: Duration = Duration::from_secs(10);
/// The port of nodes that have an address of their own.
const PORT: u16 = 4_000;
/// The environment variable that lowers internal limits of a node.
pub const LIMITS: &str = "FAULTLINE_LIMITS";
/// The certificate name that clients use towards nodes.
const CLIENT_NAME: &str = "client";

/// The cluster of a run.
#[derive(Debug)]
pub struct Raft {
    settings: Settings,
    links: Arc<dyn Links>,
    relay: Option<MessageRelay>,
    client: NodeClient,
    /// Where clients reach each node.
    addresses: BTreeMap<String, SocketAddr>,
    follower_reads: bool,
    listening: Listening,
}

impl Raft {
    /// Makes the certificates of a run, and the relay for messages if the workload needs one.
    pub fn open(setup: &Setup<'_>, links: &Arc<dyn Links>) -> anyhow::Result<Self> {
        let names = setup.workload.system.node_names();
        let certificates = setup.directory.certs();
        let mut identities = names.clone();
        identities.push(CLIENT_NAME.to_string());
        Authority::new()?.write(&certificates, &identities)?;
        let client = NodeClient::open(&certificates, CLIENT_NAME)?;
        if let Some(network) = links.relays() {
            network.set_address(CLIENTS, (Ipv4Addr::LOCALHOST, client.port()?).into());
        }

        let relay = match links.relays() {
            Some(network) if setup.workload.needs_messages() => {
                Some(message_relay(setup, &names, network)?)
            }
            _ => None,
        };
        let address = |name: &String| (name.clone(), entrance(&**links, CLIENTS, name));
        Ok(Self {
            settings: Settings::new(setup),
            links: links.clone(),
            relay,
            client,
            addresses: names.iter().map(address).collect(),
            follower_reads: setup.workload.clients.follower_reads,
            listening: Listening::default(),
        })
    }

    fn connections(&self) -> Connections {
        Connections::new(self.client.clone(), self.addresses.clone())
    }
}

/// Returns the address that `from`, a node or the clients, dials to reach the node `to`.
fn entrance(links: &dyn Links, from: &str, to: &str) -> SocketAddr {
    match (links.relays(), links.address_seen_by(from, to)) {
        (Some(network), _) => network.entrance(from, to),
        (None, address) => SocketAddr::new(address.expect("the switch has an address"), PORT),
    }
}

/// Opens relays that observe the messages between nodes, on top of the links.
fn message_relay(
    setup: &Setup<'_>,
    names: &[String],
    network: &PacketRelays,
) -> anyhow::Result<MessageRelay> {
    let journal = Journal::create(&setup.directory.file("messages.jsonl"), setup.recorder.clone())?;
    let onward = |from: &str, to: &str| network.entrance(from, to);
    let messages = Arc::new(MessageLinks::new(names, setup.seed, journal));
    let relay = MessageRelay::open(names, &setup.directory.certs(), messages, onward)?;
    for node in names {
        network.set_dialer(node, relay.dialer(node)?);
    }
    Ok(relay)
}

#[async_trait]
impl System for Raft {
    async fn launch(&self, start: NodeStart<'_>) -> anyhow::Result<Launch> {
        let listen = self.listening.address(start.node);
        let replacement = self.settings.programs.of(start.node, start.upgraded);
        let main = Program {
            path: replacement.unwrap_or_else(|| Path::new(OURSELVES)).into(),
            arguments: self.arguments(start, listen),
            // A variable, because other programs may not know such a flag.
            environment: vec![(LIMITS.into(), serde_json::to_string(&self.settings.limits)?)],
            ..Program::default()
        };
        Ok(Launch { main, sidecars: Vec::new(), stop: Stop::default(), configuration: Vec::new() })
    }

    fn printed(&self, node: &str, incarnation: u64, line: &[u8]) -> bool {
        self.listening.printed(node, incarnation, line)
    }

    async fn ready(&self, node: &str, incarnation: u64) -> Result<(), String> {
        let address = self.listening.ready(node, incarnation).await?;
        if let Some(network) = self.links.relays() {
            network.set_listener(node, address);
            // With a message relay, the relay dials the other nodes instead.
            if self.relay.is_none() {
                network.set_dialer(node, address);
            }
        }
        Ok(())
    }

    fn ready_limit(&self) -> Duration {
        READY_LIMIT
    }

    fn ready_hint(&self) -> String {
        "A node binary is started as `PROGRAM node FLAGS`. It prints the line \
         {\"ready\":{\"id\":\"n1\",\"addr\":\"127.0.0.1:PORT\"}} as soon as it serves, and runs \
         until SIGTERM (node/README.md, \"Node contract\")."
            .into()
    }

    fn stopped(&self, node: &str) {
        self.listening.hold(node);
    }

    fn client(&self, _number: usize) -> Box<dyn Client> {
        let connections = self.connections().with_follower_reads(self.follower_reads);
        Box::new(RaftClient::new(connections))
    }

    fn monitor(&self, node: &str) -> Box<dyn Monitor> {
        Box::new(RaftMonitor { node: node.to_string(), connections: self.connections() })
    }

    fn operator(&self) -> Option<Box<dyn Operator>> {
        Some(Box::new(RaftOperator::new(self.connections())))
    }

    fn messages(&self) -> Option<&Arc<MessageLinks>> {
        self.relay.as_ref().map(MessageRelay::messages)
    }
}

/// Asks one node for its status.
pub struct RaftMonitor {
    pub node: String,
    pub connections: Connections,
}

#[async_trait]
impl Monitor for RaftMonitor {
    async fn status(&mut self, limit: Duration) -> Option<Status> {
        self.connections.status(&self.node, limit).await.map(convert_status)
    }
}

/// Converts the status of the reference node to the form that all systems share.
fn convert_status(status: NodeStatus) -> Status {
    Status {
        term: Some(status.term),
        leads: status.leads,
        campaigns: status.campaigns,
        leader: match status.leader {
            Some(leader) => KnownLeader::Node(leader.to_string()),
            None => KnownLeader::Nobody,
        },
        leads_since: None,
        source: None,
        log: Some(LogEnds { last: status.last_index, commit: status.commit }),
        members: Some(members(status.members)),
        reads: ReadCounts { leased: status.reads.leased, followed: status.reads.followed },
    }
}

fn members(members: node::client::Members) -> Members {
    let names = |ids: Vec<node::raft::NodeId>| ids.iter().map(ToString::to_string).collect();
    Members {
        index: members.index,
        voters: names(members.voters),
        outgoing: names(members.outgoing),
        learners: names(members.learners),
        removed: names(members.removed),
    }
}
