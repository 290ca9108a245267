//! One replica: the core, its durable log, its store and the clients that wait.
//!
//! [`state`] holds the replica and passes inputs to the core, and [`effects`] executes the
//! core's effects. [`clients`] takes requests, [`disk`] makes changes durable, [`machine`] applies
//! committed entries, and [`ticker`] turns the clock into ticks. [`mod@start`] begins with what the
//! data directory holds. [`planted`] has the planted bugs.

mod clients;
mod disk;
mod effects;
mod machine;
mod network;
mod planted;
mod start;
mod state;
mod ticker;
mod transfer;

pub(crate) use self::network::Network;
pub(crate) use self::start::{open_storage, start};
pub(crate) use self::state::{BATCH_INPUTS_MAX, Replica};
pub(crate) use self::ticker::Ticker;
