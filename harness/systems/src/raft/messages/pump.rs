//! Forwards the messages of one directed link.

use std::future::poll_fn;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use faultline_net::{LinkName, MessageLinks};
use node::raft::Message;
use node::transport::{FRAME_BYTES_MAX, decode, dial, silence};
use quinn::{ClientConfig, Connection, Endpoint, Incoming, RecvStream};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;

use super::described;

/// A sender that has not dialled for this long is assumed to have given up.
const SENDER_SILENCE: Duration = Duration::from_secs(1);

/// The sockets of one directed link.
#[derive(Clone)]
pub(super) struct Pump {
    pub(super) name: LinkName,
    pub(super) messages: Arc<MessageLinks>,
    /// The latest connection to the receiver, for late messages.
    pub(super) connection: watch::Sender<Option<Connection>>,
    /// The endpoint that the sender dials, where the relay poses as the receiver.
    pub(super) endpoint: Endpoint,
    /// The endpoint from which the relay dials the receiver, posing as the sender.
    pub(super) dialer: Endpoint,
    pub(super) config: ClientConfig,
    /// The address at which the relay reaches the receiver.
    pub(super) onward: SocketAddr,
}

impl Pump {
    /// Connects the sender to the receiver, again and again.
    pub(super) async fn accept(self) {
        while let Some(incoming) = self.endpoint.accept().await {
            if let Some((incoming, onward)) = self.reach_receiver(incoming).await {
                self.connection.send_replace(Some(onward.0.clone()));
                self.serve(incoming, &onward.0).await;
            }
        }
    }

    /// Dials the receiver as long as the sender dials, and returns the latest attempt of the sender
    /// with the connection. If the receiver cannot be reached, the sender gets no response either.
    async fn reach_receiver(&self, mut incoming: Incoming) -> Option<(Incoming, Closing)> {
        let (_, to) = &self.name;
        let mut dialled = pin!(dial(&self.dialer, &self.config, self.onward, to, || {}));
        loop {
            tokio::select! {
                onward = &mut dialled => match onward {
                    Ok(onward) => return Some((incoming, Closing(onward))),
                    Err(_) => break,
                },
                newer = tokio::time::timeout(SENDER_SILENCE, self.endpoint.accept()) => match newer {
                    Ok(Some(newer)) => std::mem::replace(&mut incoming, newer).ignore(),
                    Ok(None) | Err(_) => break,
                },
            }
        }
        incoming.ignore();
        None
    }

    /// Forwards the sender's messages until the receiver, or every connection of the sender, is
    /// lost.
    ///
    /// A sender makes several attempts at once and keeps the first that succeeds. The relay cannot
    /// determine which that is, so it serves them all.
    async fn serve(&self, incoming: Incoming, onward: &Connection) {
        let mut senders = JoinSet::new();
        senders.spawn(self.clone().forward(incoming, onward.clone()));
        let mut silent = pin!(silence(onward));
        loop {
            tokio::select! {
                Some(incoming) = self.endpoint.accept() => {
                    senders.spawn(self.clone().forward(incoming, onward.clone()));
                }
                _ = senders.join_next() => if senders.is_empty() { return },
                _ = onward.closed() => return,
                () = &mut silent => return,
            }
        }
    }

    /// Reads the sender's frames and forwards those that may pass, until a connection is lost.
    async fn forward(self, incoming: Incoming, onward: Connection) {
        type Read = Pin<Box<dyn Future<Output = Option<Vec<u8>>> + Send>>;
        let Ok(sender) = incoming.await else { return };
        let sender = Closing(sender);

        // Each frame has a stream of its own. Polling older streams first preserves their order.
        let mut reading: Vec<Read> = Vec::new();
        loop {
            let frame = tokio::select! {
                biased;
                frame = first_ready(&mut reading) => frame,
                stream = sender.0.accept_uni() => {
                    let Ok(stream) = stream else { return };
                    reading.push(Box::pin(read(stream)));
                    continue;
                }
            };
            let Some(frame) = frame else { continue };
            if self.offer(&frame) && send(&onward, &frame).await.is_err() {
                return;
            }
        }
    }

    /// Offers a frame to the faults of the link, which may drop it or keep it for later. Returns
    /// whether to forward it now. A frame that cannot be decoded is always forwarded.
    fn offer(&self, frame: &[u8]) -> bool {
        let Ok(message) = decode::<Message>(frame) else { return true };
        self.messages.offer(&self.name, &described(&message), frame)
    }

    /// Sends the late messages that are due now.
    pub(super) async fn send_late(self, mut due: mpsc::UnboundedReceiver<Vec<u8>>) {
        while let Some(frame) = due.recv().await {
            let connection = self.connection.borrow().clone();
            if let Some(connection) = connection {
                // A message that cannot be sent is lost, like one in flight when a connection
                // breaks.
                let _ = send(&connection, &frame).await;
            }
        }
    }
}

/// A connection that is closed on drop, so that both connections of a pair end together.
struct Closing(Connection);

impl Drop for Closing {
    fn drop(&mut self) {
        self.0.close(0u32.into(), b"the other end is gone");
    }
}

pub(super) async fn read(mut stream: RecvStream) -> Option<Vec<u8>> {
    stream.read_to_end(FRAME_BYTES_MAX).await.ok()
}

/// Waits for the first ready future, in the order of the list, and removes it. Never completes for
/// an empty list.
async fn first_ready<F: Future + Unpin>(waiting: &mut Vec<F>) -> F::Output {
    poll_fn(|context| {
        for place in 0..waiting.len() {
            if let Poll::Ready(value) = Pin::new(&mut waiting[place]).poll(context) {
                waiting.remove(place);
                return Poll::Ready(value);
            }
        }
        Poll::Pending
    })
    .await
}

async fn send(connection: &Connection, frame: &[u8]) -> Result<(), quinn::WriteError> {
    let mut stream = connection.open_uni().await?;
    stream.write_all(frame).await?;
    // An error means that the connection is gone. The next message will notice that.
    let _ = stream.finish();
    Ok(())
}
