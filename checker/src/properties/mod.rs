//! The checks beside linearizability and transactional consistency: one file for each property.
//!
//! A check reads nothing but recordings, and needs no order of events across nodes. With nothing to
//! judge it is *unknown*, never valid. `docs/checks.md` describes every check.

pub mod availability;
pub mod bank;
pub mod bounded_staleness;
pub mod convergence;
pub mod counter_bounds;
pub mod delivery;
pub mod disk_repairs;
pub mod durable_copies;
pub mod echo;
pub mod eventual_counter;
pub mod faults_effective;
pub mod final_reads;
pub mod follower_reads;
pub mod host;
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
pub mod split_votes;
pub mod state_digests;
pub mod stream;
pub mod told_leaders;
pub mod total_queue;
pub mod unique_ids;
pub mod wire_leaders;

mod answers;
mod backtracking;
mod check_options;
mod conditions;
mod elements;
mod fault_reactions;
mod findings;
mod growing;
mod last_reads;
mod options;
mod quantiles;
mod versions;

pub use self::answers::is_answer;
pub use self::check_options::CheckOptions;
pub use self::conditions::Premise;
pub use self::options::Options;
use crate::history::History;
use crate::models::Model;
use crate::text::counted;
use crate::verdict::{CheckReport, Verdict};

/// Judges a history by one property. The verdict is unknown for a model that is not a property.
pub fn check(history: &History, property: Model, options: &Options) -> CheckReport {
    check_with(history, property, &options.clone().into())
}

/// Like [`check`], with all options.
pub(crate) fn check_with(
    history: &History,
    property: Model,
    options: &CheckOptions,
) -> CheckReport {
    match property {
        Model::SetFull => set_full::check_with(history, options),
        Model::TotalQueue => total_queue::check(history),
        Model::CounterBounds => counter_bounds::check(history),
        Model::EventualCounter => eventual_counter::check_with(history, options),
        Model::Echo => echo::check(history),
        Model::Bank => bank::check(history, options.total, options.negative_balances),
        Model::UniqueIds => unique_ids::check(history),
        Model::Stream => stream::check_with(history, &options.stream()),
        Model::Delivery => delivery::check(history, options.delivery, options.redelivers_within),
        Model::LongFork => long_fork::check(history),
        Model::MonotonicReads => monotonic_reads::check(history),
        Model::SessionGuarantees => session_guarantees::check(history),
        Model::Lease => lease::check(history, options),
        Model::MonotonicIds => monotonic_ids::check(history),
        Model::BoundedStaleness => bounded_staleness::check(history, options),
        Model::Availability => availability::check(history, options),
        Model::Latency => latency::check(history, &options.latency_max),
        Model::StateDigests => state_digests::check(history, &[]),
        other => CheckReport::new(
            other.name(),
            Verdict::Unknown,
            "this model is not a property of a history",
        ),
    }
}

/// Judges a history that is still being recorded. A violation found here stays one, whatever
/// follows. Returns nothing for properties that only the end can show, such as quantiles and gaps.
/// Nothing is reported as lost, since it may still turn up.
pub(crate) fn check_so_far(
    history: &History,
    property: Model,
    options: &Options,
) -> Option<CheckReport> {
    match property {
        Model::SetFull => Some(set_full::check_so_far(history, options.linearizable)),
        Model::TotalQueue => Some(total_queue::check_so_far(history)),
        Model::Stream => Some(stream::check_so_far(history, options.linearizable)),
        Model::Delivery => Some(delivery::check_so_far(history, options.delivery)),
        Model::EventualCounter | Model::Availability | Model::Latency | Model::StateDigests => None,
        other => Some(check(history, other, options)),
    }
}
