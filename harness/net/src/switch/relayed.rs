//! Says which packets pass the relay of messages. Pure.
//!
//! What one node sends to another at the port of the protocol goes to the proxy of the
//! receiver. There the relay takes it over, and sends it from the proxy of the sender to the
//! real receiver.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use super::connections::Segment;

/// The TCP port at which nodes reach the proxies of each other, and those the real nodes.
#[derive(Clone, Copy, Debug)]
pub(super) struct RelayedPort {
    pub(super) number: u16,
    /// The number of nodes. Their ports at the switch come first, then that of the clients, then
    /// the proxies.
    pub(super) nodes: usize,
}

impl RelayedPort {
    /// Returns the port at the switch at which a segment of a link leaves.
    pub(super) fn exit(self, link: (usize, usize), segment: Segment) -> usize {
        let (from, to) = link;
        let ports = [segment.from.port(), segment.to.port()];
        let is_for_relay = self.is_node(from) && ports.contains(&self.number);
        if is_for_relay { self.proxy(to).unwrap_or(to) } else { to }
    }

    /// Returns the link on which the relay passes on what it took from this one.
    pub(super) fn onward(self, link: (usize, usize)) -> Option<(usize, usize)> {
        let (from, to) = link;
        if !self.is_node(to) {
            return None;
        }
        Some((self.proxy(from)?, to))
    }

    /// Returns the link between two nodes to which a segment belongs. None if it is on the way
    /// between the relay and the node that was dialled: what breaks the connection of the dialer
    /// breaks that one as well.
    pub(super) fn link_of_dialer(
        self,
        link: (usize, usize),
        segment: Segment,
    ) -> Option<(usize, usize)> {
        let (from, to) = link;
        let of_proxy = from.checked_sub(self.nodes + 1);
        let is_response = segment.from.port() == self.number;
        let is_between_nodes = self.is_node(from) && self.is_node(to);
        match of_proxy {
            Some(node) => is_response.then_some((node, to)),
            None if is_response && is_between_nodes => None,
            None => Some((from, to)),
        }
    }

    /// Whether a port at the switch is that of a node.
    fn is_node(self, port: usize) -> bool {
        port < self.nodes
    }

    /// Returns the port of a node's proxy. None if `node` is the port of something else.
    fn proxy(self, node: usize) -> Option<usize> {
        if self.is_node(node) { Some(self.nodes + 1 + node) } else { None }
    }
}
