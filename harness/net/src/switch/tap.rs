//! Samples the requests and responses on the TCP connections of network namespaces.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::OwnedFd;

use rustix::net::{AddressFamily, RecvFlags, SocketFlags, SocketType, eth, recv, socket_with};

use super::cabling::is_private;

/// The most packets that a sample takes from one namespace.
const PACKETS_MAX: usize = 1_000;
/// With more open exchanges than this, those without a response are dropped.
const PENDING_MAX: usize = 10_000;
const TCP: u8 = 6;
const UDP: u8 = 17;
const SYN: u8 = 0x02;
const ACK: u8 = 0x10;

/// The beginnings of a request and of its response.
#[derive(Clone, Debug, Default)]
pub struct Exchange {
    /// The port of the client.
    pub client: u16,
    /// The address of the server, unless it uses IPv6.
    pub server: Option<Ipv4Addr>,
    pub request: Vec<u8>,
    pub response: Vec<u8>,
}

/// A passive reader of traffic. The kernel drops the copies that it does not take in time, which
/// bounds its cost.
#[derive(Debug, Default)]
pub struct Tap {
    sockets: Vec<OwnedFd>,
    /// The ports to which connections were opened.
    servers: BTreeSet<u16>,
    /// By the ports of client and server, and the sequence number at which the response begins. So
    /// a packet that is seen twice counts once.
    pending: BTreeMap<(u16, u16, u32), Pending>,
}

#[derive(Debug)]
struct Pending {
    exchange: Exchange,
    /// The sequence number at which the request begins.
    start: u32,
    /// Whether it is new, or its response has grown in this sample.
    has_grown: bool,
}

impl Tap {
    /// A request and a response are read until they have these lengths.
    const REQUEST_BYTES: usize = 1_024;
    const RESPONSE_BYTES: usize = 32 * 1_024;

    /// Adds the network namespace of the calling thread, unless it is that of the machine.
    pub fn listen(&mut self) -> io::Result<()> {
        if is_private()? {
            let family = AddressFamily::PACKET;
            let flags = SocketFlags::CLOEXEC;
            self.sockets.push(socket_with(family, SocketType::DGRAM, flags, Some(eth::ALL))?);
        }
        Ok(())
    }

    /// Leaves all namespaces.
    pub fn close(&mut self) {
        self.sockets.clear();
        self.pending.clear();
    }

    /// Returns the exchanges whose response has not grown since the last call. Does not wait.
    pub fn sample(&mut self) -> Vec<Exchange> {
        let sockets = std::mem::take(&mut self.sockets);
        let mut packet = vec![0; 2 * Self::RESPONSE_BYTES];
        for socket in &sockets {
            for _ in 0..PACKETS_MAX {
                let Ok((length, _)) = recv(socket, &mut packet[..], RecvFlags::DONTWAIT) else {
                    break;
                };
                self.read(&packet[..length]);
            }
        }
        self.sockets = sockets;

        let is_full = self.pending.len() > PENDING_MAX;
        let done = self.pending.extract_if(.., |_, it| {
            let has_grown = std::mem::take(&mut it.has_grown);
            let may_go = is_full || !it.exchange.response.is_empty();
            may_go && !has_grown
        });
        done.map(|(_, it)| it.exchange).filter(|it| !it.response.is_empty()).collect()
    }

    /// Discards the packets since the last call, and returns whether any had data or opened a
    /// connection. Does not wait.
    pub fn has_traffic(&self) -> bool {
        let mut start = [0; 128];
        let mut has_traffic = false;
        for socket in &self.sockets {
            for _ in 0..PACKETS_MAX {
                let Ok((length, _)) = recv(socket, &mut start[..], RecvFlags::DONTWAIT) else {
                    break;
                };
                has_traffic |= is_traffic(&start[..length]);
            }
        }
        has_traffic
    }

    /// Adds a packet to its exchange. Returns `None` if the packet is ignored.
    fn read(&mut self, packet: &[u8]) -> Option<()> {
        let (TCP, tcp) = transport(packet)? else { return None };
        let header: &[u8; 20] = tcp.first_chunk()?;
        let from = u16::from_be_bytes([header[0], header[1]]);
        let to = u16::from_be_bytes([header[2], header[3]]);
        let number = |at: usize| header[at..].first_chunk().copied().map(u32::from_be_bytes);
        let sequence = number(4)?;
        let acknowledged = number(8)?;
        let flags = header[13];
        let header_bytes = 4 * usize::from(header[12] >> 4);
        if flags & (SYN | ACK) == SYN {
            self.servers.insert(to);
        }
        let data = tcp.get(header_bytes..).filter(|it| !it.is_empty())?;

        if self.servers.contains(&to) {
            // The packet is from a client. Its acknowledgement shows where the response will begin.
            let is_ipv4 = packet[0] >> 4 == 4;
            let server = if is_ipv4 {
                packet[16..].first_chunk().copied().map(Ipv4Addr::from_octets)
            } else {
                None
            };
            let exchange = Exchange { client: from, server, ..Exchange::default() };
            let new = Pending { exchange, start: sequence, has_grown: true };
            let it = self.pending.entry((from, to, acknowledged)).or_insert(new);
            let request = &mut it.exchange.request;
            let offset = sequence.wrapping_sub(it.start);
            append(request, offset, data, Self::REQUEST_BYTES);
            return Some(());
        }

        // The packet is from a server. It belongs to the last response that begins before it.
        let mut earlier = self.pending.range_mut((to, from, 0)..=(to, from, sequence));
        let ((_, _, start), it) = earlier.next_back()?;
        it.has_grown |=
            append(&mut it.exchange.response, sequence - start, data, Self::RESPONSE_BYTES);
        Some(())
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

/// Adds the data at an offset to a message, if it follows directly. Returns whether that has grown.
fn append(message: &mut Vec<u8>, offset: u32, data: &[u8], limit: usize) -> bool {
    let room = if offset as usize == message.len() { limit - message.len() } else { 0 };
    message.extend(&data[..data.len().min(room)]);
    room > 0
}
