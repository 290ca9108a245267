//! Attributes the violations of a run to its scenarios.

use std::collections::BTreeMap;
use std::ops::Range;

use checker::analysis::Judgement;
use checker::history::History;
use checker::report::{CheckReport, Signature, Violation, without_signature};
use checker::run_checks::{convergence, progress, recovery};
use checker::verdict::Verdict;

use crate::search::job::Job;
use crate::search::state::data_loss::{DATA_LOSS, STALE_READ, first_loss};
use crate::search::state::record::{Sighting, Suspicion, UnknownCause};

/// Returns the violations, one for each fingerprint and set of faults. `spans` has the time of each
/// scenario that began.
pub(crate) fn sightings(
    job: &Job,
    run_verdict: &Judgement,
    history: &History,
    spans: &[Range<u64>],
) -> Vec<Sighting> {
    // The search's own limits give stalls instead.
    let counts = |check: &&CheckReport| match check.name.as_str() {
        recovery::NAME => job.requires_recovery,
        progress::NAME => !job.expects_failover,
        _ => true,
    };
    let violated = run_verdict.checks.iter().filter(|it| it.verdict == Verdict::Invalid);
    let mut found = BTreeMap::new();
    for (place, check) in violated.filter(counts).enumerate() {
        // A violated check that lists no violation still gives one sighting.
        let unexplained = check.violations.is_empty().then_some(None);
        for violation in check.violations.iter().map(Some).chain(unexplained) {
            let mut sighting = sighting(job, check, violation, spans);
            if check.attachments.from_injected_status.contains(&sighting.fingerprint) {
                continue;
            }
            let alias =
                run_verdict.logged_crashes().find_map(|it| it.alias_of(&sighting.fingerprint));
            sighting.alias = alias.map(String::from);
            let key = (place, sighting.fingerprint.clone(), sighting.needs.clone());
            found.entry(key).or_insert(sighting);
        }
    }

    // Stale reads of a register may hide a loss of data, which gets a sighting of its own.
    let has_stale_read = found.values().any(|it| it.fingerprint == STALE_READ);
    let may_have_lost = job.workload["workload"]["kind"] == "register" && has_stale_read;
    let loss = if may_have_lost { first_loss(history, &run_verdict.faults) } else { None };
    let loss = loss.map(|it| attributed(job, DATA_LOSS.into(), it.summary, Some(it.time), spans));
    loss.into_iter().chain(found.into_values()).collect()
}

fn sighting(
    job: &Job,
    check: &CheckReport,
    violation: Option<&Violation>,
    spans: &[Range<u64>],
) -> Sighting {
    let summary = violation.map_or(&check.detail, |violation| &violation.summary).clone();
    let is_own_progress_limit = check.name == progress::NAME && !job.requires_progress;
    let is_timeout = check.name == convergence::NAME || is_own_progress_limit;
    let time = violation.and_then(time_of);
    let fingerprint = violation.map_or_else(|| check.name.clone(), |it| check.fingerprint(it));
    let explanation = violation.map(Violation::brief_explanation).unwrap_or_default();

    // The signature of an outage is compared by its parts, and not as text.
    let (fingerprint, signature) = match violation.and_then(|it| it.outage.as_ref()) {
        Some(outage) => (without_signature(&fingerprint).into(), outage.signature.clone()),
        None => (fingerprint, Signature::default()),
    };
    let sighting = attributed(job, fingerprint, summary, time, spans);
    Sighting { is_timeout, explanation, signature, ..sighting }
}

/// Returns a suspicion if a violation rests only on a status that the search has injected. The
/// client may be right to believe that status, and has done nothing else.
pub(crate) fn believed_status(run_verdict: &Judgement) -> Option<Suspicion> {
    let mut checks = run_verdict.checks.iter();
    let fingerprint = checks.find_map(|check| check.attachments.from_injected_status.first())?;
    let text = format!(
        "a client took an injected 500 for a refusal and sent nothing further, which gave \
         `{fingerprint}`. If the server sends a 500 only for requests that it has not applied, that \
         is no bug: set `search: {{ skip: [responses] }}`"
    );
    Some(Suspicion { group: "injected status".into(), text })
}

/// Describes a violation that a check saw, but could not blame on the system. Bugs are rare, so
/// other runs that pass do not outweigh it.
pub(crate) fn withheld(check: &CheckReport, is_users_limit: bool) -> Option<String> {
    let is_late = is_users_limit && check.is_exempt();
    let may_be_violated = is_late || check.has_possible_violation;
    if check.verdict != Verdict::Unknown || !may_be_violated {
        return None;
    }
    Some(format!("{}: {}: {}", UnknownCause::PossibleViolation.name(), check.name, check.detail))
}

/// Builds a sighting that suspects the scenarios that were active then, or else all that began.
fn attributed(
    job: &Job,
    fingerprint: String,
    summary: String,
    time: Option<Range<u64>>,
    spans: &[Range<u64>],
) -> Sighting {
    let overlaps = |span: &Range<u64>| {
        time.as_ref().is_some_and(|time| span.start <= time.end && time.start < span.end)
    };
    let mut rules = Vec::from_iter((0..spans.len()).filter(|rule| overlaps(&spans[*rule])));
    if rules.is_empty() {
        let count = if spans.is_empty() { job.rules_by_scenario().len() } else { spans.len() };
        rules = (0..count).collect();
    }
    let needs = job.needs_of(&rules);
    Sighting { fingerprint, summary, rules, needs, ..Sighting::default() }
}

/// Returns the time between the last two operations of a violation. One showed the correct state,
/// and the next one did not. An outage has the time of its first failure.
fn time_of(violation: &Violation) -> Option<Range<u64>> {
    if let Some(outage) = &violation.outage {
        return Some(outage.began..outage.began);
    }
    let mut invoked = violation.operations.iter().rev().map(|operation| operation.invoked);
    let last = invoked.next();
    let to = violation.time.or(last)?;
    Some(invoked.next().unwrap_or(to).min(to)..to)
}
