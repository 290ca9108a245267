//! Faults of messages between nodes. Evidence: how many of each kind were touched, link by link, as
//! their carrier counted them.

use std::collections::BTreeMap;

use anyhow::Context;
use async_trait::async_trait;
use checker::nemesis::FaultLine;
use faultline_net::{Counters, MessageCounters};
use faultline_spec::plan;
use faultline_spec::workload::Messages;

use super::effect::{Effect, link_name};
use super::injection::{Inject, Injected, Injection, InjectionContext};
use super::system::TestedSystem;

/// An active fault of messages.
struct MessageFault {
    id: String,
}

#[async_trait]
impl Inject for Messages {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let InjectionContext { system, planned, roles } = context;
        let messages_of_run = system.messages().context("this run sees no single messages")?;
        let layout = system.layout();
        let view = roles.view(&layout, planned.seed);
        let links = plan::links_between(&self.from, &self.to, &view)?;
        messages_of_run.begin(&planned.id, &links, self);
        let names: Vec<_> = links.iter().map(link_name).collect();
        let action = match names.as_slice() {
            [link] => format!("{} on {link}", self.describe()),
            links => format!("{} on {} links", self.describe(), links.len()),
        };
        let fault = MessageFault { id: planned.id.clone() };
        Ok(Injection::new(action, FaultLine::default().links(names), fault))
    }
}

#[async_trait]
impl Injected for MessageFault {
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
        let links: BTreeMap<_, _> =
            links.iter().map(|(link, counters)| (link_name(link), counters)).collect();
        let evidence = FaultLine::default().detail("touched", touched).links(links);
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
