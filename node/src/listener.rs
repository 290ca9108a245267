//! Accepts connections of peers and clients, and passes their messages and requests to the core's
//! thread.

use std::sync::Arc;
use std::sync::mpsc::{SyncSender, TrySendError};
use std::time::Duration;

use quinn::{Connection, Endpoint, Incoming, ReadError, RecvStream, SendStream};
use tokio::sync::mpsc;

use crate::budget::{Budget, Reservation};
use crate::client::{Request, Response};
use crate::id::NodeId;
use crate::raft::Message;
use crate::reply::{Reply, ReservedResponse};
use crate::trace::Event;
use crate::transport::{CLIENT_ALPN, Identity, PEER_ALPN, decode, encode, refusal, serve_peer};

/// The maximal size of a client's request. An entry must fit into a frame between nodes, with some
/// overhead.
const REQUEST_BYTES_MAX: usize = 1 << 20;
/// The maximal memory of all clients' requests, from their first byte to their response. Beyond it
/// large requests are refused.
const REQUESTS_MEMORY_MAX: usize = 64 << 20;
/// The maximal memory of the responses to all clients, until they have been received. Beyond it
/// large responses are replaced by an error.
pub(crate) const RESPONSES_MEMORY_MAX: usize = 64 << 20;
/// The memory of each step or key in a decoded request.
const PART_BYTES: usize = 64;
/// The time limit for receiving a request and for sending a response. Slow clients must not reserve
/// memory for ever.
const TRANSMISSION_MAX: Duration = Duration::from_secs(30);

/// The reason that clients and peers get during shutdown.
pub(crate) const SHUTTING_DOWN: &str = "the node is shutting down";

/// An input for the core's thread.
pub(crate) enum NodeInput {
    /// A message of a peer.
    Peer {
        /// The node that the certificate of the connection belongs to.
        from: NodeId,
        /// The message.
        message: Message,
    },
    /// A request of a client.
    Client {
        /// The request.
        request: Request,
        /// The channel for the response.
        reply: Reply,
    },
    /// An event about connections, for the trace.
    Connection(Event),
    /// The process received a termination signal.
    Shutdown,
}

/// Accepts connections and serves the protocol that each one negotiated.
#[derive(Clone)]
pub(crate) struct Listener {
    identity: Arc<Identity>,
    inputs: SyncSender<NodeInput>,
    /// Each pending request holds a sender of this channel, which carries no messages. At shutdown,
    /// the node waits until all of them are dropped.
    pending_requests: mpsc::WeakSender<()>,
    requests_memory: Budget,
    responses_memory: Budget,
}

impl Listener {
    pub(crate) fn new(
        identity: Arc<Identity>,
        inputs: SyncSender<NodeInput>,
        pending_requests: mpsc::WeakSender<()>,
    ) -> Self {
        let requests_memory = Budget::new(REQUESTS_MEMORY_MAX);
        let responses_memory = Budget::new(RESPONSES_MEMORY_MAX);
        Self { identity, inputs, pending_requests, requests_memory, responses_memory }
    }

    /// Accepts connections until the endpoint is closed.
    pub(crate) async fn accept(self, endpoint: Endpoint) {
        while let Some(incoming) = endpoint.accept().await {
            tokio::spawn(self.clone().handle_incoming(incoming));
        }
    }

    /// Completes the handshake and serves the connection, or traces why it was refused.
    async fn handle_incoming(self, incoming: Incoming) {
        let address = incoming.remote_address();
        match incoming.await {
            Ok(connection) => self.serve(connection).await,
            // The other end has no certificate of this run, or the handshake was interrupted.
            Err(error) => {
                tracing::info!(%error, "refused a connection");
                if let Some(reason) = refusal(&error) {
                    let event = Event::ConnectionRefused { address, dialled: None, reason };
                    trace_connection(&self.inputs)(event);
                }
            }
        }
    }

    async fn serve(self, connection: Connection) {
        match protocol(&connection).as_deref() {
            Some(PEER_ALPN) => {
                let inputs = self.inputs.clone();
                let refused = trace_connection(&self.inputs);
                let deliver = move |from, message| {
                    // If the queue is full, the message is dropped. Raft tolerates that.
                    let _ = inputs.try_send(NodeInput::Peer { from, message });
                };
                serve_peer(connection, self.identity, deliver, refused).await;
            }
            Some(CLIENT_ALPN) => self.serve_client(connection).await,
            _ => connection.close(1u32.into(), b"unknown protocol"),
        }
    }

    async fn serve_client(self, connection: Connection) {
        while let Ok((send, receive)) = connection.accept_bi().await {
            let Some(pending) = self.pending_requests.upgrade() else { return };
            let listener = self.clone();
            tokio::spawn(async move {
                listener.serve_request(send, receive).await;
                drop(pending);
            });
        }
    }

    /// Serves one request until its response has been received.
    async fn serve_request(&self, send: SendStream, mut receive: RecvStream) {
        let mut memory = self.requests_memory.reservation();
        let read = read_request(&mut receive, &mut memory);
        let reserved = match tokio::time::timeout(TRANSMISSION_MAX, read).await {
            Ok(Ok(request)) => self.ask(request).await,
            Ok(Err(RequestError::Refused(reason))) => Some(self.refused(reason)),
            Ok(Err(RequestError::Lost)) | Err(_) => return,
        };
        drop(memory);
        // Without a response the stream is reset, which tells the client that the outcome is
        // unknown.
        if let Some(reserved) = reserved {
            let _ = tokio::time::timeout(TRANSMISSION_MAX, send_response(send, reserved)).await;
        }
    }

    /// Passes a request to the core's thread, and waits for the response. Returns None if that
    /// thread drops the request.
    async fn ask(&self, request: Request) -> Option<ReservedResponse> {
        let (reply, receiver) = Reply::new(&request, self.responses_memory.reservation());
        match self.inputs.try_send(NodeInput::Client { request, reply }) {
            Ok(()) => receiver.await.ok(),
            Err(TrySendError::Full(_)) => Some(self.refused("overloaded".into())),
            Err(TrySendError::Disconnected(_)) => Some(self.refused(SHUTTING_DOWN.into())),
        }
    }

    fn refused(&self, reason: String) -> ReservedResponse {
        let reservation = self.responses_memory.reservation();
        ReservedResponse { response: Response::Refused { reason }, reservation }
    }
}

/// Returns a function that sends connection events to the trace, and drops them if the queue is
/// full.
pub(crate) fn trace_connection(
    inputs: &SyncSender<NodeInput>,
) -> impl Fn(Event) + Clone + Send + Sync + 'static {
    let inputs = inputs.clone();
    move |event| {
        let _ = inputs.try_send(NodeInput::Connection(event));
    }
}

fn protocol(connection: &Connection) -> Option<Vec<u8>> {
    let data =
        connection.handshake_data()?.downcast::<quinn::crypto::rustls::HandshakeData>().ok()?;
    data.protocol
}

/// The reason why there is no request.
enum RequestError {
    /// The request is malformed or too large. The client gets this reason.
    Refused(String),
    /// The stream or the connection was lost.
    Lost,
}

impl From<ReadError> for RequestError {
    fn from(_: ReadError) -> Self {
        Self::Lost
    }
}

/// Reads a request and reserves memory as its bytes arrive.
async fn read_request(
    receive: &mut RecvStream,
    memory: &mut Reservation,
) -> Result<Request, RequestError> {
    let refused = |reason: &dyn std::fmt::Display| Err(RequestError::Refused(reason.to_string()));
    let overloaded = &"overloaded: too many large requests are under way";
    let mut bytes = Vec::new();
    while let Some(chunk) = receive.read_chunk(REQUEST_BYTES_MAX, true).await? {
        if bytes.len() + chunk.bytes.len() > REQUEST_BYTES_MAX {
            return refused(&format_args!("a request has at most {REQUEST_BYTES_MAX} bytes"));
        }
        if !memory.cover(bytes.len() + chunk.bytes.len()) {
            return refused(overloaded);
        }
        bytes.extend_from_slice(&chunk.bytes);
    }

    let request: Request = match decode(&bytes) {
        Ok(request) => request,
        Err(error) => return refused(&error),
    };
    let decoded = PART_BYTES * request.parts();
    if memory.cover(2 * bytes.len() + decoded) { Ok(request) } else { refused(overloaded) }
}

/// Sends a response and waits until it has been received.
async fn send_response(mut send: SendStream, reserved: ReservedResponse) {
    // Each copy of the response is freed as early as possible, and the reservation last.
    let ReservedResponse { response, reservation } = reserved;
    let bytes = encode(&response);
    drop(response);
    if send.write_all(&bytes).await.is_ok() {
        drop(bytes);
        let _ = send.finish();
        let _ = send.stopped().await;
    }
    drop(reservation);
}
