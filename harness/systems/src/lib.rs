//! The systems under test: how to start their nodes and talk to them. Higher layers see them
//! through the traits [`System`] and [`Client`].
//!
//! [`raft`] is the reference node, [`maelstrom`] any program for Maelstrom, and [`system_file`] any
//! system with a system file. [`load`] reads a workload with the system that it names.

mod client;
pub mod http;
mod launch;
pub mod load;
pub mod maelstrom;
mod membership;
mod outcome;
pub mod raft;
mod setup;
mod status;
mod system;
pub mod system_file;
pub mod transcript;

pub use self::client::{Client, Reconnected};
pub use self::launch::{Launch, NodeStart, Program, RestartPolicy, Stop};
pub use self::membership::{ClosedNodes, Membership};
pub use self::outcome::{Ending, Outcome};
pub use self::setup::Setup;
pub use self::status::{
    KnownLeader, LeaderClaim, LogEnds, MemberChange, Members, ReadCounts, StateDigest, Status,
};
pub use self::system::{
    HookFailure, LogRule, Monitor, Operator, Refusal, Roster, SetupError, System,
};
