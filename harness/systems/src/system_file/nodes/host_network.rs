//! Keeps nodes without namespaces apart from the other servers of the host.
//!
//! With `links: loopback`, a server on 0.0.0.0 gets the requests for every node that does not
//! listen itself. One on 127.0.0.1 gets those of commands that expect their node there. Clients
//! might then write to the user's own database, or to a node of another run.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{self as unix, UnixDatagram};
use std::sync::{Mutex, MutexGuard, OnceLock};

use faultline_net::Links;
use faultline_os::processes::TcpSocket;
use faultline_spec::workload::{LinkKind, SystemSection};
use serde_yaml::Value;

use crate::system_file::file::clients::ClientSpec;
use crate::system_file::file::{SystemFile, Tmp};

/// A smaller number, as in `22.04`, is no port of a node, but may be that of the host's SSH server.
const PORT_MIN: u16 = 80;

/// The network of a run with `links: loopback`.
#[derive(Debug)]
pub(crate) struct HostNetwork {
    node_addresses: BTreeSet<IpAddr>,
    /// The numbers in the system file that may be ports.
    mentioned_ports: BTreeSet<u16>,
    /// Held if the only node listens on a shared address. Otherwise the node of another run could
    /// take its port, and its clients, while it restarts.
    lock: OnceLock<UnixDatagram>,
    /// The ports on which the nodes listened when they were first ready.
    node_ports: OnceLock<BTreeSet<u16>>,
    /// The listeners of [`Self::reserve_ports`].
    reservations: Mutex<Vec<TcpListener>>,
}

impl HostNetwork {
    /// Returns None for other links. Fails if a conflict is known before any node has started.
    pub(crate) fn open(
        file: &SystemFile,
        system: &SystemSection,
        links: &dyn Links,
    ) -> Result<Option<Self>, String> {
        if system.links != Some(LinkKind::Loopback) {
            return Ok(None);
        }
        // Connecting succeeds only if another run has bound the name.
        let is_locked =
            UnixDatagram::unbound().and_then(|socket| socket.connect_addr(&lock_name()?)).is_ok();
        if is_locked {
            return Err(LOCKED.into());
        }
        if let Some(address) = file.shared_listener(system) {
            return Err(format!("a program listens on {address}: stop it, or use another port"));
        }
        let address = |node: &String| links.address_seen_by(node, node);
        Ok(Some(Self {
            node_addresses: system.node_names().iter().filter_map(address).collect(),
            mentioned_ports: file.mentioned_ports(system),
            lock: OnceLock::new(),
            node_ports: OnceLock::new(),
            reservations: Mutex::default(),
        }))
    }

    /// Checks again before `setup`. By now the nodes and their probes have shown which ports the
    /// system uses.
    pub(crate) fn check_when_ready(&self) -> Result<(), String> {
        let sockets = TcpSocket::all();
        let on_own_address =
            sockets.iter().filter(|socket| socket.is_listening && self.is_node(socket.local));
        let on_shared_address = Vec::from_iter(
            shared_listeners(&sockets).filter(|socket| self.belongs_to_single_node(socket)),
        );
        let of_nodes = on_own_address.chain(on_shared_address.iter().copied());
        let node_ports =
            self.node_ports.get_or_init(|| of_nodes.map(|socket| socket.local.port()).collect());

        let ports = node_ports | &self.mentioned_ports;
        let on_same_port =
            shared_listeners(&sockets).filter(|socket| ports.contains(&socket.local.port()));
        self.refuse_others(on_same_port.chain(self.interceptors(&sockets)))?;

        if on_shared_address.is_empty() {
            self.reserve_ports();
        } else {
            let lock = lock_name().and_then(|name| UnixDatagram::bind_addr(&name));
            let _ = self.lock.set(lock.map_err(|_| LOCKED)?);
        }
        Ok(())
    }

    /// Listens at the nodes' ports on an address of this run that no node has. The kernel then lets
    /// no program bind them on 0.0.0.0, even while all nodes are down.
    pub(crate) fn reserve_ports(&self) {
        let Some(IpAddr::V4(node)) = self.node_addresses.first() else { return };
        let spare = node & Ipv4Addr::new(255, 255, 255, 0);
        let ports = self.node_ports.get().into_iter().flatten();
        // A port that is taken is either reserved already, or found by `check_at_end`.
        self.reservations().extend(ports.flat_map(|port| TcpListener::bind((spare, *port))));
    }

    /// Frees the ports for a node that needs them on a shared address.
    pub(crate) fn before_start(&self) {
        if self.lock.get().is_some() {
            self.reservations().clear();
        }
    }

    /// Fails if another server has taken the place of a node during the run.
    pub(crate) fn check_at_end(&self) -> Result<(), String> {
        self.refuse_others(self.interceptors(&TcpSocket::all()))
    }

    /// Returns the listeners on 0.0.0.0 at whose port a node's address has a connection.
    fn interceptors<'a>(&self, sockets: &'a [TcpSocket]) -> impl Iterator<Item = &'a TcpSocket> {
        let ends = sockets.iter().flat_map(|socket| [socket.local, socket.remote]);
        let ports =
            BTreeSet::from_iter(ends.filter(|end| self.is_node(*end)).map(|end| end.port()));
        sockets.iter().filter(move |socket| {
            socket.is_listening
                && socket.local.ip().is_unspecified()
                && ports.contains(&socket.local.port())
        })
    }

    /// Fails if one of the listeners belongs to a program other than the only node.
    fn refuse_others<'a>(
        &self,
        mut listeners: impl Iterator<Item = &'a TcpSocket>,
    ) -> Result<(), String> {
        // A node that has just crashed no longer owns its socket. That must not hide the crash.
        let other =
            listeners.find(|socket| !self.belongs_to_single_node(socket) && socket.is_still_open());
        other.map_or(Ok(()), |socket| Err(conflict(socket.local)))
    }

    /// A single node may listen on 127.0.0.1, because it has no peers whose requests it could get.
    fn belongs_to_single_node(&self, listener: &TcpSocket) -> bool {
        self.node_addresses.len() == 1 && listener.belongs_to_descendant()
    }

    fn reservations(&self) -> MutexGuard<'_, Vec<TcpListener>> {
        self.reservations.lock().expect("no thread panics while it holds them")
    }

    fn is_node(&self, address: SocketAddr) -> bool {
        self.node_addresses.contains(&address.ip())
    }
}

impl SystemFile {
    /// Returns a key that asks for something that only namespaces provide.
    pub fn key_that_needs_namespaces(&self, system: &SystemSection) -> Option<&'static str> {
        let nodes = self.node_specs().into_iter().map(|(_, node)| node);
        let programs = Vec::from_iter(nodes.chain(self.setup_programs()));
        let keys = [
            ("image", programs.iter().any(|spec| spec.image.is_some())),
            ("aliases", programs.iter().any(|spec| !spec.aliases.is_empty())),
            ("tmp: per-node", self.tmp == Tmp::PerNode && system.node_names().len() > 1),
        ];
        keys.into_iter().find_map(|(key, is_used)| is_used.then_some(key))
    }

    /// Finds a server on 0.0.0.0 or 127.0.0.1 at a port that this file mentions.
    pub fn shared_listener(&self, system: &SystemSection) -> Option<SocketAddr> {
        let ports = self.mentioned_ports(system);
        shared_listeners(&TcpSocket::all())
            .map(|socket| socket.local)
            .find(|address| ports.contains(&address.port()))
    }

    /// Returns the numbers in this file and its options, and the default ports of its clients. A
    /// number in a comment is no port.
    fn mentioned_ports(&self, system: &SystemSection) -> BTreeSet<u16> {
        let file = serde_yaml::from_str(&self.text).unwrap_or_default();
        let options = serde_yaml::to_value(&system.with).unwrap_or_default();
        let numbers = [file, options].into_iter().flat_map(|value| numbers_in(&value));
        let of_clients = self.clients.values().filter_map(ClientSpec::fixed_port);
        numbers.filter(|number| *number >= PORT_MIN).chain(of_clients).collect()
    }
}

fn numbers_in(value: &Value) -> Vec<u16> {
    match value {
        Value::Number(number) => numbers_in_line(&number.to_string()),
        Value::String(text) => text.lines().flat_map(numbers_in_line).collect(),
        Value::Sequence(items) => items.iter().flat_map(numbers_in).collect(),
        Value::Mapping(all) => all.keys().chain(all.values()).flat_map(numbers_in).collect(),
        Value::Tagged(tagged) => numbers_in(&tagged.value),
        Value::Null | Value::Bool(_) => Vec::new(),
    }
}

/// The scripts and configuration files within a system file have comments too.
fn numbers_in_line(line: &str) -> Vec<u16> {
    if line.trim_start().starts_with('#') {
        return Vec::new();
    }
    let code = line.split_once(" # ").map_or(line, |(code, _)| code);
    code.split(|c: char| !c.is_alphanumeric()).filter_map(|word| word.parse().ok()).collect()
}

fn shared_listeners(sockets: &[TcpSocket]) -> impl Iterator<Item = &TcpSocket> {
    let is_shared =
        |ip: IpAddr| ip.is_unspecified() || ip == Ipv4Addr::LOCALHOST || ip == Ipv6Addr::LOCALHOST;
    sockets.iter().filter(move |socket| socket.is_listening && is_shared(socket.local.ip()))
}

/// An abstract name belongs to the network namespace, as ports do, and is freed by any exit.
fn lock_name() -> std::io::Result<unix::SocketAddr> {
    unix::SocketAddr::from_abstract_name("faultline shared address")
}

const LOCKED: &str = "the node of another run listens on 127.0.0.1. Make it listen only \
    on `node.address`, or start one run at a time (--jobs 1)";

fn conflict(address: SocketAddr) -> String {
    format!(
        "a program listens on {address}, and may have received requests that were meant for a \
         node. If it is a node, make it listen only on `node.address`; otherwise stop it"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_in_comments_are_no_ports() {
        let text = "# Gives up after 1001 ms.\n\
            arguments: ['a # b', --port=8001, 'http://n1/#8002'] #1002\n\
            ports: { 8003: 8004 }\n\
            conf: |\n  #port 1003\n  port 8005 # not 1004\n";
        let numbers = BTreeSet::from_iter(numbers_in(&serde_yaml::from_str(text).unwrap()));
        assert_eq!(numbers, BTreeSet::from_iter(8001..=8005));
    }
}
