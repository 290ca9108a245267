//! The result of all checks of a history or a run.

use std::collections::{BTreeMap, BTreeSet};

use checker_base::report::{CheckReport, LoggedCrash, Warning};
use checker_base::verdict::{FailureReason, FaultReport, OutcomeCounts, Verdict};
use checker_run_checks::incidents::Incident;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::gate::GuaranteeResult;

/// The result of all checks of a run or a history: the content of `verdict.json`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Judgement {
    /// All checks merged.
    pub verdict: Verdict,
    /// All checks, in the order of the report.
    pub checks: Vec<CheckReport>,
    /// The result of each guarantee of a gate, or that of the guarantee of one of its runs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub guarantees: Vec<GuaranteeResult>,
    /// All faults of the history.
    pub faults: Vec<FaultReport>,
    /// The number of operations by kind and outcome.
    pub operations: BTreeMap<String, OutcomeCounts>,
    /// Why operations did not succeed, the most frequent reason first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failures: Vec<FailureReason>,
    /// What the faults did to the system.
    #[serde(default)]
    pub incidents: Vec<Incident>,
    /// What keeps the run from passing, although no check fails.
    #[serde(default)]
    pub warnings: Vec<Warning>,
    /// The warnings that the workload accepts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub allowed_warnings: Vec<Warning>,
    /// What a reader should know of the run. It changes no verdict.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<Warning>,
}

impl Judgement {
    /// Merges the reports of checks. It has no faults and no operations yet.
    pub fn of_checks(checks: Vec<CheckReport>) -> Self {
        let verdicts = checks.iter().map(|check| check.verdict);
        Self {
            verdict: verdicts.fold(Verdict::Valid, Verdict::merge),
            checks,
            guarantees: Vec::new(),
            faults: Vec::new(),
            operations: BTreeMap::new(),
            failures: Vec::new(),
            incidents: Vec::new(),
            warnings: Vec::new(),
            allowed_warnings: Vec::new(),
            notes: Vec::new(),
        }
    }

    /// Merges the verdicts of the checks again, after some have changed.
    pub(super) fn merge_checks(&mut self) {
        let verdicts = self.checks.iter().map(|check| check.verdict);
        self.verdict = verdicts.fold(Verdict::Valid, Verdict::merge);
    }

    /// Returns the report of a check.
    pub fn check(&self, name: &str) -> Option<&CheckReport> {
        self.checks.iter().find(|check| check.name == name)
    }

    /// Whether a fault has certainly had no effect. A hook without a response may have had one.
    pub fn is_without_effect(&self, fault: &FaultReport) -> bool {
        let mut unknown = self.checks.iter().map(|check| &check.attachments.unknown_outcomes);
        !fault.effective && !unknown.any(|faults| faults.contains(&fault.id))
    }

    /// Lists the reports of the checks that the workload leaves out.
    pub fn skipped(&self) -> impl Iterator<Item = &CheckReport> {
        self.checks.iter().flat_map(|check| &check.attachments.skipped)
    }

    /// Returns the fingerprints of all violations.
    pub fn fingerprints(&self) -> BTreeSet<String> {
        self.checks.iter().flat_map(CheckReport::fingerprints).collect()
    }

    /// Returns the crashes that have two of these fingerprints.
    pub fn logged_crashes(&self) -> impl Iterator<Item = &LoggedCrash> {
        self.checks.iter().flat_map(|check| &check.logged_crashes)
    }

    /// Returns the fingerprint of the first violation, by which reports group failures.
    pub fn first_fingerprint(&self) -> Option<String> {
        self.checks.iter().flat_map(CheckReport::fingerprints).next()
    }
}
