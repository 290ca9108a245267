//! Campaigns: many runs of workloads, called trials.
//!
//! [`run_all`] performs trials side by side. Each is a process of its own, so this module needs to
//! know nothing of systems or faults:
//!
//! ```text
//! let plans = (1..=20).map(|seed| TrialPlan { workload, seed, variant: Variant::default() });
//! run_all(plans, &Place { out, jobs: 2 }, &stop, |trial| { … trial.fingerprints() … })?;
//! ```
//!
//! A campaign keeps a [`TrialRecord`] of each trial in an [`Archive`], which survives a kill at any
//! moment. [`Results`] of several machines merge into one. [`Summary`] says what was found.

mod archive;
mod difference;
#[doc(hidden)]
pub mod examples;
mod file;
mod gap;
mod known;
mod plan;
mod pool;
mod progress;
mod record;
mod results;
mod shard;
mod starts;
mod summary;
mod trial;

pub use archive::{Archive, TRIALS, is_campaign};
pub use difference::{Change, Difference, Effect};
pub use file::{CampaignFile, seeds};
pub use gap::Gap;
pub use known::Known;
pub use plan::{CampaignPlan, Case};
pub use pool::{Place, run_all, run_until};
pub use progress::CampaignProgress;
pub use record::{TrialOutcome, TrialRecord};
pub use results::Results;
pub use shard::Shard;
pub use starts::StartFailures;
pub use summary::{Group, Summary};
#[cfg(test)]
pub(crate) use trial::TrialResult;
pub use trial::{Trial, TrialPlan, Variant};
