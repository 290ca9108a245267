//! Samples the requests and responses on the TCP connections of network namespaces.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::fd::OwnedFd;

use rustix::net::{AddressFamily, RecvFlags, SocketFlags, SocketType, eth, recv, socket_with};

use super::cabling::is_private;

/// How much of each request and response is read.
const HEAD_BYTES: usize = 128;
/// The most packets that a sample takes from one namespace.
const PACKETS_MAX: usize = 1_000;
const PENDING_MAX: usize = 10_000;
const TCP: u8 = 6;
const SYN: u8 = 0x02;
const ACK: u8 = 0x10;

/// The beginnings of a request and of its response.
pub type Exchange = (Vec<u8>, Vec<u8>);

/// A passive reader of traffic. The kernel drops the copies that it does not take in time, which
/// bounds its cost.
#[derive(Debug, Default)]
pub struct Tap {
    sockets: Vec<OwnedFd>,
    /// The ports to which connections were opened.
    servers: BTreeSet<u16>,
    /// By the ports of client and server: the sequence number of the response, and its request.
    pending: BTreeMap<[u16; 2], (u32, Vec<u8>)>,
}

impl Tap {
    /// Adds the network namespace of the calling thread, unless it is that of the machine.
    pub fn listen(&mut self) -> io::Result<()> {
        if is_private()? {
            let (family, flags) = (AddressFamily::PACKET, SocketFlags::CLOEXEC);
            self.sockets.push(socket_with(family, SocketType::DGRAM, flags, Some(eth::ALL))?);
        }
        Ok(())
    }

    /// Leaves all namespaces.
    pub fn close(&mut self) {
        self.sockets.clear();
        self.pending.clear();
    }

    /// Returns exchanges since the last call, without waiting.
    pub fn sample(&mut self) -> Vec<Exchange> {
        let (sockets, mut exchanges) = (std::mem::take(&mut self.sockets), BTreeMap::new());
        let mut packet = [0; 2 * HEAD_BYTES];
        for socket in &sockets {
            for _ in 0..PACKETS_MAX {
                let Ok((length, _)) = recv(socket, &mut packet, RecvFlags::DONTWAIT) else { break };
                exchanges.extend(self.read(&packet[..length]));
            }
        }
        self.sockets = sockets;
        exchanges.into_values().collect()
    }

    /// A response is the data that begins where its request acknowledged. Its ports and sequence
    /// number identify an exchange, which two namespaces may see.
    fn read(&mut self, packet: &[u8]) -> Option<(([u16; 2], u32), Exchange)> {
        let tcp = match *packet {
            [first @ 0x45..=0x4f, _, _, _, _, _, _, 0, _, TCP, ..] => {
                packet.get(4 * usize::from(first & 0x0f)..)?
            }
            [0x60..=0x6f, _, _, _, _, _, TCP, ..] => packet.get(40..)?,
            _ => return None,
        };
        let header: &[u8; 20] = tcp.first_chunk()?;
        let [from, to] = [0, 2].map(|at| u16::from_be_bytes([header[at], header[at + 1]]));
        let number = |at: usize| header[at..].first_chunk().copied().map(u32::from_be_bytes);
        if header[13] & (SYN | ACK) == SYN {
            self.servers.insert(to);
        }
        let data = tcp.get(4 * usize::from(header[12] >> 4)..).filter(|it| !it.is_empty())?;
        let head = data[..data.len().min(HEAD_BYTES)].to_vec();
        if !self.servers.contains(&to) {
            let (next, request) = self.pending.remove(&[to, from])?;
            return (next == number(4)?).then_some((([to, from], next), (request, head)));
        }
        if self.pending.len() == PENDING_MAX {
            self.pending.clear();
        }
        let next = number(8)?;
        if self.pending.get(&[from, to]).is_none_or(|(known, _)| *known != next) {
            self.pending.insert([from, to], (next, head));
        }
        None
    }
}
