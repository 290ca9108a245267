//! Systems under test. The rest of the harness sees them through the traits of this module.
//!
//! `raft/` is our own node, and the only place that knows the crate `node`. `maelstrom/` is any
//! program that was written for Maelstrom, and `described/` any other system, as a system file
//! describes it.

mod client;
pub mod described;
#[cfg(test)]
#[path = "../../tests/installed/mod.rs"]
mod installed;
mod launch;
pub mod load;
pub mod maelstrom;
mod outcome;
pub mod raft;
mod setup;
mod status;
mod system;

pub use self::client::Client;
pub use self::launch::{Launch, NodeStart, Program, Stop};
pub use self::outcome::{Ending, Outcome};
pub use self::setup::Setup;
pub use self::status::{KnownLeader, LogEnds, Members, ReadCounts, StateDigest, Status};
pub use self::system::{MemberChange, Monitor, Operator, Refusal, Roster, System};
