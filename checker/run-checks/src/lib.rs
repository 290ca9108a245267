//! Checks of a run: whether the system stayed up and recovered, and whether the run proves
//! anything.
//!
//! The modules are in layers, and each uses only those below it:
//!
//! 1. `warnings`: what keeps a run from passing, although no check fails. `outages`: when an outage
//!    began, and what the system said meanwhile.
//! 2. The checks, one module each.
//! 3. `exemptions`: which failures are not the system's fault.
//! 4. `incidents`: from a fault until the system serves as it did before.
//!
//! Below them, the crate `checker_timeline` reads what a history says about faults, nodes and
//! clients. `consensus` has the checks of Raft.

// The crate is internal, so it is documented with its private items.
#![allow(rustdoc::private_intra_doc_links)]

pub mod outages;
pub mod warnings;

pub mod availability;
pub mod client_errors;
pub mod commands;
pub mod consensus;
pub mod convergence;
pub mod degradation;
pub mod durability;
pub mod durable_copies;
pub mod evidence;
pub mod faults_effective;
pub mod final_reads;
pub mod invariants;
pub mod latency;
pub mod members_agree;
pub mod messages_per_operation;
pub mod node_logs;
pub mod nodes_alive;
pub mod operations;
pub mod progress;
pub mod recovery;
pub mod run_complete;
pub mod skipped_checks;
pub mod slow_host;
pub mod state_digests;
pub mod unknown_outcomes;
pub mod writes;

pub mod exemptions;

pub mod guarantees;
pub mod incidents;

#[cfg(test)]
mod tests;
