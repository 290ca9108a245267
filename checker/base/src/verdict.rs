//! Verdicts and reports of checks, how verdicts merge, and the table of exit codes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use strum::EnumMessage;

/// The verdict of a check. Unknown is never a pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// The property holds for the whole history, and there was something to check.
    Valid,
    /// Unknown: a limit was reached, or there was nothing to check.
    Unknown,
    /// The property is violated.
    Invalid,
}

impl Verdict {
    /// Merges two verdicts: invalid outweighs unknown, and unknown outweighs valid.
    pub fn merge(self, other: Self) -> Self {
        self.max(other)
    }
}

/// The exit code of a command. All commands share this table (`docs/verdicts.md`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumMessage)]
pub enum ExitCode {
    /// Pass: every check holds.
    Valid = 0,
    /// Fail: a violation was found.
    Violation = 1,
    /// Bad usage, an unreadable workload or a malformed history.
    Usage = 2,
    /// Unknown: a limit was reached, or the history has too little evidence.
    Undecided = 3,
    /// The run itself failed.
    RunFailed = 4,
}

impl ExitCode {
    /// All codes, in their order.
    pub const ALL: [Self; 5] =
        [Self::Valid, Self::Violation, Self::Usage, Self::Undecided, Self::RunFailed];

    /// Returns what the code means: the doc comment of the variant.
    pub fn description(self) -> &'static str {
        self.get_documentation().unwrap_or_default()
    }

    /// Merges the codes of several runs or files: 1 outweighs 4, and 4 outweighs 3. Code 2 is found
    /// before anything runs, and outweighs all.
    pub fn merge(self, other: Self) -> Self {
        let weight = |code: Self| match code {
            Self::Valid => 0,
            Self::Undecided => 1,
            Self::RunFailed => 2,
            Self::Violation => 3,
            Self::Usage => 4,
        };
        if weight(other) > weight(self) { other } else { self }
    }
}

impl From<Verdict> for ExitCode {
    fn from(verdict: Verdict) -> Self {
        match verdict {
            Verdict::Valid => Self::Valid,
            Verdict::Unknown => Self::Undecided,
            Verdict::Invalid => Self::Violation,
        }
    }
}

/// The result of all checks of a run or history: the content of `verdict.json`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Judgement {
    /// All checks merged.
    pub verdict: Verdict,
    /// All checks, in the order of the report.
    pub checks: Vec<CheckReport>,
    /// All faults of the history.
    pub faults: Vec<FaultReport>,
    /// The number of operations by kind and outcome.
    pub operations: BTreeMap<String, OutcomeCounts>,
    /// Why operations did not succeed, the most frequent reason first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failures: Vec<FailureReason>,
}

/// A reason why operations did not succeed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FailureReason {
    /// The recorded error, with `…` for every number but error codes. Empty if none was recorded.
    pub reason: String,
    /// `fail`, `info`, or `open` when they never completed.
    pub outcome: String,
    /// The number of operations by kind.
    pub operations: BTreeMap<String, u64>,
}

impl FailureReason {
    /// Returns the number of operations of all kinds.
    pub fn count(&self) -> u64 {
        self.operations.values().sum()
    }
}

/// The report of one check.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CheckReport {
    /// Name of the check, as in a workload: `linearizable`, `election-safety`, …
    pub name: String,
    /// The verdict.
    pub verdict: Verdict,
    /// What was checked, or why nothing could be, in one line.
    pub detail: String,
    /// The violations of an invalid verdict, the most important first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub violations: Vec<Violation>,
    /// Counts and measurements by name. A name ends with its unit (`docs/checks.md`).
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub figures: BTreeMap<String, Value>,
}

impl CheckReport {
    /// Creates a report without violations.
    pub fn new(name: impl Into<String>, verdict: Verdict, detail: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            verdict,
            detail: detail.into(),
            violations: Vec::new(),
            figures: BTreeMap::new(),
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
}

/// The metric of a check that saw a violation, but could not attribute it to the system.
pub const POSSIBLE_VIOLATION: &str = "possible_violation";

/// A violation of a property, with its evidence.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Violation {
    /// What is wrong, in one sentence.
    pub summary: String,
    /// When it became certain, in nanoseconds since the run began. Absent if there is no such
    /// moment.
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
    /// Each dependency begins where the one before it ends.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cycle: Vec<DependencyReport>,
}

/// A dependency between two operations of a violation: one must come before the other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DependencyReport {
    /// The position in `operations` of the one that must come first.
    pub from: usize,
    /// The position of the other.
    pub to: usize,
    /// The kind of dependency, with its key: `ww x`, `wr x`, `rw x`, `process`, `rt`.
    pub label: String,
}

/// An operation in the evidence of a violation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct OperationReport {
    /// The client process.
    pub process: u64,
    /// The node that received the request, if it was recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// The operation in words: `read -> 7`, `write 7`, `cas 3 -> 7`.
    pub operation: String,
    /// `ok`, `fail`, `info`, or `open` when it never completed.
    pub outcome: String,
    /// When it was invoked, in nanoseconds since the run began.
    pub invoked: u64,
    /// When it completed. Absent for an operation that is open or ended *info*.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub completed: Option<u64>,
}

/// A fault, as recorded in the history.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FaultReport {
    /// The fault's id in the history.
    pub id: String,
    /// The kind of fault: `partition`, `packets`, `kill`, `pause`.
    pub kind: String,
    /// What was done, in a few words: `isolate leader n2 (term 4)`.
    pub action: String,
    /// When it took effect, in nanoseconds since the run began. Absent if it never did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub began: Option<u64>,
    /// When it ended. Absent if the history ends before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended: Option<u64>,
    /// Whether it affected the system at all.
    pub effective: bool,
    /// What it did, in a few words: `212 packets dropped on 8 links`,
    /// `pid 4711 killed, back as pid 4790`.
    pub effect: String,
}

/// The number of operations of one kind by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutcomeCounts {
    /// Operations that took effect.
    pub ok: u64,
    /// Operations that certainly had no effect.
    pub fail: u64,
    /// Operations of unknown outcome, including those still open at the end.
    pub info: u64,
}
