//! Faults of messages between nodes. Evidence: how many of each kind were touched, link by link, as
//! their carrier counted them.

use std::collections::BTreeMap;

use anyhow::Context;
use async_trait::async_trait;
use faultline_net::{Counters, MessageCounters};
use faultline_spec::plan;
use faultline_spec::workload::Messages;
use serde_json::json;

use super::effect::Effect;
use super::in_force::{InForce, Injection, Strike};
use super::system::TestedSystem;

/// A fault of messages in force.
struct MessageFault {
    id: String,
}

/// Puts a rule for single messages in force.
pub(super) fn begin(messages: &Messages, strike: Strike<'_>) -> anyhow::Result<Injection> {
    let Strike { system, planned, roles } = strike;
    let messages_of_run = system.messages().context("this run sees no single messages")?;
    let view = roles.view(&system.names, planned.seed);
    let links = plan::links_between(&messages.from, &messages.to, &view)?;
    messages_of_run.begin(&planned.id, &links, messages);
    let names: Vec<_> = links.iter().map(|(from, to)| format!("{from}->{to}")).collect();
    let action = match names.as_slice() {
        [link] => format!("{} on {link}", messages.describe()),
        links => format!("{} on {} links", messages.describe(), links.len()),
    };
    let fault = MessageFault { id: planned.id.clone() };
    Ok(Injection::new(action, json!({ "links": names }), fault))
}

#[async_trait]
impl InForce for MessageFault {
    /// Ends the fault and says what it did.
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let links = system.messages().map(|messages| messages.end(&self.id)).unwrap_or_default();
        let mut touched: BTreeMap<&str, u64> = BTreeMap::new();
        for (kind, count) in links.values().flat_map(|link| &link.touched) {
            *touched.entry(*kind).or_default() += count;
        }
        let seen: u64 = links.values().map(|link| link.counters.seen).sum();
        let total: u64 = links.values().map(MessageCounters::total).sum();
        let effect = match done(links.values()).as_slice() {
            [] => format!("none of {seen} messages touched"),
            done => {
                let kinds: Vec<_> =
                    touched.iter().map(|(kind, count)| format!("{count} {kind}")).collect();
                format!("of {seen} messages {}: {}", done.join(", "), kinds.join(", "))
            }
        };
        let links: BTreeMap<_, _> = links
            .iter()
            .map(|((from, to), counters)| (format!("{from}->{to}"), counters))
            .collect();
        let evidence = json!({ "touched": touched, "links": links });
        Effect { effective: total > 0, healed: true, effect, evidence }
    }
}

/// What was done, each with how often.
fn done<'a>(links: impl Iterator<Item = &'a MessageCounters>) -> Vec<String> {
    let mut sums = [0; 5];
    for link in links {
        let Counters { dropped, held, delayed, duplicated, reordered, .. } = link.counters;
        let counts = [dropped, held, delayed, duplicated, reordered];
        for (sum, count) in sums.iter_mut().zip(counts) {
            *sum += count;
        }
    }
    let names = ["dropped", "held", "delayed", "duplicated", "reordered"];
    let some = sums.iter().zip(names).filter(|(sum, _)| **sum > 0);
    some.map(|(sum, name)| format!("{sum} {name}")).collect()
}
