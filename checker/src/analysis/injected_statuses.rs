//! Finds the violations that rest on a status which Faultline made up.
//!
//! A server may promise that a 500 means "not applied". Its client then reports a definite failure
//! for a request whose response Faultline has replaced by a 500. The request was applied, so the
//! history has a violation, although neither the server nor the client has a bug.

use std::collections::BTreeSet;

use checker_base::history::History;
use checker_base::models::Model;
use checker_base::report::CheckReport;
use checker_base::verdict::Verdict;
use checker_timeline::lost_responses::hit_operations;

use super::judgement::Judgement;
use super::recheck::recheck;
use crate::checks::Run;
use crate::settings::Settings;

const STEP: &str = "This is a violation only because a client believed a status that Faultline \
    injected. It is no bug if the server sends that status only for requests that it has not applied.";

/// Marks the violations that disappear if such failures count as *info*.
pub(super) fn mark(
    verdict: &mut Judgement,
    history: &History,
    model: Model,
    settings: &Settings,
    run: &Run,
) {
    if verdict.first_fingerprint().is_none() {
        return;
    }
    let believers = hit_operations(history).into_iter().filter(|it| it.believed_injected_status());
    let believers = Vec::from_iter(believers.map(|it| it.place));
    if believers.is_empty() {
        return;
    }

    let mut cautious = history.clone();
    cautious.make_indefinite(&believers);
    let Some(without_belief) = recheck(&cautious, model, settings, Some(run)) else { return };
    for report in &mut verdict.checks {
        if let Some(other) = without_belief.judgement.check(&report.name) {
            mark_vanished(report, other);
        }
    }
}

fn mark_vanished(report: &mut CheckReport, without_belief: &CheckReport) {
    let all = BTreeSet::from_iter(report.fingerprints());
    let remaining = BTreeSet::from_iter(without_belief.fingerprints());
    // A check may stop at its first violation, and one of these may have hidden a real one. More
    // open operations may also exhaust its limits.
    if !remaining.is_subset(&all) || without_belief.verdict == Verdict::Unknown {
        return;
    }

    let vanished = &all - &remaining;
    let fingerprints = report.fingerprints();
    for (violation, fingerprint) in report.violations.iter_mut().zip(fingerprints) {
        if vanished.contains(&fingerprint) {
            violation.explanation.push(STEP.into());
        }
    }
    report.attachments.from_injected_status = vanished;
}
