//! Verdicts, how they merge, the table of exit codes, and the summaries of faults and operations.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use strum::EnumMessage;

/// The verdict of a check. Unknown is never a pass.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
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

/// A reason why operations did not succeed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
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

/// A dependency between two operations of a violation: one must come before the other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct DependencyReport {
    /// The position in `operations` of the one that must come first.
    pub from: usize,
    /// The position of the other.
    pub to: usize,
    /// The kind of dependency, with its key: `ww x`, `wr x`, `rw x`, `process`, `rt`.
    pub label: String,
}

impl DependencyReport {
    /// Creates a dependency between the operations at two positions.
    pub fn new(from: usize, to: usize, label: String) -> Self {
        Self { from, to, label }
    }
}

/// A fault, as recorded in the history.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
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
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct OutcomeCounts {
    /// Operations that took effect.
    pub ok: u64,
    /// Operations that certainly had no effect.
    pub fail: u64,
    /// Operations of unknown outcome, including those still open at the end.
    pub info: u64,
}
