//! Applies the known failures to the runs of a campaign.

use checker::analysis::{Class, Judgement};
use checker::report::{CheckReport, LoggedCrash};
use checker::verdict::Verdict;

use super::record::{Record, successes, violations};
use super::results::Results;
use crate::known::Known;

/// What the known failures of a guarantee make of a run with violations.
#[derive(Debug, PartialEq)]
pub enum Acceptance<'a> {
    /// This is the first fingerprint that they lack.
    New(String),
    /// They have all, but the run would not pass without those, because of this check.
    Doubtful(&'a CheckReport),
    Accepted,
}

impl Known {
    /// Returns None for a run without a violation.
    pub fn accept<'a>(&self, verdict: &'a Judgement) -> Option<Acceptance<'a>> {
        if verdict.verdict != Verdict::Invalid {
            return None;
        }
        if let Some(new) = self.new_in(verdict).into_iter().next() {
            return Some(Acceptance::New(new));
        }
        Some(doubt_beside_violations(verdict).map_or(Acceptance::Accepted, Acceptance::Doubtful))
    }

    /// Returns a warning for each line that is no violation of any run: it may be misspelt, or
    /// fixed.
    pub fn unmatched(&self, results: &Results) -> Vec<String> {
        let runs = results.runs().into_iter();
        let seen = runs.flat_map(|it| &it.violations);
        self.not_among(&seen.map(String::as_str).collect())
    }

    /// Whether a violation of a run is known, by this list or by `known` of its guarantee.
    pub(crate) fn accepts(&self, record: &Record, violation: &str) -> bool {
        let of_gate = Self::of_lines(&record.plan.variant.known);
        [self, &of_gate].iter().any(|it| it.accepts_among(&record.logged_crashes, violation))
    }

    /// Returns the violations of a run that are not known, that of the report's first one first.
    fn new_in(&self, verdict: &Judgement) -> Vec<String> {
        let mut new = violations(verdict);
        new.retain(|violation| !self.accepts_among(verdict.logged_crashes(), violation));
        new
    }

    /// Returns these lines, and as few more as it takes to accept all violations of a run.
    pub fn lines_that_accept(lines: &[String], verdict: &Judgement) -> Vec<String> {
        let mut lines = lines.to_vec();
        for violation in violations(verdict) {
            if Self::of_lines(&lines).new_in(verdict).contains(&violation) {
                lines.push(Self::line_for(violation));
            }
        }
        lines
    }

    /// One fingerprint of a crash may accept both.
    fn accepts_among<'a>(
        &self,
        crashes: impl IntoIterator<Item = &'a LoggedCrash>,
        violation: &str,
    ) -> bool {
        let mut aliases = crashes.into_iter().filter_map(|it| it.alias_of(violation));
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

/// Returns a check that is unknown for another reason than the violations of its run. A crash or an
/// outage takes the rest of the run with it, unless the system has never served at all.
fn doubt_beside_violations(verdict: &Judgement) -> Option<&CheckReport> {
    let mut violated = verdict.checks.iter().filter(|check| check.verdict == Verdict::Invalid);
    let has_broken_down =
        successes(verdict) > 0 && violated.any(|check| Class::of(check).is_about_availability());
    let mut unknown = verdict.checks.iter().filter(|check| check.verdict == Verdict::Unknown);
    unknown.find(|check| !has_broken_down || check.attachments.reached_time_limit)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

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
