//! What makes a pass worth less without making it wrong. A warning changes no verdict.

use std::fmt;

use serde::{Deserialize, Serialize};
use strum::{EnumIter, EnumMessage, IntoEnumIterator, IntoStaticStr};

/// An entry of `warnings` in `verdict.json`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Warning {
    /// Its kind.
    #[serde(rename = "name")]
    pub kind: WarningKind,
    /// What happened.
    pub message: String,
    /// What to do.
    pub advice: String,
}

/// The kinds of warnings. A name never changes, and `faultline explain` prints its comment.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    EnumIter,
    EnumMessage,
    IntoStaticStr,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum WarningKind {
    /// The leader was down or isolated and the other nodes were a majority, but none of them ever
    /// took over. So the run did not test failover.
    NoFailover,
    /// A healthy majority accepted no write for over 5 s. Say how long an outage may be with
    /// `expect.progress`, or set that to `off`.
    WriteOutage,
    /// After an incident, the system did not serve as it did before within `recovers_within`: it
    /// had more errors, less than half the rate, or ten times the latency. `expect.recovers_to`
    /// makes a lower rate a failure.
    Degraded,
    /// A healthy replica applied no entry for `recovers_within`, although another was ahead.
    StuckReplica,
    /// No write was acknowledged before the last fault began, so there was no data to lose.
    NoWriteBeforeFaults,
    /// The run tested little: the clients reached less than a tenth of `clients.rate`, and fewer
    /// than ten operations per second.
    LowRate,
    /// A client read no value after a write of 0. Say with `workload.zero` whether the system
    /// stores 0 as a value.
    ZeroAsMissing,
    /// A fault tested less than it could: for example, no client sent anything while it lasted.
    WeakFault,
    /// `info_exits` or `info_output` excused a failure of a test command that no fault explains.
    FailureOutsideIncident,
    /// Test commands printed nothing, had no assertions, and used no protocol that Faultline reads.
    /// So only their exit code shows that they work.
    ExitCodeOnly,
    /// No test command ran against some node, because there are fewer clients than nodes.
    UntestedNode,
    /// No control showed that the drivers need a working system.
    NoControl,
    /// In a system without a leader, one node gave only errors to a kind of request after the heal.
    RejectingNode,
    /// A kind of request that test commands sent only at their start got another status after the
    /// heal. That is harmless if it creates something, such as a table.
    ChangedStatus,
    /// A line of `--allow-known` has accepted a crash, and would accept other crashes too: it has
    /// only a signal or an exit code, or lacks the end of the signature.
    BroadKnownLine,
    /// A search saw something in this run for which no check fails, such as a panic in a log.
    Suspicion,
    /// A warning of a later version of Faultline.
    #[serde(other)]
    Other,
}

impl WarningKind {
    /// Lists the kinds that this version gives.
    pub fn all() -> impl Iterator<Item = Self> {
        Self::iter().filter(|kind| *kind != Self::Other)
    }

    /// Returns its name in JSON: `no-failover`.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns what it means.
    pub fn description(self) -> &'static str {
        self.get_documentation().unwrap_or_default()
    }
}

impl Warning {
    pub const FOR_FAILOVER: &str =
        "make sure that the other nodes can vote, and that the fault outlasts an election";

    /// Warns that a search did not test failover.
    pub fn no_failover(message: String) -> Self {
        Self { kind: WarningKind::NoFailover, message, advice: Self::FOR_FAILOVER.into() }
    }

    /// Puts a suspicion of a search on the page of its run.
    pub fn suspicion(message: String) -> Self {
        let advice = "no check fails for this, so look for it with `faultline logs`".into();
        Self { kind: WarningKind::Suspicion, message, advice }
    }

    /// Whether it is about the system, and not about the workload.
    pub fn is_outage(&self) -> bool {
        matches!(
            self.kind,
            WarningKind::WriteOutage | WarningKind::Degraded | WarningKind::StuckReplica
        )
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.message, self.advice)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn kind_is_stored_by_its_name_and_one_of_a_later_version_is_read() {
        for kind in WarningKind::all() {
            assert_eq!(json!(kind), kind.name());
        }
        let later = json!({ "name": "of-tomorrow", "message": "m", "advice": "a" });
        assert_eq!(Warning::deserialize(later).unwrap().to_string(), "m: a");
    }
}
