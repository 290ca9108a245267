//! The check `host`: which other checks a slow host has made unknown.

use checker_base::history::History;
use checker_base::report::CheckReport;
use checker_base::verdict::Verdict;
use checker_timeline::host::Host;

use crate::{final_reads, operations, run_complete};

/// Reports the noise of the host, if it was measured. `checks` are the other checks of the run.
pub fn check(host: &Host, checks: &[&CheckReport], history: &History) -> Option<CheckReport> {
    let is_violated = checks.iter().any(|check| check.verdict == Verdict::Invalid);
    let unknown = checks.iter().filter(|check| check.verdict == Verdict::Unknown);
    let affected = unknown.filter(|check| has_affected(host, check, history));
    host.report(affected.map(|check| check.name.clone()).collect(), is_violated)
}

/// Whether the host is why a check is unknown.
fn has_affected(host: &Host, check: &CheckReport, history: &History) -> bool {
    if check.is_exempt() {
        return true;
    }
    // An interrupted run lacks its evidence on any host.
    if history.missing_end().is_some() {
        return false;
    }
    match check.name.as_str() {
        operations::NAME => host.has_slowed("drive"),
        final_reads::NAME => host.has_slowed("final-reads"),
        run_complete::NAME => {
            run_complete::lacks_only_a_leader(history) && host.has_slowed("settle")
        }
        _ => false,
    }
}
