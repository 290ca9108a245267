//! What keeps a run from passing, although no check fails. A *note* has the same form. It says what
//! a correct system gets in ordinary use, and changes no verdict.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use strum::{EnumIter, EnumMessage, IntoEnumIterator, IntoStaticStr};

/// An entry of `warnings` or `notes` in `verdict.json`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Warning {
    /// Its kind.
    #[serde(rename = "name")]
    pub kind: WarningKind,
    /// What happened.
    pub message: String,
    /// What to do.
    pub advice: String,
    /// Whether a slow host may explain it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub slow_host: bool,
}

/// The kinds of warnings and notes. A name never changes, and `explain` prints its comment.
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
    JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
#[non_exhaustive]
pub enum WarningKind {
    /// A note: the leader was down or isolated and the other nodes were a majority, but none of
    /// them ever took over. So the run did not test failover.
    NoFailover,
    /// A healthy majority accepted no write for over 10 s, or may have missed `expect.progress`.
    /// Say with that key how long an outage may be.
    WriteOutage,
    /// A step waited in vain for writes or for a node, or a rule for the system to recover.
    ExpiredWait,
    /// Without any fault, most operations of a kind had an unknown outcome, or most requests timed
    /// out. Such a history fits almost any bug.
    UnknownOutcomes,
    /// After an incident, the system did not serve as it did before within `recovers_within`: it
    /// had more errors, less than half the rate, or ten times the latency.
    Degraded,
    /// A healthy replica applied no entry for `recovers_within`, although another was ahead. This
    /// needs a `digest` with an `index`. Or a guarantee needed a follower, and writes resumed only
    /// after an election, or not at all.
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
    /// It is only a note if a torn power loss found nothing to tear, or if an isolated node had
    /// served nobody.
    WeakFault,
    /// `info_exits` or `info_output` excused a failure of a test command that no fault explains.
    /// It is only a note if a replica refused a command, which may write.
    FailureOutsideIncident,
    /// A note: test commands printed nothing, had no assertions, and used no protocol that
    /// Faultline reads. So only their exit code shows that they work.
    ExitCodeOnly,
    /// Only in stored results and workloads: no test command ran against some node.
    UntestedNode,
    /// A note: no control showed that the drivers need a working system.
    NoControl,
    /// In a system without a leader, one node gave only errors to a kind of request after the heal.
    RejectingNode,
    /// A note: a kind of request that test commands sent only at their start got another status
    /// after the heal. That is harmless if it creates something, such as a table.
    ChangedStatus,
    /// Only in stored workloads: a line of `--allow-known` would accept different crashes.
    BroadKnownLine,
    /// A note: a search saw something in this run for which no check fails.
    Suspicion,
    /// A warning of a later version of Faultline.
    #[serde(other)]
    Other,
}

impl WarningKind {
    /// Lists the kinds that a workload may name.
    pub fn all() -> impl Iterator<Item = Self> {
        Self::iter().filter(|kind| *kind != Self::Other)
    }

    /// Lists the kinds that runs and searches get.
    pub fn current() -> impl Iterator<Item = Self> {
        Self::all().filter(|kind| !matches!(kind, Self::UntestedNode | Self::BroadKnownLine))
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
    pub fn new(kind: WarningKind, message: String, advice: &str) -> Self {
        Self { kind, message, advice: advice.into(), slow_host: false }
    }

    /// Says that a slow host may explain it.
    pub fn on_slow_host(self) -> Self {
        let message = format!("{}, but the host was slow", self.message);
        let advice = "repeat the run with less load on this machine, or with `--retries`".into();
        Self { message, advice, slow_host: true, ..self }
    }

    /// Puts a suspicion of a search on the page of its run.
    pub fn suspicion(message: String) -> Self {
        let advice = "no check fails for this, so look for it with `faultline logs`";
        Self::new(WarningKind::Suspicion, message, advice)
    }

    /// Whether there are warnings, and a slow host may explain all of them.
    pub fn are_due_to_host(warnings: &[Self]) -> bool {
        !warnings.is_empty() && warnings.iter().all(|warning| warning.slow_host)
    }

    /// Whether it says that the system did not serve.
    pub fn is_outage(&self) -> bool {
        use WarningKind::{Degraded, ExpiredWait, StuckReplica, WriteOutage};
        matches!(self.kind, WriteOutage | Degraded | StuckReplica | ExpiredWait)
    }

    /// Whether another run may lack it by chance, and would hide no bug then.
    pub fn is_bad_luck(&self) -> bool {
        use WarningKind::{LowRate, NoWriteBeforeFaults, WeakFault};
        self.slow_host || matches!(self.kind, WeakFault | NoWriteBeforeFaults | LowRate)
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
