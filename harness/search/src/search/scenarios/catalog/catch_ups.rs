//! Scenarios in which a node is away for so many writes that it may need a snapshot.
//!
//! Installing a snapshot replaces the node's state and its log. That code runs far less often than
//! the code that appends entries.

use crate::search::scenarios::scenario::{Family, Scenario, VICTIM, Writer, heal, name, rest};

/// The victim returns to a busy cluster, to an idle one, or to one that needs it at once.
pub(super) fn catch_ups(writer: &Writer<'_>) -> Vec<Scenario> {
    // The other nodes must be a majority without the victim.
    if writer.voters() < 3 {
        return Vec::new();
    }
    let mut all = Vec::new();
    for victim in writer.victims() {
        for fault in ["partition", "kill"] {
            let away = writer.miss_many_writes(fault);
            let busy = [away.clone(), writer.ready(), writer.run_on(), writer.expose(&victim)];
            let idle = [away, rest(), writer.ready(), writer.expose(&victim)];
            // The heal of a kill lasts until its node is ready, so the other one goes first.
            let needed = [
                writer.stay_away(fault),
                writer.kill_other(&victim),
                heal(VICTIM),
                writer.depend(),
                heal("all"),
                writer.expose_again(),
            ];

            for (words, steps, loses_majority) in [
                ("returns", busy.concat(), false),
                ("returns as the clients rest", idle.concat(), false),
                ("returns as another node is killed", needed.concat(), true),
            ] {
                let title = format!("{fault} {victim} for many writes; it {words}");
                let steps = vec![name("victim", &victim), steps];
                let mut scenario = writer.scenario(Family::CatchUp, title, steps);
                // Some systems then need an operator. Others fail only if they have a long past.
                scenario.is_last = loses_majority;
                writer.postpone_if_stalling(&mut scenario, &victim, fault);
                all.push(scenario);
            }
        }
    }
    all
}
