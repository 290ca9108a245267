//! Scenarios that hold one file operation of a node, while a catch-up or an election completes.
//!
//! For example, a node is about to rename its snapshot, and meanwhile gets a newer one from the
//! leader. The hold pauses only the thread that makes the call, so the other threads overtake it.

use serde_json::{Value, json};

use crate::search::crash_points::{CATCH_UP, CrashPoint, ELECTION, inject_at, with_entries};
use crate::search::scenario::{Family, Scenario, VICTIM, Writer, heal, inject, name};

/// A catch-up replaces the files that other threads use, so its operations are held first.
const CATCH_UP_WEIGHT: f64 = 4.0;

/// Returns two scenarios for each point. The other nodes must be a majority without the victim.
pub(super) fn holds(writer: &Writer<'_>, points: &[CrashPoint]) -> Vec<Scenario> {
    if writer.voters() < 3 {
        return Vec::new();
    }
    let mut overlaps = vec![("a catch-up", catch_up(writer))];
    if writer.subject.has_leader() {
        overlaps.push(("an election", election(writer)));
    }

    let mut all = Vec::new();
    // In that phase a node is missing already.
    for (point, entry) in with_entries(writer, points).iter().filter(|it| it.0.phase != ELECTION) {
        let CrashPoint { phase, on, files, .. } = point;
        let stall = json!({ "disk": { "node": VICTIM, "on": on, "files": files, "stall": true } });
        let phase_weight = if phase == CATCH_UP { CATCH_UP_WEIGHT } else { 1.0 };
        for (overlap, rest_of_scenario) in &overlaps {
            let steps = vec![
                name("victim", &writer.follower()),
                entry.clone(),
                inject_at(writer, &point.event(), &stall),
                rest_of_scenario.clone(),
            ];
            let words = format!("hold the first {on} of {files} during {phase}, across {overlap}");
            let choices =
                [format!("hold across {overlap}"), format!("{on} of {files}"), phase.clone()];
            all.push(Scenario {
                choices: choices.into(),
                weight: phase_weight * point.weight(),
                ..writer.scenario(Family::Hold, words, steps)
            });
        }
    }
    all
}

/// The victim falls behind and returns. After the hold it restarts, and a majority needs it.
fn catch_up(writer: &Writer<'_>) -> Vec<Value> {
    let away = writer.miss_many_writes("partition");
    let exposed = writer.expose(&writer.follower());
    [away, writer.wait(1.5), heal(VICTIM), writer.run_on(), exposed].concat()
}

/// The leader is killed, and returns with the end of the hold. The victim is then exposed likewise.
fn election(writer: &Writer<'_>) -> Vec<Value> {
    let kill = [name("other", "leader"), inject("kill", "$other")].concat();
    [kill, writer.wait(1.5), heal("all"), writer.run_on(), writer.expose_again()].concat()
}
