//! `faultline search`: finds bugs in a system that has no workload yet.
//!
//! `lifecycle` begins and ends a [`Search`], and the `planner` is its loop. The first `phase` is a
//! baseline without faults. Each later `job` is an ordinary workload for the [`Subject`]:
//!
//! 1. `learning` finds the file operations of the system, and measures its `timing`.
//! 2. `choosing` takes the next `scenarios` for a cluster, or repeats and shrinks a violation.
//! 3. `observing` reduces the finished run to a record in the [`Archive`].
//! 4. `reporting` groups the violations by their causes, and gives the verdict.
//!
//! The `state` is a fold over the records, so a search resumes and merges by reading them again.

mod choosing;
mod job;
mod learning;
mod lifecycle;
mod needs;
mod observing;
mod phase;
mod planner;
mod reporting;
mod scenarios;
mod state;
mod subject;
#[cfg(test)]
mod tests;
mod timing;

pub use planner::Search;
pub use reporting::summary::{Coverage, Finding, Note, ScenarioResult, Summary};
pub use state::archive::{Archive, is_search};
pub use subject::Subject;
