//! Monotonic reads: no process reads an older value than it read before. This is one of the session
//! guarantees, checked alone.
//!
//! `versions/` describes the assumed order of the values of a key.

use checker_base::history::History;
use checker_base::report::CheckReport;

use super::session_guarantees::{Guarantee, evaluate};

/// Name of the check.
pub const NAME: &str = "monotonic-reads";

/// Checks a history.
pub fn check(history: &History) -> CheckReport {
    evaluate(NAME, history, &[Guarantee::MonotonicReads])
}
