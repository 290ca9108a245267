//! Gives each guarantee of a gate its own result.
//!
//! For example, no write succeeds while the leader's disk hangs. That fails `survives-hung-disk`,
//! and the guarantees after it can still pass. After a stale read they cannot, because the checks
//! stop at the first violation of each key.
//!
//! The results only divide the verdict of the run: the worst of them is that verdict.

mod doubts;

use std::time::Duration;

use checker_algorithms::linearizability;
use checker_base::history::History;
use checker_base::nemesis::{FaultLine, Note};
use checker_base::report::{CheckReport, Violation};
use checker_base::verdict::Verdict;
use checker_run_checks::guarantees::{self, Turn};
use checker_timeline::host::Host;
use checker_timeline::plan::{GuaranteePlan, RunPlan};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use self::doubts::Evidence;
use super::judgement::Judgement;
use crate::checks::{Class, guard};

/// The rows for what belongs to no guarantee, with their promises. No guarantee has such a name.
const BEFORE: [&str; 2] = ["before them", "The system works until its guarantees are tested."];
const FINAL_CHECKS: [&str; 2] = ["final checks", "The system and its data are whole in the end."];

/// The time of a violation that has none of its own, because only the end of the run shows it.
const AT_END: u64 = u64::MAX - 1;
const NEVER: u64 = u64::MAX;

/// An entry of `guarantees` in `verdict.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct GuaranteeResult {
    /// The name of the guarantee, or else `before them` or `final checks`.
    pub name: String,
    /// What the system promises.
    pub promise: String,
    /// Whether it has kept that promise.
    pub verdict: Verdict,
    /// The reason, or for a pass how long the outages were.
    pub detail: String,
}

/// A violation, and when it was seen.
struct Finding {
    time: u64,
    text: String,
    /// Whether the system was wrong, and not only unavailable.
    is_of_safety: bool,
}

/// Adds the check `guarantees` to the verdict of a gate, and then the result of each guarantee.
pub(super) fn add(
    verdict: &mut Judgement,
    history: &History,
    plan: &RunPlan,
    host: &Host,
    time_limit: Duration,
) {
    let turns = guarantees::turns(history, plan);
    let found = findings(&verdict.checks);
    // What excuses another check, such as a mistake in the system file, excuses this one too.
    // A check that was stopped might have found an excuse.
    let has_excuse = verdict.checks.iter().any(|check| {
        check.is_exempt() && Class::of(check) == Class::Outage
            || check.attachments.doubts_system_file
            || check.attachments.reached_time_limit
    });
    let is_unexplained = |turn: &Turn<'_>| !has_excuse && first_in(&found, turn).is_none();
    let check = || guarantees::check(history, plan, host, is_unexplained);
    let report = match guard::timed(guarantees::NAME, time_limit, check) {
        Ok(Some(report)) => report,
        Ok(None) => return,
        Err(report_of_limit) => *report_of_limit,
    };
    verdict.checks.push(report);
    verdict.merge_checks();

    let evidence = Evidence { verdict, history, plan, turns: &turns };
    verdict.guarantees = results(&evidence, &findings(&verdict.checks));
}

/// Lists all violations, the earliest first.
fn findings(checks: &[CheckReport]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for check in checks.iter().filter(|check| check.verdict == Verdict::Invalid) {
        let is_of_safety = !Class::of(check).is_about_availability();
        let mut violations =
            Vec::from_iter(check.violations.iter().map(|it| (seen(check, it), &it.summary)));
        if violations.is_empty() {
            violations.push((None, &check.detail));
        }
        for (time, summary) in violations {
            let text = format!("{}: {summary}", check.name);
            findings.push(Finding { time: time.unwrap_or(AT_END), text, is_of_safety });
        }
    }
    findings.sort_by_key(|finding| finding.time);
    findings
}

/// Returns when a violation was first seen. A lost element of a queue is dated by its enqueue,
/// which was no violation until a later operation of the proof missed it.
fn seen(check: &CheckReport, violation: &Violation) -> Option<u64> {
    if check.name != linearizability::NAME {
        return violation.time;
    }
    violation
        .operations
        .iter()
        .map(|operation| operation.completed)
        .max()
        .flatten()
        .max(violation.time)
}

/// Returns the violation that a guarantee is reported with. Wrong data weighs more than an outage.
fn first_in<'a>(findings: &'a [Finding], turn: &Turn<'_>) -> Option<&'a Finding> {
    let own = findings.iter().filter(|finding| turn.time.contains(&finding.time));
    own.min_by_key(|finding| !finding.is_of_safety)
}

fn results(evidence: &Evidence<'_>, findings: &[Finding]) -> Vec<GuaranteeResult> {
    let Evidence { plan, turns, .. } = *evidence;
    let begin = turns.first().map_or(AT_END, |turn| turn.time.start);
    let end = turns.last().map_or(AT_END, |turn| turn.time.end);
    let broken_at = findings.iter().find(|it| it.is_of_safety).map_or(NEVER, |it| it.time);

    let mut results = Vec::new();
    if let Some(finding) = findings.first().filter(|finding| finding.time < begin) {
        results.push(GuaranteeResult::new(BEFORE, Verdict::Invalid, finding.text.clone()));
    }
    for guarantee in plan.guarantees.iter().filter(|it| !it.is_left_out()) {
        let (verdict, detail) = result_of(guarantee, evidence, findings, broken_at);
        results.push(GuaranteeResult::new([&guarantee.name, &guarantee.promise], verdict, detail));
    }

    // After a violation of safety, the end of the run shows nothing new.
    if broken_at >= end {
        if let Some(finding) = findings.iter().find(|finding| finding.time >= end) {
            results.push(GuaranteeResult::new(
                FINAL_CHECKS,
                Verdict::Invalid,
                finding.text.clone(),
            ));
        } else if let Some(doubt) = evidence.doubt_at_end() {
            results.push(GuaranteeResult::new(FINAL_CHECKS, Verdict::Unknown, doubt));
        }
    }
    results
}

fn result_of(
    guarantee: &GuaranteePlan,
    evidence: &Evidence<'_>,
    findings: &[Finding],
    broken_at: u64,
) -> (Verdict, String) {
    let alone = format!("test it with --only {}", guarantee.name);
    let Some(turn) = evidence.turns.iter().find(|turn| turn.guarantee == guarantee) else {
        let why = match &guarantee.obstacle {
            Some(obstacle) if guarantee.rules.is_empty() => format!("not played: {obstacle}"),
            _ => format!("not played, because the run ended before its turn; {alone}"),
        };
        return (Verdict::Unknown, why);
    };
    if broken_at < turn.time.start {
        return (Verdict::Unknown, format!("it follows a violation of safety; {alone}"));
    }
    if let Some(finding) = first_in(findings, turn) {
        return (Verdict::Invalid, finding.text.clone());
    }
    if !turn.is_complete {
        let doubt = evidence.doubt_about(turn).unwrap_or_else(|| "the run ended during it".into());
        return (Verdict::Unknown, doubt);
    }
    let is_seen_only_at_end =
        broken_at != NEVER && evidence.turns.iter().all(|it| it.time.end <= broken_at);
    if is_seen_only_at_end {
        return (
            Verdict::Unknown,
            format!("it may have caused what the final checks found; {alone}"),
        );
    }
    let obstacle = guarantees::obstacle(evidence.history, evidence.plan, guarantee);
    match obstacle.or_else(|| evidence.doubt_about(turn)) {
        Some(doubt) => (Verdict::Unknown, doubt),
        None => (Verdict::Valid, figures(evidence, turn)),
    }
}

/// Says how long writes stopped at most, and how long the last node took to return after a heal.
fn figures(evidence: &Evidence<'_>, turn: &Turn<'_>) -> String {
    let outage = evidence.incidents(turn).filter_map(|incident| incident.write_gap_ns).max();
    let returns = evidence.lines(turn).filter(|line| Note::Rejoined.is(line));
    let slowest = returns.filter_map(|line| FaultLine::of(line).waited_ns()).max();
    let mut figures = Vec::new();
    for (what, time) in [("longest outage", outage), ("all nodes back after", slowest)] {
        figures.extend(time.map(|time| format!("{what} {:.1} s", time as f64 / 1e9)));
    }
    let slowdown = evidence.lines(turn).find_map(|line| FaultLine::of(line).slowdown());
    figures
        .extend(slowdown.filter(|it| *it > 1).map(|it| format!("its storm was {it} times slower")));
    figures.join("; ")
}

impl GuaranteeResult {
    fn new([name, promise]: [&str; 2], verdict: Verdict, detail: String) -> Self {
        Self { name: name.into(), promise: promise.into(), verdict, detail }
    }
}
