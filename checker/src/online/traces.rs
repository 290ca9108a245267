//! Checks the traces of a running cluster again and again, by the Raft properties that a run asks
//! for.
//!
//! Files are read one after another while they are being written. So one reading may contain an
//! acknowledgement, but not yet the append that caused it. Nothing in a reading can be caused by a
//! line that is written after the whole reading. So a violation counts only if the next reading
//! finds it again.

use std::path::{Path, PathBuf};

use checker_base::input::InputLimits;
use checker_base::report::CheckReport;
use checker_base::trace::{self, Trace};
use checker_base::verdict::Verdict;
use checker_run_checks::consensus::raft;

use super::throttle::Throttle;
use crate::checks::guard::isolated;

/// The traces of a running cluster.
#[derive(Debug)]
pub(super) struct Traces {
    directory: PathBuf,
    checks: Vec<String>,
    throttle: Throttle,
    /// The violations of the last reading that the one before did not have.
    suspected: Vec<String>,
}

impl Traces {
    /// Prepares to check the traces in a directory, which need not exist yet. Ignores all checks
    /// but those of Raft.
    pub(super) fn new(directory: &Path, checks: &[String]) -> Self {
        let is_of_raft = |name: &&String| raft::INVARIANTS.iter().any(|(known, _)| known == *name);
        let checks = checks.iter().filter(is_of_raft).cloned().collect();
        let throttle = Throttle::default();
        let suspected = Vec::new();
        Self { directory: directory.to_path_buf(), checks, throttle, suspected }
    }

    /// Reads and checks the traces, if there are any checks and the last look is long enough ago.
    /// Returns the first check that found the same violation twice.
    ///
    /// # Errors
    ///
    /// If a trace is malformed.
    pub(super) fn look(&mut self) -> Result<Option<CheckReport>, trace::Error> {
        if self.checks.is_empty() || !self.throttle.is_due() || !self.directory.is_dir() {
            return Ok(None);
        }
        let Self { directory, checks, suspected, .. } = self;
        self.throttle.look(|| {
            Ok(confirm(&trace::read_dir(directory, &InputLimits::default())?, checks, suspected))
        })
    }
}

/// Returns the first violation that the previous reading had too, and remembers all others.
fn confirm(
    traces: &[Trace],
    checks: &[String],
    suspected: &mut Vec<String>,
) -> Option<CheckReport> {
    // A check that panics is reported when the run has ended.
    let reports =
        checks.iter().filter_map(|name| isolated(name, || raft::check(name, traces)).ok()?);
    let violated: Vec<_> = reports.filter(|report| report.verdict == Verdict::Invalid).collect();
    let before = std::mem::take(suspected);
    let summaries = |report: &CheckReport| -> Vec<String> {
        report.violations.iter().map(|violation| violation.summary.clone()).collect()
    };
    *suspected = violated.iter().flat_map(summaries).collect();
    violated
        .into_iter()
        .find(|report| summaries(report).iter().any(|summary| before.contains(summary)))
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::traces;

    use super::*;

    fn named(checks: &[&str]) -> Vec<String> {
        checks.iter().map(|name| (*name).to_string()).collect()
    }

    const TWO_LEADERS: &str = "n1.1 3 leader 0@0\nn2.1 3 leader 0@0";

    #[test]
    fn violation_in_a_single_reading_is_not_reported() {
        let checks = ["election-safety".to_string()];
        let mut suspected = Vec::new();
        let bad = traces(TWO_LEADERS);
        assert_eq!(confirm(&bad, &checks, &mut suspected), None);
        assert_eq!(confirm(&traces("n1.1 3 leader 0@0"), &checks, &mut suspected), None);
        assert_eq!(confirm(&bad, &checks, &mut suspected), None);
        let report = confirm(&bad, &checks, &mut suspected).expect("said twice");
        assert_eq!(report.name, "election-safety");
    }

    #[test]
    fn traces_are_read_only_by_raft_checks() {
        let place = tempfile::tempdir().unwrap();
        let mut traces =
            Traces::new(&place.path().join("trace"), &named(&["linearizable", "bank"]));
        assert!(traces.checks.is_empty());
        assert!(matches!(traces.look(), Ok(None)));
        let mut traces = Traces::new(&place.path().join("trace"), &named(&["vote-once", "bank"]));
        assert_eq!(traces.checks, ["vote-once"]);
        assert!(matches!(traces.look(), Ok(None)), "no folder yet");
        std::fs::write(place.path().join("n1.jsonl"), "").unwrap();
        let mut traces = Traces::new(place.path(), &named(&["vote-once"]));
        assert!(traces.look().is_err(), "no name of a trace");
    }
}
