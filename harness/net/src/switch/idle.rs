//! Breaks idle TCP connections, by making them send a packet.
//!
//! A reset needs the sequence numbers of its connection, which only a packet shows. An open
//! connection responds to any SYN with an acknowledgement (RFC 5961, section 4.2), and the fault
//! then acts on that.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddrV4;
use std::time::{Duration, Instant};

use super::cabling::link_layer_address;
use super::frame::{SYN, Sequence, Tcp};
use super::port::Port;
use super::{Break, Switch, sockets};
use crate::LinkName;

/// How long to try. A socket responds to at most two such packets in a second.
const LIMIT: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_millis(5);

impl Switch {
    /// Like [`Self::break_connections`], but blocks until the open connections are broken.
    pub fn break_connections_at_once(
        &self,
        fault: &str,
        links: &[LinkName],
        how: Break,
    ) -> io::Result<()> {
        let mut open = self.open_connections(links)?;
        let old = BTreeSet::from_iter(open.iter().map(|(_, ends)| *ends));
        self.break_connections(fault, links, how);
        let began = Instant::now();
        while !open.is_empty() && began.elapsed() < LIMIT {
            open.iter().for_each(|(port, ends)| _ = port.send(&syn_to(*ends)));
            std::thread::sleep(PAUSE);
            open = self.open_connections(links).inspect_err(|_| _ = self.end_breaking(fault))?;
            open.retain(|(_, ends)| old.contains(ends));
        }
        Ok(())
    }

    /// Lists the sockets that can send on these links, each with the port that leads to it.
    fn open_connections(&self, links: &[LinkName]) -> io::Result<Vec<(&Port, [SocketAddrV4; 2])>> {
        let mut open = Vec::new();
        for sender in BTreeSet::from_iter(links.iter().map(|(from, _)| from)) {
            let mut peers = Vec::new();
            for link in links {
                let (from, to) = link;
                if from == sender && !self.fabric.is_blocked(self.link(link)) {
                    peers.push(self.address(to));
                }
            }
            let end = &self.ends[sender];
            let proxy = self.proxies.get(sender);
            let namespaces = [&end.namespace].into_iter().chain(proxy.map(|it| &it.namespace));
            for (namespace, port) in namespaces.zip(self.fabric.ports_of(end.port)) {
                let all = namespace.within(sockets::connections)?.into_iter();
                let to_peers = all.filter(|[_, remote]| peers.contains(remote.ip()));
                open.extend(to_peers.map(|ends| (port, ends)));
            }
        }
        Ok(open)
    }
}

/// Builds a SYN for a socket, which is given by its local and its remote address.
fn syn_to(ends: [SocketAddrV4; 2]) -> Vec<u8> {
    let [to, from] = ends;
    let sequence = Sequence(0);
    let acknowledged = Sequence(0);
    let syn =
        Tcp { from, to, sequence, acknowledged, flags: SYN, window: 0, data: Vec::new().into() };
    syn.frame([from, to].map(|end| link_layer_address(*end.ip())))
}
