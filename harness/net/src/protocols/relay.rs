//! Stands between the nodes, and forwards their connections message by message, so that faults can
//! affect single ones.
//!
//! Each node has a *proxy*: a network namespace with the same address. What a node sends to
//! another at the port of the protocol reaches the proxy of that one, where the relay accepts
//! the connection. From the proxy of the sender it dials the real receiver. So no node needs to
//! know of it.
//!
//! Messages in a stream are independent of each other. Requests and their responses are not: while
//! one is late, the connection waits, and if one is lost, the connection ends, as it would without
//! any response.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use netns::Namespace;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio_util::task::AbortOnDropHandle;

use super::transcript::{Conversation, Reading, Transcript};
use super::{End, Piece};
use crate::engine::Gone;
use crate::{Address, LinkName, MessageLinks};

/// How long the relay tries to reach a node that another has dialled.
const DIAL_LIMIT: Duration = Duration::from_secs(5);
/// The pause after a connection could not be accepted, as without free descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
/// The most bytes that are read at once.
const READ_BYTES: usize = 1 << 16;

/// The network namespace that has the address of a node as well.
#[derive(Clone, Debug)]
pub(crate) struct Proxy {
    pub address: Address,
    pub namespace: Arc<Namespace>,
}

/// The relay between all nodes of a run. It stops when this is dropped.
#[derive(Debug)]
pub(crate) struct ProtocolRelay {
    relay: Arc<Relay>,
    /// The tasks that accept and relay the connections to each node.
    listeners: Mutex<BTreeMap<String, AbortOnDropHandle<()>>>,
    /// The task that hands late messages back to their lanes.
    _late: AbortOnDropHandle<()>,
}

#[derive(Debug)]
struct Relay {
    port: u16,
    proxies: BTreeMap<String, Proxy>,
    messages: Arc<MessageLinks>,
    /// None after the end of the run.
    transcript: Mutex<Option<Transcript>>,
    /// Where late messages are sent, by the number of their lane.
    lanes: Mutex<HashMap<u64, mpsc::UnboundedSender<Vec<u8>>>>,
    next_lane: AtomicU64,
}

impl ProtocolRelay {
    /// Listens at a port of all proxies.
    pub(crate) fn start(
        reading: Reading,
        port: u16,
        proxies: BTreeMap<String, Proxy>,
        messages: Arc<MessageLinks>,
    ) -> io::Result<Self> {
        let relay = Arc::new(Relay {
            port,
            proxies,
            messages,
            transcript: Mutex::new(Some(Transcript::new(reading))),
            lanes: Mutex::default(),
            next_lane: AtomicU64::new(0),
        });
        let shared = relay.clone();
        let deliver =
            async move { shared.messages.deliver(|_, frame| shared.release(&frame)).await };
        let delivery = AbortOnDropHandle::new(tokio::spawn(deliver));
        let started = Self { relay, listeners: Mutex::default(), _late: delivery };
        started.relay.proxies.keys().try_for_each(|node| started.listen(node))?;
        Ok(started)
    }

    /// Listens in the namespace that the proxy of a node has now. Connections that it accepted
    /// before are closed.
    pub(crate) fn listen(&self, node: &str) -> io::Result<()> {
        let Proxy { address, namespace } = &self.relay.proxies[node];
        let port = self.relay.port;
        let listener = namespace.within(|| std::net::TcpListener::bind((address.get(), port)))?;
        listener.set_nonblocking(true)?;
        let accept = self.relay.clone().accept(node.into(), TcpListener::from_std(listener)?);
        lock(&self.listeners).insert(node.into(), AbortOnDropHandle::new(tokio::spawn(accept)));
        Ok(())
    }

    /// Writes the wire traces.
    pub(crate) fn finish(&self) {
        if let Some(transcript) = lock(&self.relay.transcript).take() {
            transcript.write();
        }
    }
}

impl Relay {
    /// Accepts the connections that others open to a node.
    async fn accept(self: Arc<Self>, to: String, listener: TcpListener) {
        let mut connections = JoinSet::new();
        loop {
            tokio::select! {
                accepted = listener.accept() => match accepted {
                    Ok((dialer, address)) => {
                        if let Some(from) = self.name(address.ip()) {
                            connections.spawn(self.clone().join(dialer, (from, to.clone())));
                        }
                    }
                    Err(_) => tokio::time::sleep(ACCEPT_PAUSE).await,
                },
                Some(_) = connections.join_next() => {}
            }
        }
    }

    fn name(&self, address: IpAddr) -> Option<String> {
        let mut proxies = self.proxies.iter();
        proxies.find(|(_, it)| it.address.get() == address).map(|(name, _)| name.clone())
    }

    /// Connects a node to the one that it has dialled, until they end the connection.
    async fn join(self: Arc<Self>, mut dialer: TcpStream, link: LinkName) {
        let Ok(mut listener) = self.dial(&link).await else { return reset(&dialer) };
        let _ = dialer.set_nodelay(true);
        let (protocol, is_read) = match &*lock(&self.transcript) {
            Some(transcript) => (transcript.reading.protocol, transcript.reading.includes(&link)),
            None => return,
        };
        if !is_read {
            let _ = tokio::io::copy_bidirectional(&mut dialer, &mut listener).await;
            return;
        }
        let conversation = Mutex::new(Conversation::new(protocol, link));
        let (from_dialer, to_dialer) = dialer.split();
        let (from_listener, to_listener) = listener.split();
        let there = Lane::open(&self, &conversation, End::Dialer, to_listener);
        let back = Lane::open(&self, &conversation, End::Listener, to_dialer);
        let ended = tokio::try_join!(there.forward(from_dialer), back.forward(from_listener));
        if ended.is_err() {
            reset(&dialer);
            reset(&listener);
        }
    }

    async fn dial(&self, link: &LinkName) -> io::Result<TcpStream> {
        let (from, to) = link;
        let socket = self.proxies[from].namespace.within(TcpSocket::new_v4)?;
        let address = (self.proxies[to].address.get(), self.port).into();
        let stream = tokio::time::timeout(DIAL_LIMIT, socket.connect(address)).await??;
        stream.set_nodelay(true)?;
        Ok(stream)
    }

    /// Opens a way for late messages, and returns its number.
    fn open_lane(&self) -> (u64, mpsc::UnboundedReceiver<Vec<u8>>) {
        let number = self.next_lane.fetch_add(1, Ordering::Relaxed);
        let (sender, late) = mpsc::unbounded_channel();
        lock(&self.lanes).insert(number, sender);
        (number, late)
    }

    /// Passes on a late message. It is lost if its connection has ended, as one in flight would be.
    fn release(&self, frame: &[u8]) {
        let Some((lane, bytes)) = frame.split_first_chunk() else { return };
        if let Some(lane) = lock(&self.lanes).get(&u64::from_be_bytes(*lane)) {
            let _ = lane.send(bytes.to_vec());
        }
    }
}

/// Makes closing the stream send a reset, so that the other end sees a broken connection.
fn reset(stream: &TcpStream) {
    let _ = stream.set_zero_linger();
}

fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// One direction of a connection.
struct Lane<'a> {
    relay: &'a Relay,
    conversation: &'a Mutex<Conversation>,
    end: End,
    to: WriteHalf<'a>,
    number: u64,
    /// The messages of this lane that were late.
    late: mpsc::UnboundedReceiver<Vec<u8>>,
}

impl<'a> Lane<'a> {
    fn open(
        relay: &'a Relay,
        conversation: &'a Mutex<Conversation>,
        end: End,
        to: WriteHalf<'a>,
    ) -> Self {
        let (number, late) = relay.open_lane();
        Self { relay, conversation, end, to, number, late }
    }

    /// Forwards what an end sends until it has sent everything.
    async fn forward(mut self, mut from: ReadHalf<'_>) -> io::Result<()> {
        let mut buffer = vec![0; READ_BYTES];
        loop {
            let length = tokio::select! {
                Some(bytes) = self.late.recv() => {
                    self.to.write_all(&bytes).await?;
                    continue;
                }
                length = from.read(&mut buffer) => length,
            };
            let Ok(length @ 1..) = length else { return self.finish(length).await };
            for piece in self.read(&buffer[..length]) {
                self.pass(piece).await?;
            }
        }
    }

    /// Forwards any incomplete message, as a killed sender leaves one, and then the end of the
    /// stream or its error.
    async fn finish(mut self, ended: io::Result<usize>) -> io::Result<()> {
        let rest = lock(self.conversation).rest(self.end);
        self.to.write_all(&rest).await?;
        ended?;
        self.to.shutdown().await
    }

    fn read(&self, bytes: &[u8]) -> Vec<Piece> {
        match &mut *lock(&self.relay.transcript) {
            Some(transcript) => lock(self.conversation).read(self.end, bytes, transcript),
            None => Vec::new(),
        }
    }

    /// Sends a piece, unless a fault affects it. Fails if the connection cannot go on without it.
    async fn pass(&mut self, piece: Piece) -> io::Result<()> {
        let (message, bytes) = match piece {
            Piece::Message(message, bytes) => {
                (message.described().map(|it| (it, message.in_turn)), bytes)
            }
            Piece::Bytes(bytes) => (None, bytes),
            Piece::End(bytes) => {
                lock(&self.relay.lanes).remove(&self.number);
                // Under a new number, late messages of the ended stream are lost.
                (self.number, self.late) = self.relay.open_lane();
                (None, bytes)
            }
            Piece::Unreadable => return Ok(()),
        };
        let Some((message, in_turn)) = message else { return self.to.write_all(&bytes).await };

        // The frame begins with the lane's number, by which `release` returns it if it is late.
        let frame = [&self.number.to_be_bytes(), bytes.as_slice()].concat();
        let link = lock(self.conversation).link(self.end).clone();
        match self.relay.messages.decide(&link, &message, &frame) {
            Ok(()) => self.to.write_all(&bytes).await,
            Err(_) if !in_turn => Ok(()),
            Err(Gone::Lost) => Err(io::ErrorKind::ConnectionReset.into()),
            Err(Gone::Late | Gone::Held) => match self.late.recv().await {
                Some(bytes) => self.to.write_all(&bytes).await,
                None => Ok(()),
            },
        }
    }
}

impl Drop for Lane<'_> {
    fn drop(&mut self) {
        lock(&self.relay.lanes).remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::super::tests::reading;
    use super::*;

    /// Returns both ends of a connection.
    async fn connection() -> (TcpStream, TcpStream) {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let dialer = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        (dialer, listener.accept().await.unwrap().0)
    }

    #[tokio::test]
    async fn torn_message_arrives_as_far_as_it_was_sent() {
        let place = tempfile::tempdir().unwrap();
        let (reading, messages) = reading(place.path());
        let link = ("n1".into(), "n2".into());
        let conversation = Mutex::new(Conversation::new(reading.protocol, link));
        let relay = Relay {
            port: reading.protocol.port(),
            proxies: BTreeMap::new(),
            messages,
            transcript: Mutex::new(Some(Transcript::new(reading))),
            lanes: Mutex::default(),
            next_lane: AtomicU64::new(0),
        };
        let (mut sender, mut from) = connection().await;
        let (mut to, mut receiver) = connection().await;
        let torn = "POST /raft HTTP/1.1\r\nContent-Length: 9\r\n\r\nhalf";
        sender.write_all(torn.as_bytes()).await.unwrap();
        drop(sender);
        let lane = Lane::open(&relay, &conversation, End::Dialer, to.split().1);
        lane.forward(from.split().0).await.unwrap();
        let mut received = String::new();
        receiver.read_to_string(&mut received).await.unwrap();
        assert_eq!(received, torn);
    }
}
