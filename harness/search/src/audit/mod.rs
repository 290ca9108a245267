//! Audits measure how well known bugs are found.
//!
//! Each bug of a list ([`AuditList`]) has a [`Series`] of trials with its *recipe*, the workload
//! that was made for it, and one with *generic* workloads. The correct program has the same two. A
//! bug is found only by an expected violation. A third group of series breaks the harness itself in
//! ways that it must notice. The [`Journal`] remembers every trial, so that an audit can continue.
//! The result is a [`Detection`](crate::detection::Detection).

mod journal;
mod list;
mod series;
mod table;

pub use journal::{Journal, Outcome};
pub use list::AuditList;
pub use series::{Series, Subject, perform};
pub use table::{markdown, summary};
