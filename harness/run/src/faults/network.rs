//! Partitions and impaired links. Evidence: the counters of every link that was touched, what the
//! kernel says to a probe of a rejecting link, and the ports of what was bound anew.

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;
use checker::nemesis::FaultLine;
use faultline_base::console::counted;
use faultline_net::{
    Bursts, CutMode, Delay, Flapping, Impairment, LinkName, Links, Loss, Rate, Reorder, Rule, Tally,
};
use faultline_spec::plan::{self, CLIENTS, ClusterView, PlannedFault};
use faultline_spec::workload::{Mode, Packets, Partition};
use serde_json::{Value, json};

use super::effect::{Effect, link_name};
use super::injection::{Inject, Injected, Injection, InjectionContext};
use super::protocol::{ProtocolSnapshot, Touched};
use super::roles::Roles;
use super::system::TestedSystem;

/// A fault on some links.
struct NetworkFault {
    spec: Box<dyn LinkFault>,
    id: String,
    links: Vec<LinkName>,
    /// The mode of a partition. None for a packet fault.
    mode: Option<Mode>,
    /// Old and new port of the dialers that were bound anew, by link.
    rebound: BTreeMap<LinkName, (u16, u16)>,
    /// How often the fault followed a role to other links.
    moves: u32,
    /// The description of the latest move.
    last_move: String,
    /// What the fault did on links from which it has moved away.
    earlier: BTreeMap<LinkName, Tally>,
    /// The state at the injection, from which the heal derives which traffic was affected.
    probe: ProtocolSnapshot,
}

/// What a network fault means at this moment.
struct NetworkPlan {
    action: String,
    links: Vec<LinkName>,
    rule: Rule,
    /// The mode of a partition.
    mode: Option<Mode>,
    /// Whether the dialers move to new ports.
    rebinds: bool,
}

/// A fault that applies one rule to a set of links.
trait LinkFault: Send + Sync {
    fn plan(&self, view: &ClusterView<'_>, roles: &Roles) -> anyhow::Result<NetworkPlan>;
}

#[async_trait]
impl<F: LinkFault + Clone + 'static> Inject for F {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let InjectionContext { system, planned, roles } = context;
        let network = &system.network;
        let id = planned.id.as_str();

        // Only now does a target such as `leader` become nodes, and the links between them.
        let layout = system.layout();
        let view = roles.view(&layout, planned.seed);
        let NetworkPlan { action, links, rule, mode, rebinds } = self.plan(&view, roles)?;

        // Once the links have the rule, they apply it to every packet.
        let probe = ProtocolSnapshot::start(system, &links);
        apply(&**network, id, &links, &rule);

        // Rejecting and rebinding need more than a rule, and may fail. No heal follows a failed
        // injection, so the rule must not stay behind.
        let rebound = if mode == Some(Mode::Reject) {
            network.refuse(&links).map(|()| BTreeMap::new())
        } else if rebinds {
            network.rebind(&links)
        } else {
            Ok(BTreeMap::new())
        };
        if rebound.is_err() {
            network.end(id);
        }
        let rebound = rebound?;

        let names = Vec::from_iter(links.iter().map(link_name));
        let is_partition = mode.is_some();
        let line = FaultLine::default();
        let evidence = if is_partition { line.cut(&names) } else { line.links(names) };
        let fault = NetworkFault {
            spec: Box::new(self.clone()),
            id: id.to_string(),
            links,
            mode,
            rebound,
            moves: 0,
            last_move: String::new(),
            earlier: BTreeMap::new(),
            probe,
        };
        Ok(Injection::new(action, evidence, fault))
    }
}

impl LinkFault for Partition {
    fn plan(&self, view: &ClusterView<'_>, roles: &Roles) -> anyhow::Result<NetworkPlan> {
        let cut = plan::partition(self, view)?;
        let action = cut.describe(|node| roles.describe(node));

        // A link that rejects also drops what reaches it. `inject` adds the refusals.
        let mode = match self.mode {
            Mode::Drop | Mode::Reject => CutMode::Drop,
            Mode::Hold => CutMode::Hold,
        };
        let flapping = self.flapping.map(|flap| Flapping { up: flap.up, down: flap.down });
        let rule = Rule::Cut { mode, flapping };
        Ok(NetworkPlan { action, links: cut.links, rule, mode: Some(self.mode), rebinds: false })
    }
}

impl LinkFault for Packets {
    fn plan(&self, view: &ClusterView<'_>, _roles: &Roles) -> anyhow::Result<NetworkPlan> {
        let links = plan::packet_links(self, view)?;
        let action = format!("{} on {}", self.describe(), counted(links.len(), "link"));
        let rule = Rule::Impair(impairment(self));
        Ok(NetworkPlan { action, links, rule, mode: None, rebinds: self.rebind })
    }
}

/// Activates one rule on all these links, under the id by which the heal ends it.
fn apply(network: &dyn Links, id: &str, links: &[LinkName], rule: &Rule) {
    let rules: Vec<_> = links.iter().map(|link| (link.clone(), rule.clone())).collect();
    network.begin(id, &rules);
}

/// Translates a packet fault of the workload into the rule of the engine.
fn impairment(packets: &Packets) -> Impairment {
    let Packets { loss, loss_bursts, delay, jitter, distribution, .. } = packets;
    let is_late = !delay.is_zero() || !jitter.is_zero();
    let bursts = loss_bursts.map(|bursts| Bursts {
        begin: bursts.begin,
        end: bursts.end,
        within: bursts.within,
        between: bursts.between,
    });
    let loss = match bursts {
        Some(bursts) => Some(Loss::Bursts(bursts)),
        None if *loss > 0.0 => Some(Loss::Independent(*loss)),
        None => None,
    };
    let reorder = if packets.reorder > 0.0 {
        Some(Reorder { probability: packets.reorder, by: packets.reorder_by })
    } else {
        None
    };

    Impairment {
        port: packets.port,
        loss,
        delay: is_late.then_some(Delay {
            base: *delay,
            jitter: *jitter,
            distribution: *distribution,
        }),
        duplicate: packets.duplicate,
        copies_behind: Duration::ZERO,
        reorder,
        corrupt: packets.corrupt,
        undetected: packets.undetected,
        rate: packets.rate.map(|bytes_per_second| {
            let queue_bytes = packets.queue.unwrap_or(Packets::QUEUE_BYTES);
            Rate { bytes_per_second, queue_bytes }
        }),
        mtu: packets.mtu.map(|mtu| mtu as usize),
        ecn: packets.ecn,
        correlation: packets.correlation,
    }
}

#[async_trait]
impl Injected for NetworkFault {
    /// Moves the fault to the links that it means now.
    fn follow(
        &mut self,
        system: &TestedSystem,
        planned: &PlannedFault,
        roles: &Roles,
    ) -> anyhow::Result<Option<String>> {
        let layout = system.layout();
        let view = roles.view(&layout, planned.seed);
        let NetworkPlan { action, links, rule, .. } = self.spec.plan(&view, roles)?;
        if links == self.links {
            return Ok(None);
        }

        for (link, tally) in system.network.end(&planned.id) {
            self.earlier.entry(link).or_default().add(&tally);
        }
        apply(&*system.network, &planned.id, &links, &rule);
        self.links = links;
        self.moves += 1;
        self.last_move.clone_from(&action);
        Ok(Some(action))
    }

    /// Ends the fault and reports what it did.
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let Self { id, links: cut, mode, rebound, moves, last_move, earlier, probe, .. } = *self;
        let network = &system.network;

        // The kernel stops refusing before the links are whole: what comes in between is dropped
        // and counted.
        let rejects = mode == Some(Mode::Reject);
        let accepted = if rejects { network.accept(&cut) } else { Ok(true) };
        let mut tallies = network.end(&id);

        // A fault that followed the leader has also affected links that it has left.
        for (link, tally) in &earlier {
            tallies.entry(link.clone()).or_default().add(tally);
        }
        let mut total = Tally::default();
        for tally in tallies.values() {
            total.add(tally);
        }

        let touched = tallies.values().filter(|tally| tally.counters.touched()).count();
        let mut effect = match mode {
            Some(mode) => cut_words(mode, &total, touched, cut.len()),
            None => packet_words(&total, touched, &rebound),
        };
        if moves > 0 {
            let times = if moves == 1 { "once".into() } else { format!("{moves} times") };
            effect += &format!(", moved {times} with the leader, at last: {last_move}");
        }

        // A fault that hit only keep-alives has tested nothing, so ask what the links carried.
        let names: Vec<_> = tallies.keys().cloned().collect();
        let concerns_clients = cut.iter().any(|(from, to)| from == CLIENTS || to == CLIENTS);
        let protocol = match network.data_packets(&total) {
            Some(0) if !concerns_clients && network.nodes_are_silent() => Touched::Silence,
            Some(count) => Touched::Data(count),
            None => probe.end(system, &names),
        };

        let evidence = evidence(&tallies, &rebound, rejects.then_some(&cut), &accepted);
        let effective = match protocol {
            // A program that needs no messages has to uphold its guarantees in a partition, too.
            Touched::Silence => mode.is_some(),
            _ => {
                let has_interfered = total.counters.touched() || !rebound.is_empty() || rejects;
                has_interfered && protocol.is_effect()
            }
        };
        Effect {
            effective,
            healed: accepted.unwrap_or(false),
            effect: format!("{effect} ({})", protocol.describe()),
            evidence: evidence.protocol(protocol.evidence()),
        }
    }
}

/// Builds the evidence for the end line of a fault.
fn evidence(
    links: &BTreeMap<LinkName, Tally>,
    rebound: &BTreeMap<LinkName, (u16, u16)>,
    refused: Option<&Vec<LinkName>>,
    accepted: &anyhow::Result<bool>,
) -> FaultLine {
    let links: BTreeMap<_, _> =
        links.iter().map(|(link, tally)| (link_name(link), link_evidence(tally))).collect();
    let mut evidence = FaultLine::default().links(links);
    if !rebound.is_empty() {
        let ports = rebound.iter().map(|(link, ports)| (link_name(link), ports));
        evidence = evidence.detail("rebound", ports.collect::<BTreeMap<_, _>>());
    }
    if let Some(refused) = refused {
        evidence = evidence.detail("refused", refused.iter().map(link_name).collect::<Vec<_>>());
    }
    if let Err(error) = accepted {
        evidence = evidence.detail("error", format!("{error:#}"));
    }
    evidence
}

/// What the end line says of a link: its counters, and the delays in nanoseconds where there were
/// any.
fn link_evidence(tally: &Tally) -> Value {
    let mut counters = json!(tally.counters);
    if tally.counters.delayed == 0 {
        return counters;
    }
    let quantile = |fraction| tally.delay(fraction).as_nanos() as u64;
    counters["delay_p50_ns"] = json!(quantile(0.5));
    counters["delay_p99_ns"] = json!(quantile(0.99));
    counters
}

/// Describes the effect of a partition. It touched packets on `touched` of `all` its links.
fn cut_words(mode: Mode, total: &Tally, touched: usize, all: usize) -> String {
    let counters = total.counters;
    let touched = counted(touched, "link");
    let all = counted(all, "link");
    match mode {
        // Relays of TCP connections cannot drop what the sender's kernel has sent.
        Mode::Drop if counters.held > 0 => {
            format!("data kept waiting {} times on {touched}", counters.held)
        }
        Mode::Drop => format!("{} dropped on {touched}", counted(counters.dropped, "packet")),
        Mode::Reject => {
            let dropped = counted(counters.dropped, "packet");
            format!("refused on {all}, {dropped} under way dropped")
        }
        Mode::Hold => {
            let held = counters.held;
            let released = counters.released;
            let dropped = counters.dropped;
            let lost = if dropped > 0 { format!(", {dropped} lost") } else { String::new() };
            let held = counted(held, "packet");
            format!("{held} held and {released} released on {touched}{lost}")
        }
    }
}

/// Describes the effect of a packet fault.
fn packet_words(total: &Tally, touched: usize, rebound: &BTreeMap<LinkName, (u16, u16)>) -> String {
    let counters = total.counters;
    let mut words = vec![format!("{} of {} packets dropped", counters.dropped, counters.seen)];
    if counters.delayed > 0 {
        let p50 = milliseconds(total.delay(0.5));
        let p99 = milliseconds(total.delay(0.99));
        words.push(format!("{} delayed (p50 {p50}, p99 {p99})", counters.delayed));
    }
    for (count, what) in [
        (counters.reordered, "reordered"),
        (counters.duplicated, "duplicated"),
        (counters.corrupted, "corrupted"),
        (counters.remarked, "with another ECN mark"),
        (rebound.len() as u64, "links from a new port"),
    ] {
        if count > 0 {
            words.push(format!("{count} {what}"));
        }
    }
    format!("{} on {}", words.join(", "), counted(touched, "link"))
}

fn milliseconds(duration: Duration) -> String {
    let milliseconds = duration.as_secs_f64() * 1e3;
    let digits = if milliseconds < 10.0 { 1 } else { 0 };
    format!("{milliseconds:.digits$} ms")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_are_put_into_words() {
        let mut total = Tally::default();
        total.counters.seen = 50;
        total.counters.dropped = 7;
        total.counters.held = 3;
        total.counters.released = 3;
        assert_eq!(cut_words(Mode::Drop, &total, 2, 4), "data kept waiting 3 times on 2 links");
        total.counters.held = 0;
        assert_eq!(cut_words(Mode::Drop, &total, 2, 4), "7 packets dropped on 2 links");
        total.counters.held = 3;
        assert_eq!(
            cut_words(Mode::Hold, &total, 2, 4),
            "3 packets held and 3 released on 2 links, 7 lost"
        );
        assert_eq!(
            cut_words(Mode::Reject, &total, 2, 4),
            "refused on 4 links, 7 packets under way dropped"
        );
        total.delayed(Duration::from_millis(40));
        total.counters.duplicated = 2;
        assert_eq!(
            packet_words(&total, 2, &BTreeMap::new()),
            "7 of 50 packets dropped, 1 delayed (p50 42 ms, p99 42 ms), 2 duplicated on 2 links"
        );
        assert_eq!(link_evidence(&total)["delayed"], 1);
        assert!(
            link_evidence(&total)["delay_p99_ns"].as_u64().is_some_and(|late| late >= 40_000_000)
        );
    }
}
