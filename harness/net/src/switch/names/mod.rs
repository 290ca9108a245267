//! The host names of a run, which DNS serves.
//!
//! Each network namespace has a server on its own loopback, so no fault of a link affects a lookup,
//! and nothing outside the run can ask. The servers forward nothing.

mod client;
mod server;
#[cfg(test)]
mod tests;

use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::{Mutex, MutexGuard, PoisonError};

pub use self::client::connect;
pub(crate) use self::server::NameServer;
use super::Address;

/// Where Docker has its server too, so configurations that name it keep working.
pub const NAME_SERVER: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(127, 0, 0, 11), 53);

const LEADER: &str = "leader";
const LOCALHOST: &str = "localhost";

/// The names of a run. A change applies to the next lookup.
#[derive(Debug)]
pub struct Names(Mutex<Zone>);

#[derive(Debug)]
struct Zone {
    hosts: Vec<Host>,
    /// The node to which `leader` resolves.
    leader: Option<String>,
    /// The host name of the machine, which test commands and adapters still have.
    machine: String,
    clients: Ipv4Addr,
}

/// A node.
#[derive(Debug)]
struct Host {
    node: String,
    aliases: Vec<String>,
    address: Address,
    /// Whether its names resolve.
    is_published: bool,
}

impl Names {
    pub(crate) fn new(
        nodes: impl IntoIterator<Item = (String, Address)>,
        clients: Ipv4Addr,
    ) -> Self {
        let hosts = nodes.into_iter().map(Host::new).collect();
        let machine = rustix::system::uname().nodename().to_string_lossy().into();
        Self(Mutex::new(Zone { hosts, leader: None, machine, clients }))
    }

    /// Gives a node another name. One that several nodes have resolves to all of them.
    pub fn add_alias(&self, node: &str, alias: String) {
        let mut zone = self.zone();
        let host = zone.host_mut(node);
        if !host.is_called(&alias) {
            host.aliases.push(alias);
        }
    }

    /// Lets the names of a node resolve again.
    pub fn publish(&self, node: &str) {
        self.zone().host_mut(node).is_published = true;
    }

    /// Removes the names of a node. `leader` stays, like the endpoint of a provider.
    pub(crate) fn withdraw(&self, node: &str) {
        self.zone().host_mut(node).is_published = false;
    }

    /// Whether a node is called `leader`. It then keeps that name.
    pub fn is_leader_taken(&self) -> bool {
        self.zone().hosts.iter().any(|host| host.is_called(LEADER))
    }

    /// Lets `leader` resolve to a node.
    pub fn set_leader(&self, node: &str) {
        self.zone().leader = Some(node.into());
    }

    /// Lists the nodes and their aliases in the format of a hosts file.
    pub fn listing(&self) -> String {
        self.zone().hosts.iter().map(Host::lines).collect()
    }

    /// Returns the addresses of a name. It has none if it does not exist.
    fn addresses(&self, name: &str) -> Vec<Ipv4Addr> {
        let zone = self.zone();
        let called = zone.hosts.iter().filter(|host| host.is_called(name));
        if called.clone().next().is_none() {
            return Vec::from_iter(zone.special(name));
        }
        called.filter(|host| host.is_published).map(|host| host.address.get()).collect()
    }

    /// Returns the name of an address, for reverse lookups.
    fn name(&self, address: Ipv4Addr) -> Option<String> {
        let zone = self.zone();
        let host =
            zone.hosts.iter().find(|host| host.is_published && host.address.get() == address)?;
        Some(host.node.clone())
    }

    fn zone(&self) -> MutexGuard<'_, Zone> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Zone {
    /// Resolves a name that no node has.
    fn special(&self, name: &str) -> Option<Ipv4Addr> {
        if name.eq_ignore_ascii_case(LEADER) {
            let leader = self.leader.as_ref()?;
            return self
                .hosts
                .iter()
                .find(|host| host.node == *leader)
                .map(|host| host.address.get());
        }
        // All names below `localhost` are the loopback (RFC 6761, section 6.3).
        if name.rsplit('.').next()?.eq_ignore_ascii_case(LOCALHOST) {
            return Some(Ipv4Addr::LOCALHOST);
        }
        name.eq_ignore_ascii_case(&self.machine).then_some(self.clients)
    }

    fn host_mut(&mut self, node: &str) -> &mut Host {
        self.hosts.iter_mut().find(|host| host.node == node).expect("it is a node of the run")
    }
}

impl Host {
    fn new((node, address): (String, Address)) -> Self {
        Self { node, aliases: Vec::new(), address, is_published: true }
    }

    fn names(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.node).chain(&self.aliases)
    }

    fn is_called(&self, name: &str) -> bool {
        self.names().any(|own| own.trim_end_matches('.').eq_ignore_ascii_case(name))
    }

    fn lines(&self) -> String {
        self.names().map(|name| format!("{}\t{name}\n", self.address)).collect()
    }
}
