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
        let is_for_relay = from < self.nodes && ports.contains(&self.number);
        self.proxy(to).filter(|_| is_for_relay).unwrap_or(to)
    }

    /// Returns the link on which the relay passes on what it took from this one.
    pub(super) fn onward(self, link: (usize, usize)) -> Option<(usize, usize)> {
        let (from, to) = link;
        Some((self.proxy(from)?, to)).filter(|_| to < self.nodes)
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
        let is_answer = segment.from.port() == self.number;
        match of_proxy {
            Some(node) => is_answer.then_some((node, to)),
            None if is_answer && from < self.nodes && to < self.nodes => None,
            None => Some((from, to)),
        }
    }

    fn proxy(self, node: usize) -> Option<usize> {
        (node < self.nodes).then_some(self.nodes + 1 + node)
    }
}
