//! Scenarios that hold one file operation of a node, while a catch-up or an election completes.
//!
//! For example, a node is about to rename its snapshot, and meanwhile gets a newer one from the
//! leader. The hold pauses only the thread that makes the call, so the other threads overtake it.

use faultline_spec::workload::duration_words;
use serde_json::{Value, json};

use crate::search::scenarios::crash_points::{
    CATCH_UP, CrashPoint, ELECTION, LOAD, RECOVERY, Target, await_point, inject_at, targets,
};
use crate::search::scenarios::scenario::{Family, Scenario, VICTIM, Writer, heal, inject, name};

/// Returns two scenarios for each point. The other nodes must be a majority without the victim.
pub(super) fn holds(writer: &Writer<'_>, points: &[CrashPoint]) -> Vec<Scenario> {
    if writer.voters() < 3 {
        return Vec::new();
    }
    let mut all = Vec::new();
    // In that phase a node is missing already.
    for target in targets(writer, points).iter().filter(|it| it.point.phase != ELECTION) {
        if !needs_load_during_hook(target.point, points) {
            all.push(scenario(writer, target, "a catch-up", across_catch_up(writer, target)));
        }
        if writer.subject.has_leader() {
            let steps = across_election(writer, target);
            all.push(
                scenario(writer, target, "an election", steps).in_round(target.rank.round + 1),
            );
        }
    }
    all
}

/// Whether the clients may have caused an operation of a hook's phase. It would not come while the
/// victim is cut off, and its point under load has that scenario.
fn needs_load_during_hook(point: &CrashPoint, points: &[CrashPoint]) -> bool {
    point.is_of_hook() && points.iter().any(|other| other.phase == LOAD && other.is_like(point))
}

/// Returns the steps that enter the phase of a point. A recovery may have been observed with a
/// snapshot, so the victim stays down until it needs one again.
fn entry(writer: &Writer<'_>, target: &Target<'_>) -> Vec<Value> {
    if target.point.phase == RECOVERY {
        [writer.stay_away("kill"), heal(VICTIM)].concat()
    } else {
        target.entry.clone()
    }
}

fn scenario(
    writer: &Writer<'_>,
    target: &Target<'_>,
    overlap: &str,
    steps: Vec<Value>,
) -> Scenario {
    let CrashPoint { phase, on, files, .. } = target.point;
    let words = format!("hold the first {on} of {files} during {phase}, across {overlap}");
    let steps = vec![name("victim", &writer.follower()), steps];
    Scenario { rank: target.rank, ..writer.scenario(Family::Hold, words, steps) }
}

/// The victim is away first, and the hold begins as it returns. An earlier hold could block the
/// thread that has to notice the catch-up. After the hold, the victim restarts.
fn across_catch_up(writer: &Writer<'_>, target: &Target<'_>) -> Vec<Value> {
    let away = writer.miss_many_writes("partition");
    let mut hold = await_point(writer, &target.point.event());
    hold[0]["for"] = duration_words(writer.timing.t(1.5)).into();
    hold[0]["all_of"] = json!([target.point.stall()]);

    let overlap = match target.point.phase.as_str() {
        LOAD => [away, hold].concat(),
        // Only a second catch-up can overtake an operation of the first.
        CATCH_UP => {
            let hold = inject_at(writer, &target.point.event(), &target.point.stall());
            [away.clone(), hold, away, writer.wait(1.5), heal(VICTIM)].concat()
        }
        // Many operations of a recovery come only once the victim reaches its peers.
        RECOVERY => [entry(writer, target), hold].concat(),
        _ => {
            hold[0]["next"] = "0s".into();
            let entry = entry(writer, target);
            [writer.stay_away("partition"), entry, hold, heal(VICTIM), writer.wait(1.5)].concat()
        }
    };
    [overlap, writer.run_on(), writer.restart(), writer.verify(&writer.follower())].concat()
}

/// The leader is killed, and returns with the end of the hold. The victim then restarts.
fn across_election(writer: &Writer<'_>, target: &Target<'_>) -> Vec<Value> {
    let hold = inject_at(writer, &target.point.event(), &target.point.stall());
    let kill = [name("other", "leader"), inject("kill", "$other")].concat();
    let overlap = [entry(writer, target), hold, kill, writer.wait(1.5), heal("all")].concat();
    [overlap, writer.run_on(), writer.restart(), writer.verify_again()].concat()
}
