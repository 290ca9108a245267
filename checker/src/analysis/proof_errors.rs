//! Adds to the explanation of a violation the errors that its operations ended with.

use std::collections::{BTreeMap, BTreeSet};

use checker_base::history::History;
use checker_base::report::{CheckReport, OperationReport, Violation};
use checker_base::text::{cite, printable};

use crate::checks::{Tag, has_tag};

/// The most errors that one proof quotes.
const ERRORS_MAX: usize = 3;

/// The errors of operations, by process and time of invocation.
type Errors<'a> = BTreeMap<(u64, u64), &'a str>;

/// Extends the explanations. Those of commands quote the output already, and the outages of a run
/// get their commonest error.
pub(super) fn explain(checks: &mut [CheckReport], history: &History, is_run: bool) {
    let checks = checks.iter_mut().filter(|check| !has_tag(check, Tag::QuotesOutput));
    let mut violations = Vec::from_iter(checks.flat_map(|check| &mut check.violations));
    violations.retain(|violation| !is_run || violation.outage.is_none());
    let errors = errors(violations.iter().flat_map(|it| &it.operations), history);
    for violation in violations {
        let steps = steps(violation, &errors);
        violation.explanation.extend(steps);
    }
}

fn errors<'a, 'b>(
    operations: impl Iterator<Item = &'b OperationReport>,
    history: &'a History,
) -> Errors<'a> {
    let failed = operations.filter(|it| it.outcome != "ok");
    let wanted = BTreeSet::from_iter(failed.map(|it| (it.process, it.invoked)));
    if wanted.is_empty() {
        return Errors::new();
    }
    let all =
        history.views().filter_map(|it| Some(((it.process(), it.invoked_time()), it.error()?)));
    all.filter(|(id, _)| wanted.contains(id)).collect()
}

/// Quotes each distinct error once, unless the explanation has it.
fn steps(violation: &Violation, errors: &Errors<'_>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let mut steps = Vec::new();
    for report in &violation.operations {
        let OperationReport { process, operation, outcome, invoked, .. } = report;
        let Some(error) = errors.get(&(*process, *invoked)) else { continue };
        let error = printable(error);
        let is_quoted = violation.explanation.iter().any(|step| step.contains(&error));
        if is_quoted || !seen.insert(error.clone()) {
            continue;
        }
        let client = cite(&report.client(), None, report.line());
        steps.push(format!("The error of {operation} by {client} ({outcome}): {error}"));
        if steps.len() == ERRORS_MAX {
            break;
        }
    }
    steps
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::history;
    use checker_base::report::Fingerprint;

    use super::*;

    #[test]
    fn proof_quotes_each_error_of_its_operations_once() {
        let history = history(&[
            (0, "0 invoke write 6"),
            (1, "0 info write 6 no-quorum"),
            (2, "1 invoke write 7"),
            (3, "1 info write 7 no-quorum"),
            (4, "2 invoke write 8"),
            (5, "2 fail write 8 unrelated"),
        ]);
        let violation =
            Violation::new(Fingerprint::new("stale read"), "stale read".into(), Vec::new())
                .with_operations(history.views().take(2).map(OperationReport::of).collect());
        let mut checks = [CheckReport::invalid("linearizable", "", vec![violation])];
        explain(&mut checks, &history, false);
        let step = "The error of write 6 by process 0 (info): no-quorum";
        assert_eq!(checks[0].violations[0].explanation, [step]);
    }
}
