//! How reports show the checks that a workload leaves out.

use checker::analysis::Judgement;
use checker::report::CheckReport;
use checker::run_checks::skipped_checks;
use checker::verdict::Verdict;

use super::word;

/// A row of the table of checks.
pub(super) struct Row {
    /// The verdict, unless it does not count.
    pub(super) verdict: Option<Verdict>,
    pub(super) name: String,
    pub(super) detail: String,
}

impl Row {
    pub(super) fn word(&self) -> &'static str {
        self.verdict.map_or("skipped", word)
    }
}

/// Returns the checks that count for the verdict.
pub(super) fn counted(run_verdict: &Judgement) -> impl Iterator<Item = &CheckReport> {
    run_verdict.checks.iter().filter(|check| check.name != skipped_checks::NAME)
}

/// Returns the table of checks. The skipped ones come last, and those that hold share a row.
pub(super) fn rows(run_verdict: &Judgement) -> Vec<Row> {
    let row = |verdict, name: &str, detail| Row { verdict, name: name.into(), detail };
    let counts = |check: &CheckReport| row(Some(check.verdict), &check.name, check.detail.clone());
    let mut rows: Vec<_> = counted(run_verdict).map(counts).collect();
    let (valid, others): (Vec<_>, Vec<_>) =
        run_verdict.skipped().partition(|check| check.verdict == Verdict::Valid);
    rows.extend(others.into_iter().map(|check| row(None, &check.name, result(check))));
    match valid[..] {
        [] => {}
        [check] => rows.push(row(None, &check.name, result(check))),
        _ => {
            let detail = format!("left out by `checks`, and valid: {}", names(valid));
            rows.push(row(None, skipped_checks::NAME, detail));
        }
    }
    rows
}

/// Describes the result of a skipped check.
pub(super) fn result(check: &CheckReport) -> String {
    let first = check.violations.first().map(|first| format!("; first: {}", first.summary));
    let state = state(check.verdict);
    let first = first.unwrap_or_default();
    format!("left out by `checks`, and {state}: {}{first}", check.detail)
}

/// Names the skipped checks with the worst result, unless all hold. A pass says less then.
pub(super) fn caveat(run_verdict: &Judgement) -> Option<String> {
    let worst =
        run_verdict.skipped().map(|check| check.verdict).max().filter(|v| *v != Verdict::Valid)?;
    let names = names(run_verdict.skipped().filter(|check| check.verdict == worst));
    Some(format!("left out by `checks`, and {}: {names}", state(worst)))
}

fn state(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Valid => "valid",
        Verdict::Unknown => "unknown",
        Verdict::Invalid => "VIOLATED",
    }
}

fn names<'a>(checks: impl IntoIterator<Item = &'a CheckReport>) -> String {
    checks.into_iter().map(|check| check.name.as_str()).collect::<Vec<_>>().join(", ")
}
