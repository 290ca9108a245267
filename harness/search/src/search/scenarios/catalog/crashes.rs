//! Scenarios in which nodes are away for a while, with their data intact.

use serde_json::{Value, json};

use crate::search::scenarios::scenario::{
    ABSENCES, Family, Scenario, VICTIM, Writer, heal, inject, name,
};

/// One node, or all of them, is away. Nothing else fails meanwhile.
pub(super) fn crashes(writer: &Writer<'_>) -> Vec<Scenario> {
    let others = writer.layout.roles.iter().filter(|role| !role.votes);
    let victims =
        writer.victims().into_iter().chain(others.map(|it| format!("any of {}", it.name)));
    let mut all = Vec::new();
    for victim in victims {
        let faults = ABSENCES.into_iter().chain(["terminate"]);
        for fault in faults.filter(|fault| *fault != "partition" || writer.layout.nodes.len() > 1) {
            let away = [name("victim", &victim), inject(fault, VICTIM)].concat();
            // Leases and sessions expire only during a long absence.
            for (length, words) in [(0.3, "briefly"), (2.0, "for long")] {
                let steps = vec![
                    away.clone(),
                    writer.wait(length),
                    heal(VICTIM),
                    writer.wait(0.5),
                    ending(writer, fault),
                ];
                all.push(writer.scenario(
                    Family::Crash,
                    format!("{fault} {victim} {words}"),
                    steps,
                ));
            }
        }
    }
    let steps = vec![inject("kill", "all"), writer.wait(0.2), heal("all")];
    all.push(writer.scenario(Family::Crash, "kill all".into(), steps));
    all
}

/// Depends on the restarted victim. It requires no writes, so that clients may contend for locks.
fn ending(writer: &Writer<'_>, fault: &str) -> Vec<Value> {
    let restart = if ["kill", "terminate"].contains(&fault) { vec![] } else { writer.restart() };
    let can_depend = writer.voters() > 2 && writer.subject.allows("kill");
    let other = if can_depend { writer.kill_other("any") } else { vec![] };
    let mut stay = writer.wait(1.5);
    stay[0]["until"] = json!({ "served": { "writes": 100 } });
    [restart, writer.ready(), other, stay].concat()
}
