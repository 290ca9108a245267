//! Monotonic reads: no process reads an older value than it read before. This is one of the session
//! guarantees, judged alone.
//!
//! `versions/` describes the assumed order of the values of a key.

use super::session_guarantees::{Guarantee, judge};
use crate::history::History;
use crate::report::Report;

/// Name of the check.
pub const NAME: &str = "monotonic-reads";

/// Judges a history.
pub(crate) fn check(history: &History) -> Report {
    judge(NAME, history, &[Guarantee::MonotonicReads])
}
