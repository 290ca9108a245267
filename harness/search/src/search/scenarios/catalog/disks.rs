//! Scenarios with slow and failing disks, and with power loss.

use std::time::Duration;

use serde_json::{Value, json};

use crate::search::scenarios::scenario::{
    Family, Scenario, VICTIM, Writer, heal, inject, inject_fault, meanwhile, name, timed,
    torn_power_loss,
};

/// The name of a scenario, and its steps in groups.
type NamedSteps = (String, Vec<Vec<Value>>);

/// Returns the scenarios with power losses, slow disks and failing disks.
pub(super) fn disks(writer: &Writer<'_>) -> Vec<Scenario> {
    let mut all = Vec::from_iter(writer.victims().iter().flat_map(|it| failing(writer, it)));
    for (name, steps) in power_losses(writer) {
        all.push(writer.scenario(Family::Disk, name, steps).in_round(1));
    }
    if writer.voters() > 2 {
        for (name, steps) in writer.victims().iter().flat_map(|it| around_return(writer, it)) {
            all.push(writer.scenario(Family::Disk, name, steps).in_round(2));
        }
    }
    all
}

/// All nodes or one victim lose power, with and without a torn write.
fn power_losses(writer: &Writer<'_>) -> Vec<NamedSteps> {
    let mut all = Vec::new();
    for (words, is_torn) in [("", false), (", and tear a write", true)] {
        let cut = |node| {
            if is_torn { inject_fault(torn_power_loss(node)) } else { inject("power_loss", node) }
        };
        let blackout = vec![writer.wait(0.5), cut("all"), heal("all")];
        all.push((format!("cut the power of all nodes{words}"), blackout));
        for victim in writer.victims() {
            let back = [heal(VICTIM), writer.ready(), writer.depend_on(&victim)].concat();
            let steps = vec![name("victim", &victim), cut(VICTIM), back];
            all.push((format!("cut the power of {victim}{words}"), steps));
        }
    }
    all
}

/// The power fails before the files of the first start are written back.
pub(super) fn new_cluster(writer: &Writer<'_>) -> Vec<Scenario> {
    let steps = vec![inject("power_loss", "all"), heal("all")];
    let mut scenario =
        writer.scenario(Family::NewCluster, "cut the power of a new cluster".into(), steps);
    scenario.setup = scenario.setup.with("system.sync_after_start", Value::Null);
    vec![scenario]
}

/// A disk fails for a while. Its node goes on, or reads what it wrote meanwhile.
fn failing(writer: &Writer<'_>, victim: &str) -> Vec<Scenario> {
    let time = writer.timing.t(1.0).max(Duration::from_secs(3));
    let failures = [
        (
            "some writes",
            json!({ "node": VICTIM, "on": "write", "error": "ENOSPC", "share": "10%" }),
        ),
        // With `files`, overwrites of a preallocated log fail too.
        (
            "all writes",
            json!({ "node": VICTIM, "files": "**/*", "on": "write", "error": "ENOSPC" }),
        ),
        ("fsync", json!({ "node": VICTIM, "on": "fsync", "error": "EIO", "lose": true })),
    ];
    let mut all = Vec::new();
    for (what, disk) in failures {
        let fail = [name("victim", victim), timed(time, json!({ "disk": disk })), writer.run_on()];
        // A restart repairs what is broken only in memory, so one variant has none.
        for (words, ending) in [("", vec![]), (", and restart it", writer.expose(victim))] {
            let name = format!("fail {what} of {victim}{words}");
            let is_last = ending.is_empty();
            let scenario = writer.scenario(Family::Disk, name, vec![fail.concat(), ending]);
            // Only if later writes succeed can a failed one leave a hole, and a leader steps down.
            let may_leave_hole = !disk["share"].is_null() && victim != "leader";
            all.push(Scenario { is_last, ..scenario.in_round(usize::from(!may_leave_hole)) });
        }
    }
    all
}

/// A partitioned node returns while disks are slow or lose power.
fn around_return(writer: &Writer<'_>, victim: &str) -> Vec<NamedSteps> {
    let away = [
        name("victim", victim),
        inject("partition", VICTIM),
        writer.fall_behind(victim, "partition"),
    ]
    .concat();
    let slow = json!({ "disk": { "node": "all", "on": "fsync", "delay": "100ms" } });
    let stall = json!({ "disk": { "node": VICTIM, "on": "fsync", "stall": true } });
    let other = [name("other", &writer.leader()), name("third", &writer.follower())].concat();
    let all = [
        (
            "all disks are slow",
            vec![
                inject_fault(slow),
                away.clone(),
                heal(VICTIM),
                writer.wait(1.0),
                heal("all"),
                writer.expose(victim),
            ],
        ),
        (
            "its disk stalls as it returns, and a follower is partitioned",
            vec![
                away.clone(),
                name("other", &writer.follower()),
                inject("partition", "$other"),
                meanwhile(writer.timing.t(1.5), stall),
                heal(VICTIM),
                writer.wait(1.5),
                heal("$other"),
                writer.expose_again(),
            ],
        ),
        (
            "it loses power as it catches up",
            vec![
                away.clone(),
                heal(VICTIM),
                writer.wait(0.1),
                inject("power_loss", VICTIM),
                heal(VICTIM),
                writer.ready(),
                writer.depend_on(victim),
            ],
        ),
        (
            "the leader is killed, and the last complete copy loses power",
            vec![
                away,
                other,
                inject("kill", "$other"),
                inject("power_loss", "$third"),
                heal("$third"),
                heal(VICTIM),
                writer.depend(),
                heal("$other"),
                writer.expose_again(),
            ],
        ),
    ];
    all.into_iter().map(|(words, steps)| (format!("partition {victim}; {words}"), steps)).collect()
}
