//! The switch joins network namespaces, one for each node and one for the clients. It is the only
//! path between them, so it can apply faults to any program.
//!
//! Each namespace has one interface, with a virtual cable to a port of the switch. The switch
//! receives whole Ethernet frames there, and forwards them by their link-layer address, whatever
//! their protocol. The engine decides about every packet in them, except for ARP between the
//! addresses of the run. `names` serves their host names.
//!
//! Nothing has a name or a mount. Namespaces, interfaces and cables vanish with the harness,
//! however it ends.

mod address;
mod bridge;
mod cabling;
mod checksum;
mod connections;
mod fabric;
mod frame;
mod gates;
mod host;
mod idle;
mod names;
mod outbox;
mod port;
mod probe;
mod relayed;
mod responses;
mod sockets;
mod tap;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, Ipv4Addr, UdpSocket};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::Duration;

use anyhow::{Context, ensure};
use faultline_base::recorder::Recorder;
use faultline_spec::plan::CLIENTS;
use netns::Namespace;

pub use self::address::Address;
use self::address::{CLIENTS_NUMBER, address};
pub use self::bridge::Bridge;
pub use self::cabling::enter_network_namespace;
pub use self::connections::Break;
use self::fabric::Fabric;
pub(crate) use self::gates::{Gates, SocketKind};
pub(crate) use self::host::bind_on_host;
use self::names::NameServer;
pub use self::names::{NAME_SERVER, Names, connect};
use self::port::Port;
pub use self::probe::try_switch;
use self::relayed::RelayedPort;
pub use self::responses::{Connection, REQUEST_BYTES_MAX, Replacement, Selector, Turn};
pub(crate) use self::tap::PUBLISHED_TTL;
pub use self::tap::{Side, StreamEvent, Streams, Tap};
use super::engine::{Delay, Impairment, Rule, Tally};
use super::protocols::{ProtocolReader, ProtocolRelay, Proxy};
use super::{LinkName, Links, MessageLinks, Reading};

/// The discard service (RFC 863), which no host offers: probes go there.
const DISCARD: u16 = 9;

/// The network namespaces of a run and the switch between them. They close when this is dropped.
#[derive(Debug)]
pub struct Switch {
    ends: BTreeMap<String, End>,
    fabric: Arc<Fabric>,
    threads: Vec<JoinHandle<()>>,
    /// The sockets of the published ports, by node.
    gates: BTreeMap<String, Arc<Gates>>,
    /// Where the switch's ends of the cables are.
    hub: Namespace,
    /// The messages between the nodes, once [`Self::read`] has been called.
    messages: Option<Arc<MessageLinks>>,
    /// Where the relay meets the nodes, if there is one.
    proxies: BTreeMap<String, Proxy>,
    relay: Option<ProtocolRelay>,
    names: Arc<Names>,
    /// The server in the namespace of each end.
    name_servers: Mutex<BTreeMap<String, NameServer>>,
    /// The new address that a node got last.
    latest_address: Address,
}

/// A node, or the clients.
#[derive(Debug)]
struct End {
    /// The number of its port.
    port: usize,
    address: Address,
    namespace: Arc<Namespace>,
}

impl Switch {
    /// Creates the namespaces of the nodes, and joins them and the calling thread's own, which is
    /// that of the clients. The thread must have called [`enter_network_namespace`] before.
    pub fn open(nodes: &[String], seed: u64) -> anyhow::Result<Self> {
        Self::with_proxies(nodes, None, seed)
    }

    /// Like [`Self::open`], with an optional relay. If `relayed` is given, connections between
    /// nodes to this TCP port go through the relay, which [`Self::read`] starts.
    pub fn with_proxies(nodes: &[String], relayed: Option<u16>, seed: u64) -> anyhow::Result<Self> {
        ensure!(nodes.len() < usize::from(CLIENTS_NUMBER), "the switch joins at most 99 nodes");
        ensure!(cabling::is_private()?, "the switch must not touch the host's network");
        let hub = Namespace::create().context("cannot create a network namespace")?;

        // Plug in the nodes and the clients, and then the proxies.
        let clients = CLIENTS.to_string();
        let mut names: Vec<_> = nodes.iter().chain([&clients]).cloned().collect();
        let mut ends = BTreeMap::new();
        let mut proxies = BTreeMap::new();
        let mut ports = Vec::new();
        for (port, name) in names.iter().enumerate() {
            let namespace = match name.as_str() {
                CLIENTS => Namespace::current(),
                _ => Namespace::create(),
            };
            let namespace = Arc::new(namespace.context("cannot create a network namespace")?);
            let number = if name == CLIENTS { CLIENTS_NUMBER } else { port as u8 + 1 };
            let address = Address::from(address(number));
            ports.push(plug(&hub, port, &namespace, &address)?);
            ends.insert(name.clone(), End { port, address, namespace });
        }
        if relayed.is_some() {
            for node in nodes {
                let namespace = Namespace::create().context("cannot create a network namespace")?;
                let address = ends[node].address.clone();
                let namespace = Arc::new(namespace);
                ports.push(plug(&hub, ports.len(), &namespace, &address)?);
                names.push(format!("{node} relay"));
                proxies.insert(node.clone(), Proxy { address, namespace });
            }
        }

        // Each port gets a thread that forwards its frames.
        let relayed = relayed.map(|number| RelayedPort { number, nodes: nodes.len() });
        let fabric = Arc::new(Fabric::new(&names, ports, relayed, seed));
        let mut threads = Vec::new();
        for (port, name) in names.iter().enumerate() {
            let fabric = fabric.clone();
            let thread = std::thread::Builder::new().name(format!("port {name}"));
            threads.push(thread.spawn(move || fabric.serve(port))?);
        }

        let mut gates = BTreeMap::new();
        for node in nodes {
            let inward = (ends[CLIENTS].port, ends[node].port);
            gates.insert(node.clone(), Arc::new(Gates::new(fabric.clone(), inward)));
        }
        let hosts = nodes.iter().map(|node| (node.clone(), ends[node].address.clone()));
        let names = Arc::new(Names::new(hosts, ends[CLIENTS].address.get()));
        let switch = Self {
            ends,
            fabric,
            threads,
            gates,
            hub,
            messages: None,
            proxies,
            relay: None,
            names,
            name_servers: Mutex::default(),
            latest_address: address(CLIENTS_NUMBER).into(),
        };
        let serving = switch.ends.keys().try_for_each(|end| switch.serve_names(end));
        serving.context("cannot start the name server of the run")?;
        Ok(switch)
    }

    /// Reads what the nodes send to each other. To be called once, before they start. Faults can
    /// affect single messages if there is a relay.
    pub fn read(&mut self, reading: Reading, messages: Arc<MessageLinks>) -> io::Result<()> {
        self.messages = Some(messages.clone());
        match self.fabric.relayed_port() {
            None => self.fabric.read(ProtocolReader::start(reading, messages)?),
            Some(port) => {
                let proxies = self.proxies.clone();
                self.relay = Some(ProtocolRelay::start(reading, port, proxies, messages)?);
            }
        }
        Ok(())
    }

    /// Records the kinds of packets that nodes send, and that the switch cannot forward.
    pub fn reporting_to(self, recorder: &Arc<Recorder>) -> Self {
        self.fabric.report_to(recorder.clone());
        self
    }

    /// Returns the address of a node or of the clients.
    pub fn address(&self, end: &str) -> Ipv4Addr {
        self.ends[end].address.get()
    }

    /// Returns the address of a node in a form that follows its changes.
    pub fn current_address(&self, node: &str) -> Address {
        self.ends[node].address.clone()
    }

    /// Gives a node that is down a new address, and returns it. Nothing responds at the old one,
    /// and its names do not resolve until [`Names::publish`]. Blocks for some milliseconds.
    pub fn change_address(&self, node: &str) -> io::Result<Ipv4Addr> {
        let used = Vec::from_iter(self.ends.values().map(|end| end.address.get()));
        let new = address::next_free(self.latest_address.get(), &used);
        self.latest_address.set(new);
        self.names.withdraw(node);
        self.renew(node, new)?;
        Ok(new)
    }

    /// Returns the network namespace of a node or of the clients.
    pub fn namespace(&self, end: &str) -> Arc<Namespace> {
        self.ends[end].namespace.clone()
    }

    /// Breaks TCP connections that use the given links.
    pub fn break_connections(&self, fault: &str, links: &[LinkName], how: Break) {
        let links = links.iter().map(|name| self.link(name)).collect();
        self.fabric.break_connections(links, fault, how);
    }

    /// Ends a fault of [`Switch::break_connections`]. Returns how many connections it broke.
    pub fn end_breaking(&self, fault: &str) -> u64 {
        self.fabric.end_breaking(fault).unwrap_or_default()
    }

    /// Delays the packets that close or reset TCP connections on the given links, until
    /// [`Links::end`].
    pub fn delay_closing(&self, fault: &str, links: &[LinkName], delay: Duration) {
        let delay = Delay { base: delay, jitter: Duration::ZERO, distribution: Default::default() };
        let rule = Rule::Impair(Impairment { delay: Some(delay), ..Impairment::default() });
        for name in links {
            self.fabric.delay_closing(self.link(name), fault, rule.clone());
        }
    }

    /// Lets a selector decide about all responses from now on. To be called once.
    pub fn intercept_responses(&self, selector: Arc<dyn Selector>) -> io::Result<()> {
        let mut servers = BTreeSet::new();
        for end in self.ends.values() {
            let ports = end.namespace.within(sockets::listening_ports)?;
            servers.extend(ports.into_iter().map(|port| (end.port, port)));
        }
        let names = self.links().map(|name| (self.link(&name), name)).collect();
        self.fabric.intercept(selector, names, servers);
        Ok(())
    }

    /// Returns the names of all directed links.
    pub fn links(&self) -> impl Iterator<Item = LinkName> {
        let pairs = self.ends.keys().flat_map(|from| self.ends.keys().map(move |to| (from, to)));
        pairs.filter(|(from, to)| from != to).map(|(from, to)| (from.clone(), to.clone()))
    }

    pub(crate) fn gates(&self, node: &str) -> Arc<Gates> {
        self.gates[node].clone()
    }

    /// Moves a node into a new namespace with this address. Its proxy has the node's ends of
    /// relayed connections, so it moves too.
    fn renew(&self, node: &str, address: Ipv4Addr) -> io::Result<()> {
        let end = &self.ends[node];
        cabling::renew(&end.namespace, address)?;
        if let Some(proxy) = self.proxies.get(node) {
            cabling::renew(&proxy.namespace, address)?;
        }
        // This comes last, so that what the node sent before has been forwarded as its own.
        end.address.set(address);
        self.relay.iter().try_for_each(|relay| relay.listen(node))?;
        self.serve_names(node)
    }

    /// Starts a name server in the namespace that an end has now, and stops its previous one.
    fn serve_names(&self, end: &str) -> io::Result<()> {
        let server = NameServer::start(&self.ends[end].namespace, &self.names)?;
        let mut servers = self.name_servers.lock().expect("no thread panics while it holds them");
        servers.insert(end.into(), server);
        Ok(())
    }

    /// Changes what the links pass. Published ports first add their drops to the active faults, and
    /// have followed the change when this returns.
    fn change<T>(&self, change: impl FnOnce() -> T) -> T {
        self.gates.values().for_each(|gates| gates.update());
        let result = change();
        self.gates.values().for_each(|gates| gates.update());
        result
    }

    fn link(&self, link: &LinkName) -> (usize, usize) {
        let (from, to) = link;
        (self.ends[from].port, self.ends[to].port)
    }
}

impl Links for Switch {
    fn begin(&self, fault: &str, rules: &[(LinkName, Rule)]) {
        self.gates.values().for_each(|gates| gates.await_acknowledgements());
        self.change(|| {
            for (name, rule) in rules {
                self.fabric.begin(self.link(name), fault, rule.clone());
            }
        });
    }

    fn end(&self, fault: &str) -> BTreeMap<LinkName, Tally> {
        let ended = |name: LinkName| {
            let tally = self.fabric.end(self.link(&name), fault)?;
            Some((name, tally))
        };
        self.change(|| self.links().filter_map(ended).collect())
    }

    fn refuse(&self, links: &[LinkName]) -> anyhow::Result<()> {
        self.change(|| links.iter().for_each(|name| self.fabric.refuse(self.link(name))));
        Ok(())
    }

    fn accept(&self, links: &[LinkName]) -> anyhow::Result<bool> {
        self.change(|| links.iter().for_each(|name| self.fabric.accept(self.link(name))));
        Ok(true)
    }

    fn power_off(&self, node: &str) {
        let ports = self.fabric.ports_of(self.ends[node].port);
        self.change(|| ports.for_each(|port| port.power_off(self.fabric.clients())));
    }

    fn forget_connections(&self, node: &str) -> io::Result<()> {
        self.renew(node, self.address(node))
    }

    fn power_on(&self, node: &str) {
        let ports = self.fabric.ports_of(self.ends[node].port);
        self.change(|| ports.for_each(|port| port.power_on(self.fabric.clients())));
    }

    fn passed(&self) -> BTreeMap<LinkName, u64> {
        self.links().map(|name| (name.clone(), self.fabric.passed(self.link(&name)))).collect()
    }

    /// The kernel at the other end refuses the packet, and no program sees it.
    fn probe(&self) {
        for from in self.ends.values() {
            // A probe that cannot be sent shows as a silent link.
            let bind = || UdpSocket::bind((from.address.get(), 0));
            let Ok(socket) = from.namespace.within(bind) else { continue };
            for to in self.ends.values().filter(|to| to.port != from.port) {
                let _ = socket.send_to(&[], (to.address.get(), DISCARD));
            }
        }
    }

    /// Packets that open or end a connection count, too.
    fn data_packets(&self, tally: &Tally) -> Option<u64> {
        let by_class = tally.by_class.iter().filter(|(class, _)| **class != frame::BARE);
        Some(by_class.map(|(_, count)| count).sum())
    }

    fn messages(&self) -> Option<&Arc<MessageLinks>> {
        self.messages.as_ref()
    }

    fn finish(&self) {
        self.fabric.finish();
        self.relay.iter().for_each(ProtocolRelay::finish);
    }

    fn ignore_faults(&mut self) {
        self.fabric.ignore_faults();
    }

    fn address_seen_by(&self, _observer: &str, node: &str) -> Option<IpAddr> {
        Some(self.address(node).into())
    }

    fn names(&self) -> Option<&Arc<Names>> {
        Some(&self.names)
    }

    fn switch(&self) -> Option<&Switch> {
        Some(self)
    }
}

/// Connects a namespace to the switch.
fn plug(
    hub: &Namespace,
    port: usize,
    namespace: &Namespace,
    address: &Address,
) -> anyhow::Result<Port> {
    let socket = cabling::connect(hub, namespace, &port_name(port), address.get());
    let port = socket.and_then(|socket| Port::new(socket, address.clone()));
    port.with_context(|| format!("cannot connect {address} to the switch"))
}

/// Returns the name of an interface at the switch.
fn port_name(port: usize) -> String {
    format!("port{port}")
}

impl Drop for Switch {
    fn drop(&mut self) {
        self.fabric.close();
        for thread in self.threads.drain(..) {
            // A thread that panicked has nothing left to close.
            let _ = thread.join();
        }
        // The kernel takes its time to remove namespaces. The clients' may soon get another switch.
        let _ = cabling::disconnect(&self.hub, &port_name(self.ends[CLIENTS].port));
    }
}
