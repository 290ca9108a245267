//! Lets commands and other terminals control a running cluster (`docs/on-demand.md`).
//!
//! A client connects to `live/socket` in the run directory, sends one [`Request`] as JSON, and gets
//! a `Result` with the reply or a [`Refusal`]. This protocol is private; `--json` is the interface.

mod access;
mod exec;
mod handler;
mod socket;

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub(crate) use self::access::Access;
pub(crate) use self::handler::{Handler, RequestHook};
pub(crate) use self::socket::Server;
pub use self::socket::{SOCKET_VARIABLE, connect, socket_of};
pub use crate::faults::{FaultSummary, Healed};

#[derive(Debug, Serialize, Deserialize)]
pub enum Request {
    /// The reply is a [`FaultSummary`]. `execution` is that of the command that asks.
    Fault { yaml: String, execution: Option<u64> },
    /// The reply is a list of [`Healed`]. Without ids, it heals all faults.
    Heal { ids: Vec<String> },
    /// Heals all faults, and withholds scheduled ones for a time. The reply is the same.
    StopFaults(Duration),
    /// The reply is a [`Status`].
    Status,
    /// The descriptors of three standard streams follow. The reply is the exit code.
    Exec(Exec),
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Exec {
    pub node: String,
    pub words: Vec<String>,
    /// Those of the client.
    pub directory: Option<PathBuf>,
    pub terminal_type: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Refusal {
    /// The request is wrong.
    Invalid(String),
    /// It could not be carried out.
    Failed(String),
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Status {
    pub nodes: Vec<NodeStatus>,
    pub leader: Option<String>,
    pub faults: Vec<FaultSummary>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct NodeStatus {
    pub name: String,
    pub address: Option<String>,
    /// `running`, `starting`, `paused`, `down`, or `unknown` in an existing cluster.
    pub state: String,
    /// That of its main process, as seen from outside the run.
    pub pid: Option<u32>,
}
