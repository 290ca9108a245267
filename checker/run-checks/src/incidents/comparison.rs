//! Says for each incident what had not returned, or why that is not known.

use std::fmt;

use checker_timeline::baseline::{Calm, RATE_PERIOD, Shortfall};
use checker_timeline::host::Host;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Incident;
use super::end::calms_between;

/// Why the system after an incident was not compared with its baseline.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum NotCompared {
    NoBaseline,
    PermanentFault,
    NodeDown,
    FewOperations,
    SlowHost,
    /// A reason of a later version.
    #[serde(other)]
    Other,
}

impl fmt::Display for NotCompared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoBaseline => "fewer than 10 operations succeeded before",
            Self::PermanentFault => "a fault never healed",
            Self::NodeDown => "a node did not come back",
            Self::FewOperations => "fewer than 10 operations succeeded afterwards",
            Self::SlowHost => "the host was slow",
            Self::Other => "see the full report",
        })
    }
}

/// Adds the comparison to the incidents of faults, given in order.
pub(super) fn add(incidents: &mut [Incident], calms: &[Calm], host: &Host) {
    let last_compared = calms.iter().rfind(|calm| calm.was_compared()).map(|calm| calm.time.start);
    let mut next = u64::MAX;
    for incident in incidents.iter_mut().rev() {
        // A calm time may end at the moment at which it began, which is no part of the incident.
        let own = calms_between(calms, incident.began + 1, next);
        next = incident.began;

        let shortfalls = || own.iter().flat_map(|calm| &calm.shortfalls);
        let clearest = Shortfall::clearest(shortfalls().filter(|it| !it.is_explained_by(host)));
        // A permanent fault has no end, but the faults that joined its incident have one.
        let has_lasted =
            |calm: &Calm| calm.time_below(&calm.time) >= RATE_PERIOD && !calm.has_recovered();
        incident.degraded |= incident.permanent && own.iter().any(has_lasted);
        let was_below = incident.degraded || incident.slow_ns.is_some();
        if was_below {
            incident.shortfall = clearest.as_ref().map(Shortfall::to_string);
        }

        let later = calms_between(calms, incident.began + 1, u64::MAX);
        let is_due_to_host = clearest.is_none() && shortfalls().next().is_some();
        incident.not_compared = if was_below && is_due_to_host {
            Some(NotCompared::SlowHost)
        } else {
            why_not_compared(incident, later, last_compared)
        };
    }
}

/// An incident that the next fault has cut short keeps its baseline, so a `later` calm time may
/// make up for its own.
fn why_not_compared(
    incident: &Incident,
    later: &[Calm],
    last_compared: Option<u64>,
) -> Option<NotCompared> {
    let has_later_comparison = last_compared > Some(incident.began);
    if incident.permanent {
        return if has_later_comparison { None } else { Some(NotCompared::PermanentFault) };
    }
    match later.first() {
        None => Some(NotCompared::NodeDown),
        Some(calm) if !calm.has_baseline() => Some(NotCompared::NoBaseline),
        Some(_) if !has_later_comparison => Some(NotCompared::FewOperations),
        Some(_) => None,
    }
}
