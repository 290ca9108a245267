//! Relays of TCP connections, for machines that allow no network namespaces.
//!
//! Each node has another address for each observer: `127.a.i.j` is how node i sees node j. A relay
//! listens there, and dials the node's own address, `127.a.j.j`, from `127.a.j.i`. So both ends see
//! each other under one address, and every directed link is known by its sockets.
//!
//! A relay of streams can do less than the switch. The kernel acknowledges what waits here, and
//! accepts connections over a cut link. Single packets cannot be lost or damaged.

mod relay;
#[cfg(test)]
mod tests;
mod wire;

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::sync::Arc;
use std::time::Instant;

use anyhow::{Context, ensure};
use checker::nemesis::dropped::PROXIED_UDP;
use faultline_base::recorder::Recorder;
use faultline_spec::plan::CLIENTS;
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;

use self::relay::{Power, Route, serve};
use self::wire::Wire;
use super::Links;
use super::engine::{Rule, Tally};
use super::packets::LinkName;

/// The last number of the clients' addresses. Those of nodes are their positions, from 1.
const CLIENTS_NUMBER: u8 = 100;
/// How many ranges of addresses there are for the runs of a machine.
const RANGES: u32 = 254;

/// The relays of TCP connections of a run. They close when this is dropped.
#[derive(Debug)]
pub struct StreamRelays {
    /// The second number of all addresses, which no other run uses.
    range: u8,
    numbers: BTreeMap<String, u8>,
    wires: BTreeMap<LinkName, Arc<Wire>>,
    power: BTreeMap<String, watch::Sender<Power>>,
    /// The ports of the nodes.
    ports: Vec<u16>,
    relays: Vec<AbortOnDropHandle<()>>,
}

impl StreamRelays {
    /// Starts a relay for each port and each pair of observer and node. Needs a tokio runtime.
    pub fn open(nodes: &[String], ports: &[u16], seed: u64) -> anyhow::Result<Self> {
        ensure!(
            nodes.len() < usize::from(CLIENTS_NUMBER),
            "addresses are available for at most 99 nodes"
        );
        let numbered = nodes.iter().cloned().zip(1..);
        let numbers: BTreeMap<_, _> = numbered.chain([(CLIENTS.into(), CLIENTS_NUMBER)]).collect();
        let epoch = Instant::now();
        let pairs = numbers.keys().flat_map(|from| numbers.keys().map(move |to| (from, to)));
        let wires = pairs.filter(|(from, to)| from != to).map(|(from, to)| {
            let wire = Arc::new(Wire::new(seed, from, to, epoch));
            ((from.clone(), to.clone()), wire)
        });
        let wires = wires.collect();
        let range = 0; // `listen` chooses it.
        let ports = ports.to_vec();
        let relays = Vec::new();
        let power = numbers.keys().map(|end| (end.clone(), watch::Sender::default())).collect();
        let mut streams = Self { range, numbers, wires, power, ports, relays };
        let listeners = streams.listen().context("cannot listen on loopback addresses")?;
        for ((observer, node), listener) in listeners {
            streams.relays.push(streams.relay(&observer, &node, listener)?);
        }
        Ok(streams)
    }

    /// Records that a node sends UDP to a port of another. No relay forwards it.
    pub fn reporting_to(mut self, recorder: &Arc<Recorder>) -> Self {
        let links = self.wires.keys().filter(|(from, to)| from != CLIENTS && to != CLIENTS);
        for ((from, to), port) in links.flat_map(|it| self.ports.iter().map(move |port| (it, port)))
        {
            let address = self.address(from, to);
            let node = from.clone();
            let recorder = recorder.clone();
            // If another program has the port, the datagrams go there.
            let Ok(socket) = listen_for_datagrams((address, *port).into()) else { continue };
            self.relays.push(AbortOnDropHandle::new(tokio::spawn(async move {
                if socket.recv(&mut [0]).await.is_ok() {
                    recorder.record_unsupported(&node, PROXIED_UDP);
                }
            })));
        }
        self
    }

    /// Finds a range of addresses in which all ports are free.
    fn listen(&mut self) -> io::Result<Vec<(LinkName, TcpListener)>> {
        // Parallel runs begin their search at different ranges.
        let first = std::process::id() % RANGES;
        let mut refused = io::Error::from(io::ErrorKind::AddrInUse);
        for attempt in 0..RANGES {
            self.range = ((first + attempt) % RANGES) as u8 + 1;
            match self.listen_in_range() {
                Err(error) if error.kind() == io::ErrorKind::AddrInUse => refused = error,
                result => return result,
            }
        }
        Err(io::Error::new(refused.kind(), format!("one of the ports {:?}: {refused}", self.ports)))
    }

    fn listen_in_range(&self) -> io::Result<Vec<(LinkName, TcpListener)>> {
        // The range is taken if a node's own address is. These listeners only test that, and close
        // at once.
        for node in self.numbers.keys().filter(|name| *name != CLIENTS) {
            for port in &self.ports {
                TcpListener::bind((self.address(node, node), *port))?;
            }
        }
        let mut listeners = Vec::new();
        for (observer, node) in self.wires.keys().filter(|(_, node)| node != CLIENTS) {
            for port in &self.ports {
                let listener = TcpListener::bind((self.address(observer, node), *port))?;
                listener.set_nonblocking(true)?;
                listeners.push(((observer.clone(), node.clone()), listener));
            }
        }
        Ok(listeners)
    }

    fn relay(
        &self,
        observer: &str,
        node: &str,
        listener: TcpListener,
    ) -> anyhow::Result<AbortOnDropHandle<()>> {
        let port = listener.local_addr()?.port();
        let route = Route {
            there: self.wires[&(observer.to_string(), node.to_string())].clone(),
            back: self.wires[&(node.to_string(), observer.to_string())].clone(),
            power: [observer, node].map(|end| self.power[end].subscribe()),
            from: SocketAddr::new(self.address(node, observer), 0),
            to: SocketAddr::new(self.address(node, node), port),
        };
        let listener = tokio::net::TcpListener::from_std(listener)?;
        Ok(AbortOnDropHandle::new(tokio::spawn(serve(listener, route))))
    }

    /// Returns the address under which an observer reaches a node. A node reaches itself under its
    /// own address.
    pub fn address(&self, observer: &str, node: &str) -> IpAddr {
        Ipv4Addr::new(127, self.range, self.numbers[observer], self.numbers[node]).into()
    }
}

fn listen_for_datagrams(address: SocketAddr) -> io::Result<tokio::net::UdpSocket> {
    let socket = UdpSocket::bind(address)?;
    socket.set_nonblocking(true)?;
    // Nodes may still share the port on all addresses, as they do for multicast.
    rustix::net::sockopt::set_socket_reuseaddr(&socket, true)?;
    tokio::net::UdpSocket::from_std(socket)
}

impl Links for StreamRelays {
    fn begin(&self, fault: &str, rules: &[(LinkName, Rule)]) {
        for (name, rule) in rules {
            self.wires[name].begin(fault, rule.clone());
        }
    }

    fn end(&self, fault: &str) -> BTreeMap<LinkName, Tally> {
        let ended = |(name, wire): (&LinkName, &Arc<Wire>)| Some((name.clone(), wire.end(fault)?));
        self.wires.iter().filter_map(ended).collect()
    }

    /// Resets connections, also those that are open.
    fn refuse(&self, links: &[LinkName]) -> anyhow::Result<()> {
        links.iter().for_each(|name| self.wires[name].refuse());
        Ok(())
    }

    fn accept(&self, links: &[LinkName]) -> anyhow::Result<bool> {
        links.iter().for_each(|name| self.wires[name].accept());
        Ok(true)
    }

    fn power_off(&self, node: &str) {
        self.power[node].send_modify(|power| *power = Power { boot: power.boot + 1, is_off: true });
    }

    fn power_on(&self, node: &str) {
        self.power[node].send_modify(|power| power.is_off = false);
    }

    fn passed(&self) -> BTreeMap<LinkName, u64> {
        self.wires.iter().map(|(name, wire)| (name.clone(), wire.passed())).collect()
    }

    /// Opens a connection over every pair of links, and closes it at once.
    fn probe(&self) {
        let Some(port) = self.ports.first() else { return };
        for (observer, node) in self.wires.keys().filter(|(_, node)| node != CLIENTS) {
            let to = SocketAddr::new(self.address(observer, node), *port);
            tokio::spawn(tokio::net::TcpStream::connect(to));
        }
    }

    /// Counts every affected item, because acknowledgements and keep-alives end at the relay.
    fn data_packets(&self, tally: &Tally) -> Option<u64> {
        let counters = tally.counters;
        Some(counters.held + counters.delayed + counters.dropped)
    }

    fn ignore_faults(&mut self) {
        self.wires.values().for_each(|wire| wire.ignore_faults());
    }

    fn address_seen_by(&self, observer: &str, node: &str) -> Option<IpAddr> {
        Some(self.address(observer, node))
    }
}
