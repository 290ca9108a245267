//! A run with a violation, which `shrink` and `bundle` reproduce.

use std::collections::BTreeSet;

use checker::analysis::Judgement;
use checker::report::CheckReport;
use checker::run_checks::durability;

use super::case::Case;
use super::reproduction::as_recorded;
use super::shortcuts::Timeline;
use crate::runner::Variant;

/// A violation, and how to run again what showed it.
pub struct Failure {
    /// The name of the workload.
    pub name: String,
    pub seed: u64,
    /// The fingerprints that count as the same violation.
    pub violations: BTreeSet<String>,
    /// The workload as it was.
    pub original: Case,
    /// The same with the faults that happened, each at its time.
    pub explicit: Option<Case>,
    /// What had happened by the time of the violation, if the history shows it.
    pub timeline: Option<Timeline>,
    /// What all runs have in common.
    pub variant: Variant,
    pub can_simulate: bool,
}

impl Failure {
    /// Returns what may show the violation again: first the faults that happened, then the workload
    /// as it was.
    pub fn cases(&self) -> Vec<&Case> {
        self.explicit.iter().chain([&self.original]).collect()
    }
}

/// Returns the violations to look for: the first one, or those that the user names. A run without
/// any may have an outage.
pub fn wanted(
    run_verdict: &Judgement,
    stored: &Judgement,
    named: Option<&str>,
) -> Result<BTreeSet<String>, String> {
    if let Some(outage) =
        super::reproduction::unchecked_outage(run_verdict).filter(|_| named.is_none())
    {
        return Ok([outage].into());
    }
    let known = run_verdict.fingerprints();
    // Only the run of a guarantee has old data. Any run can show the wrong read of a lost write.
    let of_any_run = run_verdict.checks.iter().filter(|check| check.name != durability::NAME);
    let first = of_any_run.flat_map(CheckReport::fingerprints).next();
    let first = first.or_else(|| run_verdict.first_fingerprint());
    let first = first.ok_or("the run has no violation to reproduce")?;
    let begin = named.unwrap_or(&first);
    let wanted: BTreeSet<_> = known
        .iter()
        .filter(|one| one.starts_with(begin))
        .map(|one| as_recorded(one, stored))
        .collect();
    if wanted.is_empty() {
        Err(format!("the run has no violation `{begin}`, but: {}", words(&known)))
    } else {
        Ok(wanted)
    }
}

pub fn words(violations: &BTreeSet<String>) -> String {
    violations.iter().map(String::as_str).collect::<Vec<_>>().join("; ")
}
