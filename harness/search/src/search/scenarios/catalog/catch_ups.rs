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
            let resting = "returns as the clients rest";
            all.push(scenario(writer, &victim, fault, "returns", busy.concat()));
            all.push(scenario(writer, &victim, fault, resting, idle.concat()).in_round(1));
            all.push(needed_at_once(writer, &victim, fault));
        }
    }
    all
}

/// Another node is killed just before the victim returns, which could otherwise catch up first. A
/// cluster may not survive the loss of its majority, so its other scenarios come before.
fn needed_at_once(writer: &Writer<'_>, victim: &str, fault: &str) -> Scenario {
    let mut exchange = [writer.kill_other(victim), heal(VICTIM)];
    // Such a system would wait for its operator, who acts only after the last heal.
    if writer.subject.has_operator() {
        exchange.reverse();
    }
    let ending = [writer.depend(), heal("all"), writer.expose_again()];
    let steps = [writer.stay_away(fault), exchange.concat(), ending.concat()].concat();
    let words = "returns as another node is killed";
    Scenario { is_last: true, ..scenario(writer, victim, fault, words, steps) }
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
