//! The rules for retries, flaky runs and `--deny-warnings`, which all commands share.

use checker::analysis::{Judgement, Unknown};
use checker::report::Warning;
use checker::verdict::{ExitCode, Verdict};

/// Whether another attempt may take the place of a run. It may not if anything points to a bug,
/// because a later pass would hide that.
pub fn may_repeat(verdict: &Judgement) -> bool {
    let only_lacks_evidence = Unknown::of(verdict).is_some_and(|it| it.only_lacks_evidence());
    let mut warnings = verdict.warnings.iter().chain(&verdict.allowed_warnings);
    let had_outage = warnings.any(|warning| warning.is_outage() && !warning.slow_host);
    only_lacks_evidence && !had_outage
}

/// Whether a run passes but for warnings that a slow host may explain. Under `--deny-warnings`,
/// another attempt may take its place too.
pub fn is_warned_by_host(verdict: &Judgement) -> bool {
    verdict.verdict == Verdict::Valid && Warning::are_due_to_host(&verdict.warnings)
}

/// The result of a run, or of all runs of a campaign or a search.
#[derive(Clone, Copy, Debug)]
pub struct Conclusion {
    /// What the checks found, whatever the warnings.
    code: ExitCode,
    has_warnings: bool,
    denies_warnings: bool,
    was_repeated: bool,
}

impl Conclusion {
    /// Why a pass is denied.
    pub const DENIED: &str = "the checks hold, but --deny-warnings allows no warning";

    /// Returns the result of a first attempt, with warnings allowed.
    pub fn new(code: ExitCode, has_warnings: bool) -> Self {
        Self { code, has_warnings, denies_warnings: false, was_repeated: false }
    }

    /// Returns the same for a run with this verdict.
    pub fn of(verdict: &Judgement) -> Self {
        Self::new(verdict.verdict.into(), !verdict.warnings.is_empty())
    }

    /// Applies `--deny-warnings`, if it was given.
    pub fn denying_warnings(self, denies_warnings: bool) -> Self {
        Self { denies_warnings, ..self }
    }

    /// Notes how many attempts came before.
    pub fn after_attempts(self, earlier: usize) -> Self {
        Self { was_repeated: earlier > 0, ..self }
    }

    /// Whether only its warnings keep it from passing.
    pub fn is_denied(self) -> bool {
        self.code == ExitCode::Valid && self.has_warnings && self.denies_warnings
    }

    /// Whether it passed, but not at the first attempt.
    pub fn is_flaky(self) -> bool {
        self.exit_code() == ExitCode::Valid && self.was_repeated
    }

    /// Returns the exit code. A warning proves no violation, so a denied pass is unknown.
    pub fn exit_code(self) -> ExitCode {
        if self.is_denied() { ExitCode::Undecided } else { self.code }
    }
}

/// Writes an exit code into JSON.
pub(crate) fn exit_code_number<S: serde::Serializer>(
    code: &ExitCode,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.serialize_u8(*code as u8)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn denied_warnings_change_only_a_pass() {
        for code in ExitCode::ALL {
            let denied = if code == ExitCode::Valid { ExitCode::Undecided } else { code };
            assert_eq!(Conclusion::new(code, true).denying_warnings(true).exit_code(), denied);
            assert_eq!(Conclusion::new(code, false).denying_warnings(true).exit_code(), code);
            assert_eq!(Conclusion::new(code, true).exit_code(), code);
        }
    }

    #[test]
    fn only_a_pass_at_a_later_attempt_is_flaky() {
        let pass = Conclusion::new(ExitCode::Valid, true);
        assert!(pass.after_attempts(1).is_flaky());
        assert!(!pass.after_attempts(0).is_flaky());
        assert!(!pass.after_attempts(1).denying_warnings(true).is_flaky());
        assert!(!Conclusion::new(ExitCode::Undecided, false).after_attempts(1).is_flaky());
    }
}
