//! Waits that were in vain: what did not happen, and how much that proves.
//!
//! A cluster that stalls keeps its faults for the full limit, because the outage may depend on its
//! past. So one run is enough for a finding, and a repetition only shows how often it recurs.

use std::time::Duration;

use faultline_spec::workload::duration_words;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The kinds of stall.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stall {
    /// The healed cluster serves nothing.
    Outage,
    /// A healthy majority acknowledges no write, in a system that can fail over.
    Majority,
    /// The healed cluster stays below its baseline. Rates vary, so that has to recur.
    Degraded,
    /// A healthy replica applies no entry, although another is ahead.
    Replica,
    /// One node does not serve again. If it recurs, the search is unknown, as the run is.
    Node,
    /// Any other, which no guarantee may cover. Only ever a suspicion.
    Other,
}

/// What a run shows of its stall.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Observation {
    pub(crate) certainty: Certainty,
    /// Whether the leader was down, and no other was elected. It tells apart stored outages that
    /// have no signature.
    pub(crate) is_leaderless: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Certainty {
    /// A repetition decides, for example because the search ended during the wait.
    #[default]
    Suspected,
    /// It lasted for the whole wait, but its check is unknown. The search cannot pass.
    Unexplained,
    /// It violates a check.
    Violation,
}

impl Observation {
    pub(crate) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl Stall {
    pub(crate) fn of(fingerprint: &str) -> Option<Self> {
        [Self::Outage, Self::Majority, Self::Degraded, Self::Replica, Self::Node, Self::Other]
            .into_iter()
            .find(|it| it.fingerprint() == fingerprint)
    }

    pub(crate) fn fingerprint(self) -> &'static str {
        match self {
            Self::Outage => "recovery: the healed cluster does not serve again",
            Self::Majority => "progress: a healthy majority does not serve",
            Self::Degraded => "recovery: after the heal the system stayed below its baseline",
            Self::Replica => "recovery: a healthy replica stands still",
            Self::Node => "a node does not serve again",
            Self::Other => "the cluster stalls",
        }
    }

    /// Whether it can be a finding.
    pub(crate) fn is_outage(self) -> bool {
        matches!(self, Self::Outage | Self::Majority | Self::Degraded | Self::Replica)
    }

    /// Whether it can change the exit code.
    pub(crate) fn is_decisive(self) -> bool {
        self != Self::Other
    }

    /// Returns a workload in which it violates a check.
    pub(crate) fn confirming(self, mut workload: Value) -> Value {
        match self {
            Self::Majority => with_progress_limit(workload),
            Self::Outage | Self::Replica | Self::Node => with_full_recovery_time(workload),
            Self::Degraded => {
                workload["expect"]["recovers_to"] = "50%".into();
                workload
            }
            Self::Other => workload,
        }
    }
}

/// Gives a cluster all the time that it may take to recover.
pub(crate) fn with_full_recovery_time(mut workload: Value) -> Value {
    if !has_full_recovery_time(&workload) {
        workload["expect"]["stall_limit"] = workload["expect"]["recovers_within"].clone();
    }
    workload
}

/// Waits for writes as long as for a recovery, and lets the check `progress` allow half of that
/// time. That check knows which nodes were healthy, and whether the host was slow.
pub(crate) fn with_progress_limit(workload: Value) -> Value {
    let mut workload = with_full_recovery_time(workload);
    if has_progress_limit(&workload) {
        return workload;
    }
    let limits = stall_limit(&workload).zip(parse_duration(&workload["duration"]));
    let Some((wait, duration)) = limits else {
        return workload;
    };
    workload["expect"]["progress"] = json!({ "within": duration_words(wait / 2), "of": "writes" });
    workload["duration"] = duration_words(duration + wait).into();

    // Every wait for writes must be long enough to exceed that limit.
    let rules = workload["faults"].as_array_mut().into_iter().flatten();
    let steps = rules.filter_map(|rule| rule.get_mut("sequence")?.as_array_mut()).flatten();
    for step in steps.filter(|step| step["on"]["served"].is_object()) {
        step["within"] = duration_words(wait).into();
    }
    workload
}

pub(crate) fn has_progress_limit(workload: &Value) -> bool {
    workload["expect"]["progress"]["of"] == "writes"
}

/// Whether a run waits out the whole limit for recovery, and no shorter `stall_limit` ends it.
pub(crate) fn has_full_recovery_time(workload: &Value) -> bool {
    let recovery = parse_duration(&workload["expect"]["recovers_within"]);
    stall_limit(workload).is_none_or(|stall| Some(stall) >= recovery)
}

pub(crate) fn stall_limit(workload: &Value) -> Option<Duration> {
    parse_duration(&workload["expect"]["stall_limit"])
}

fn parse_duration(text: &Value) -> Option<Duration> {
    humantime::parse_duration(text.as_str()?).ok()
}
