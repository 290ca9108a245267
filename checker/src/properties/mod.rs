//! The checks other than linearizability and transactional consistency, with a module for each.
//!
//! They are sorted into checks of `histories`, of `consensus` and of `runs`. The files beside these
//! are shared. No check needs an order of events across nodes. With nothing to check, a check is
//! *unknown*. `docs/checks.md` describes each.

pub(crate) mod consensus;
pub(crate) mod histories;
pub(crate) mod runs;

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
mod released;

pub use self::answers::is_answer;
pub use self::check_options::CheckOptions;
pub use self::consensus::disk_repairs;
pub(crate) use self::histories::syntax::Syntax;
pub use self::options::Options;
pub use self::released::*;
pub use self::runs::state_digests::SAMPLE as DIGEST_SAMPLE;
pub use self::runs::timeline::conditions::Premise;
pub use self::runs::timeline::{baseline, demands, pauses, shard_leaders};
pub(crate) use self::runs::writes::Writes;
pub use self::runs::{commands, convergence, evidence, incidents, invariants, progress, recovery};
