//! The checks that a workload leaves out. They run all the same, and reports show their results,
//! but these do not count for the verdict.
//!
//! So they stand within one report, which is always valid: every other report of a run counts.

use checker_base::report::Report;
use checker_base::verdict::Verdict;
pub use checker_timeline::demands::Skipped;

/// Name of the report.
pub const NAME: &str = "skipped-checks";

/// Wraps the reports of skipped checks into one. Returns nothing if there are none.
pub fn wrap(reports: &[Report]) -> Option<Report> {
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
