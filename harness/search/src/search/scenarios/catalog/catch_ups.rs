//! Scenarios in which a node is away for so many writes that it may need a snapshot.
//!
//! Installing a snapshot replaces the node's state and its log. That code runs far less often than
//! the code that appends entries.

use crate::search::scenarios::scenario::{Family, Scenario, Writer, heal, name, rest};

/// The victim returns to a busy cluster, to an idle one, or to one that needs it at once.
pub(super) fn catch_ups(writer: &Writer<'_>) -> Vec<Scenario> {
    // The other nodes must be a majority without the victim.
    if writer.voters() < 3 {
        return Vec::new();
    }
    let mut all = Vec::new();
    for victim in writer.victims() {
        let needed = [writer.depend_on(&victim), heal("all"), writer.expose_again()];
        let endings = [
            ("returns", [writer.ready(), writer.run_on(), writer.expose(&victim)].concat()),
            (
                "returns as the clients rest",
                [rest(), writer.ready(), writer.expose(&victim)].concat(),
            ),
            ("returns as another node is killed", needed.concat()),
        ];
        for fault in ["partition", "kill"] {
            for (words, ending) in &endings {
                let away = writer.miss_many_writes(fault);
                let steps = vec![name("victim", &victim), away, ending.clone()];
                let title = format!("{fault} {victim} for many writes; it {words}");
                let mut scenario = writer.scenario(Family::CatchUp, title, steps);
                writer.postpone_if_stalling(&mut scenario, &victim, fault);
                all.push(scenario);
            }
        }
    }
    all
}
