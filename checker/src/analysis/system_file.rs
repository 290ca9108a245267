//! Keeps a mistake in the system file from deciding the verdict of a run.
//!
//! The file says what each response means, so a wrong file can cause a violation or hide one. If
//! the history shows a sign of that, `evidence` is unknown and quotes the response.
//!
//! * An operation was tried before the first fault, and never succeeded. No outage is then
//!   reported, and no violation that rests on its `fail` or `mismatch`. If other operations had
//!   worked and then stopped, that is an outage instead.
//! * The file cannot turn a response into a value, before the first fault or in all responses with
//!   data. No outage is then reported.
//! * A response that no rule covers would change a result, if it meant a missing key or a mismatch.
//!   The run then fails only if it would also fail with that meaning. Redirects are ignored, as are
//!   responses that writes get too, and those that read like a timeout or a missing leader.
//!
//! A rule such as `fail: status != 200` also covers the 404 of a missing key. So the last sign also
//! applies to a status under `fail`, if no read has found a key missing, and reads before the first
//! fault got that status only for keys that were not yet written.

#[cfg(test)]
mod tests;

use checker_base::history::{History, Outcome, View};
use checker_base::models::Model;
use checker_base::report::CheckReport;
use checker_base::text::name;
use checker_base::verdict::Verdict;
use checker_run_checks::client_errors::{ClientError, Exchanges};
use checker_run_checks::evidence;
use checker_run_checks::unknown_outcomes::is_overloaded;
use checker_timeline::demands::ClientKind;

use super::ambiguity;
use super::judgement::Judgement;
use super::recheck::recheck;
use crate::checks::{Class, Run};
use crate::settings::Settings;

/// A run whose clients a system file defines.
pub(super) struct Doubts<'a> {
    pub(super) history: &'a History,
    pub(super) model: Model,
    pub(super) settings: &'a Settings,
    pub(super) run: &'a Run,
}

/// Whether the clients of a run could tell when the system served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Clients {
    Worked,
    DidNotWork,
}

impl Doubts<'_> {
    /// Makes the checks unknown whose verdict may come from the file.
    pub(super) fn apply(&self, verdict: &mut Judgement) -> Clients {
        if is_overloaded(self.history) {
            // The warning `unknown-outcomes` says what to change.
            withdraw_outages(verdict);
            return Clients::Worked;
        }
        let Some(client) = self.run.plan.demands.client else { return Clients::Worked };
        let has_rules = client == ClientKind::Rules;

        let error = ClientError::find(self.history, &self.run.plan.expect.ok, &self.run.host);
        if let Some(error) = error {
            withdraw_outages(verdict);
            if has_rules && let ClientError::NeverSucceeded(attempt) = error {
                self.withdraw_violations_from(attempt, verdict);
            }
            report(error.describe(self.history), verdict);
            return Clients::DidNotWork;
        }

        let is_proven_wrong = verdict.checks.iter().any(is_safety_violation);
        if has_rules && !is_proven_wrong {
            self.report_decisive_response(verdict);
        }
        Clients::Worked
    }

    fn judge(&self, changed: &History) -> Option<Judgement> {
        recheck(changed, self.model, self.settings, Some(self.run)).map(|it| it.judgement)
    }

    /// Withdraws the violations that disappear if the failures of one kind of operation count as
    /// *info*. With `ok: status == 200` and `fail: status != 200`, for example, a server that
    /// responds with 204 seems to apply every write that it refuses.
    fn withdraw_violations_from(&self, attempt: View<'_>, verdict: &mut Judgement) {
        let mut failures = Vec::new();
        for (place, operation) in self.history.views().enumerate() {
            if operation.f() == attempt.f() && operation.outcome() == Outcome::Fail {
                failures.push(place);
            }
        }
        if failures.is_empty() || verdict.first_fingerprint().is_none() {
            return;
        }

        let mut cautious = self.history.clone();
        cautious.make_indefinite(&failures);
        let Some(without_failures) = self.judge(&cautious) else { return };
        let cause = format!("that rests on the rules for `{}`", name(attempt.f()));
        for check in verdict.checks.iter_mut().filter(|it| it.verdict == Verdict::Invalid) {
            let other = without_failures.check(&check.name);
            if other.is_some_and(|other| other.verdict != Verdict::Invalid) {
                *check = CheckReport::possible_violation(&check.name, check.summary(), &cause);
            }
        }
    }

    /// Reports a response that no rule covers, if its likely meaning changes the result of a check.
    fn report_decisive_response(&self, verdict: &mut Judgement) {
        for reading in ambiguity::without_rule(self.history, self.model, self.settings) {
            let Some(other) = self.judge(&reading.history) else { continue };
            let Some(consequence) = difference(verdict, &other) else { continue };
            let exchanges = Exchanges::of(self.history);
            let operations = reading.places.iter().map(|place| self.history.view(*place));
            let Some(uncovered) = exchanges.best(operations) else { continue };
            let doubt = format!(
                "the verdict depends on a response that the system file does not read as a \
                 result: {}. If that means that {}, then {consequence}",
                exchanges.quote(uncovered),
                reading.meaning,
            );
            // A run that fails with both meanings has found a bug either way.
            if other.verdict != Verdict::Invalid {
                withdraw_outages(verdict);
            }
            return report(doubt, verdict);
        }
    }
}

fn is_safety_violation(check: &CheckReport) -> bool {
    Class::of(check) == Class::Safety && check.verdict == Verdict::Invalid
}

/// Names a check that has another result in the other reading: one of safety that no longer holds,
/// or else one whose complaint comes from these responses.
fn difference(verdict: &Judgement, other: &Judgement) -> Option<String> {
    let pairs = verdict.checks.iter().filter_map(|check| Some((check, other.check(&check.name)?)));
    let mut pairs = Vec::from_iter(pairs);
    for (check, changed) in &pairs {
        let is_worse = changed.verdict != Verdict::Valid && changed.verdict != check.verdict;
        if Class::of(check) == Class::Safety && is_worse {
            return Some(format!("`{}` does not hold: {}", check.name, changed.summary()));
        }
    }
    pairs.retain(|(check, changed)| {
        check.verdict != Verdict::Valid && check.detail != changed.detail
    });
    pairs.first().map(|(check, _)| format!("`{}` has another result", check.name))
}

/// Clients that do not work cannot tell whether the system served.
fn withdraw_outages(verdict: &mut Judgement) {
    for check in &mut verdict.checks {
        let is_outage = Class::of(check) == Class::Outage && check.verdict != Verdict::Valid;
        if is_outage {
            let detail = "not checked, because the clients did not work";
            *check = CheckReport::new(&check.name, Verdict::Unknown, detail);
        }
    }
}

/// Reports a doubt as the check `evidence`, and merges the verdicts again.
fn report(doubt: String, verdict: &mut Judgement) {
    let mut report = CheckReport::new(evidence::NAME, Verdict::Unknown, doubt);
    report.attachments.doubts_system_file = true;
    match verdict.checks.iter_mut().find(|check| check.name == evidence::NAME) {
        Some(check) => *check = report,
        None => verdict.checks.push(report),
    }
    verdict.merge_checks();
}
