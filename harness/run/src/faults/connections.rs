//! Broken TCP connections. Evidence: how many connections the switch broke, or how many packets
//! that close one it delayed.

use anyhow::Context;
use async_trait::async_trait;
use faultline_net::{Break, LinkName, Links, Tally};
use faultline_spec::plan::links_between;
use faultline_spec::workload::Connections;
use serde_json::{Value, json};

use super::effect::{Effect, counted};
use super::in_force::{InForce, Injection, Strike};
use super::system::TestedSystem;

/// A fault of TCP connections in force.
struct ConnectionFault {
    id: String,
    /// Whether connections are broken. If not, they are closed late.
    breaks: bool,
}

/// Puts a fault of connections in force.
pub(super) fn begin(rule: &Connections, strike: Strike<'_>) -> anyhow::Result<Injection> {
    let Strike { system, planned, roles } = strike;
    let switch = system.network.switch().context("only the switch sees TCP connections")?;
    let view = roles.view(&system.names, planned.seed);
    let links = links_between(&rule.from, &rule.to, &view)?;
    let how = match rule.limit {
        Some(limit) => Some(Break::After(limit)),
        None if rule.half_open => Some(Break::HalfOpen),
        None if rule.reset => Some(Break::Reset),
        None => None,
    };
    let fault = ConnectionFault { id: planned.id.clone(), breaks: how.is_some() };
    match how {
        Some(how) => switch.break_connections(&fault.id, &links, how),
        None => switch.delay_closing(&fault.id, &links, rule.slow_close),
    }
    let action = format!("{} on {}", rule.describe(), counted(links.len() as u64, "link"));
    let names: Vec<_> = links.iter().map(name).collect();
    Ok(Injection::new(action, json!({ "links": names }), fault))
}

fn name((from, to): &LinkName) -> String {
    format!("{from}->{to}")
}

#[async_trait]
impl InForce for ConnectionFault {
    /// Ends the fault and tells what it did.
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let Some(switch) = system.network.switch() else {
            return effect(0, "broken connection", Value::Null);
        };
        if self.breaks {
            let broken = switch.end_breaking(&self.id);
            return effect(broken, "broken connection", json!({ "connections": broken }));
        }
        let mut total = Tally::default();
        switch.end(&self.id).values().for_each(|tally| total.add(tally));
        let late = total.counters.delayed;
        effect(late, "delayed closing packet", json!({ "closing_packets": late }))
    }
}

fn effect(count: u64, what: &str, evidence: Value) -> Effect {
    Effect { effective: count > 0, healed: true, effect: counted(count, what), evidence }
}
