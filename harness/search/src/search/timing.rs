//! What a search has learned about the speed of a system. All its durations derive from this.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// Durations are multiples of this, so that people can read them.
const STEP: Duration = Duration::from_millis(100);
/// A first start that takes more seconds than this is mostly setup.
const RESTART_MAX: f64 = 5.0;
/// The most seconds that stand for T while no failover is known, however slow a start is.
const ASSUMED_FAILOVER_MAX: f64 = 2.0;
/// Even a quick system gets so long to fail over, because a busy host can delay an election.
const FAILOVER_LIMIT_MIN: Duration = Duration::from_secs(10);
/// The most seconds that stand for T in a short wait.
const MOMENT_MAX: f64 = 3.0;

/// The measurements of a system.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Timing {
    /// The seconds from the start of a run to its first operation.
    pub(super) start: f64,
    /// The successful operations per second, when clients send as fast as they may.
    pub(super) rate: f64,
    /// The acknowledged writes among them.
    pub(super) writes: Option<f64>,
    /// The fraction of the nodes that acknowledged any. The others refuse what clients send them.
    pub(super) accepting: Option<f64>,
    /// The seconds from a fault on the leader until another node acknowledges a write, by kind of
    /// fault. None if none did.
    pub(super) failover: BTreeMap<String, Option<f64>>,
    /// What happened instead, for the faults without such a write.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) missed: BTreeMap<String, MissedFailover>,
    /// The seconds of the longest wait for writes or for a node that was not in vain.
    pub(super) longest_wait: f64,
    /// Set while the search has a finding, and stalled clusters have had half of its time. Its exit
    /// code is then certain, and a new cluster finds more than another long wait.
    #[serde(skip)]
    pub(super) shortens_waits: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct MissedFailover {
    /// The seconds for which no write succeeded.
    pub(super) waited: f64,
    /// The seconds until the `leader` probe named another node, if it did.
    pub(super) election: Option<f64>,
}

impl Timing {
    /// Returns a multiple of T, the longest failover time. While none is known, a quick start
    /// takes its place.
    pub(super) fn t(&self, factor: f64) -> Duration {
        let longest_failover = self.takeovers().reduce(f64::max);
        let seconds = longest_failover.unwrap_or_else(|| self.start.min(ASSUMED_FAILOVER_MAX));
        rounded(factor * seconds.clamp(0.5, 120.0))
    }

    /// Returns the median of the failover times, because one may have been unlucky.
    pub(super) fn usual_failover(&self) -> Option<Duration> {
        let mut all = Vec::from_iter(self.takeovers());
        all.sort_by(f64::total_cmp);
        all.get(all.len() / 2).copied().map(rounded)
    }

    /// Returns a wait that only separates two steps, and so need not grow with a slow failover.
    pub(super) fn moment(&self, factor: f64) -> Duration {
        self.t(factor).min(rounded(factor * MOMENT_MAX))
    }

    /// Returns the time in which a node has read its files after a restart.
    pub(super) fn restart(&self) -> Duration {
        rounded(2.0 * self.start.min(RESTART_MAX))
    }

    /// Guesses how long a scenario takes: two failovers, a restart and some moments.
    pub(super) fn scenario_seconds(&self) -> f64 {
        (self.t(2.0) + self.moment(2.0)).as_secs_f64() + self.start.min(RESTART_MAX) + 1.0
    }

    /// Whether failover was measured, and neither clients nor the `leader` probe ever saw one.
    pub(super) fn has_no_failover(&self) -> bool {
        !self.failover.is_empty() && self.takeovers().next().is_none()
    }

    /// Returns the seconds of each failover that clients or the `leader` probe saw.
    fn takeovers(&self) -> impl Iterator<Item = f64> {
        let elections = self.missed.values().filter_map(|missed| missed.election);
        self.failover.values().flatten().copied().chain(elections)
    }

    /// Whether other nodes take over after a fault of this kind on the leader.
    pub(super) fn fails_over(&self, fault: &str) -> bool {
        self.failover.get(fault).is_some_and(Option::is_some)
    }

    pub(super) fn ever_fails_over(&self) -> bool {
        self.failover.values().any(Option::is_some)
    }

    /// Returns how long a healthy majority may serve no write, by what was measured: the longest of
    /// five failovers, three starts, and 1.5 times the longest successful wait so far. The last is
    /// kept between 10 and 60 s, or between 5 and 10 s if waits are shortened.
    pub(super) fn measured_limit(&self) -> Duration {
        let (factor, measured) = if self.shortens_waits {
            (2.0, (1.5 * self.longest_wait).clamp(5.0, 10.0))
        } else {
            (5.0, (1.5 * self.longest_wait).clamp(10.0, 60.0))
        };
        self.t(factor).max(rounded(measured.max(3.0 * self.start)))
    }

    /// Returns how long to wait for a failover that may never come. No node has to start for it.
    pub(super) fn failover_limit(&self) -> Duration {
        self.t(5.0).max(FAILOVER_LIMIT_MIN).min(self.measured_limit())
    }

    /// Whether scenarios wait for a cluster in the same way with both timings.
    pub(super) fn has_same_waits(&self, other: &Self) -> bool {
        self.measured_limit() == other.measured_limit()
            && self.shortens_waits == other.shortens_waits
    }

    /// Says what was seen after a fault on the leader, if no write was.
    pub(super) fn missed_failover(&self, fault: &str) -> String {
        let Some(MissedFailover { waited, election }) = self.missed.get(fault) else {
            return format!("none after {fault}");
        };
        let leader = election.map(|time| format!("a new leader in {time:.1} s but "));
        format!("{}no write within {waited:.0} s after {fault}", leader.unwrap_or_default())
    }

    /// Returns a rate of writes that leaves the nodes room for recovery.
    pub(super) fn sustainable_writes(&self) -> f64 {
        (0.75 * self.writes.unwrap_or(self.rate / 2.0)).max(5.0)
    }

    /// Returns the time in which another client can complete a write.
    pub(super) fn rival_write(&self) -> Duration {
        rounded((5.0 / self.sustainable_writes()).max(0.5))
    }

    /// Returns a client timeout that only faults cause.
    pub(super) fn timeout(&self, clients: usize) -> Duration {
        let latency = clients as f64 / self.rate.max(1.0);
        rounded((10.0 * latency).clamp(1.0, 10.0))
    }
}

impl fmt::Display for Timing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "starts in {:.1} s, serves {} operations/s", self.start, self.rate)?;
        if let Some(writes) = self.writes {
            write!(f, " ({writes} writes/s)")?;
        }
        for (place, (fault, seconds)) in self.failover.iter().enumerate() {
            f.write_str(if place == 0 { "; failover: " } else { ", " })?;
            match seconds {
                Some(seconds) => write!(f, "{seconds:.1} s after {fault}")?,
                None => f.write_str(&self.missed_failover(fault))?,
            }
        }
        Ok(())
    }
}

/// Rounds up to a multiple of [`STEP`], between one step and one hour.
fn rounded(seconds: f64) -> Duration {
    let steps = (seconds / STEP.as_secs_f64()).ceil();
    STEP * steps.clamp(1.0, 36_000.0) as u32
}
