//! Lets commands and other terminals control a running cluster (`docs/on-demand.md`).
//!
//! A client connects to `live/socket` in the run directory, sends one [`Request`] as JSON, and gets
//! a `Result` with the reply or a [`Refusal`]. This protocol is private; `--json` is the interface.

mod access;
mod exec;
mod failover;
mod handler;
mod ports;
mod socket;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub(crate) use self::access::Access;
pub use self::access::is_in_image;
pub(crate) use self::handler::{Handler, RequestHook};
pub(crate) use self::ports::Ports;
pub use self::ports::{PortOptions, Publication};
pub(crate) use self::socket::Server;
pub use self::socket::{SOCKET_VARIABLE, connect, socket_of};
pub use crate::faults::{FaultSummary, Healed};

#[derive(Debug, Serialize, Deserialize)]
pub enum Request {
    /// The reply is an [`Injected`].
    Fault(FaultRequest),
    /// The reply is a list of [`Healed`]. Without ids, it heals all faults.
    Heal { ids: Vec<String> },
    /// Heals all faults, and withholds scheduled ones for a time. The reply is as for `Heal`.
    StopFaults(Duration),
    /// The reply is a [`Status`].
    Status,
    /// The descriptors of three standard streams follow. The reply is the exit code.
    Exec(Exec),
    /// Ends a cluster that is up or held. The reply is empty, and the connection stays open until
    /// the harness exits.
    Down,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct FaultRequest {
    pub yaml: String,
    /// The execution id of the requesting command.
    pub execution: Option<u64>,
    /// After this time it heals by itself.
    pub lasts: Option<Duration>,
    pub allows_no_effect: bool,
    /// For how long the reply may wait until another node leads.
    pub failover_limit: Option<Duration>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Injected {
    #[serde(flatten)]
    pub fault: FaultSummary,
    /// The new leader, if the request has waited for one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<String>,
    /// Another node that still claims to lead then.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rival: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Exec {
    pub node: String,
    /// The program and its arguments.
    pub words: Vec<String>,
    /// The client's working directory.
    pub directory: Option<PathBuf>,
    /// The client's environment variables.
    pub environment: BTreeMap<String, String>,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Refusal {
    /// The request is wrong.
    Invalid(String),
    /// It could not be executed.
    Failed(String),
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Status {
    pub nodes: Vec<NodeStatus>,
    pub leader: Option<String>,
    /// Where the host reaches the published ports that follow the leader.
    #[serde(default)]
    pub leader_ports: BTreeMap<u16, SocketAddr>,
    pub faults: Vec<FaultSummary>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct NodeStatus {
    pub name: String,
    pub address: Option<String>,
    /// `running`, `starting`, `paused`, `down`, or `unknown` in an existing cluster.
    pub state: String,
    /// The pid of its main process, as seen from outside the run.
    pub pid: Option<u32>,
    /// Where the host reaches its published ports.
    pub ports: BTreeMap<u16, SocketAddr>,
}
