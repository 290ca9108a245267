//! Checks of a run: whether the system stayed up and recovered, and whether the run proves
//! anything.

pub mod availability;
pub mod commands;
pub mod convergence;
pub mod demands;
pub mod durable_copies;
pub mod evidence;
pub mod faults_effective;
pub mod final_reads;
pub mod incidents;
pub mod invariants;
pub mod messages_per_operation;
pub mod node_logs;
pub mod nodes_alive;
pub mod operations;
pub mod progress;
pub mod recovery;
pub mod run_complete;
pub mod shard_leaders;
pub mod skipped_checks;
pub mod state_digests;
pub mod warnings;

pub(super) mod conditions;
pub(super) mod excuses;
mod gaps;
mod not_ready;
pub(super) mod operator;
pub(super) mod symptoms;
pub(super) mod writes;
