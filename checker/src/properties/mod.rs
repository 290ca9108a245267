//! The checks other than linearizability and transactional consistency, with a module for each.
//!
//! They are sorted into checks of `histories`, of `consensus` and of `runs`. The files beside these
//! are shared. No check needs an order of events across nodes. With nothing to check, a check is
//! *unknown*. `docs/checks.md` describes each.

mod consensus;
mod histories;
mod runs;

mod answers;
pub(crate) mod by_model;
mod check_options;
mod disk_losses;
mod findings;
pub(crate) mod guard;
pub mod host;
mod last_reads;
mod options;
mod quantiles;

pub use self::answers::is_answer;
pub use self::by_model::check;
pub use self::check_options::CheckOptions;
pub use self::consensus::{
    disk_repairs, follower_reads, raft, split_votes, told_leaders, wire_leaders,
};
pub(crate) use self::histories::syntax::Syntax;
pub use self::histories::{
    bank, bounded_staleness, counter_bounds, delivery, echo, eventual_counter, latency, lease,
    long_fork, monotonic_ids, monotonic_reads, session_guarantees, set_full, stream, total_queue,
    unique_ids,
};
pub use self::options::Options;
pub use self::runs::conditions::Premise;
pub(crate) use self::runs::excuses::setup::attribute;
pub(crate) use self::runs::writes::Writes;
pub use self::runs::{
    availability, commands, convergence, demands, durable_copies, evidence, faults_effective,
    final_reads, incidents, invariants, messages_per_operation, node_logs, nodes_alive, operations,
    progress, recovery, run_complete, shard_leaders, skipped_checks, state_digests, warnings,
};
