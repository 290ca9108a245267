//! The network between nodes, clients and services. Pure: the harness passes in the time.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use faultline_base::random::{Random, stream};
use faultline_net::{Gone, Item, Mesh};
use faultline_spec::plan::CLIENTS;
use faultline_spec::workload::LatencyDistribution;

use super::message::{Message, WAITING_BYTES_MAX};
use super::names::{is_client, is_service};

/// The classes of what travels on the links. Only messages are effects of a fault.
const MESSAGE: &str = "message";
const PROBE: &str = "probe";

/// How many messages were sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct MessageCounts {
    /// Between clients and nodes.
    pub(super) clients: u64,
    /// Between nodes.
    pub(super) nodes: u64,
    /// Between nodes and services.
    pub(super) services: u64,
}

/// How long a message between nodes travels.
#[derive(Clone, Copy, Debug)]
pub(super) struct Latency {
    pub(super) mean: Duration,
    pub(super) distribution: LatencyDistribution,
}

/// All messages on their way, and the links that faults disturb.
#[derive(Debug)]
pub(super) struct Network {
    /// The links between nodes, and between them and all clients together. There is none to a
    /// service. A probe has no message.
    mesh: Mesh<Option<Arc<Message>>>,
    /// Messages in flight, by arrival time and then in the order in which they were sent.
    travelling: BTreeMap<(Duration, u64), Arc<Message>>,
    travelling_bytes: usize,
    latency: Latency,
    random: Random,
    /// How many messages were sent. It breaks ties in `travelling`.
    sent: u64,
    counts: MessageCounts,
    /// What faults have dropped since [`Self::take_lost`] was called.
    lost: Vec<Arc<Message>>,
}

impl Network {
    pub(super) fn new(nodes: &[String], latency: Latency, seed: u64) -> Self {
        let ends = nodes.iter().cloned().chain([CLIENTS.to_string()]).collect();
        Self {
            mesh: Mesh::new(ends, seed),
            travelling: BTreeMap::new(),
            travelling_bytes: 0,
            latency,
            random: stream(seed, "latency"),
            sent: 0,
            counts: MessageCounts::default(),
            lost: Vec::new(),
        }
    }

    /// Whether something of this name can receive messages.
    pub(super) fn knows(&self, name: &str) -> bool {
        self.end(name).is_some() || is_service(name)
    }

    /// Sends a message between two ends that the network knows. Returns false if it is full.
    pub(super) fn send(&mut self, mut message: Message, now: Duration) -> bool {
        if self.travelling_bytes + message.line().len() > WAITING_BYTES_MAX {
            return false;
        }
        self.travelling_bytes += message.line().len();
        if self.is_between_nodes(&message) {
            message.keep_only_head();
        }
        message.sent = now;

        let has_client = is_client(&message.from) || is_client(&message.to);
        // Messages of clients have no latency, because a slow response can hide an anomaly.
        let latency =
            if has_client { Duration::ZERO } else { self.latency.sample(&mut self.random) };
        match (has_client, has_service(&message)) {
            (true, _) => self.counts.clients += 1,
            (false, true) => self.counts.services += 1,
            (false, false) if message.from == message.to => {}
            (false, false) => self.counts.nodes += 1,
        }
        self.sent += 1;
        self.travelling.insert((now + latency, self.sent), Arc::new(message));
        true
    }

    /// Removes and returns the messages that have arrived by now, in order.
    pub(super) fn arrivals(&mut self, now: Duration) -> Vec<Arc<Message>> {
        let mut arrived = Vec::new();
        while let Some(travelling) = self.travelling.first_entry()
            && travelling.key().0 <= now
        {
            let message = travelling.remove();
            self.travelling_bytes -= message.line().len();
            let copies = self.apply_faults(&message, now);
            arrived.extend((0..copies).map(|_| message.clone()));
        }

        // Add the messages that a fault has delayed until now.
        for (_, delivery, message) in self.mesh.release(now) {
            let Some(message) = message else { continue }; // A probe carries no message.
            arrived.extend(vec![message; delivery.times as usize]);
        }
        arrived
    }

    /// Passes a message through the faults of its link. Returns how many copies arrive now: 0 if it
    /// is dropped or delayed, more than 1 if it is duplicated.
    fn apply_faults(&mut self, message: &Arc<Message>, now: Duration) -> u32 {
        // Services have no links, so no fault affects their messages.
        let Some(ends) = self.end(&message.from).zip(self.end(&message.to)) else { return 1 };
        let bytes = message.line().len();
        let item = Item { bytes, data: bytes, ecn: 0, class: MESSAGE, single: false, ports: None };
        match self.mesh.offer(ends, item, now, &Some(message.clone())) {
            Ok(delivery) => delivery.times,
            Err(gone) => {
                if gone == Gone::Lost {
                    self.lost.push(message.clone());
                }
                0
            }
        }
    }

    /// Returns the messages that faults have dropped since the last call.
    pub(super) fn take_lost(&mut self) -> Vec<Arc<Message>> {
        std::mem::take(&mut self.lost)
    }

    /// Returns when the next message may arrive.
    pub(super) fn next_due(&self) -> Option<Duration> {
        let travelling = self.travelling.first_key_value().map(|((due, _), _)| *due);
        travelling.into_iter().chain(self.mesh.next_due()).min()
    }

    /// Sends a probe over every link. No node receives it, but the counters of faults include it.
    pub(super) fn probe(&mut self, now: Duration) {
        for ends in self.mesh.pairs() {
            let item = Item { bytes: 0, data: 0, ecn: 0, class: PROBE, single: false, ports: None };
            let _ = self.mesh.offer(ends, item, now, &None);
        }
    }

    /// Returns the links, to which faults are applied.
    pub(super) fn mesh(&mut self) -> &mut Mesh<Option<Arc<Message>>> {
        &mut self.mesh
    }

    /// Whether a message goes from one node to another.
    pub(super) fn is_between_nodes(&self, message: &Message) -> bool {
        let Message { from, to, .. } = message;
        from != to && !is_client(from) && !is_client(to) && !has_service(message)
    }

    /// Returns how many messages were sent so far.
    pub(super) fn counts(&self) -> MessageCounts {
        self.counts
    }

    /// Returns the index of an endpoint in the mesh. All clients share one, and services have none.
    fn end(&self, name: &str) -> Option<usize> {
        match name {
            CLIENTS => None, // The shared endpoint is not a valid address.
            name => self.mesh.number(if is_client(name) { CLIENTS } else { name }),
        }
    }
}

/// Whether a service sends or receives a message.
fn has_service(message: &Message) -> bool {
    is_service(&message.from) || is_service(&message.to)
}

/// Returns how many messages a fault affected, by class.
pub(super) fn messages(by_class: &BTreeMap<&'static str, u64>) -> u64 {
    by_class.get(MESSAGE).copied().unwrap_or_default()
}

impl Latency {
    fn sample(self, random: &mut Random) -> Duration {
        // Uniform in [0, 1), from the 53 bits that a double's significand holds.
        let fraction = (random.next_u64() >> 11) as f64 / (1_u64 << 53) as f64;
        match self.distribution {
            LatencyDistribution::Constant => self.mean,
            LatencyDistribution::Uniform => self.mean.mul_f64(2.0 * fraction),
            LatencyDistribution::Exponential => self.mean.mul_f64(-(1.0 - fraction).ln()),
        }
    }
}

#[cfg(test)]
mod tests {
    use faultline_net::{CutMode, Impairment, Rule};
    use serde_json::json;

    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn network(distribution: LatencyDistribution) -> Network {
        let nodes = ["n1", "n2"].map(String::from);
        Network::new(&nodes, Latency { mean: 10 * MS, distribution }, 7)
    }

    fn send(network: &mut Network, (from, to): (&str, &str), number: u64, now: Duration) {
        assert!(network.send(Message::new(from, to, json!({ "msg_id": number })), now));
    }

    fn numbers(network: &mut Network, now: Duration) -> Vec<u64> {
        let arrived = network.arrivals(now);
        arrived.iter().filter_map(|message| message.body["msg_id"].as_u64()).collect()
    }

    #[test]
    fn messages_between_nodes_travel_and_those_of_clients_do_not() {
        let mut network = network(LatencyDistribution::Constant);
        for (number, ends) in [("n1", "n2"), ("c0", "n1"), ("n2", "lin-kv")].into_iter().enumerate()
        {
            send(&mut network, ends, number as u64, MS);
        }
        assert_eq!(numbers(&mut network, MS), [1]);
        assert_eq!(network.next_due(), Some(11 * MS));
        assert_eq!(numbers(&mut network, 11 * MS), [0, 2]);
        assert_eq!(network.counts(), MessageCounts { clients: 1, nodes: 1, services: 1 });
    }

    #[test]
    fn cut_drops_what_is_on_its_way_and_spares_services() {
        let mut network = network(LatencyDistribution::Constant);
        let link = ("n1".to_string(), "n2".to_string());
        send(&mut network, ("n1", "n2"), 1, MS);
        let rule = Rule::Cut { mode: CutMode::Drop, flapping: None };
        network.mesh().begin("cut", &[(link.clone(), rule)], 2 * MS);
        network.probe(2 * MS);
        for ends in [("n2", "n1"), ("n1", "seq-kv")] {
            send(&mut network, ends, 2, 2 * MS);
        }
        assert_eq!(numbers(&mut network, 20 * MS), [2, 2]);
        let tally = &network.mesh().end("cut", 20 * MS)[&link];
        assert_eq!((tally.counters.dropped, messages(&tally.by_class)), (2, 1));
    }

    #[test]
    fn full_network_takes_no_message_until_others_have_arrived() {
        let mut network = network(LatencyDistribution::Constant);
        let large = Message::new("n1", "n2", json!({ "text": "x".repeat(WAITING_BYTES_MAX / 8) }));
        let taken = (0..9).filter(|_| network.send(large.clone(), MS)).count();
        let arrived = network.arrivals(11 * MS);
        assert_eq!((taken, arrived.len(), arrived[0].line()), (7, 7, large.line()));
        assert!(network.send(large, 11 * MS));
    }

    #[test]
    fn message_is_duplicated() {
        let mut network = network(LatencyDistribution::Constant);
        let link = ("clients".to_string(), "n2".to_string());
        let rule = Rule::Impair(Impairment { duplicate: 1.0, ..Impairment::default() });
        network.mesh().begin("twice", &[(link, rule)], MS);
        send(&mut network, ("c3", "n2"), 5, MS);
        assert_eq!(numbers(&mut network, MS), [5, 5]);
    }

    #[test]
    fn latency_has_its_mean() {
        use LatencyDistribution::{Constant, Exponential, Uniform};
        for distribution in [Constant, Uniform, Exponential] {
            let latency = Latency { mean: 10 * MS, distribution };
            let mut random = stream(1, "test");
            let sum: Duration = (0..10_000).map(|_| latency.sample(&mut random)).sum();
            let mean = sum.as_secs_f64() * 1e3 / 1e4;
            assert!((9.7..10.3).contains(&mean), "{distribution:?}: {mean} ms");
        }
    }
}
