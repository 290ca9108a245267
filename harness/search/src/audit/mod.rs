//! Audits measure how well known bugs are found.
//!
//! Each bug of a list ([`AuditList`]) has a series of runs with its *recipe*, the workload
//! that was made for it, and one with *generic* workloads. The correct program has the same two. A
//! bug is found only by an expected violation. A third group of series breaks the harness itself in
//! ways that it must notice. An [`Audit`] logs every run, so that it can be resumed.
//! The result is a [`Detection`](crate::detection::Detection).

mod list;
mod planner;
mod series;
mod table;

pub use list::AuditList;
pub use planner::Audit;
pub use series::Series;
pub use table::{markdown, summary};
