//! Lists all scenarios for a system.
//!
//! Most have one shape: a node falls behind or forgets, returns, and then the cluster has to depend
//! on it. A third node that is up to date would otherwise hide what is wrong with the second.

mod disks;
mod messages;
mod network;
mod operations;
mod returns;

use serde_json::Value;

use super::crash_points::{self, CrashPoint};
use super::scenario::{Family, Scenario, Writer};
use super::setup::VERSION;
use super::subject::Subject;
use super::timing::Timing;
use crate::shrink::{FAULT_KEYS, list};

/// Returns the scenarios that the system supports. `points` is None while it is not known that the
/// nodes run with their file operations intercepted.
pub(super) fn scenarios(
    subject: &Subject,
    timing: &Timing,
    points: Option<&[CrashPoint]>,
) -> Vec<Scenario> {
    let writers = Writer::all(subject, timing);
    let usual = &writers[0];
    let mut all = [
        returns::returns(usual),
        returns::crashes(usual),
        messages::late_messages(usual),
        supported(usual, network::links(usual)),
        supported(usual, network::clocks(usual)),
        disks::disks(usual),
        disks::new_cluster(usual),
        operations::hooks(usual),
        operations::repairs(usual),
        crash_points::scenarios(usual, points.unwrap_or_default()),
    ]
    .concat();
    let has_disks = crash_points::has_disk_faults(usual, points);
    let swarm = |name: &str| usual.scenario(Family::Swarm, name.into(), vec![]);
    let uses_disks = |name: &&str| name.contains("power") || name.contains("disks");
    all.extend(subject.swarms().into_iter().filter(|it| has_disks || !uses_disks(it)).map(swarm));
    for writer in &writers[1..] {
        let resized = |scenario: Scenario| {
            let name = format!("{} nodes: {}", writer.nodes, scenario.name);
            Scenario { name, family: Family::OtherSize, ..scenario }
        };
        all.extend(
            [returns::returns(writer), returns::crashes(writer)].concat().into_iter().map(resized),
        );
    }
    all.retain(|scenario| {
        let uses_disks = scenario.needs.kinds().any(|kind| ["disk", "power_loss"].contains(&kind));
        let sets_version = scenario.setup.0.contains_key(VERSION);
        scenario.needs.kinds().all(|kind| subject.allows(kind))
            && (has_disks || !uses_disks)
            && (!sets_version || subject.options.contains_key(VERSION))
    });
    if points.is_some_and(crash_points::never_syncs) {
        without_syncs(&mut all);
    }
    all
}

/// Returns the scenarios whose faults the system and its links support.
pub(super) fn supported(writer: &Writer<'_>, mut all: Vec<Scenario>) -> Vec<Scenario> {
    all.retain(|scenario| writer.supports(scenario));
    all
}

/// Drops the faults on `fsync`, and postpones power losses. Either the first one loses data
/// already, or every write is synchronous.
fn without_syncs(all: &mut Vec<Scenario>) {
    let is_on_fsync = |step: &Value| {
        FAULT_KEYS.iter().flat_map(|key| list(&step[key])).any(|it| it["disk"]["on"] == "fsync")
    };
    all.retain(|scenario| !scenario.steps.iter().any(is_on_fsync));
    all.iter_mut().filter(|it| it.needs.has("power_loss")).for_each(|it| it.weight /= 20.0);
}
