//! `faultline search`: finds bugs in a system for which nobody has written a workload.
//!
//! The `planner` writes ordinary workloads, in three kinds of runs:
//!
//! 1. It learns the `timing` of the [`Subject`], and its file operations.
//! 2. It explores: the `catalog` lists all scenarios, `choice` takes the next ones for a cluster
//!    by their `novelty`, and `setup` makes a workload of them.
//! 3. It repeats and shrinks each violation, which `findings` groups, in the time that
//!    `confirming` allows.
//!
//! `observe` reduces each run to a `record` in the [`Archive`]. The `state` is a fold over these
//! records, so a search resumes and merges by reading them again.

mod archive;
mod catalog;
mod choice;
mod clients;
mod confirming;
mod crash_points;
mod findings;
mod gaps;
mod job;
mod log_lines;
mod needs;
mod novelty;
mod observe;
mod planner;
mod record;
mod scenario;
mod setup;
mod sightings;
mod smaller;
mod stalls;
mod state;
mod subject;
mod summary;
#[cfg(test)]
mod tests;
mod timing;
mod verdict;

pub use archive::{Archive, is_search};
pub use planner::Search;
pub use subject::Subject;
pub use summary::{Coverage, Finding, Note, ScenarioResult, Summary};
