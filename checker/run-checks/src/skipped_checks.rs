//! The checks that a workload leaves out. They run all the same, and reports show their results,
//! but these do not count for the verdict.
//!
//! So they stand within one report, which is always valid: every other report of a run counts.

use checker_base::report::CheckReport;
use checker_base::verdict::Verdict;
pub use checker_timeline::plan::Skipped;

/// Name of the report.
pub const NAME: &str = "skipped-checks";

/// Wraps the reports of skipped checks into one. Returns nothing if there are none.
pub fn wrap(reports: &[CheckReport]) -> Option<CheckReport> {
    if reports.is_empty() {
        return None;
    }

    let labels =
        [(Verdict::Invalid, "violated"), (Verdict::Unknown, "unknown"), (Verdict::Valid, "valid")];
    let mut groups = Vec::new();
    for (verdict, label) in labels {
        let own = reports.iter().filter(|report| report.verdict == verdict);
        let names: Vec<_> = own.map(|report| report.name.as_str()).collect();
        if !names.is_empty() {
            groups.push(format!("{label}: {}", names.join(", ")));
        }
    }

    let detail = format!("left out by `checks`, so they do not count; {}", groups.join("; "));
    let mut report = CheckReport::new(NAME, Verdict::Valid, detail);
    report.attachments.skipped = reports.to_vec();
    Some(report)
}
