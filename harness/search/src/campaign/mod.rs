//! Campaigns: many runs of workloads, with many seeds.
//!
//! A [`Campaign`] keeps a [`Record`] of each run in an [`Archive`], which survives a kill at any
//! moment. [`Results`] of several machines merge into one. [`Summary`] says what was found, and the
//! [`Origin`] of each shard what was tested. Stored files call a run a *trial*. A gate is a
//! campaign of its guarantees with one seed ([`GateRuns`]).

mod archive;
mod assertions;
mod completeness;
mod difference;
mod earlier_violations;
#[doc(hidden)]
pub mod examples;
mod file;
mod gap;
mod gate;
mod inventory;
mod known_runs;
mod origin;
mod plan;
mod planner;
mod record;
mod results;
mod shard;
mod starts;
mod summary;

pub use self::assertions::Assertions;
pub use crate::known::Known;
pub use crate::runner::RUNS;
pub use archive::{Archive, is_campaign};
pub use difference::{Change, Difference, Effect};
pub use file::{CampaignFile, seeds};
pub use gap::Gap;
pub use gate::GateRuns;
pub use inventory::Inventory;
pub use known_runs::Acceptance;
pub use origin::Origin;
pub use plan::{CampaignPlan, Case};
pub use planner::Campaign;
pub use record::{Record, RunOutcome};
pub use results::Results;
pub use shard::Shard;
pub use summary::{Group, Section, Summary};
