//! The checks beside linearizability and transactional consistency: one file for each property.
//!
//! A check reads nothing but recordings, and needs no order of events across nodes. With nothing to
//! judge it is *unknown*, never valid. `docs/checks.md` describes every check.

pub mod availability;
pub mod bank;
pub mod bounded_staleness;
pub mod commands;
pub mod convergence;
pub mod counter_bounds;
pub mod delivery;
pub mod disk_repairs;
pub mod durable_copies;
pub mod echo;
pub mod eventual_counter;
pub mod evidence;
pub mod faults_effective;
pub mod final_reads;
pub mod follower_reads;
pub mod host;
pub mod invariants;
pub mod latency;
pub mod lease;
pub mod long_fork;
pub mod messages_per_operation;
pub mod monotonic_ids;
pub mod monotonic_reads;
pub mod node_logs;
pub mod nodes_alive;
pub mod operations;
pub mod progress;
pub mod raft;
pub mod recovery;
pub mod run_complete;
pub mod session_guarantees;
pub mod set_full;
pub mod skipped_checks;
pub mod split_votes;
pub mod state_digests;
pub mod stream;
pub mod told_leaders;
pub mod total_queue;
pub mod unique_ids;
pub mod wire_leaders;

pub(crate) mod adapters;

mod answers;
mod backtracking;
mod by_model;
mod check_options;
mod conditions;
mod elements;
mod fault_reactions;
mod findings;
mod growing;
mod last_reads;
mod leader_terms;
mod not_ready;
mod operator;
mod options;
mod quantiles;
mod versions;
mod writes;

pub use self::answers::is_answer;
pub use self::by_model::check;
pub use self::check_options::CheckOptions;
pub use self::conditions::Premise;
pub use self::options::Options;
pub(crate) use self::writes::Writes;
use crate::text::counted;
