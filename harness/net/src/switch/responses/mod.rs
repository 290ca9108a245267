//! Loses responses: the request reaches the server, and the client gets something else. Pure.
//!
//! Once a run has a [`Selector`], each connection has a [`Conversation`], which shows it the
//! requests. When it selects one, the connection has an [`Ending`] instead.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod conversation;
mod ending;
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
pub const REQUEST_BYTES_MAX: usize = 64 << 20;
/// The most connections that are followed. Further ones are left alone.
const CONNECTIONS_MAX: usize = 100_000;

/// Decides which responses are lost.
pub trait Selector: Debug + Send + Sync {
    /// Is called once for each request that has arrived whole, when its response begins.
    fn select(&self, connection: Connection<'_>, turn: Turn<'_>) -> Option<Replacement>;

    /// Is called when a client asks for a connection, before its server learns of that. So the
    /// client still has its socket.
    fn note_opening(&self, _client: &str, _ends: [SocketAddrV4; 2]) {}
}

/// The connection of a request.
#[derive(Clone, Copy, Debug)]
pub struct Connection<'a> {
    /// The link from the server to the client.
    pub link: &'a LinkName,
    /// The addresses of the client and the server. A later connection may have the same ones.
    pub ends: [SocketAddrV4; 2],
    /// Whether the selector has seen no request on it before.
    pub is_new: bool,
}

/// A request, and the first segment of its response.
#[derive(Clone, Copy, Debug)]
pub struct Turn<'a> {
    pub request: &'a [u8],
    /// Whether the request went on beyond these bytes.
    pub is_truncated: bool,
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
    selector: Option<Arc<dyn Selector>>,
    names: BTreeMap<Link, LinkName>,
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
    is_new: bool,
}

impl Interceptor {
    /// Starts to follow the connections on these links. The servers listen on these ports, and may
    /// open others later.
    pub(super) fn begin(
        &mut self,
        selector: Arc<dyn Selector>,
        names: BTreeMap<Link, LinkName>,
        servers: BTreeSet<(usize, u16)>,
    ) {
        self.selector = Some(selector);
        self.names = names;
        self.servers = servers;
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
            if let Some((selector, (client, _))) =
                self.selector.as_ref().zip(self.names.get(&at.logical))
            {
                selector.note_opening(client, forth);
            }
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
        let (_, server) = at.logical;
        if tcp.has(RST) {
            self.watched.remove(&ends);
        } else if let Some(watched) = self.watched.get_mut(&ends) {
            watched.acknowledged.advance(tcp.acknowledged);
            watched.conversation.read_client(tcp);
        } else if !tcp.data.is_empty()
            && self.watched.len() < CONNECTIONS_MAX
            && self.servers.contains(&(server, tcp.to.port()))
        {
            let mut conversation = Conversation::new(tcp);
            conversation.read_client(tcp);
            let watched = Watched {
                conversation,
                link: at.physical,
                acknowledged: tcp.acknowledged,
                is_new: true,
            };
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

    /// Shows the selector the requests whose responses begin in a segment, until it selects one.
    fn select(&mut self, at: Route, tcp: &Tcp<'_>, now: Duration) -> Option<Ending> {
        let ends = [tcp.to, tcp.from];
        let selector = self.selector.as_ref()?;
        let name = self.names.get(&at.logical)?;
        let Watched { conversation, link, acknowledged, is_new } = self.watched.get_mut(&ends)?;
        let mut replacement = None;
        let cut = conversation.read_server(tcp, &mut |turn| {
            let connection = Connection { link: name, ends, is_new: std::mem::take(is_new) };
            replacement = selector.select(connection, turn);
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
