//! Shows `--deny-warnings` as one more check, so that every report has the verdict of the exit
//! code.

use checker::analysis::RunVerdict;
use checker::report::Report;
use checker::verdict::Verdict;
use faultline_search::runner::Conclusion;

/// The name of that check.
pub(super) const NAME: &str = "warnings";
pub(super) const NEXT_STEP: &str =
    "follow the advice of each warning, or accept it with `expect.allow_warnings`";

/// Makes a pass with warnings unknown.
pub fn deny_warnings(run: &mut RunVerdict) {
    if Conclusion::of(run).denying_warnings(true).is_denied() {
        run.checks.push(Report::new(NAME, Verdict::Unknown, Conclusion::DENIED));
        run.verdict = Verdict::Unknown;
    }
}

/// Whether [`deny_warnings`] has changed a verdict.
pub(super) fn is_denied(run: &RunVerdict) -> bool {
    run.check(NAME).is_some()
}
