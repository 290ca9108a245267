//! The labelled lines that every report shows below the verdict.

use checker::analysis::{Judgement, Unknown};
use checker::report::Warning;
use checker::run_checks::faults_effective;
use checker::verdict::Verdict;

use super::{decisive, next_step, seconds};

/// Returns each remark with its label.
pub(super) fn remarks(verdict: &Judgement) -> impl Iterator<Item = (&'static str, String)> {
    let mut remarks = Vec::new();
    remarks.extend(failed_hook(verdict).map(|detail| ("hook", detail.clone())));
    remarks.extend(damaged_files(verdict).map(|files| ("damaged", files)));
    remarks.extend(common_error(verdict).map(|error| ("error", error)));
    remarks.extend(allowed_errors(verdict).map(|error| ("allowed", error.clone())));
    // A warning has its own advice.
    if Unknown::of(verdict).is_none_or(|unknown| unknown.warning().is_none()) {
        remarks.extend(next_step(verdict).map(|step| ("next", step)));
    }
    remarks.extend(doubt_beside_violation(verdict).map(|note| ("note", note)));
    remarks.extend(never_injected(verdict).map(|note| ("note", note)));
    remarks.extend(not_compared(verdict).map(|note| ("note", note)));
    // The name is what `expect.allow_warnings` and `faultline explain` take.
    let named = |warning: &Warning| format!("{warning} [{}]", warning.kind.name());
    remarks.extend(verdict.warnings.iter().map(|warning| ("warning", named(warning))));
    remarks.extend(verdict.allowed_warnings.iter().map(|it| ("allowed", it.message.clone())));
    remarks.extend(verdict.notes.iter().map(|note| ("note", named(note))));
    remarks.into_iter()
}

/// A run that fails shows only its violation, which a mistake in the system file may disguise.
fn doubt_beside_violation(verdict: &Judgement) -> Option<String> {
    let doubt = verdict.checks.iter().find(|check| check.attachments.doubts_system_file)?;
    let has_failed = verdict.verdict == Verdict::Invalid;
    has_failed.then(|| format!("{}; try the file with `faultline doctor`", doubt.detail))
}

/// Names the faults of `one_of` that a rule never injected. A bug may need just these.
fn never_injected(verdict: &Judgement) -> Option<String> {
    let check = verdict.check(faults_effective::NAME)?;
    let mut rules = Vec::new();
    for (rule, faults) in &check.attachments.never_injected {
        rules.push(format!("rule {rule} never injected `{}`", faults.join("`, `")));
    }
    if rules.is_empty() {
        return None;
    }
    Some(format!("{}; to test a fault with every seed, give it its own rule", rules.join("; ")))
}

/// Names the incidents of a pass after which the system was not compared with its baseline.
fn not_compared(verdict: &Judgement) -> Option<String> {
    if verdict.verdict != Verdict::Valid {
        return None;
    }
    let numbered = (1..).zip(&verdict.incidents);
    let mut all = numbered.filter_map(|(number, it)| Some((number, it.not_compared?)));
    let (number, reason) = all.next()?;
    let more = match all.count() {
        0 => String::new(),
        1 => "; nor was one more".into(),
        count => format!("; nor were {count} more"),
    };
    Some(format!("incident {number} was not compared with a baseline, because {reason}{more}"))
}

/// Describes a hook that failed, unless the headline does. It may explain a violation.
fn failed_hook(verdict: &Judgement) -> Option<&String> {
    let check = verdict.checks.iter().find(|check| check.attachments.failed_hook.is_some())?;
    (decisive(verdict)?.name != check.name).then_some(&check.detail)
}

/// Names the files that the last power loss before the first violation damaged. An unknown verdict
/// has those of the last power loss.
fn damaged_files(verdict: &Judgement) -> Option<String> {
    if verdict.verdict == Verdict::Valid {
        return None;
    }
    let check = verdict.check(faults_effective::NAME)?;
    let violations = verdict.checks.iter().flat_map(|check| &check.violations);
    let first = violations.filter_map(|violation| violation.time).min().unwrap_or(u64::MAX);
    verdict.faults.iter().rev().find_map(|fault| {
        let began = fault.began?;
        let files = check.attachments.damaged_files.get(&fault.id)?;
        (began <= first).then(|| format!("by the power loss at {} s: {files}", seconds(began)))
    })
}

/// `12 × read (info): no such key`
fn common_error(verdict: &Judgement) -> Option<String> {
    let error = Unknown::of(verdict)?.common_error()?;
    let kinds = Vec::from_iter(error.operations.keys().map(String::as_str)).join(", ");
    Some(format!("{} × {kinds} ({}): {}", error.count(), error.outcome, error.reason))
}

/// An allowed error may be a bug, which matters unless the run has found one.
fn allowed_errors(verdict: &Judgement) -> impl Iterator<Item = &String> {
    let checks = verdict.checks.iter().filter(|_| verdict.verdict != Verdict::Invalid);
    checks.flat_map(|check| &check.attachments.allowed_errors)
}

#[cfg(test)]
mod tests {
    use faultline_base::console::Screen;

    use super::super::short;
    use super::super::tests::{info, run_verdict};
    use super::*;

    fn shown(verdict: &Judgement) -> String {
        short(Some(&info()), None, verdict, &Screen { width: 120, height: None, colours: false })
    }

    #[test]
    fn pass_shows_the_errors_that_it_allowed() {
        let mut pass = run_verdict(Verdict::Valid);
        pass.checks[0].attachments.allowed_errors = vec!["1 × the counter went back".into()];
        assert!(shown(&pass).contains("\nallowed  1 × the counter went back\n"));
    }

    #[test]
    fn unknown_shows_the_most_common_error_only_if_failed_operations_explain_it() {
        let has_error = |check: &str, ok| {
            let mut unknown = run_verdict(Verdict::Unknown);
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
        let mut failure = run_verdict(Verdict::Invalid);
        let faults = &mut failure.checks[1];
        faults.attachments.failed_hook = Some("`heal`".into());
        faults.detail = "`heal` failed".into();
        assert!(shown(&failure).contains("\nhook     `heal` failed\n"));
    }

    #[test]
    fn failure_names_the_files_that_an_earlier_power_loss_damaged() {
        let mut failure = run_verdict(Verdict::Invalid);
        failure.checks[1].name = faults_effective::NAME.into();
        failure.checks[1]
            .attachments
            .damaged_files
            .insert("f1".into(), "on n1, vote is empty".into());
        let line = "\ndamaged  by the power loss at 1.000 s: on n1, vote is empty\n";
        assert!(shown(&failure).contains(line));
        failure.faults[0].began = Some(u64::MAX);
        assert!(!shown(&failure).contains("damaged"));
    }
}
