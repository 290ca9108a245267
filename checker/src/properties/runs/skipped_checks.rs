//! The checks that a workload leaves out. They run all the same, and reports show their results,
//! but these do not count for the verdict.
//!
//! So they stand within one report, which is always valid: every other report of a run counts.

use serde::{Deserialize, Serialize};

use crate::report::Report;
use crate::verdict::Verdict;

/// Name of the report.
pub const NAME: &str = "skipped-checks";

/// The checks that a run skips: the object `skipped` of `run.json`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
#[serde(default)]
pub struct Skipped {
    /// Their names.
    pub checks: Vec<String>,
    /// The names of those that are shown only if they find something to check.
    pub optional_checks: Vec<String>,
}

impl Skipped {
    /// Whether no check is skipped.
    pub fn is_empty(&self) -> bool {
        self.checks.is_empty() && self.optional_checks.is_empty()
    }
}

/// Wraps the reports of skipped checks into one. Returns nothing if there are none.
pub(crate) fn wrap(reports: &[Report]) -> Option<Report> {
    let with = |(verdict, words): (Verdict, &str)| {
        let own = reports.iter().filter(|report| report.verdict == verdict);
        let names: Vec<_> = own.map(|report| report.name.as_str()).collect();
        (!names.is_empty()).then(|| format!("{words}: {}", names.join(", ")))
    };
    let groups =
        [(Verdict::Invalid, "violated"), (Verdict::Unknown, "unknown"), (Verdict::Valid, "valid")];
    let groups: Vec<_> = groups.into_iter().filter_map(with).collect();
    let detail = format!("left out by `checks`, so they do not count; {}", groups.join("; "));
    let report = Report { skipped: reports.to_vec(), ..Report::new(NAME, Verdict::Valid, detail) };
    (!reports.is_empty()).then_some(report)
}
