//! The network links between nodes, and between clients and nodes. Each directed link runs through
//! the harness.
//!
//! `engine` decides what happens to each item. Each kind of [`Links`] executes its decisions:
//!
//! * The [`Switch`] joins network namespaces and passes packets of any protocol.
//! * [`PacketRelays`] forward UDP datagrams without looking into them, and need no namespaces. The
//!   optional *message relay* of the reference node (in `faultline_systems`) sits above them.
//! * [`StreamRelays`] forward TCP connections, where there can be no namespaces.
//! * A [`Mesh`] has no sockets: simulations have one, and programs for Maelstrom, whose messages
//!   the harness reads and writes (`faultline_systems::maelstrom`).
//!
//! `messages` has what concerns single messages instead of packets, whoever carries them.
//! `protocols` reads what nodes say to each other through the switch.

mod direct;
mod engine;
pub mod http;
mod mesh;
mod messages;
mod packets;
mod protocols;
mod published;
mod streams;
mod switch;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use anyhow::bail;
use netns::Namespace;

pub use direct::DirectLinks;
pub use engine::{
    Bursts, Counters, CutMode, Delay, Flapping, Gone, Impairment, Item, Loss, PACKET, Rate,
    Reorder, Rule, Tally,
};
pub use mesh::Mesh;
pub use messages::{
    Details, Journal, Message, MessageCounters, MessageLinks, MessageWatch, Occurrence,
};
pub use packets::{LinkName, PacketRelays};
pub use protocols::Reading;
pub use published::{Destination, PublishedPort};
pub use streams::StreamRelays;
pub use switch::{
    Address, Break, Bridge, Connection, NAME_SERVER, Names, REQUEST_BYTES_MAX, Replacement,
    Selector, Side, StreamEvent, Streams, Switch, Tap, Turn, connect, enter_network_namespace,
    try_switch,
};

/// The links of a run. They close when this is dropped.
pub trait Links: Debug + Send + Sync {
    /// Activates a fault on the given links.
    fn begin(&self, fault: &str, rules: &[(LinkName, Rule)]);

    /// Ends a fault and returns its tally by link.
    fn end(&self, fault: &str) -> BTreeMap<LinkName, Tally>;

    /// Refuses what is sent into the given links, as a host does on which nothing listens. Each
    /// successful call needs a matching [`Self::accept`].
    fn refuse(&self, links: &[LinkName]) -> anyhow::Result<()>;

    /// Undoes one [`Self::refuse`]. Returns whether every link accepts packets again, apart from
    /// those that another fault still refuses.
    fn accept(&self, links: &[LinkName]) -> anyhow::Result<bool>;

    /// Gives the dialers of the given links new source ports, like a NAT that has lost its
    /// mappings. Returns the old and the new port by link.
    fn rebind(&self, _links: &[LinkName]) -> anyhow::Result<BTreeMap<LinkName, (u16, u16)>> {
        bail!("only relays can give a node another port")
    }

    /// Silences a node until [`Self::power_on`], before its processes are killed: no peer learns
    /// that its kernel closes their connections. Links without connections need not do anything.
    fn power_off(&self, _node: &str) {}

    /// Makes a node without power forget its connections, after its processes have ended. Blocks
    /// for some milliseconds.
    fn forget_connections(&self, _node: &str) -> io::Result<()> {
        Ok(())
    }

    /// Ends the silence of a node, if it had no power.
    fn power_on(&self, _node: &str) {}

    /// Returns how many packets each link has passed on.
    fn passed(&self) -> BTreeMap<LinkName, u64>;

    /// Makes sure that a packet travels every link, so that a link that passes none must be broken.
    fn probe(&self);

    /// Returns how many packets with data a fault affected, if the links can distinguish them from
    /// bare acknowledgements and keep-alives.
    fn data_packets(&self, tally: &Tally) -> Option<u64>;

    /// Returns the single messages between nodes, if they are decoded.
    fn messages(&self) -> Option<&Arc<MessageLinks>> {
        None
    }

    /// Whether the links know that no node has sent another anything yet.
    fn nodes_are_silent(&self) -> bool {
        false
    }

    /// Writes the wire traces, if the traffic is decoded.
    fn finish(&self) {}

    /// Makes the links ignore every fault. This is a planted bug that the harness's own checks must
    /// detect.
    fn ignore_faults(&mut self) {}

    /// Returns the address under which an observer reaches a node, if nodes have addresses of their
    /// own.
    fn address_seen_by(&self, _observer: &str, _node: &str) -> Option<IpAddr> {
        None
    }

    /// Returns the network namespace in which a node has to run, if it needs one.
    fn namespace_of(&self, node: &str) -> Option<Arc<Namespace>> {
        self.switch().map(|switch| switch.namespace(node))
    }

    /// Returns the host names of the run, if nodes have any.
    fn names(&self) -> Option<&Arc<Names>> {
        None
    }

    /// Returns the relays of packets, if these are the links.
    fn relays(&self) -> Option<&PacketRelays> {
        None
    }

    /// Returns the switch, if it makes the links.
    fn switch(&self) -> Option<&Switch> {
        None
    }
}
