//! Monotonic reads: no process reads an older value than it read before. This is one of the session
//! guarantees, judged alone.
//!
//! `versions/` describes the assumed order of the values of a key.

use checker_base::history::History;
use checker_base::report::Report;

use super::session_guarantees::{Guarantee, judge};

/// Name of the check.
pub const NAME: &str = "monotonic-reads";

/// Judges a history.
pub fn check(history: &History) -> Report {
    judge(NAME, history, &[Guarantee::MonotonicReads])
}
