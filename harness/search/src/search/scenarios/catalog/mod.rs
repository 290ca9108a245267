//! Lists all scenarios for a system.
//!
//! Except for the storms, most have one shape: a node falls behind or forgets, returns, and then
//! the cluster has to depend on it. A third node that is up to date would otherwise hide what is
//! wrong with the second.

mod catch_ups;
mod crashes;
mod disks;
mod holds;
mod network;
mod operations;
mod responses;
mod rests;
mod storms;

use serde_json::Value;

pub(crate) use self::responses::Requests;
use super::crash_points::{self, CrashPoint};
use super::scenario::{Scenario, Writer};
use crate::search::subject::Subject;
use crate::search::timing::Timing;
use crate::shrink::{FAULT_KEYS, list};

/// Returns the scenarios that the system supports. `points` is None until a run has observed the
/// file operations of its nodes. `requests` are those that runs have seen.
pub(crate) fn scenarios(
    subject: &Subject,
    timing: &Timing,
    points: Option<&[CrashPoint]>,
    requests: &Requests,
) -> Vec<Scenario> {
    let writers = Writer::all(subject, timing);
    let usual = &writers[0];
    let mut all = [
        storms::storms(&writers, points.unwrap_or_default()),
        crashes::crashes(usual),
        catch_ups::catch_ups(usual),
        rests::rests(usual),
        supported(usual, network::links(usual)),
        responses::lost_responses(usual, requests),
        disks::disks(usual),
        disks::new_cluster(usual),
        operations::hooks(usual),
        operations::repairs(usual),
        crash_points::scenarios(usual, points.unwrap_or_default()),
        holds::holds(usual, points.unwrap_or_default()),
    ]
    .concat();
    all.retain(|scenario| scenario.needs.kinds().all(|kind| subject.allows(kind)));
    if points.is_some_and(crash_points::never_syncs) {
        all.iter_mut().filter(|it| is_about_syncs(it)).for_each(Scenario::postpone);
    }
    all
}

/// Returns the scenarios whose faults the system and its links support.
fn supported(writer: &Writer<'_>, mut all: Vec<Scenario>) -> Vec<Scenario> {
    all.retain(|scenario| writer.supports(scenario));
    all
}

/// Whether a scenario needs syncs to be of interest. Without them, either the first power loss
/// loses data already, or every write is synchronous.
fn is_about_syncs(scenario: &Scenario) -> bool {
    let is_on_fsync = |step: &Value| {
        FAULT_KEYS.iter().flat_map(|key| list(&step[key])).any(|it| it["disk"]["on"] == "fsync")
    };
    scenario.needs.has("power_loss") || scenario.steps.iter().any(is_on_fsync)
}
