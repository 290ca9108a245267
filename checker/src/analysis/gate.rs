//! Adds what is particular to the run of a guarantee: the check `guarantees`, and its row.

use std::time::Duration;

use checker_base::history::History;
use checker_base::nemesis::{FaultLine, Note};
use checker_base::report::CheckReport;
use checker_base::verdict::Verdict;
use checker_run_checks::guarantees;
use checker_timeline::host::Host;
use checker_timeline::plan::{GuaranteePlan, RunPlan};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::judgement::Judgement;
use super::unknown::Unknown;
use crate::checks::{Class, guard};

/// An entry of `guarantees` in `verdict.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct GuaranteeResult {
    /// The name of the guarantee.
    pub name: String,
    /// What the system promises.
    pub promise: String,
    /// Whether it has kept that promise.
    pub verdict: Verdict,
    /// The reason, or for a pass how long the outages were.
    pub detail: String,
    /// In a gate: whether `known` accepts all its violations, so that they do not fail the gate.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub known: bool,
    /// In a gate: the directory of its run, within that of the gate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<String>,
}

impl GuaranteeResult {
    /// Returns a result that is no known failure, and names no run.
    pub fn new(guarantee: &GuaranteePlan, verdict: Verdict, detail: String) -> Self {
        let name = guarantee.name.clone();
        let promise = guarantee.promise.clone();
        Self { name, promise, verdict, detail, known: false, run: None }
    }
}

/// Adds the check `guarantees` to the verdict of a run, and then the row of its guarantee.
pub(super) fn add(
    verdict: &mut Judgement,
    history: &History,
    plan: &RunPlan,
    host: &Host,
    time_limit: Duration,
) {
    let checks_waits = !verdict.checks.iter().any(explains_outage);
    let check = || guarantees::check(history, plan, host, checks_waits);
    let report = match guard::timed(guarantees::NAME, time_limit, check) {
        Ok(Some(report)) => report,
        Ok(None) => return,
        Err(report_of_limit) => *report_of_limit,
    };
    verdict.checks.push(report);
    verdict.merge_checks();

    if let [guarantee] = Vec::from_iter(plan.chosen_guarantees())[..] {
        let detail = detail(verdict, history, guarantee);
        verdict.guarantees = vec![GuaranteeResult::new(guarantee, verdict.verdict, detail)];
    }
}

/// Whether a check has already reported or excused that the system did not serve. One that was
/// stopped might have found an excuse.
fn explains_outage(check: &CheckReport) -> bool {
    let class = Class::of(check);
    let has_reported = check.verdict == Verdict::Invalid && class.is_about_availability();
    let has_excused = check.is_exempt() && class == Class::Outage;
    let may_excuse = check.attachments.doubts_system_file || check.attachments.reached_time_limit;
    has_reported || has_excused || may_excuse
}

/// Names the violation or the doubt that the report of the run begins with.
fn detail(verdict: &Judgement, history: &History, guarantee: &GuaranteePlan) -> String {
    if let Some(check) = verdict.checks.iter().find(|check| check.verdict == Verdict::Invalid) {
        let summary = check.violations.first().map_or(&check.detail, |first| &first.summary);
        return format!("{}: {summary}", check.name);
    }
    if let Some(obstacle) = guarantee.obstacle.as_ref().filter(|_| guarantee.rules.is_empty()) {
        return format!("not played: {obstacle}");
    }
    match Unknown::of(verdict) {
        Some(unknown) => unknown.to_string(),
        None => figures(verdict, history),
    }
}

/// Says how long writes stopped at most, and how long the last node took to return after a heal.
fn figures(verdict: &Judgement, history: &History) -> String {
    let outage = verdict.incidents.iter().filter_map(|incident| incident.write_gap_ns).max();
    let returns = Note::Rejoined.lines(history);
    let slowest = returns.filter_map(|line| FaultLine::of(line).waited_ns()).max();
    let mut figures = Vec::new();
    for (what, time) in [("longest outage", outage), ("all nodes back after", slowest)] {
        figures.extend(time.map(|time| format!("{what} {:.1} s", time as f64 / 1e9)));
    }
    let mut starts = Note::RuleStarted.lines(history);
    if let Some(slowdown @ 2..) = starts.find_map(|line| FaultLine::of(line).slowdown()) {
        figures.push(format!("its storm was {slowdown} times slower"));
    }
    figures.join("; ")
}
