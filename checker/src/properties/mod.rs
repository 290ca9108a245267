//! The checks other than linearizability and transactional consistency, under their released paths.
//!
//! They are in the crates `checker_history_checks` and `checker_run_checks`. No check needs an
//! order of events across nodes. With nothing to check, a check is *unknown*. `docs/checks.md`
//! describes each.

pub(crate) mod by_model;
pub(crate) mod guard;
mod released;

pub use checker_base::options::CheckOptions;
pub use checker_base::options::Options;
#[doc(hidden)]
pub use checker_run_checks::client_errors;
pub use checker_run_checks::consensus::disk_repairs;
#[doc(hidden)]
pub use checker_run_checks::exemptions::outages::{ADAPTERS_WERE_STARTING, were_adapters_starting};
pub use checker_run_checks::state_digests::{APPLIED_INDEX, SAMPLE as DIGEST_SAMPLE};
pub use checker_run_checks::{
    commands, convergence, degradation, evidence, incidents, invariants, progress, recovery,
};
pub use checker_timeline::conditions::Premise;
pub use checker_timeline::responses::is_answer;
pub use checker_timeline::{baseline, demands, host, pauses, roles, shard_leaders};

pub use self::released::*;
