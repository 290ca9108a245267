//! How often a violation reproduces.

use std::fmt;

/// So many runs with the violation show how often it reproduces.
pub(super) const HITS: u32 = 3;

/// How often a violation reproduced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, schemars::JsonSchema)]
pub struct Rate {
    /// The runs that had the violation.
    pub hits: u32,
    /// All runs.
    pub runs: u32,
}

impl Rate {
    pub(super) fn add(&mut self, has_violation: bool) {
        self.hits += u32::from(has_violation);
        self.runs += 1;
    }

    /// Returns the fraction of runs with the violation.
    pub fn fraction(self) -> f64 {
        f64::from(self.hits) / f64::from(self.runs.max(1))
    }
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {} runs", self.hits, self.runs)
    }
}
