//! Changes a cluster as its operator would: setup, membership, failover, recovery and the faults of
//! an existing cluster.

pub(super) mod fault_commands;
mod members;
pub(super) mod runbook;
mod setup;
mod transfer;
