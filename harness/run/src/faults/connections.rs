//! Broken TCP connections. Evidence: how many connections the switch broke, or how many packets
//! that close one it delayed.

use anyhow::Context;
use async_trait::async_trait;
use checker::nemesis::FaultLine;
use faultline_base::console::counted;
use faultline_net::{Break, Links, Tally};
use faultline_spec::plan::links_between;
use faultline_spec::workload::Connections;
use tokio::task::block_in_place;

use super::effect::{Effect, link_name};
use super::injection::{Inject, Injected, Injection, InjectionContext};
use super::system::TestedSystem;

/// An active fault of TCP connections.
struct ConnectionFault {
    id: String,
    /// Whether connections are broken. If not, they are closed late.
    breaks: bool,
    /// Whether `at_once` could have broken more.
    spares_idle: bool,
}

#[async_trait]
impl Inject for Connections {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let InjectionContext { system, planned, roles } = context;
        let switch = system.network.switch().context("only the switch sees TCP connections")?;
        let layout = system.layout();
        let view = roles.view(&layout, planned.seed);
        let links = links_between(&self.from, &self.to, &view)?;
        let how = match self.limit {
            Some(limit) => Some(Break::After(limit)),
            None if self.half_open => Some(Break::HalfOpen),
            None if self.reset => Some(Break::Reset),
            None => None,
        };
        let breaks_open_ones = self.reset || self.half_open;
        let spares_idle = breaks_open_ones && !self.at_once;
        let fault = ConnectionFault { id: planned.id.clone(), breaks: how.is_some(), spares_idle };
        match how {
            Some(how) if self.at_once => {
                block_in_place(|| switch.break_connections_at_once(&fault.id, &links, how))
                    .context("cannot list the open connections")?;
            }
            Some(how) => switch.break_connections(&fault.id, &links, how),
            None => switch.delay_closing(&fault.id, &links, self.slow_close),
        }
        let action = format!("{} on {}", self.describe(), counted(links.len(), "link"));
        let names: Vec<_> = links.iter().map(link_name).collect();
        Ok(Injection::new(action, FaultLine::default().links(names), fault))
    }
}

#[async_trait]
impl Injected for ConnectionFault {
    /// Ends the fault and reports what it did.
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let Some(switch) = system.network.switch() else {
            return effect(0, "broken connection", FaultLine::default());
        };
        if self.breaks {
            let broken = switch.end_breaking(&self.id);
            let evidence = FaultLine::default().detail("connections", broken);
            let mut effect = effect(broken, "broken connection", evidence);
            if broken == 0 && self.spares_idle {
                effect.effect += " (idle ones need `at_once: true`)";
            }
            return effect;
        }
        let mut total = Tally::default();
        switch.end(&self.id).values().for_each(|tally| total.add(tally));
        let late = total.counters.delayed;
        effect(late, "delayed closing packet", FaultLine::default().detail("closing_packets", late))
    }
}

fn effect(count: u64, what: &str, evidence: FaultLine) -> Effect {
    Effect { effective: count > 0, healed: true, effect: counted(count, what), evidence }
}
