//! Why a verdict is unknown, and what to do about it.

use std::fmt;

use checker_base::report::{CheckReport, Warning, WarningKind};
use checker_base::verdict::{FailureReason, Verdict};
use checker_run_checks::warnings;

use super::judgement::Judgement;
use crate::checks::{self, Class, Tag, has_tag};

const TRY_SYSTEM_FILE: &str = "run `faultline doctor` on the workload or its system file, to see \
    each request with its response and the line to change";

/// The most specific reason for an unknown verdict.
#[derive(Clone, Copy, Debug)]
pub struct Unknown<'a> {
    /// The check that gives the reason.
    pub check: &'a CheckReport,
    run: &'a Judgement,
}

/// How well a check explains an unknown verdict, the best first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Explanation {
    /// The harness has named a problem, or was interrupted.
    IncompleteRun,
    /// The system file may not fit the server, which leaves little to the other checks.
    SystemFile,
    /// It shows what the system did: a possible violation, or the error of every request.
    Symptom,
    /// A hook failed, which may leave a healthy node unreachable.
    FailedHook,
    /// It missed a deadline on a slow host.
    SlowHost,
    /// It often leaves other checks unknown. The table of checks has this rank.
    Cause(u8),
    Other,
    /// It only refers to other checks.
    Reference,
}

impl<'a> Unknown<'a> {
    /// Returns the reason, if the verdict is unknown.
    pub fn of(run: &'a Judgement) -> Option<Self> {
        if run.verdict != Verdict::Unknown {
            return None;
        }
        let check = unknown_checks(run).min_by_key(|check| Explanation::of(check, run))?;
        Some(Self { check, run })
    }

    /// Whether a slow host made this check unknown.
    pub fn is_due_to_host(&self) -> bool {
        self.host_has_affected(self.check)
    }

    /// Whether a slow host made the run unknown, and nothing else in it points to a bug.
    pub fn is_only_due_to_host(&self) -> bool {
        let is_explained = |check: &CheckReport| {
            if check.has_possible_violation {
                return false;
            }
            self.host_has_affected(check) || self.is_bad_luck(check)
        };
        self.is_due_to_host() && unknown_checks(self.run).all(is_explained)
    }

    /// Returns the warning that gives the reason, if one does.
    pub fn warning(&self) -> Option<&'a Warning> {
        first_warning(self.check, self.run)
    }

    fn host_has_affected(&self, check: &CheckReport) -> bool {
        if check.name == warnings::NAME {
            return Warning::are_due_to_host(&self.run.warnings);
        }
        let Some(host) = unknown_checks(self.run).find(|it| Class::of(it) == Class::Host) else {
            return false;
        };
        host.attachments.affected.iter().flatten().any(|name| *name == check.name)
    }

    /// Whether nothing in the run points to a bug, so that another attempt may take its place.
    pub fn only_lacks_evidence(&self) -> bool {
        unknown_checks(self.run).all(|check| self.is_bad_luck(check))
    }

    /// Says what to do.
    pub fn next_step(&self) -> String {
        if let Some(warning) = self.warning() {
            return warning.advice.clone();
        }
        match &self.check.attachments.failed_hook {
            Some(hook) => {
                format!(
                    "find out why {hook} failed, make sure that its fault is over, and repeat the run"
                )
            }
            None if self.check.attachments.doubts_system_file => TRY_SYSTEM_FILE.into(),
            None if self.is_due_to_host() => "repeat the run with less load on this machine".into(),
            None => checks::next_step(self.check).into(),
        }
    }

    /// Returns the most common error, if the check is unknown because operations did not succeed.
    /// Errors of a kind of operation that never succeeded come first.
    pub fn common_error(&self) -> Option<&'a FailureReason> {
        if has_tag(self.check, Tag::QuotesErrors) {
            return None;
        }

        let never_succeeded = |f: &String| self.run.operations.get(f).is_some_and(|it| it.ok == 0);
        let mut errors = self.run.failures.iter().filter(|it| !it.reason.is_empty());
        let of_whole_kind = errors.clone().find(|it| it.operations.keys().any(never_succeeded));

        let class = Class::of(self.check);
        if class == Class::Safety {
            return of_whole_kind; // Occasional errors leave it enough to check.
        }
        if class == Class::Outage || has_tag(self.check, Tag::NeedsResponses) {
            return of_whole_kind.or_else(|| errors.next());
        }
        None
    }

    /// Whether a check is unknown by chance, so that another attempt may well decide it.
    fn is_bad_luck(&self, check: &CheckReport) -> bool {
        if check.attachments.reached_time_limit {
            return false;
        }
        if check.name == warnings::NAME {
            return self.run.warnings.iter().all(Warning::is_bad_luck);
        }
        let saw_violation = check.has_possible_violation || check.is_exempt();
        if saw_violation {
            return false;
        }
        // If the clients never began, every check is unknown, whatever its class.
        let clients_never_began = self.run.operations.is_empty();
        if clients_never_began && self.is_due_to_host() {
            return true;
        }
        // A server that rejects every write has not merely been unlucky.
        let has_kind_without_success = self.run.operations.values().any(|counts| counts.ok == 0);
        if has_tag(check, Tag::CountsSuccesses) && has_kind_without_success {
            return self.is_due_to_host();
        }
        Class::of(check).is_unknown_by_chance()
    }
}

impl fmt::Display for Unknown<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.check.name, self.check.detail)
    }
}

impl Explanation {
    fn of(check: &CheckReport, run: &Judgement) -> Self {
        if has_tag(check, Tag::ReportsIncompleteRun) {
            return Self::IncompleteRun;
        }
        if check.attachments.doubts_system_file {
            return Self::SystemFile;
        }
        match first_warning(check, run) {
            Some(warning) if warning.slow_host => return Self::SlowHost,
            Some(warning) if warning.kind == WarningKind::UnknownOutcomes => return Self::Symptom,
            Some(warning) if warning.is_bad_luck() => return Self::Other,
            _ => {}
        }
        let has_successes = run.operations.values().any(|counts| counts.ok > 0);
        let has_only_errors = !has_successes && !run.failures.is_empty();
        let is_symptom = if has_only_errors {
            has_tag(check, Tag::ExplainsTotalFailure)
        } else {
            check.has_possible_violation
        };
        if is_symptom {
            return Self::Symptom;
        }
        if check.attachments.failed_hook.is_some() {
            return Self::FailedHook;
        }
        if check.is_exempt() {
            return Self::SlowHost;
        }
        match checks::rank_as_cause(check) {
            Some(rank) => Self::Cause(rank),
            None if Class::of(check) == Class::Host => Self::Reference,
            None => Self::Other,
        }
    }
}

fn unknown_checks(run: &Judgement) -> impl Iterator<Item = &CheckReport> {
    run.checks.iter().filter(|check| check.verdict == Verdict::Unknown)
}

/// Returns the warning that a check reports, if it is the check `warnings`.
fn first_warning<'a>(check: &CheckReport, run: &'a Judgement) -> Option<&'a Warning> {
    run.warnings.first().filter(|_| check.name == warnings::NAME)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_hook_is_named_before_the_node_that_it_left_down() {
        let alive = CheckReport::new("nodes-alive", Verdict::Unknown, "db-3 was down");
        let mut faults = CheckReport::new("faults-effective", Verdict::Unknown, "the hook failed");
        faults.attachments.failed_hook = Some("`ssh db-3 heal`".into());
        let run = Judgement::of_checks(vec![alive, faults]);

        let unknown = Unknown::of(&run).unwrap();
        assert_eq!(unknown.to_string(), "faults-effective: the hook failed");
        assert!(unknown.next_step().starts_with("find out why `ssh db-3 heal` failed"));
    }

    #[test]
    fn slow_host_does_not_explain_a_check_that_it_has_not_affected() {
        let unknown = |name| CheckReport::new(name, Verdict::Unknown, "");
        let mut late = unknown("recovery");
        late.exempt_ns = Some(1);
        let mut host = unknown("host");
        host.attachments.affected = Some(vec!["recovery".into()]);
        let mut run = Judgement::of_checks(vec![late, host]);
        run.operations.insert("read".into(), Default::default());
        assert!(Unknown::of(&run).unwrap().is_only_due_to_host());

        run.checks.push(unknown("nodes-alive"));
        assert!(!Unknown::of(&run).unwrap().is_only_due_to_host());
    }
}
