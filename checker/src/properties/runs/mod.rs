//! Checks of a run: whether the system stayed up and recovered, and whether the run proves
//! anything.
//!
//! The modules are in layers, and each uses only those below it:
//!
//! 1. `warnings`: what makes a pass worth less.
//! 2. The checks, one module each.
//! 3. `excuses`: which failures are not the system's fault.
//! 4. `incidents`: from a fault until the system serves as it did before.
//! 5. `timeline`: what the history says about faults, nodes and clients.

pub(crate) mod warnings;

pub(crate) mod availability;
pub mod commands;
pub mod convergence;
pub(crate) mod durable_copies;
pub mod evidence;
pub(crate) mod faults_effective;
pub(crate) mod final_reads;
pub mod invariants;
pub(crate) mod messages_per_operation;
pub(crate) mod node_logs;
pub(crate) mod nodes_alive;
pub(crate) mod operations;
pub mod progress;
pub mod recovery;
pub(crate) mod run_complete;
pub(crate) mod skipped_checks;
pub(crate) mod state_digests;
pub(crate) mod throughput;
pub(super) mod writes;

pub(crate) mod excuses;

pub mod incidents;

pub(crate) mod timeline;
