//! `faultline search`: finds bugs in a system that has no workload yet.
//!
//! `lifecycle` begins and ends a [`Search`], and the `planner` is its loop. The first `phase` is a
//! baseline without faults. Then the planner writes ordinary workloads, for three kinds of runs:
//!
//! 1. `learning` measures the `timing` of the [`Subject`], and finds its file operations.
//! 2. It explores: the `catalog` lists all scenarios, `choice` takes the next ones for a cluster
//!    by their `novelty` or generates `random` ones, and `setup` makes a workload of them.
//! 3. It repeats and shrinks each violation (`findings`), in the time that `confirming` allows, and
//!    groups them by their `causes`.
//!
//! `observe` reduces each run to a `record` in the [`Archive`]. The `state` is a fold over these
//! records, so a search resumes and merges by reading them again.

mod archive;
mod catalog;
mod causes;
mod clients;
mod confirming;
mod crash_points;
mod data_loss;
mod endings;
mod findings;
mod gaps;
mod job;
mod learning;
mod lifecycle;
mod load;
mod log_lines;
mod needs;
mod observe;
mod order;
mod phase;
mod planner;
mod random;
mod record;
mod scenario;
mod settings;
mod setup;
mod sightings;
mod smaller;
mod stalls;
mod state;
mod status;
mod subject;
mod summary;
#[cfg(test)]
mod tests;
mod timing;
mod verdict;

pub use archive::{Archive, is_search};
pub use lifecycle::Search;
pub use subject::Subject;
pub use summary::{Coverage, Finding, Note, ScenarioResult, Summary};
