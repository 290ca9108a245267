//! Sends messages to peers and receives theirs.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use quinn::{ClientConfig, Connection, ConnectionError, Endpoint, ReadToEndError};
use rustls::pki_types::CertificateDer;
use tokio::task::JoinSet;

use super::certificates::Identity;
use super::dial::{ConnectError, dial};
use super::endpoint::{PEER_ALPN, client_config, raise_stream_limit, refusal};
use super::error::Error;
use super::frame::{FRAME_BYTES_MAX, decode, encode};
use super::outbox::Outbox;
use crate::id::NodeId;
use crate::raft::{Body, Message};
use crate::trace::Event;

/// The pause before dialling again after a connection was lost or refused.
const REDIAL_PAUSE: Duration = Duration::from_millis(50);
/// The time without any received datagram after which a connection is dropped. Working links
/// acknowledge keep-alives several times in that time.
const SILENCE_MAX: Duration = Duration::from_millis(700);
/// How often a connection is checked for silence.
const SILENCE_CHECK: Duration = Duration::from_millis(100);

/// The reason for refusing a valid certificate that does not belong to a peer.
const NOT_A_PEER: &str = "not a peer's certificate";
/// The stream priorities of snapshot chunks and of other messages. Higher ones are sent first.
const SNAPSHOT_PRIORITY: i32 = -1;
const MESSAGE_PRIORITY: i32 = 0;

/// Sends messages to all peers. A task for each peer keeps its connection up as long as this lives.
#[derive(Debug)]
pub struct Peers {
    outboxes: BTreeMap<NodeId, Arc<Outboxes>>,
    _links: JoinSet<()>,
}

/// The queues for one peer. Snapshot chunks have their own, so that they do not delay heartbeats on
/// a slow link.
#[derive(Debug, Default)]
struct Outboxes {
    messages: Outbox,
    snapshots: Outbox,
    is_connected: AtomicBool,
}

impl Peers {
    /// Starts to dial every peer, for ever. Calls `refused` for each dial that fails because of a
    /// certificate. Must be called within a tokio runtime.
    pub fn dial(
        endpoint: &Endpoint,
        identity: &Identity,
        addresses: &BTreeMap<NodeId, SocketAddr>,
        refused: impl Fn(Event) + Clone + Send + Sync + 'static,
    ) -> Result<Self, Error> {
        let config = client_config(identity, PEER_ALPN)?;
        let mut outboxes = BTreeMap::new();
        let mut links = JoinSet::new();
        for (peer, address) in addresses {
            let waiting = Arc::<Outboxes>::default();
            let link = PeerConnection {
                endpoint: endpoint.clone(),
                config: config.clone(),
                peer: *peer,
                address: *address,
                outboxes: waiting.clone(),
            };
            links.spawn(link.maintain(refused.clone()));
            outboxes.insert(*peer, waiting);
        }
        Ok(Self { outboxes, _links: links })
    }

    /// Whether the address of this peer is known.
    pub fn knows(&self, peer: NodeId) -> bool {
        self.outboxes.contains_key(&peer)
    }

    /// Whether a connection to this peer is open.
    pub fn is_connected(&self, peer: NodeId) -> bool {
        let outboxes = self.outboxes.get(&peer);
        outboxes.is_some_and(|outboxes| outboxes.is_connected.load(Ordering::Relaxed))
    }

    /// Sends a message without any guarantee that it arrives.
    pub fn send(&self, to: NodeId, message: Message) {
        let Some(outboxes) = self.outboxes.get(&to) else { return };
        match message.body {
            Body::InstallSnapshot { .. } => outboxes.snapshots.push(message),
            _ => outboxes.messages.push(message),
        }
    }
}

/// The outgoing connection to one peer.
struct PeerConnection {
    endpoint: Endpoint,
    config: ClientConfig,
    peer: NodeId,
    address: SocketAddr,
    outboxes: Arc<Outboxes>,
}

impl PeerConnection {
    /// Connects to the peer and sends its messages, and dials again whenever that ends.
    async fn maintain(self, refused: impl Fn(Event)) {
        let name = self.peer.to_string();
        let connect =
            || dial(&self.endpoint, &self.config, self.address, &name, || self.drop_queued());
        loop {
            match connect().await {
                Ok(connection) => {
                    tracing::debug!(peer = %self.peer, "connected");
                    self.outboxes.is_connected.store(true, Ordering::Relaxed);
                    self.send_all(&connection).await;
                    self.outboxes.is_connected.store(false, Ordering::Relaxed);
                    tracing::debug!(peer = %self.peer, "connection lost");
                    self.maybe_report_refusal(connection.close_reason().as_ref(), &refused);
                }
                Err(error) => {
                    tracing::trace!(peer = %self.peer, %error, "cannot connect");
                    if let ConnectError::Handshake(error) = &error {
                        self.maybe_report_refusal(Some(error), &refused);
                    }
                }
            }
            tokio::time::sleep(REDIAL_PAUSE).await;
            self.drop_queued();
        }
    }

    /// Drops the queued messages. They are outdated, and Raft repeats the important ones.
    fn drop_queued(&self) {
        self.outboxes.messages.clear();
        self.outboxes.snapshots.clear();
    }

    /// Reports a connection that was lost because of a certificate.
    fn maybe_report_refusal(&self, error: Option<&ConnectionError>, refused: &impl Fn(Event)) {
        if let Some(reason) = error.and_then(refusal) {
            let address = self.address;
            let dialled = Some(self.peer);
            refused(Event::ConnectionRefused { address, dialled, reason });
        }
    }

    /// Sends messages until the connection is lost or silent.
    async fn send_all(&self, connection: &Connection) {
        tokio::select! {
            _ = connection.closed() => {}
            () = send_each(connection, &self.outboxes.messages, MESSAGE_PRIORITY) => {}
            () = send_each(connection, &self.outboxes.snapshots, SNAPSHOT_PRIORITY) => {}
            () = silence(connection) => connection.close(0u32.into(), b"silent"),
        }
    }
}

/// Sends the messages of a queue in order until the connection is lost.
async fn send_each(connection: &Connection, outbox: &Outbox, priority: i32) {
    while send(connection, &outbox.pop().await, priority).await.is_ok() {}
}

async fn send(
    connection: &Connection,
    message: &Message,
    priority: i32,
) -> Result<(), quinn::WriteError> {
    let mut stream = connection.open_uni().await?;
    // An error means that the connection is lost, which the next call reports.
    let _ = stream.set_priority(priority);
    stream.write_all(&encode(message)).await?;
    let _ = stream.finish();
    Ok(())
}

/// Returns when the connection is closed or no datagram has arrived for `SILENCE_MAX`.
pub async fn silence(connection: &Connection) {
    let mut received = connection.stats().udp_rx.datagrams;
    let mut silent = Duration::ZERO;
    while silent < SILENCE_MAX && connection.close_reason().is_none() {
        tokio::time::sleep(SILENCE_CHECK).await;
        let total = connection.stats().udp_rx.datagrams;
        silent = if total == received { silent + SILENCE_CHECK } else { Duration::ZERO };
        received = total;
    }
}

/// Passes the messages of an accepted connection to `deliver`, with the peer to which the
/// certificate belongs, until the connection is lost.
///
/// Refuses connections with other certificates and reports them to `refused`. Invalid frames are
/// dropped, because input of a peer must not end this node.
pub async fn serve_peer(
    connection: Connection,
    identity: Arc<Identity>,
    deliver: impl Fn(NodeId, Message) + Clone + Send + Sync + 'static,
    refused: impl Fn(Event),
) {
    let Some(peer) = peer_of(&connection, &identity) else {
        let address = connection.remote_address();
        let dialled = None;
        tracing::warn!(%address, "refused: not a peer's certificate");
        refused(Event::ConnectionRefused { address, dialled, reason: NOT_A_PEER.into() });
        connection.close(1u32.into(), NOT_A_PEER.as_bytes());
        return;
    };
    raise_stream_limit(&connection);
    while let Ok(mut stream) = connection.accept_uni().await {
        let deliver = deliver.clone();
        // Streams are read concurrently, so that a lost packet delays only one message.
        tokio::spawn(async move {
            let bytes = match stream.read_to_end(FRAME_BYTES_MAX).await {
                Ok(bytes) => bytes,
                Err(ReadToEndError::TooLong) => {
                    tracing::warn!(%peer, "dropped a frame of more than {FRAME_BYTES_MAX} bytes");
                    return;
                }
                Err(ReadToEndError::Read(_)) => return,
            };
            match decode(&bytes) {
                Ok(message) => deliver(peer, message),
                Err(error) => tracing::warn!(%peer, %error, "dropped a frame"),
            }
        });
    }
}

fn peer_of(connection: &Connection, identity: &Identity) -> Option<NodeId> {
    let chain = connection.peer_identity()?.downcast::<Vec<CertificateDer<'static>>>().ok()?;
    identity.peer(chain.first()?)
}
