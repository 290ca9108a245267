//! What a check reports. `stored.rs` has its JSON.

pub mod findings;
mod fingerprint;
mod groups;
pub mod message;
mod operation;
mod outage;
mod stored;
mod warning;

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::fingerprint::{
    BEFORE_CALLER, BEFORE_DETAIL, BEFORE_LOG_SIGNATURE, BETWEEN_LINES, BETWEEN_OUTPUTS,
    Fingerprint, is_named_by, is_outage, is_outage_named_by, status_only, with_outage_signature,
    without_detail, without_signature,
};
pub use self::groups::{STALE_READ, ViolationGroup};
pub use self::operation::OperationReport;
pub use self::outage::{Outage, Signature};
pub use self::stored::{EXCUSED, POSSIBLE_VIOLATION};
pub use self::warning::{Warning, WarningKind};
use crate::escape::shortened;
pub use crate::fingerprint;
use crate::verdict::{DependencyReport, Verdict};

/// The report of one check.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(from = "stored::Json", into = "stored::Json")]
#[non_exhaustive]
pub struct CheckReport {
    /// The name of the check, as in a workload: `linearizable`, `election-safety`, …
    pub name: String,
    /// The verdict.
    pub verdict: Verdict,
    /// What was checked, or why nothing could be, in one line.
    pub detail: String,
    /// The violations of an invalid verdict, the most important first.
    pub violations: Vec<Violation>,
    /// The violations by kind, if the check has counted more than it proves.
    pub groups: Vec<ViolationGroup>,
    /// Counts and measurements by name. A name ends with its unit (`docs/checks.md`).
    pub figures: BTreeMap<String, Value>,
    /// Whether the check saw a violation that it could not attribute to the system.
    pub has_possible_violation: bool,
    /// The nanoseconds that a slow host took from a deadline, if they explain why it was missed.
    pub exempt_ns: Option<u64>,
    /// Whether it is unknown although its situation arose. That is not stored.
    pub has_unknown_case: bool,
    /// Of `nodes-alive`: the crashes that `node-logs` reports too.
    pub logged_crashes: BTreeSet<LoggedCrash>,
    /// What only this check reports.
    pub attachments: Attachments,
}

/// The data that single checks attach to their reports. Each field is empty in the reports of all
/// other checks, so that its readers need not ask for the name of a check.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Attachments {
    /// Of the check `host`: the checks that a slow host made unknown.
    pub affected: Option<Vec<String>>,
    /// Of `skipped-checks`: the reports of the checks that the workload leaves out.
    pub skipped: Vec<CheckReport>,
    /// Of `commands`: the errors that the workload tolerated, each as `3 × Connection refused`.
    pub allowed_errors: Vec<String>,
    /// Of `faults-effective`, if it is unknown: the first hook that failed, or its command.
    pub failed_hook: Option<String>,
    /// Of `faults-effective`: the ids of the faults whose hook may or may not have taken effect.
    pub unknown_outcomes: BTreeSet<String>,
    /// Of `evidence`: whether the system file may be why the run is unknown.
    pub doubts_system_file: bool,
    /// Of `faults-effective`: the files that each power loss damaged, in words, by fault id.
    pub damaged_files: BTreeMap<String, String>,
    /// Of `faults-effective`: the faults of `one_of` that a rule never injected, by its number.
    pub never_injected: BTreeMap<u64, Vec<String>>,
    /// Of any check of a history: the fingerprints that are violations only because a client took
    /// an injected status for a refusal.
    pub from_injected_status: BTreeSet<String>,
    /// Whether the check was stopped at its time limit, before it had any result.
    pub reached_time_limit: bool,
}

/// One crash with two fingerprints, because its message also matches a pattern of `logs`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct LoggedCrash {
    /// The fingerprint of the exit.
    pub exit: String,
    /// The fingerprint of the line.
    pub line: String,
    /// Whether that message has certainly ended the process. Otherwise the exit may have another
    /// cause.
    pub fatal: bool,
}

impl LoggedCrash {
    /// Returns the other fingerprint, if a user who accepts that one has accepted this one too.
    pub fn alias_of(&self, fingerprint: &str) -> Option<&str> {
        if fingerprint == self.line {
            return Some(&self.exit);
        }
        if fingerprint == self.exit && self.fatal {
            return Some(&self.line);
        }
        None
    }
}

impl CheckReport {
    /// Creates a report without violations.
    pub fn new(name: impl Into<String>, verdict: Verdict, detail: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            verdict,
            detail: detail.into(),
            violations: Vec::new(),
            groups: Vec::new(),
            figures: BTreeMap::new(),
            has_possible_violation: false,
            exempt_ns: None,
            has_unknown_case: false,
            logged_crashes: BTreeSet::new(),
            attachments: Attachments::default(),
        }
    }

    /// Creates a report with violations.
    pub fn invalid(
        name: impl Into<String>,
        detail: impl Into<String>,
        violations: Vec<Violation>,
    ) -> Self {
        Self { violations, ..Self::new(name, Verdict::Invalid, detail) }
    }

    /// Adds counts and measurements.
    pub fn with_figures(mut self, figures: impl IntoIterator<Item = (String, Value)>) -> Self {
        self.figures.extend(figures);
        self
    }

    /// Creates the report of a violation that may have another cause than the system.
    pub fn possible_violation(name: &str, what: &str, other_cause: &str) -> Self {
        let detail = format!("{what}, but {other_cause}");
        Self { has_possible_violation: true, ..Self::new(name, Verdict::Unknown, detail) }
    }

    /// Returns the summary of the first violation, or else the detail.
    pub fn summary(&self) -> &str {
        self.violations.first().map_or(&self.detail, |violation| &violation.summary)
    }

    /// Whether a deadline was missed that a slow host has stretched.
    pub fn is_exempt(&self) -> bool {
        self.exempt_ns.is_some()
    }

    /// Returns the fingerprints of its violations in order, as `--allow-known` matches them.
    pub fn fingerprints(&self) -> Vec<String> {
        if self.verdict != Verdict::Invalid {
            return Vec::new();
        }
        if self.violations.is_empty() {
            return vec![self.name.clone()];
        }
        self.violations.iter().map(|violation| self.fingerprint(violation)).collect()
    }

    /// Returns the fingerprint of one of its violations: `linearizable: stale read`.
    pub fn fingerprint(&self, violation: &Violation) -> String {
        format!("{}: {}", self.name, violation.fingerprint)
    }
}

/// Returns the check of a fingerprint, as users write it and campaigns store it.
pub fn check_of(fingerprint: &str) -> &str {
    fingerprint.split_once(':').map_or(fingerprint, |(check, _)| check)
}

/// A violation of a property, with its evidence.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Violation {
    /// What it has in common with the same bug in other runs. It never changes.
    #[serde(skip)]
    pub fingerprint: Fingerprint,
    /// What is wrong, in one sentence. It may be reworded: `verdict.json` then has the fingerprint
    /// beside it, and the golden files show both.
    pub summary: String,
    /// When it became certain, in nanoseconds since the run began, if there is such a moment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<u64>,
    /// The key, in a history with keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The steps of the proof, one sentence each.
    pub explanation: Vec<String>,
    /// The operations that prove it, in order of invocation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub operations: Vec<OperationReport>,
    /// The cycle of dependencies between these operations, if they are transactions that form one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cycle: Vec<DependencyReport>,
    /// The outage, if the violation is that operations were not served.
    #[serde(skip)]
    pub outage: Option<Outage>,
}

impl Violation {
    /// Creates a violation without a time, a key or operations.
    pub fn new(fingerprint: Fingerprint, summary: String, explanation: Vec<String>) -> Self {
        Self {
            fingerprint,
            summary,
            time: None,
            key: None,
            explanation,
            operations: Vec::new(),
            cycle: Vec::new(),
            outage: None,
        }
    }

    /// Sets the time at which it became certain.
    pub fn at(self, time: impl Into<Option<u64>>) -> Self {
        Self { time: time.into(), ..self }
    }

    /// Sets its key.
    pub fn on_key(self, key: impl Into<Option<String>>) -> Self {
        Self { key: key.into(), ..self }
    }

    /// Sets the operations that prove it.
    pub fn with_operations(self, operations: Vec<OperationReport>) -> Self {
        Self { operations, ..self }
    }

    /// Sets the cycle between its operations.
    pub fn with_cycle(self, cycle: Vec<DependencyReport>) -> Self {
        Self { cycle, ..self }
    }

    /// Sets the outage that it consists of.
    pub fn with_outage(self, outage: impl Into<Option<Outage>>) -> Self {
        Self { outage: outage.into(), ..self }
    }

    /// Whether its times say anything. In a history without times, all are 0.
    pub fn has_times(&self) -> bool {
        let has_timed_operation =
            self.operations.iter().any(|it| it.invoked > 0 || it.completed > Some(0));
        self.time > Some(0) || has_timed_operation
    }

    /// Returns the time at which to look for its cause: the beginning of an outage, or else when it
    /// became certain.
    pub fn moment(&self) -> Option<u64> {
        self.outage.as_ref().map(|outage| outage.began).or(self.time)
    }

    /// Returns the steps of the explanation for a report about many runs. A long one loses its
    /// middle, because the causes come last.
    pub fn brief_explanation(&self) -> Vec<String> {
        const STEPS_MAX: usize = 12;
        const CHARS_MAX: usize = 600;
        let mut steps = Vec::from_iter(self.explanation.iter().map(|it| shortened(it, CHARS_MAX)));
        if steps.len() > STEPS_MAX {
            steps.splice(STEPS_MAX / 2..steps.len() + 1 - STEPS_MAX / 2, ["…".to_string()]);
        }
        steps
    }
}
