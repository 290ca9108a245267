//! Scenarios in which the clients send nothing for a while.
//!
//! Servers compact, expire sessions and close connections when they are idle. A steady flow of
//! writes also repairs many wrong states before anybody sees them.

use crate::search::scenarios::scenario::{
    Family, INSTANT, REST_TIME, Scenario, VICTIM, Writer, heal, hook, inject, name, rest, timed,
    wait,
};

/// The clients rest on a healthy cluster, before a restart, around a hook, and during a return.
pub(super) fn rests(writer: &Writer<'_>) -> Vec<Scenario> {
    let plain = writer.scenario(Family::Rest, "clients rest".into(), vec![rest(), writer.run_on()]);
    // The plain rest comes first, because its finding needs no fault.
    let mut all = vec![plain];
    let scenario = |words: String, victim: &str, steps: Vec<_>| {
        let steps = vec![name("victim", victim), steps, writer.expose(victim)];
        writer.scenario(Family::Rest, words, steps).in_round(1)
    };

    for victim in writer.victims() {
        all.push(scenario(format!("clients rest; restart {victim}"), &victim, rest()));
        for action in writer.subject.hooks() {
            let run = timed(INSTANT, hook(action));
            let before = [rest(), run.clone()].concat();
            let after = [run, rest()].concat();
            all.push(scenario(format!("clients rest; {action} on {victim}"), &victim, before));
            all.push(scenario(format!("{action} on {victim}; clients rest"), &victim, after));
        }
    }

    if writer.voters() > 2 {
        for (victim, fault) in writer.absences() {
            // The rest begins before the heal, so that no write helps the victim to catch up.
            let mut overlapping = rest();
            overlapping[0]["next"] = "0s".into();
            let away = [inject(fault, VICTIM), writer.fall_behind(&victim, fault)].concat();
            let steps = [away, overlapping, heal(VICTIM), wait(REST_TIME)].concat();
            let words = format!("{fault} {victim}; clients rest as it returns");
            let mut returning = scenario(words, &victim, steps);
            writer.postpone_if_stalling(&mut returning, &victim, fault);
            all.push(returning);
        }
    }
    all
}
