//! The labelled lines that every report shows below the verdict.

use checker::judge::{RunVerdict, Unknown};
use checker::verdict::Verdict;

use super::{decisive, next_step};

/// Returns each remark with its label.
pub(super) fn remarks(verdict: &RunVerdict) -> impl Iterator<Item = (&'static str, String)> {
    let mut remarks = Vec::new();
    remarks.extend(failed_hook(verdict).map(|detail| ("hook", detail.clone())));
    remarks.extend(common_error(verdict).map(|error| ("error", error)));
    remarks.extend(allowed_errors(verdict).map(|error| ("allowed", error.clone())));
    remarks.extend(next_step(verdict).map(|step| ("next", step)));
    remarks.extend(verdict.warnings.iter().map(|warning| ("warning", warning.to_string())));
    remarks.into_iter()
}

/// Describes a hook that failed, unless the headline does. It may explain a violation.
fn failed_hook(verdict: &RunVerdict) -> Option<&String> {
    let check = verdict.checks.iter().find(|check| check.failed_hook.is_some())?;
    (decisive(verdict)?.name != check.name).then_some(&check.detail)
}

/// `12 × read (info): no such key`
fn common_error(verdict: &RunVerdict) -> Option<String> {
    let error = Unknown::of(verdict)?.common_error()?;
    let kinds = Vec::from_iter(error.operations.keys().map(String::as_str)).join(", ");
    Some(format!("{} × {kinds} ({}): {}", error.count(), error.outcome, error.reason))
}

/// An allowed error may be a bug, which matters unless the run has found one.
fn allowed_errors(verdict: &RunVerdict) -> impl Iterator<Item = &String> {
    let checks = verdict.checks.iter().filter(|_| verdict.verdict != Verdict::Invalid);
    checks.flat_map(|check| &check.allowed_errors)
}

#[cfg(test)]
mod tests {
    use faultline_base::console::Screen;

    use super::super::short;
    use super::super::tests::{info, judgement};
    use super::*;

    fn shown(verdict: &RunVerdict) -> String {
        short(Some(&info()), None, verdict, &Screen { width: 120, colours: false })
    }

    #[test]
    fn pass_shows_the_errors_that_it_allowed() {
        let mut pass = judgement(Verdict::Valid);
        pass.checks[0].allowed_errors = vec!["1 × the counter went back".into()];
        assert!(shown(&pass).contains("\nallowed  1 × the counter went back\n"));
    }

    #[test]
    fn unknown_shows_the_most_common_error_only_if_failed_operations_explain_it() {
        let has_error = |check: &str, ok| {
            let mut unknown = judgement(Verdict::Unknown);
            unknown.checks[0].name = check.into();
            unknown.operations.get_mut("read").unwrap().ok = ok;
            shown(&unknown).contains("\nerror    2 × read (fail): not the leader\n")
        };
        assert!(has_error("final-reads", 5) && has_error("recovery", 5));
        assert!(has_error("linearizable", 0));
        assert!(!has_error("linearizable", 5) && !has_error("faults-effective", 0));
    }

    #[test]
    fn failed_hook_is_shown_beside_a_violation() {
        let mut failure = judgement(Verdict::Invalid);
        let faults = &mut failure.checks[1];
        (faults.failed_hook, faults.detail) = (Some("`heal`".into()), "`heal` failed".into());
        assert!(shown(&failure).contains("\nhook     `heal` failed\n"));
    }
}
