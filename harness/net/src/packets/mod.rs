//! The packet relay forwards the datagrams of every directed link and applies the engine's
//! decisions.
//!
//! A dialer reaches a listener through two sockets. The dialer sends to the *entrance*; the
//! listener sees the dialer's datagrams come from the *exit*. Datagrams from entrance to exit
//! travel the link dialer → listener. Replies arrive at the exit, leave by the entrance and travel
//! the link listener → dialer.
//!
//! Two nodes that dial each other have two such pairs of sockets, but still one link in each
//! direction. A directed link comprises all datagrams from one end to the other, over either
//! connection.
//!
//! The relay identifies ends only by socket and source address. It ignores datagrams from any other
//! source.

mod port;
mod relay;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use anyhow::{Context, ensure};
use tokio::task::JoinHandle;

use self::port::Port;
use self::relay::{Flow, Pair, Way, Wire};
use super::Links;
use super::engine::{Rule, Tally};

/// A directed link: from, to.
pub type LinkName = (String, String);

const NO_PANIC: &str = "no thread panics while it holds a link";

/// The packet relays of a run. They close when this is dropped.
#[derive(Debug)]
pub struct PacketRelays {
    wires: BTreeMap<LinkName, Arc<Wire>>,
    /// The pairs of sockets, by dialer and listener.
    pairs: BTreeMap<LinkName, Arc<Pair>>,
    /// The tasks that send delayed datagrams, one for each link.
    timers: Vec<JoinHandle<()>>,
    relays: Mutex<BTreeMap<(LinkName, Way), JoinHandle<()>>>,
    /// A planted bug for the harness's own tests: everything passes, whatever faults are active.
    ignores_faults: bool,
}

impl PacketRelays {
    /// Opens the links for all pairs of dialer and listener, and starts to forward datagrams. Needs
    /// a tokio runtime.
    pub fn open(dials: &[LinkName], seed: u64) -> anyhow::Result<Self> {
        let epoch = Instant::now();
        let both_ways = dials.iter().flat_map(|(a, b)| [(a, b), (b, a)]);
        let links: BTreeSet<_> = both_ways.map(|(from, to)| (from.clone(), to.clone())).collect();
        let wire = |(from, to): LinkName| {
            let wire = Arc::new(Wire::new(seed, &from, &to, epoch));
            ((from, to), wire)
        };
        let wires: BTreeMap<_, _> = links.into_iter().map(wire).collect();
        let timers = wires.values().map(|wire| tokio::spawn(wire.clone().release())).collect();
        let mut pairs = BTreeMap::new();
        for name in dials {
            let pair = Pair::open().context("cannot open the sockets of a link")?;
            pairs.insert(name.clone(), Arc::new(pair));
        }
        let relays = Mutex::default();
        let network = Self { wires, pairs, timers, relays, ignores_faults: false };
        for name in dials {
            network.relay(name, Way::There);
            network.relay(name, Way::Back);
        }
        Ok(network)
    }

    /// Returns the address to which `dialer` must send datagrams for `listener`.
    pub fn entrance(&self, dialer: &str, listener: &str) -> SocketAddr {
        self.pairs[&(dialer.to_string(), listener.to_string())].entrance.address()
    }

    /// Sets the address from which an end dials and at which it listens. Before that, the links
    /// forward nothing from or to it.
    pub fn set_address(&self, end: &str, address: SocketAddr) {
        self.set_dialer(end, address);
        self.set_listener(end, address);
    }

    /// Sets the address from which an end dials.
    pub fn set_dialer(&self, end: &str, address: SocketAddr) {
        for (_, pair) in self.pairs.iter().filter(|((dialer, _), _)| dialer == end) {
            pair.set_dialer(address);
        }
    }

    /// Sets the address at which an end listens.
    pub fn set_listener(&self, end: &str, address: SocketAddr) {
        for (_, pair) in self.pairs.iter().filter(|((_, listener), _)| listener == end) {
            pair.set_listener(address);
        }
    }

    /// Returns the sockets that receive the datagrams of the given links.
    fn receiving(&self, links: &[LinkName]) -> Vec<(LinkName, Arc<Port>)> {
        let mut ports = Vec::new();
        for link in links {
            let (from, to) = link;
            let dialled = self.pairs.get(link).map(|pair| pair.entrance.clone());
            let replied = self.pairs.get(&(to.clone(), from.clone())).map(|pair| pair.exit());
            ports.extend(dialled.into_iter().chain(replied).map(|port| (link.clone(), port)));
        }
        ports
    }

    /// Starts the task that forwards datagrams in one direction through a pair of sockets. It
    /// replaces the previous task.
    fn relay(&self, name: &LinkName, way: Way) {
        let (dialer, listener) = name.clone();
        let link = match way {
            Way::There => (dialer, listener),
            Way::Back => (listener, dialer),
        };
        let pair = self.pairs[name].clone();
        let wire = self.wires[&link].clone();
        let flow = Flow { pair, way, wire, ignores_faults: self.ignores_faults };
        let task = tokio::spawn(flow.pass_on());
        let replaced = self.relays.lock().expect(NO_PANIC).insert((name.clone(), way), task);
        if let Some(before) = replaced {
            before.abort();
        }
    }
}

impl Links for PacketRelays {
    fn begin(&self, fault: &str, rules: &[(LinkName, Rule)]) {
        for (name, rule) in rules {
            self.wires[name].begin(fault, rule.clone());
        }
    }

    fn end(&self, fault: &str) -> BTreeMap<LinkName, Tally> {
        let ended = |(name, wire): (&LinkName, &Arc<Wire>)| Some((name.clone(), wire.end(fault)?));
        self.wires.iter().filter_map(ended).collect()
    }

    /// Makes the kernel refuse datagrams (ICMP port unreachable), and verifies that it does. If one
    /// link cannot be refused, none is.
    fn refuse(&self, links: &[LinkName]) -> anyhow::Result<()> {
        let mut refusing: Vec<Arc<Port>> = Vec::new();
        let mut refuse = |link: LinkName, port: Arc<Port>| {
            port.refuse()?;
            refusing.push(port.clone());
            ensure!(port.is_refused()?, "{} -> {} is not refused", link.0, link.1);
            Ok(())
        };
        let refused =
            self.receiving(links).into_iter().try_for_each(|(link, port)| refuse(link, port));
        if refused.is_err() {
            for port in refusing {
                port.accept()?;
            }
        }
        refused
    }

    fn accept(&self, links: &[LinkName]) -> anyhow::Result<bool> {
        let mut accepted = true;
        for (_, port) in self.receiving(links) {
            port.accept()?;
            // A port may refuse only while another fault still asks for that.
            accepted &= port.is_refusing() || !port.is_refused()?;
        }
        Ok(accepted)
    }

    fn rebind(&self, links: &[LinkName]) -> anyhow::Result<BTreeMap<LinkName, (u16, u16)>> {
        let mut ports = BTreeMap::new();
        for link in links {
            let Some(pair) = self.pairs.get(link) else { continue };
            let old = pair.replace_exit(Port::open().context("cannot rebind a link")?);
            self.relay(link, Way::Back);
            ports.insert(link.clone(), (old.port(), pair.exit().address().port()));
        }
        Ok(ports)
    }

    fn passed(&self) -> BTreeMap<LinkName, u64> {
        self.wires.iter().map(|(name, wire)| (name.clone(), wire.passed())).collect()
    }

    /// Does nothing, because our own nodes send keep-alives.
    fn probe(&self) {}

    /// Returns `None`, because QUIC encrypts data and acknowledgements alike.
    fn data_packets(&self, _tally: &Tally) -> Option<u64> {
        None
    }

    fn ignore_faults(&mut self) {
        self.ignores_faults = true;
        for name in self.pairs.keys() {
            self.relay(name, Way::There);
            self.relay(name, Way::Back);
        }
    }

    fn relays(&self) -> Option<&PacketRelays> {
        Some(self)
    }
}

impl Drop for PacketRelays {
    fn drop(&mut self) {
        let relays = std::mem::take(&mut *self.relays.lock().expect(NO_PANIC));
        for task in self.timers.iter().chain(relays.values()) {
            task.abort();
        }
    }
}
