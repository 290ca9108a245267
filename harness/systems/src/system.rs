//! The interface of systems under test.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use faultline_base::recorder::Recorder;
use faultline_net::MessageLinks;
use faultline_os::spawner::Placement;
use tokio::sync::mpsc::UnboundedReceiver;

use super::client::Client;
use super::launch::{Launch, NodeStart, Program, RestartPolicy};
use super::status::{LeaderClaim, Members, StateDigest, Status};
use super::system_file::FaultCommands;
use super::system_file::suite::InstalledSuite;
use super::system_file::{Runbook, Sampler, SystemFromFile};

/// How long a node may take to report its status.
const STATUS_LIMIT: Duration = Duration::from_secs(1);

/// A system under test.
#[async_trait]
pub trait System: Debug + Send + Sync {
    /// Returns how to start a node.
    async fn launch(&self, start: NodeStart<'_>) -> anyhow::Result<Launch>;

    /// Returns the directory in which a node keeps what must survive. `own` is the directory of the
    /// node in the run directory.
    fn data(&self, own: PathBuf) -> PathBuf {
        own
    }

    /// Returns all nodes in the order in which they start, each with the nodes that must be ready
    /// before its first start. None if the order does not matter.
    fn start_order(&self) -> Option<Vec<(String, Vec<String>)>> {
        None
    }

    /// Takes note of a line that a node printed. Returns whether the line is left out of the log,
    /// because it was intended for the harness.
    fn printed(&self, node: &str, incarnation: u64, line: &[u8]) -> bool;

    /// Handles a line of standard output like [`Self::printed`]. Systems whose standard output
    /// carries messages override this.
    fn wrote(&self, node: &str, incarnation: u64, line: &[u8]) -> bool {
        self.printed(node, incarnation, line)
    }

    /// Returns what the system says about a line in the log of a node.
    fn log_rule(&self, _line: &str) -> Option<LogRule<'_>> {
        None
    }

    /// Returns the most bytes of a line of standard output. A longer one comes in pieces.
    fn line_bytes_max(&self) -> u64 {
        64 * 1024
    }

    /// Waits until a node that was started is ready, for at most [`Self::ready_limit`]. Fails if it
    /// never will be.
    async fn ready(&self, node: &str, incarnation: u64) -> Result<(), String>;

    /// Waits until all nodes, each of which is ready, agree that they are one system.
    async fn all_ready(&self) -> Result<(), SetupError> {
        Ok(())
    }

    /// Fails if clients may have reached a server other than the nodes. Their history then says
    /// nothing about the system.
    fn check_port_conflicts(&self) -> Result<(), String> {
        Ok(())
    }

    /// Returns how long a node may take until it is ready.
    fn ready_limit(&self) -> Duration;

    /// Returns how long this node may take until it is ready, if the limit differs between nodes.
    fn ready_limit_of(&self, _node: &str) -> Duration {
        self.ready_limit()
    }

    /// Returns how long one readiness probe of a node may take, if it has probes.
    fn probe_timeout(&self, _node: &str) -> Duration {
        Duration::ZERO
    }

    /// Whether a step that follows the start of a node has not succeeded yet.
    fn awaits_setup(&self, _node: &str) -> bool {
        false
    }

    /// Repeats the readiness probe of a node once. True if there is no way to probe it.
    async fn is_still_ready(&self, _node: &str) -> bool {
        true
    }

    /// Asks a node once whether it has caught up with the others. Fails with its response.
    async fn has_rejoined(&self, _node: &str) -> Result<(), String> {
        Ok(())
    }

    /// Returns how long to wait for a node that was restarted. After that, it counts as up if its
    /// program runs. None if it has to be ready.
    fn restart_limit(&self) -> Option<Duration> {
        None
    }

    /// Returns whether a node is restarted after its program exits.
    fn restart_policy(&self, _node: &str) -> RestartPolicy {
        RestartPolicy::No
    }

    /// Returns the last response to a failed readiness probe, of the given node or else of any.
    fn unready_response(&self, _node: Option<&str>) -> Option<String> {
        None
    }

    /// Returns what a node program must do to be ready, for the message if it does not.
    fn ready_hint(&self) -> String;

    /// Takes note that a node is down.
    fn stopped(&self, node: &str);

    /// Opens the connections of a client process. Numbers count from 0.
    fn client(&self, number: usize) -> Box<dyn Client>;

    /// Returns the system as its system file describes it, if it has one.
    fn system_file(&self) -> Option<&SystemFromFile> {
        None
    }

    /// Returns the nodes whose data a node sees.
    fn data_owners(&self, _node: &str) -> Vec<String> {
        Vec::new()
    }

    /// Returns the test commands that run in place of clients, if the workload has any.
    fn suite(&self) -> Option<&Arc<InstalledSuite>> {
        None
    }

    /// Whether each node has a `/tmp` of its own.
    fn has_tmp_per_node(&self) -> bool {
        false
    }

    /// Fails if a power loss would miss a volume of an image.
    fn check_power_loss(&self) -> anyhow::Result<()> {
        Ok(())
    }

    /// Returns the settings with which any program starts inside a node, if the node has its own
    /// user, image or environment.
    fn site(&self, _node: &str) -> Option<(Program, Placement)> {
        None
    }

    /// Opens a connection that asks a node for its status.
    fn monitor(&self, node: &str) -> Box<dyn Monitor>;

    /// Starts to check the invariants over the status of the nodes, if there are any.
    fn sample_status(&self, _recorder: &Arc<Recorder>, _least_pause: Duration) -> Option<Sampler> {
        None
    }

    /// Whether nodes that run out of a resource exit as the node contract says.
    fn follows_node_contract(&self) -> bool {
        true
    }

    /// Whether nodes report who leads.
    fn has_leaders(&self) -> bool {
        true
    }

    /// Returns the keys whose leader is known, each with that node.
    fn key_leaders(&self) -> Vec<(String, String)> {
        Vec::new()
    }

    /// Whether several nodes lead at once, each for a part of the data.
    fn is_sharded(&self) -> bool {
        false
    }

    /// Returns all lines in which nodes say that they lead, since their start. Polls would miss a
    /// node that leads for a moment. Only the first call gets them.
    fn logged_claims(&self) -> Option<UnboundedReceiver<LeaderClaim>> {
        None
    }

    /// Returns the node that last logged that it leads, if only logs identify the leader.
    fn last_logged_leader(&self) -> Option<String> {
        None
    }

    /// Returns when the current process of a node was started, on the clock of the run, if known.
    fn started(&self, _node: &str) -> Option<Duration> {
        None
    }

    /// Returns what nodes say when they are asked who leads, to explain why no leader is known.
    /// None if that explains nothing.
    async fn why_no_leader(&self) -> Option<String> {
        None
    }

    /// Executes an action of the system file on a node. Returns the response as evidence, or why
    /// there is none.
    async fn hook(&self, name: &str, _node: &str) -> Result<String, HookFailure> {
        Err(HookFailure::NotApplied(format!("there is no hook `{name}`")))
    }

    /// Asks a node who the members are.
    async fn members(&self, node: &str) -> Result<Members, String> {
        let status = self.monitor(node).status(STATUS_LIMIT).await;
        status.and_then(|status| status.members).ok_or_else(|| "no response".into())
    }

    /// Returns the commands that inject faults into an existing cluster. None if the
    /// harness starts the nodes.
    fn fault_commands(&self) -> Option<&FaultCommands> {
        None
    }

    /// Returns what an operator does if the cluster does not recover by itself.
    fn runbook(&self) -> Option<&Arc<Runbook>> {
        None
    }

    /// Returns an operator of the system, if there is anything that one can do.
    fn operator(&self) -> Option<Box<dyn Operator>>;

    /// Returns the single messages between nodes, if this run sees them.
    fn messages(&self) -> Option<&Arc<MessageLinks>> {
        None
    }
}

/// A connection that asks one node for its status.
#[async_trait]
pub trait Monitor: Send {
    /// Returns the status of the node, or None if it does not respond within the limit. The probes
    /// of a system file may take longer.
    async fn status(&mut self, limit: Duration) -> Option<Status>;

    /// Returns a digest of the node's state, or why there is none.
    async fn digest(&mut self, _limit: Duration) -> Result<StateDigest, String> {
        Err("the system has no `digest`".into())
    }
}

/// An operator of the system, who changes members and transfers the leadership.
#[async_trait]
pub trait Operator: Send + Sync {
    /// Returns the members as a node knows them, or None if it does not respond within the limit.
    async fn members(&mut self, node: &str, limit: Duration) -> Option<Members>;

    /// Asks the leader to make these the members.
    async fn change_members(
        &mut self,
        leader: &str,
        members: &Roster,
        limit: Duration,
    ) -> Result<Members, Refusal>;

    /// Asks the leader to transfer the leadership to another node. Returns the term in which that
    /// node leads.
    async fn transfer(&mut self, leader: &str, to: &str, limit: Duration) -> Result<u64, Refusal>;
}

/// The members that a system is to have.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Roster {
    pub voters: BTreeSet<String>,
    pub learners: BTreeSet<String>,
}

/// Why the system did not do what an operator asked for.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The refusal is final.
    #[error("{0}")]
    Declined(String),
    /// A retry may succeed.
    #[error("{0}")]
    NotNow(String),
}

/// Why a hook did not succeed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HookFailure {
    /// It was not sent, or the response says that it failed.
    #[error("{0}")]
    NotApplied(String),
    /// It was sent and got no response, so it may have taken effect.
    #[error("{0}")]
    OutcomeUnknown(String),
}

/// Why nodes that are ready did not become one system.
#[derive(Debug)]
pub struct SetupError {
    pub why: String,
    /// The node whose log may explain it.
    pub node: Option<String>,
}

impl From<String> for SetupError {
    fn from(why: String) -> Self {
        Self { why, node: None }
    }
}

/// What `logs` of a system file says about a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogRule<'a> {
    /// The server logs it on purpose.
    Allow,
    /// It matches this pattern, and is a violation.
    Convict(&'a str),
}
