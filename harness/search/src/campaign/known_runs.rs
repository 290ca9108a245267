//! Applies the known failures to the runs of a campaign.

use super::record::Record;
use super::results::Results;
use crate::known::Known;

impl Known {
    /// Returns a warning for each line that is no violation of any run: it may be misspelt, or
    /// fixed.
    pub fn unmatched(&self, results: &Results) -> Vec<String> {
        let runs = results.runs().into_iter();
        let seen = runs.flat_map(|it| &it.violations);
        self.not_among(&seen.map(String::as_str).collect())
    }

    /// Whether a violation of a run is known. One fingerprint of a crash may accept both.
    pub(crate) fn accepts(&self, record: &Record, violation: &str) -> bool {
        let mut aliases = record.logged_crashes.iter().filter_map(|it| it.alias_of(violation));
        self.contains(violation) || aliases.any(|alias| self.names(alias))
    }

    /// Moves the known violations of a run to the end, so that a new one is named as its cause.
    pub fn new_first(&self, record: &Record) -> Record {
        let mut sorted = record.clone();
        sorted.violations.sort_by_key(|violation| self.accepts(record, violation));
        sorted
    }

    /// Whether every violation of a run is known. One new violation makes the run new.
    pub fn covers(&self, record: &Record) -> bool {
        let violations = &record.violations;
        !violations.is_empty() && violations.iter().all(|one| self.accepts(record, one))
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use checker::report::LoggedCrash;

    use super::super::examples::{record, results};
    use super::super::record::RunOutcome;
    use super::*;

    fn list(text: &str) -> Known {
        Known::parse(Path::new("known.txt"), text)
    }

    #[test]
    fn known_failure_never_hides_a_new_one() {
        let known = list("# issue 7\nlinearizable: stale read\n\n  recovery: never  \n");
        let covers =
            |violations: &[&str]| known.covers(&record(1, RunOutcome::Violation, violations));
        assert!(covers(&["linearizable: stale read"]));
        assert!(covers(&["linearizable: stale read", "recovery: never"]));
        assert!(!covers(&["linearizable: stale read", "linearizable: lost write"]));
        assert!(!covers(&[]));
    }

    #[test]
    fn either_exact_line_of_a_crash_accepts_it_and_a_line_without_a_signature_only_its_check() {
        let any_exit = "nodes-alive: … terminated unexpectedly";
        let pattern = "node-logs: `Assert`";
        let exit = format!("{any_exit} with SIGABRT, assertion a in f");
        let line = format!("{pattern} and reports Assertion a");
        let mut run = record(1, RunOutcome::Violation, &[&exit, &line]);
        let crash = |fatal| [LoggedCrash { exit: exit.clone(), line: line.clone(), fatal }].into();
        run.logged_crashes = crash(false);
        assert!(list(&exit).covers(&run) && !list(&line).covers(&run));
        run.logged_crashes = crash(true);
        let both = format!("{any_exit}\n{pattern}");
        let other = format!("{any_exit} with SIGABRT");
        let covers = |text: &str| list(text).covers(&run);
        assert!(covers(&exit) && covers(&line) && covers(&both));
        assert!(!covers(any_exit) && !covers(pattern) && !covers(&other));
        assert!(
            !list(&other).mentions(&exit) && list(&format!("{exit}; needs: a")).mentions(&exit)
        );
    }

    #[test]
    fn line_that_matches_nothing_gets_a_warning_with_the_nearest_fingerprint() {
        let run = record(1, RunOutcome::Violation, &["linearizable: stale read"]);
        let known = list("linearizable: stale read\n# note\nlinearisable: stale read\n");
        assert_eq!(
            known.unmatched(&results([run])),
            ["known.txt:3: no run has the violation `linearisable: stale read`; did you mean \
              `linearizable: stale read`?"]
        );
    }
}
