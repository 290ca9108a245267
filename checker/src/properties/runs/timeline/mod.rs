//! What the history of a run says about its faults, nodes and clients.

pub mod baseline;
pub(crate) mod conditions;
pub mod demands;
pub(crate) mod faults;
pub(crate) mod gaps;
pub(crate) mod leaders;
pub(crate) mod not_ready;
pub(crate) mod operator;
pub mod pauses;
pub(crate) mod service;
pub mod shard_leaders;
pub(crate) mod suite;
pub(crate) mod symptoms;
