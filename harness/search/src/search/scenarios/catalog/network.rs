//! Scenarios in which links are slow or unreliable.

use std::time::Duration;

use faultline_spec::workload::duration_words;
use serde_json::{Value, json};

use crate::search::scenarios::scenario::{
    Family, Scenario, VICTIM, Writer, heal, inject, inject_fault, name, timed,
};
use crate::search::subject::setup::IDLE;

/// How long connections are reset, because each reset is a race with the messages in flight.
const RESETTING: Duration = Duration::from_secs(15);
/// The name of the state in which links are slow.
const SLOW: &str = "slow links";
/// The duration of each reset fault.
const RESET_TIME: Duration = Duration::from_millis(200);

/// Packets are duplicated and late, and then connections break or the leader changes.
pub(super) fn links(writer: &Writer<'_>) -> Vec<Scenario> {
    if writer.voters() <= 1 {
        return Vec::new();
    }
    let t = writer.timing.t(1.0);
    let unreliable = json!({ "packets": {
        "duplicate": "10%", "reorder": "5%", "reorder_by": duration_words(t / 2),
    } });
    // A round trip then outlasts a heartbeat, but no election timeout.
    let delay = duration_words(t / 10);
    let slow = json!({ "packets": { "delay": delay, "jitter": delay } });

    let mut all = Vec::new();
    for (state, packets) in [(SLOW, slow), ("unreliable links", unreliable.clone())] {
        for (event, steps) in events(writer) {
            let steps = vec![
                timed(writer.timing.t(1.5), unreliable.clone()),
                inject_fault(packets.clone()),
                steps,
                heal("all"),
                writer.expose("any"),
            ];
            let busy = writer.scenario(Family::Network, format!("{state}; {event}"), steps);
            // A reset matters only while messages are in flight, and new writes repair its damage.
            let is_promising = state == SLOW && busy.needs.has("connections");
            let name = format!("idle; {}", busy.name);
            let setup = busy.setup.clone().with(IDLE, true);
            all.push(Scenario { name, setup, ..busy.clone() }.in_round(usize::from(!is_promising)));
            all.push(busy.in_round(1));
        }
    }
    all
}

/// Returns the events that happen while the links are impaired. Each names a victim.
fn events(writer: &Writer<'_>) -> [(&'static str, Vec<Value>); 2] {
    let reset = timed(RESET_TIME, json!({ "connections": { "reset": true, "to": VICTIM } }));
    let count = (RESETTING.div_duration_f64(writer.timing.t(0.7)) as usize).clamp(3, 15);
    let resets = vec![[reset, writer.wait(0.7)].concat(); count].concat();
    let failover = [
        name("victim", &writer.leader()),
        inject("partition", VICTIM),
        writer.wait(1.5),
        heal(VICTIM),
        writer.wait(0.5),
    ];
    [
        ("reset connections", [name("victim", &writer.follower()), resets].concat()),
        ("fail over", failover.concat()),
    ]
}
