//! Scenarios in which a node is away for so many writes that it may need a snapshot.
//!
//! Installing a snapshot replaces the node's state and its log. That code runs far less often than
//! the code that appends entries.

use serde_json::Value;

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
            for (words, steps) in [("returns", busy), ("returns as the clients rest", idle)] {
                all.push(scenario(writer, &victim, fault, words, steps.concat()).in_round(1));
            }
            // Such a system needs its operator after it has lost its majority.
            if !writer.subject.has_operator() {
                all.push(needed_at_once(writer, &victim, fault));
            }
        }
    }
    all
}

/// Another node is killed just before the victim returns, which would otherwise catch up first.
/// Each cluster ends with one of these, when it has a past, because it may not survive that.
fn needed_at_once(writer: &Writer<'_>, victim: &str, fault: &str) -> Scenario {
    let steps = [
        writer.stay_away(fault),
        writer.kill_other(victim),
        heal(VICTIM),
        writer.depend(),
        heal("all"),
        writer.expose_again(),
    ];
    let words = "returns as another node is killed";
    Scenario { is_last: true, ..scenario(writer, victim, fault, words, steps.concat()) }
}

fn scenario(
    writer: &Writer<'_>,
    victim: &str,
    fault: &str,
    words: &str,
    steps: Vec<Value>,
) -> Scenario {
    let title = format!("{fault} {victim} for many writes; it {words}");
    let mut scenario = writer.scenario(Family::CatchUp, title, vec![name("victim", victim), steps]);
    writer.postpone_if_stalling(&mut scenario, victim, fault);
    scenario
}
