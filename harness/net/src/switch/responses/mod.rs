//! Loses responses: the request reaches the server, and the client gets something else. Pure.
//!
//! While a fault is active, each connection to its servers has a [`Conversation`], which shows the
//! requests to the fault's [`Selector`]. Once that selects one, the connection has an [`Ending`]
//! instead, which outlives the fault.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod conversation;
mod ending;
mod http;
mod upload;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::net::SocketAddrV4;
use std::sync::Arc;
use std::time::Duration;

use faultline_spec::workload::Instead;

use self::conversation::Conversation;
use self::ending::{End, Ending};
use self::upload::Upload;
use super::frame::{ACK, FIN, RST, SYN, Sequence, Tcp};
use crate::LinkName;

/// A selector sees so much of a request.
const REQUEST_BYTES_MAX: usize = 1 << 20;
/// The most connections that are followed. Further ones are left alone.
const CONNECTIONS_MAX: usize = 100_000;

/// Decides which responses a fault loses.
pub trait Selector: Debug + Send + Sync {
    /// Is called once for each request that has arrived whole, when its response begins on a link.
    fn select(&self, link: &LinkName, turn: Turn<'_>) -> Option<Replacement>;
}

/// A request, and the first segment of its response.
#[derive(Clone, Copy, Debug)]
pub struct Turn<'a> {
    pub request: &'a [u8],
    pub response: &'a [u8],
}

/// What a client gets instead of its response, and how much later.
#[derive(Clone, Copy, Debug)]
pub struct Replacement {
    pub instead: Instead,
    pub delay: Duration,
}

/// The ports of the switch at which a link begins and ends.
pub(super) type Link = (usize, usize);
/// Segments that the switch is to send, each on its link.
pub(super) type Forged = Vec<(Link, Tcp<'static>)>;

/// An active fault.
#[derive(Debug)]
pub(super) struct Rule {
    pub(super) fault: String,
    /// The links from its servers to their clients.
    pub(super) links: BTreeMap<Link, LinkName>,
    pub(super) selector: Arc<dyn Selector>,
}

/// Where a segment travels.
#[derive(Clone, Copy, Debug)]
pub(super) struct Route {
    /// The link that it is on, which may be one of the relay of messages.
    pub(super) physical: Link,
    /// The link between its sender and its receiver.
    pub(super) logical: Link,
}

#[derive(Debug, Default)]
pub(super) struct Interceptor {
    rules: Vec<Rule>,
    /// The TCP ports that accept connections, each with its port at the switch.
    servers: BTreeSet<(usize, u16)>,
    /// The connections that may lose a response, by the addresses of client and server.
    watched: BTreeMap<[SocketAddrV4; 2], Watched>,
    /// The connections that have lost a response, by the same key.
    endings: BTreeMap<[SocketAddrV4; 2], Ending>,
    /// When the endings next need a tick.
    due: Option<Duration>,
}

#[derive(Debug)]
struct Watched {
    conversation: Conversation,
    /// The link on which the client sends.
    link: Link,
    /// How much of the server's data the client has acknowledged.
    acknowledged: Sequence,
}

impl Interceptor {
    /// Starts a fault. Its servers listen on these ports, and may open others later.
    pub(super) fn begin(&mut self, rule: Rule, servers: BTreeSet<(usize, u16)>) {
        self.servers.extend(servers);
        self.rules.push(rule);
    }

    pub(super) fn end(&mut self, fault: &str) {
        self.rules.retain(|rule| rule.fault != fault);
        // What passes unseen from now on would leave a gap.
        let is_seen = |link: Link| self.rules.iter().any(|rule| rule.links.contains_key(&link));
        self.watched.retain(|_, watched| {
            let (client, server) = watched.link;
            is_seen((server, client))
        });
        if self.rules.is_empty() {
            self.servers.clear();
        }
    }

    pub(super) fn is_active(&self) -> bool {
        !self.rules.is_empty() || !self.endings.is_empty()
    }

    /// Follows a segment, and adds any forged ones to `out`. Returns whether the segment passes.
    pub(super) fn read(
        &mut self,
        at: Route,
        tcp: &Tcp<'_>,
        now: Duration,
        out: &mut Forged,
    ) -> bool {
        let forth = [tcp.from, tcp.to];
        let back = [tcp.to, tcp.from];
        if tcp.has(SYN | ACK) {
            self.servers.insert((at.logical.0, tcp.from.port()));
        } else if tcp.has(SYN) {
            self.watched.remove(&forth);
            self.endings.remove(&forth);
        } else if let Some(ending) = self.endings.get_mut(&forth) {
            ending.read_client(tcp, now, out);
            // A client that has given up must not keep its server waiting until the delay ends.
            if tcp.has(RST) {
                self.due = Some(now);
            }
            return false;
        } else if self.endings.contains_key(&back) || self.watched.contains_key(&back) {
            return self.read_server(at, tcp, now, out);
        } else {
            self.read_client(at, tcp);
        }
        true
    }

    /// Sends what is due. Returns when to be called again.
    pub(super) fn tick(&mut self, now: Duration, out: &mut Forged) -> Option<Duration> {
        if self.due.take_if(|due| *due <= now).is_some() {
            self.endings.retain(|_, ending| {
                let next = ending.tick(now, out);
                self.due = self.due.into_iter().chain(next).min();
                next.is_some()
            });
        }
        self.due
    }

    fn read_client(&mut self, at: Route, tcp: &Tcp<'_>) {
        let ends = [tcp.from, tcp.to];
        let (client, server) = at.logical;
        if tcp.has(RST) {
            self.watched.remove(&ends);
        } else if let Some(watched) = self.watched.get_mut(&ends) {
            watched.acknowledged.advance(tcp.acknowledged);
            watched.conversation.read_client(tcp);
        } else if !tcp.data.is_empty()
            && self.watched.len() < CONNECTIONS_MAX
            && self.servers.contains(&(server, tcp.to.port()))
            && self.rules.iter().any(|rule| rule.links.contains_key(&(server, client)))
        {
            let mut conversation = Conversation::new(tcp);
            conversation.read_client(tcp);
            let watched =
                Watched { conversation, link: at.physical, acknowledged: tcp.acknowledged };
            self.watched.insert(ends, watched);
        }
    }

    /// Follows a segment of a server. Returns whether it passes.
    fn read_server(&mut self, at: Route, tcp: &Tcp<'_>, now: Duration, out: &mut Forged) -> bool {
        let ends = [tcp.to, tcp.from];
        if let Some(ending) = self.select(at, tcp, now) {
            self.endings.insert(ends, ending);
            self.due = Some(now);
        }
        if let Some(ending) = self.endings.get_mut(&ends) {
            ending.read_server(tcp, now, out);
            self.watched.remove(&ends);
            return false;
        }
        if tcp.has(FIN) || tcp.has(RST) {
            self.watched.remove(&ends);
        }
        true
    }

    /// Shows the requests whose responses begin in a segment to each fault, until one selects one.
    fn select(&mut self, at: Route, tcp: &Tcp<'_>, now: Duration) -> Option<Ending> {
        let Watched { conversation, link, acknowledged } =
            self.watched.get_mut(&[tcp.to, tcp.from])?;
        let mut replacement = None;
        let cut = conversation.read_server(tcp, &mut |turn| {
            let mut rules = self.rules.iter();
            replacement = rules.find_map(|it| it.selector.select(it.links.get(&at.logical)?, turn));
            replacement.is_some()
        })?;

        let client = End {
            address: tcp.to,
            link: *link,
            sent: conversation.requests_end,
            acknowledged: *acknowledged,
            has_reset: false,
        };
        let server = End {
            address: tcp.from,
            link: at.physical,
            sent: *acknowledged,
            acknowledged: tcp.acknowledged,
            has_reset: false,
        };
        let Replacement { instead, delay } = replacement?;
        let upload = Upload::new(now, delay, conversation.may_be_ticket);
        Some(Ending::new([client, server], cut, instead, upload))
    }
}
