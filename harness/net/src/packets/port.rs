//! A UDP socket that preserves ECN marks, and receives and sends datagrams in batches.

use std::io::{self, IoSliceMut};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Mutex;
use std::time::Duration;

use quinn_udp::{EcnCodepoint, RecvMeta, Transmit, UdpSocketState};
use tokio::io::Interest;
use tokio::net::UdpSocket;

use super::NO_PANIC;

/// The largest batch of datagrams that the kernel delivers as one buffer (GRO), in bytes.
const BATCH_BYTES_MAX: usize = 65_535;
/// The largest batch that the kernel accepts (GSO), in bytes: the maximum payload of a UDP
/// datagram.
const SEND_BYTES_MAX: usize = 65_507;
/// The number of batches received with one system call.
const BATCHES: usize = 16;
/// The requested size of the socket buffers; the kernel may grant less. Bursts should not be lost
/// in the relay's own sockets.
const BUFFER_BYTES: usize = 4 * 1024 * 1024;
/// How often to try another port. One that was free a moment ago may be taken.
const BIND_TRIES: u32 = 20;
/// How long to wait for the kernel's refusal. It arrives during the send, or never.
const REFUSAL_TIMEOUT: Duration = Duration::from_millis(20);

/// A socket on the loopback interface.
#[derive(Debug)]
pub(super) struct Port {
    socket: UdpSocket,
    state: UdpSocketState,
    address: SocketAddr,
    /// The number of faults that currently make the kernel refuse incoming datagrams.
    refusing: Mutex<u32>,
}

/// Buffers for received datagrams.
pub(super) struct Inbox {
    buffers: Vec<u8>,
    metas: [RecvMeta; BATCHES],
    /// The number of batches that were received last.
    count: usize,
}

impl Inbox {
    pub(super) fn new() -> Self {
        // Memory that is never written to costs nothing, and most batches are small.
        let buffers = vec![0; BATCHES * BATCH_BYTES_MAX];
        Self { buffers, metas: [RecvMeta::default(); BATCHES], count: 0 }
    }

    /// Returns the received batches.
    pub(super) fn batches(&self) -> impl Iterator<Item = Batch<'_>> {
        let received = self.metas.iter().take(self.count);
        received.zip(self.buffers.chunks(BATCH_BYTES_MAX)).map(|(meta, buffer)| Batch {
            source: meta.addr,
            ecn: meta.ecn.map_or(0, |ecn| ecn as u8),
            bytes: &buffer[..meta.len],
            stride: meta.stride.max(1),
        })
    }
}

/// Datagrams from one source. All have the same length, except that the last may be shorter.
#[derive(Clone, Copy, Debug)]
pub(super) struct Batch<'a> {
    pub(super) source: SocketAddr,
    pub(super) ecn: u8,
    pub(super) bytes: &'a [u8],
    /// The length of each datagram.
    pub(super) stride: usize,
}

impl<'a> Batch<'a> {
    pub(super) fn count(&self) -> usize {
        self.bytes.len().div_ceil(self.stride).max(1)
    }

    /// Returns the individual datagrams. An empty datagram counts as one, too.
    pub(super) fn datagrams(&self) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        let Self { bytes, stride, .. } = *self;
        let end = move |place: usize| ((place + 1) * stride).min(bytes.len());
        (0..self.count()).map(move |place| &bytes[place * stride..end(place)])
    }
}

impl Port {
    pub(super) fn open() -> io::Result<Self> {
        let socket = bind()?;
        let state = UdpSocketState::new((&socket).into())?;
        // Smaller buffers than requested are acceptable.
        let _ = state.set_recv_buffer_size((&socket).into(), BUFFER_BYTES);
        let _ = state.set_send_buffer_size((&socket).into(), BUFFER_BYTES);
        let address = socket.local_addr()?;
        let socket = UdpSocket::from_std(socket)?;
        Ok(Self { socket, state, address, refusing: Mutex::new(0) })
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }

    /// Waits for datagrams, and receives as many as are available and fit into the inbox.
    pub(super) async fn receive(&self, inbox: &mut Inbox) -> io::Result<()> {
        loop {
            self.socket.readable().await?;
            let mut slices = inbox.buffers.chunks_mut(BATCH_BYTES_MAX);
            let mut slices: [IoSliceMut<'_>; BATCHES] =
                std::array::from_fn(|_| IoSliceMut::new(slices.next().unwrap_or_default()));
            let mut received = None;
            let receive = || {
                let count =
                    self.state.recv((&self.socket).into(), &mut slices, &mut inbox.metas)?;
                received = Some(count);
                // The socket is drained. Returning `WouldBlock` clears its readiness, which saves
                // the system call that would find nothing. New datagrams wake the task again.
                if count < BATCHES { Err(io::ErrorKind::WouldBlock.into()) } else { Ok(()) }
            };
            let ended = self.socket.try_io(Interest::READABLE, receive);
            match (received, ended) {
                (Some(count), _) => {
                    inbox.count = count;
                    return Ok(());
                }
                (None, Err(error)) if error.kind() != io::ErrorKind::WouldBlock => {
                    return Err(error);
                }
                (None, _) => {}
            }
        }
    }

    /// Returns how many datagrams of this length one system call can send.
    pub(super) fn send_max(&self, bytes: usize) -> usize {
        (SEND_BYTES_MAX / bytes.max(1)).min(self.state.max_gso_segments())
    }

    /// Sends datagrams of `stride` bytes, of which the last may be shorter. Returns false if they
    /// are lost, for example because the send buffer is full.
    pub(super) fn send(&self, to: SocketAddr, bytes: &[u8], stride: usize, ecn: u8) -> bool {
        let transmit = Transmit {
            destination: to,
            ecn: EcnCodepoint::from_bits(ecn),
            contents: bytes,
            segment_size: if bytes.len() > stride { Some(stride) } else { None },
            src_ip: None,
        };
        self.state.try_send((&self.socket).into(), &transmit).is_ok()
    }

    /// Makes the kernel reject datagrams to this port as if the port were closed. The socket is
    /// connected to itself, so datagrams from other sources have no receiver. The port stays bound
    /// and can still send.
    pub(super) fn refuse(&self) -> io::Result<()> {
        let mut refusing = self.refusing.lock().expect(NO_PANIC);
        if *refusing == 0 {
            rustix::net::connect(&self.socket, &self.address)?;
        }
        *refusing += 1;
        Ok(())
    }

    /// Undoes one [`Port::refuse`].
    pub(super) fn accept(&self) -> io::Result<()> {
        let mut refusing = self.refusing.lock().expect(NO_PANIC);
        *refusing = refusing.saturating_sub(1);
        if *refusing == 0 {
            rustix::net::connect_unspec(&self.socket)?;
        }
        Ok(())
    }

    pub(super) fn is_refusing(&self) -> bool {
        *self.refusing.lock().expect(NO_PANIC) > 0
    }

    /// Sends a probe to this port and returns whether the kernel refuses it. The relay ignores the
    /// probe, because its source is unknown.
    pub(super) fn is_refused(&self) -> io::Result<bool> {
        let stranger = std::net::UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
        stranger.connect(self.address)?;
        stranger.set_read_timeout(Some(REFUSAL_TIMEOUT))?;
        stranger.send(b"?")?;
        let response = stranger.recv(&mut [0]);
        Ok(response.is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused))
    }
}

/// Binds a free port by its number. Otherwise the kernel would release the port when the socket is
/// disconnected.
fn bind() -> io::Result<std::net::UdpSocket> {
    let mut tries = 0;
    loop {
        let free = std::net::UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()?;
        match std::net::UdpSocket::bind(free) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse && tries < BIND_TRIES => {
                tries += 1;
            }
            bound => return bound,
        }
    }
}
