//! Copies the packets of a network namespace.

mod streams;

use std::io;
use std::os::fd::OwnedFd;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::net::sockopt::{set_socket_recv_buffer_size, set_socket_recv_buffer_size_force};
use rustix::net::{AddressFamily, RecvFlags, SocketFlags, SocketType, eth, recv, socket_with};

pub(crate) use self::streams::PUBLISHED_TTL;
pub use self::streams::{Side, StreamEvent, Streams};
use super::cabling::is_private;
use super::frame::SYN;

/// The most packets that one call takes, which is more than the buffer holds.
const PACKETS_MAX: usize = 50_000;
/// Room for bursts. An ordinary user may get less.
const BUFFER_BYTES: usize = 16 << 20;
/// The kernel hands over up to 64 KiB of a TCP stream as one packet.
const PACKET_BYTES_MAX: usize = 66 << 10;
const WAIT: Timespec = Timespec { tv_sec: 0, tv_nsec: 20_000_000 };
const TCP: u8 = 6;
const UDP: u8 = 17;

/// A passive reader of traffic. The kernel drops the copies that it does not take in time, which
/// bounds its cost.
#[derive(Debug)]
pub struct Tap(OwnedFd);

impl Tap {
    /// Listens in the network namespace of the calling thread, which must not be the machine's.
    pub fn open() -> io::Result<Self> {
        if !is_private()? {
            return Err(io::Error::other("the network of the machine is not read"));
        }
        let flags = SocketFlags::CLOEXEC;
        let socket = socket_with(AddressFamily::PACKET, SocketType::DGRAM, flags, Some(eth::ALL))?;
        if set_socket_recv_buffer_size_force(&socket, BUFFER_BYTES).is_err() {
            set_socket_recv_buffer_size(&socket, BUFFER_BYTES)?;
        }
        Ok(Self(socket))
    }

    /// Waits briefly for a packet.
    pub fn wait(&self) {
        let _ = poll(&mut [PollFd::new(&self.0, PollFlags::IN)], Some(&WAIT));
    }

    /// Visits the IP packets since the last call. Does not wait.
    pub fn read(&self, mut visit: impl FnMut(&[u8])) {
        let mut packet = vec![0; PACKET_BYTES_MAX];
        for _ in 0..PACKETS_MAX {
            let Ok((length, _)) = recv(&self.0, &mut packet[..], RecvFlags::DONTWAIT) else {
                return;
            };
            visit(&packet[..length]);
        }
    }

    /// Discards the packets since the last call, and returns whether any had data or opened a
    /// connection. Does not wait.
    pub fn has_traffic(&self) -> bool {
        let mut has_traffic = false;
        self.read(|packet| has_traffic |= is_traffic(packet));
        has_traffic
    }
}

/// Returns the protocol of an IP packet, and its content.
fn transport(packet: &[u8]) -> Option<(u8, &[u8])> {
    match *packet {
        // IPv4, with 0 in the low byte of the fragment offset.
        [first @ 0x45..=0x4f, _, _, _, _, _, _, 0, _, protocol, ..] => {
            Some((protocol, packet.get(4 * usize::from(first & 0x0f)..)?))
        }
        // IPv6, whose header has 40 bytes.
        [0x60..=0x6f, _, _, _, _, _, protocol, ..] => Some((protocol, packet.get(40..)?)),
        _ => None,
    }
}

/// Whether a packet is UDP, opens a TCP connection, or carries TCP data. Keep-alives and the
/// packets that end a connection do not count, because they need no request by a program.
fn is_traffic(packet: &[u8]) -> bool {
    match transport(packet) {
        Some((TCP, tcp)) if tcp.len() >= 20 => {
            let opens = tcp[13] & SYN != 0;
            let header_bytes = 4 * usize::from(tcp[12] >> 4);
            opens || tcp.len() > header_bytes
        }
        other => matches!(other, Some((UDP, _))),
    }
}
