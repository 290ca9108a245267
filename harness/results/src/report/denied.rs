//! Shows `--deny-warnings` as one more check, so that every report has the verdict of the exit
//! code.

use checker::analysis::Judgement;
use checker::report::{CheckReport, Warning};
use checker::verdict::Verdict;
use faultline_search::runner::Conclusion;

/// The name of that check.
pub(super) const NAME: &str = "warnings";
const NEXT_STEP: &str =
    "follow the advice of each warning, or accept it with `expect.allow_warnings`";

/// Makes a pass with warnings unknown. What the system did wrong comes before the flag.
pub fn deny_warnings(run: &mut Judgement) {
    if !Conclusion::of(run).denying_warnings(true).is_denied() {
        return;
    }
    let detail = match outage(run) {
        Some(warning) => format!("{}; {}", warning.message, Conclusion::DENIED),
        None => Conclusion::DENIED.into(),
    };
    run.checks.push(CheckReport::new(NAME, Verdict::Unknown, detail));
    run.verdict = Verdict::Unknown;
}

/// Says what to do about a pass that was denied.
pub(super) fn next_step(run: &Judgement) -> String {
    outage(run).map_or(NEXT_STEP, |warning| &warning.advice).into()
}

/// Whether [`deny_warnings`] has changed a verdict.
pub(super) fn is_denied(run: &Judgement) -> bool {
    run.check(NAME).is_some()
}

/// Returns the first warning that is about the system, and not about the workload.
fn outage(run: &Judgement) -> Option<&Warning> {
    run.warnings.iter().find(|warning| warning.is_outage())
}

#[cfg(test)]
mod tests {
    use checker::report::WarningKind;
    use faultline_search::runner::is_warned_by_host;

    use super::super::reason;
    use super::super::tests::run_verdict;
    use super::*;

    #[test]
    fn report_begins_with_what_is_degraded_and_only_a_slow_host_allows_a_retry() {
        let degraded = Warning::new(WarningKind::Degraded, "degraded since f1".into(), "look");
        let mut run = run_verdict(Verdict::Valid);
        run.warnings = vec![degraded.clone().on_slow_host()];
        assert!(is_warned_by_host(&run));
        run.warnings = vec![Warning::no_failover("no failover".into()), degraded];
        assert!(!is_warned_by_host(&run));

        deny_warnings(&mut run);
        assert!(reason(&run).starts_with("warnings: degraded since f1; "), "{}", reason(&run));
        assert_eq!(next_step(&run), "look");
    }
}
