//! What a campaign keeps of a run.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use checker::History;
use checker::analysis::Judgement;
use checker::mutation::{self, Noticed};
use checker::report::{CheckReport, LoggedCrash, Warning};
use checker::run_checks::latency;
use checker::run_checks::{availability, commands};
use checker::verdict::{ExitCode, Verdict};
use faultline_base::bounded_file::{RECORDED_MIB_MAX, read_lossy};
use faultline_base::run_directory::{LATEST, RunInfo};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::runner::{Attempt, MESSAGES, RUNS, Run, RunPlan, RunResult};

/// The result of a run, from the best to the worst.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum RunOutcome {
    Valid,
    Undecided,
    /// The run itself failed.
    Failed,
    Violation,
}

/// A run in one line.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Record {
    /// The result. It comes first, so that the worst record of a run is the greatest.
    pub outcome: RunOutcome,
    #[serde(flatten)]
    pub plan: RunPlan,
    /// How long it took, in milliseconds.
    pub took_ms: u64,
    /// The fingerprints of all violations. The first one is that of the report's first violation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub violations: Vec<String>,
    /// The summary and the explanation of the first violation with each fingerprint.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub explanations: BTreeMap<String, Vec<String>>,
    /// The crashes that have two fingerprints: that of the exit, and that of a log line.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) logged_crashes: BTreeSet<LoggedCrash>,
    /// The violated checks that the workload leaves out.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) skipped_violations: BTreeSet<String>,
    /// Why the run was unknown, or failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Availability, latencies and operations. A name ends with its unit.
    #[serde(rename = "figures", default, skip_serializing_if = "BTreeMap::is_empty")]
    pub metrics: BTreeMap<String, u64>,
    /// The mutation score of the run, by the kind of mutant.
    #[serde(rename = "notices", default, skip_serializing_if = "BTreeMap::is_empty")]
    pub mutation_scores: BTreeMap<String, Noticed>,
    /// The kinds of faults that had an effect.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub faults: BTreeSet<String>,
    /// The situations that the run reached, as in `coverage` of its `run.json`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub reached: BTreeSet<String>,
    /// Whether the run reached each SDK assertion, by its message.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub assertions: BTreeMap<String, bool>,
    /// The run directory, if it was kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(rename = "recording")]
    pub run_directory: Option<PathBuf>,
    /// The warnings of the run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
    /// The attempts before this one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier: Vec<Attempt>,
    /// The check that gave the `reason`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) unknown_check: Option<String>,
    /// Whether only a slow host made it unknown.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub slow_host: bool,
    /// Whether it has a violation, and would be unknown without that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) otherwise_unknown: bool,
}

impl Record {
    pub(super) fn new(run: &Run) -> Self {
        let run_verdict = run.result.as_ref().map(|result| &result.run_verdict);
        let reason = run.unknown().map(|unknown| unknown.to_string());
        let warnings = run.result.as_ref().map(|result| result.run_verdict.warnings.clone());
        let run_directory = run.result.as_ref().map(|result| result.directory.clone());
        let info = run_directory.as_deref().and_then(|directory| RunInfo::read(directory).ok());
        let faults = run_verdict.into_iter().flat_map(|run_verdict| &run_verdict.faults);
        let faults = faults.filter(|fault| fault.effective).map(|fault| fault.kind.clone());
        let logged_crashes = run_verdict.into_iter().flat_map(Judgement::logged_crashes);
        Self {
            logged_crashes: logged_crashes.cloned().collect(),
            outcome: run.exit_code.into(),
            plan: run.plan.clone(),
            took_ms: run.took.as_millis() as u64,
            violations: run_verdict.map(violations).unwrap_or_default(),
            explanations: run_verdict.map(explanations).unwrap_or_default(),
            skipped_violations: run_verdict.map(skipped_violations).unwrap_or_default(),
            reason: reason.or_else(|| run.error.clone()),
            metrics: run.result.as_ref().map(metrics).unwrap_or_default(),
            mutation_scores: run_verdict.map(mutation_scores).unwrap_or_default(),
            faults: faults.collect(),
            reached: info.map(|info| info.coverage).unwrap_or_default(),
            assertions: run_verdict.map(|it| commands::reached(&it.checks)).unwrap_or_default(),
            run_directory,
            warnings: warnings.unwrap_or_default(),
            earlier: run.earlier.clone(),
            unknown_check: run.unknown_check(),
            slow_host: run.unknown().is_some_and(|unknown| unknown.is_only_due_to_host()),
            otherwise_unknown: run_verdict.is_some_and(is_otherwise_unknown),
        }
    }

    /// Whether it passed, but not at the first attempt.
    pub fn is_flaky(&self) -> bool {
        self.outcome == RunOutcome::Valid && !self.earlier.is_empty()
    }

    /// Returns why it ended before any operation succeeded, if it did.
    pub(super) fn start_failure(&self) -> Option<&str> {
        let has_failed = match self.outcome {
            RunOutcome::Failed => true,
            RunOutcome::Undecided => self.metrics.get("succeeded_operations") == Some(&0),
            RunOutcome::Valid | RunOutcome::Violation => false,
        };
        if has_failed { self.reason.as_deref() } else { None }
    }

    /// Returns that reason without its numbers, such as ports and names of nodes.
    pub fn kind_of_start_failure(&self) -> Option<String> {
        Some(self.start_failure()?.replace(|c: char| c.is_ascii_digit(), ""))
    }

    /// Returns the last directory of a run that failed, within the campaign in `directory`.
    pub fn failed_run_within(&self, directory: &Path) -> Option<PathBuf> {
        let entry = Path::new(RUNS).join(self.plan.id());
        let run = directory.join(&entry).join(LATEST).read_link().ok()?;
        Some(entry.join(run.file_name()?))
    }

    /// Returns what the process of the run has printed on standard error, in the campaign in
    /// `directory`.
    pub fn messages(&self, directory: &Path) -> String {
        let file = directory.join(RUNS).join(self.plan.id()).join(MESSAGES);
        read_lossy(&file, RECORDED_MIB_MAX).unwrap_or_default()
    }

    /// Returns its fingerprints, with only that of the exit for a crash that has two.
    pub(crate) fn distinct_violations(&self) -> impl Iterator<Item = &str> {
        let is_alias = |it: &&str| self.logged_crashes.iter().any(|crash| crash.line == *it);
        self.violations.iter().map(String::as_str).filter(move |it| !is_alias(it))
    }

    /// Returns its run directory as `trials/TRIAL/RUN`, if the campaign in `directory` has that.
    pub fn run_within(&self, directory: &Path) -> Option<PathBuf> {
        let run_directory = self.run_directory.as_deref()?;
        let entry = run_directory.parent()?.file_name()?;
        let run = run_directory.file_name()?;
        let path = Path::new(RUNS).join(entry).join(run);
        if directory.join(&path).is_dir() { Some(path) } else { None }
    }

    /// Returns what the run has in common with others of the same cause: the fingerprint of its
    /// first violation, or the check that was unknown in this or the first attempt.
    pub fn cause(&self) -> &str {
        if let Some(violation) = self.violations.first() {
            return violation;
        }
        let (check, reason) = match (&self.reason, self.earlier.first()) {
            (Some(reason), _) if self.outcome == RunOutcome::Undecided => {
                (&self.unknown_check, reason)
            }
            (Some(error), _) => return error,
            (None, Some(attempt)) => (&attempt.unknown_check, &attempt.reason),
            (None, None) => return "",
        };
        check.as_deref().unwrap_or(reason)
    }
}

fn is_otherwise_unknown(run: &Judgement) -> bool {
    let has_unknown_check = run.checks.iter().any(|it| it.verdict == Verdict::Unknown);
    run.verdict == Verdict::Invalid && (has_unknown_check || successes(run) == 0)
}

pub(super) fn successes(run: &Judgement) -> u64 {
    run.operations.values().map(|counts| counts.ok).sum()
}

fn explanations(run_verdict: &Judgement) -> BTreeMap<String, Vec<String>> {
    let mut explanations = BTreeMap::new();
    for check in &run_verdict.checks {
        for violation in &check.violations {
            let text = || [vec![violation.summary.clone()], violation.brief_explanation()].concat();
            explanations.entry(check.fingerprint(violation)).or_insert_with(text);
        }
    }
    explanations
}

fn skipped_violations(run_verdict: &Judgement) -> BTreeSet<String> {
    let violated = run_verdict.skipped().filter(|check| check.verdict == Verdict::Invalid);
    violated.map(|check| check.name.clone()).collect()
}

fn mutation_scores(run_verdict: &Judgement) -> BTreeMap<String, Noticed> {
    let found = mutation::scores(&run_verdict.checks).into_iter();
    found.map(|(kind, score)| (kind.name().to_string(), score)).collect()
}

/// Returns all fingerprints, that of the report's first violation first. For a crash that has two,
/// that is the one of the exit, whose signature is more exact.
pub(super) fn violations(run_verdict: &Judgement) -> Vec<String> {
    let Some(first) = run_verdict.first_fingerprint() else { return Vec::new() };
    let crash = run_verdict.logged_crashes().find(|crash| crash.line == first);
    let first = crash.map_or(first, |crash| crash.exit.clone());
    let others = run_verdict.fingerprints().into_iter().filter(|other| *other != first);
    [first.clone()].into_iter().chain(others).collect()
}

/// Returns the metrics by which systems are compared.
fn metrics(result: &RunResult) -> BTreeMap<String, u64> {
    let RunResult { directory, run_verdict } = result;
    let mut metrics = BTreeMap::new();
    metrics.insert("succeeded_operations".to_string(), successes(run_verdict));

    let gap =
        run_verdict.check(availability::NAME).and_then(|check| check.figures.get("longest_gap_ns"));
    if let Some(gap) = gap.and_then(Value::as_u64) {
        metrics.insert("longest_gap_ns".to_string(), gap);
    }

    if let Ok(history) = History::read(&directory.join("history.jsonl")) {
        metrics.extend(latencies(&latency::check(&history, &BTreeMap::new())));
    }
    metrics
}

/// Returns the 99th percentiles: `read_latency_p99_ns`.
fn latencies(report: &CheckReport) -> impl Iterator<Item = (String, u64)> + '_ {
    report.figures.iter().filter_map(|(name, quantiles)| {
        let name = name.strip_suffix("_ns")?;
        Some((format!("{name}_p99_ns"), quantiles["p99"].as_u64()?))
    })
}

impl From<ExitCode> for RunOutcome {
    fn from(code: ExitCode) -> Self {
        match code {
            ExitCode::Valid => Self::Valid,
            ExitCode::Undecided => Self::Undecided,
            ExitCode::Usage | ExitCode::RunFailed => Self::Failed,
            ExitCode::Violation => Self::Violation,
        }
    }
}

impl From<RunOutcome> for ExitCode {
    fn from(outcome: RunOutcome) -> Self {
        match outcome {
            RunOutcome::Valid => Self::Valid,
            RunOutcome::Undecided => Self::Undecided,
            RunOutcome::Failed => Self::RunFailed,
            RunOutcome::Violation => Self::Violation,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::examples::record;
    use super::*;

    #[test]
    fn cause_of_an_unknown_run_is_its_check_whatever_the_reason_says() {
        let reason = Some("too slow: 3 s".into());
        let reworded = Record { reason, ..record(1, RunOutcome::Undecided, &[]) };
        assert_eq!(reworded.cause(), "host");
    }
}
