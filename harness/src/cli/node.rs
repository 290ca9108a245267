//! `faultline node`: runs a node by the node contract of `node/README.md`, or inspects a stopped
//! one.

mod inspect;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use checker::verdict::ExitCode;
use clap::{Args, Subcommand, ValueEnum};
use faultline_base::console::out;
use faultline_systems::raft::LIMITS;
use node::bug::Bug;
use node::kv::Predecessor;
use node::limits::LowerLimits;
use node::raft::NodeId;
use node::reads::Reads;
use node::server::Options;
use tracing_subscriber::EnvFilter;

use self::inspect::InspectArguments;
use super::{Exit, run_failed, usage};

/// Either the arguments of a node or a subcommand.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true, after_help = EXIT_CODES)]
pub(super) struct NodeArguments {
    #[command(subcommand)]
    command: Option<NodeCommand>,
    #[command(flatten)]
    serve: Option<ServeArguments>,
}

#[derive(Debug, Subcommand)]
enum NodeCommand {
    /// Show and verify the data directory of a node that has stopped
    Inspect(InspectArguments),
}

/// Arguments of a node that serves.
#[derive(Debug, Args)]
struct ServeArguments {
    /// Name of this node: n1, n2, …
    #[arg(long)]
    id: NodeId,
    /// UDP address for peers and clients; port 0 lets the system choose
    #[arg(long)]
    listen: SocketAddr,
    /// Addresses of the peers, as n2=ADDR,n3=ADDR; repeatable. This node's own entry is ignored
    #[arg(long = "peers", visible_alias = "peer", value_name = "NODE=ADDR", value_delimiter = ',', value_parser = node_address)]
    peers: Vec<(NodeId, SocketAddr)>,
    /// The initial voters, as n1,n2,n3, the same at every start of every node. Others wait until
    /// they are added [default: all peers and the node itself]
    #[arg(long, value_name = "NODES", value_delimiter = ',')]
    members: Vec<NodeId>,
    /// Client addresses, as n2=ADDR, used in leader hints [default: those of --peers]
    #[arg(long, value_name = "NODE=ADDR", value_delimiter = ',', value_parser = node_address)]
    advertise: Vec<(NodeId, SocketAddr)>,
    /// Directory of the durable state
    #[arg(long)]
    data_dir: PathBuf,
    /// Certificates: ca.pem, ID.pem and ID.key of this node, and PEER.pem of each peer
    #[arg(long)]
    certs: PathBuf,
    /// File for the trace
    #[arg(long)]
    trace: Option<PathBuf>,
    /// Number of starts of the node [default: the time in seconds]
    #[arg(long)]
    incarnation: Option<u64>,
    /// Seed of the election timeouts [default: random]
    #[arg(long)]
    seed: Option<u64>,
    /// Start of the run on CLOCK_MONOTONIC, in nanoseconds
    #[arg(long, default_value_t = 0)]
    epoch: u64,
    /// Minimum election timeout in milliseconds; each timeout is random, up to twice this value
    #[arg(long, value_name = "MS", default_value_t = faultline_run::cluster::ELECTION_TIMEOUT_MS)]
    election_timeout: u64,
    /// Expiry of the first election timeout, in nanoseconds since the start of the run
    #[arg(long)]
    first_election_at: Option<u64>,
    /// Take a snapshot and truncate the log after this many entries
    #[arg(long, value_name = "ENTRIES", default_value_t = node::server::SNAPSHOT_ENTRIES, value_parser = clap::value_parser!(u64).range(1..))]
    snapshot_entries: u64,
    /// How a leader confirms its leadership before a read: `read-index` asks a majority, `lease`
    /// trusts its clock and is not safe if processes are paused
    #[arg(long, value_name = "MODE", default_value_t = Reads::ReadIndex)]
    reads: Reads,
    /// What to do about a damaged data directory
    #[arg(long, value_enum, default_value_t = OnCorruption::Refuse)]
    on_corruption: OnCorruption,
    /// The build that the cluster last ran (CHANGELOG.md). Needed only if the node asks for it,
    /// and its message names the choices
    #[arg(long, value_name = "COMMIT")]
    upgrade_from: Option<Predecessor>,
    /// Plant a bug in the node
    #[arg(long)]
    plant: Option<Bug>,
}

/// How to treat a damaged data directory.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum OnCorruption {
    /// Do not start, and report the damage
    Refuse,
    /// Set the directory aside and fetch the lost entries from other nodes; do not vote before they
    /// are complete
    Repair,
}

pub(super) fn node_address(text: &str) -> Result<(NodeId, SocketAddr), String> {
    let (node, address) = text.split_once('=').ok_or("expected NODE=ADDR, as n2=127.0.0.1:4001")?;
    let address = address.parse().map_err(|_| format!("`{address}` is not an address"))?;
    Ok((node.parse()?, address))
}

const EXIT_CODES: &str = "Exit codes: 0 stopped on request, 2 bad usage, 4 fatal error";

/// Generates a seed from the time and the process id.
fn any_seed() -> u64 {
    since_1970().as_nanos() as u64 ^ u64::from(std::process::id()).rotate_left(32)
}

fn since_1970() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

pub(super) fn node(arguments: NodeArguments) -> Exit {
    match (arguments.command, arguments.serve) {
        (Some(NodeCommand::Inspect(arguments)), _) => inspect::inspect(&arguments),
        (None, Some(arguments)) => serve(arguments),
        (None, None) => unreachable!("clap asks for one of the two"),
    }
}

/// Returns the initial voters. A voter without an address is the error.
fn founders(
    id: NodeId,
    nodes: &[(NodeId, SocketAddr)],
    members: &[NodeId],
) -> Result<BTreeSet<NodeId>, NodeId> {
    let known: BTreeSet<_> = nodes.iter().map(|(node, _)| *node).chain([id]).collect();
    match members.iter().find(|member| !known.contains(member)) {
        Some(stranger) => Err(*stranger),
        None if members.is_empty() => Ok(known),
        None => Ok(members.iter().copied().collect()),
    }
}

/// Reads the limits that the environment lowers.
fn limits() -> Result<LowerLimits, String> {
    let Ok(text) = std::env::var(LIMITS) else { return Ok(LowerLimits::default()) };
    serde_json::from_str(&text)
        .map_err(|error| format!("{LIMITS}: {error}; write {{\"segment\":4000}}, or unset it"))
}

fn serve(arguments: ServeArguments) -> Exit {
    let filter =
        EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("warn,node=debug"));
    tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(std::io::stderr)
        .with_ansi(false)
        .init();

    let id = arguments.id;
    let nodes = arguments.peers;
    let advertise = if arguments.advertise.is_empty() { &nodes } else { &arguments.advertise };
    let founders = founders(id, &nodes, &arguments.members)
        .map_err(|stranger| usage(format!("--members: {stranger} has no address in --peers")))?;
    let limits = limits().map_err(usage)?;
    let options = Options {
        id,
        founders,
        listen: arguments.listen,
        advertise: advertise.iter().copied().collect(),
        peers: nodes.iter().copied().filter(|(peer, _)| *peer != id).collect(),
        data_dir: arguments.data_dir,
        certs: arguments.certs,
        trace: arguments.trace,
        incarnation: arguments.incarnation.unwrap_or_else(|| since_1970().as_secs()),
        seed: arguments.seed.unwrap_or_else(any_seed),
        epoch: arguments.epoch,
        election_timeout: Duration::from_millis(arguments.election_timeout),
        first_election_at: arguments.first_election_at,
        snapshot_entries: arguments.snapshot_entries,
        reads: arguments.reads,
        repair: matches!(arguments.on_corruption, OnCorruption::Repair),
        plant: arguments.plant,
    };

    let ready = |address: SocketAddr| {
        out!("{}", serde_json::json!({ "ready": { "id": id, "addr": address } }));
    };
    node::server::run(options, limits, arguments.upgrade_from, ready)
        .map_err(|error| run_failed(format!("node {id}: {error}")))?;
    Ok(ExitCode::Valid)
}
