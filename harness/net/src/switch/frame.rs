//! Frames of the switch: finds the packets in them, cuts them apart and changes them.
//!
//! The kernel hands over up to 64 KiB of a TCP stream as one frame, and leaves it to the network
//! card to cut it into segments and to fill in checksums. The offload header in front of the frame
//! says how (`struct virtio_net_hdr`). Faults are for single packets, so this module does the work
//! of the card where a fault needs it.

mod tcp;

use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::ops::Range;

use netns::PacketSocket;

pub(super) use self::tcp::{Sequence, Tcp};
use super::checksum;
use super::connections::Segment;
use crate::engine::{Class, Item};
use crate::protocols;

/// Packets without data, such as bare acknowledgements and keep-alives.
pub(super) const BARE: Class = "bare";
/// Packets that carry data of a program, or that open a connection.
pub(super) const DATA: Class = "data";
/// Packets that close or reset a connection.
pub(super) const CLOSING: Class = "closing";

/// Where the Ethernet header begins.
const ETHERNET: usize = PacketSocket::OFFLOAD_BYTES;
/// Where the IP header begins.
const IP: usize = ETHERNET + 14;
const IPV4: [u8; 2] = [0x08, 0x00];
const IPV6: [u8; 2] = [0x86, 0xdd];
const ARP: [u8; 2] = [0x08, 0x06];
const HOP_BY_HOP: u8 = 0;
const ICMP: u8 = 1;
const IGMP: u8 = 2;
const TCP: u8 = 6;
const UDP: u8 = 17;
const FRAGMENT: u8 = 44;
const ICMPV6: u8 = 58;
/// How many fragmented datagrams of one sender may be on their way at once.
const FRAGMENTED_MAX: usize = 64;

/// The lengths of headers without options.
const IPV4_HEADER_BYTES: usize = 20;
const IPV6_HEADER_BYTES: usize = 40;
const TCP_HEADER_BYTES: usize = 20;
const UDP_HEADER_BYTES: usize = 8;
/// Parts of the field of IPv4 that describes a fragment.
const MORE_FRAGMENTS: u16 = 0x2000;
const FRAGMENT_OFFSET: u16 = 0x1fff;

/// Where the addresses of an IPv4 header begin in the frame.
const IPV4_SOURCE: usize = IP + 12;
const IPV4_DESTINATION: usize = IP + 16;

/// Offsets of fields in the TCP header (RFC 9293, section 3.1).
const TCP_SEQUENCE: usize = 4;
const TCP_ACKNOWLEDGED: usize = 8;
const TCP_DATA_OFFSET: usize = 12;
const TCP_FLAGS: usize = 13;
const TCP_WINDOW: usize = 14;
/// The data offset of a TCP header without options: five words of four bytes.
const TCP_NO_OPTIONS: u8 = 5 << 4;
/// Where the TCP checksum is in a frame that the switch has built, which has no IP options.
const TCP_CHECKSUM: usize = IP + IPV4_HEADER_BYTES + 16;

/// Fields of the offload header, in the byte order of the machine.
const FLAGS: usize = 0;
const SEGMENTATION: usize = 1;
const HEADER_BYTES: usize = 2;
const SEGMENT_BYTES: usize = 4;
const CHECKSUM_START: usize = 6;
const CHECKSUM_OFFSET: usize = 8;
/// The flag that the checksum is still to be filled in.
const NEEDS_CHECKSUM: u8 = 1;

pub(super) const FIN: u8 = 0x01;
pub(super) const SYN: u8 = 0x02;
pub(super) const RST: u8 = 0x04;
pub(super) const PSH: u8 = 0x08;
pub(super) const ACK: u8 = 0x10;
const CWR: u8 = 0x80;

/// One frame: an IP packet, several of them, or something else.
#[derive(Clone, Copy, Debug)]
pub(super) struct Packets<'a> {
    bytes: &'a [u8],
    /// None for other protocols than IP, and for malformed packets.
    ip: Option<IpHeader>,
    /// Where the header of TCP or UDP begins; the end of the IP header for other protocols.
    transport: usize,
    /// Where the data begins.
    data: usize,
    /// The length of the data of each packet, except that the last may have less.
    stride: usize,
    /// The source and destination port of TCP or UDP.
    ports: Option<[u16; 2]>,
}

/// The header of IPv4 or IPv6. Its places count from the beginning of the frame.
#[derive(Clone, Copy, Debug)]
struct IpHeader {
    protocol: u8,
    payload: usize,
    end: usize,
    /// None if the packet is a whole datagram.
    fragment: Option<Fragment>,
}

/// A packet that carries a part of a datagram.
#[derive(Clone, Copy, Debug)]
struct Fragment {
    /// The number of the datagram.
    datagram: u32,
    is_first: bool,
}

/// The ports of the latest datagrams that one sender has fragmented, by their numbers.
#[derive(Debug, Default)]
pub(super) struct Fragmented(VecDeque<(u32, [u16; 2])>);

impl IpHeader {
    /// Reads the IP header of a frame. Returns `None` if there is none, or if it is malformed.
    fn read(bytes: &[u8]) -> Option<Self> {
        let ip = bytes.get(IP..IP + IPV4_HEADER_BYTES)?;
        let version = ip[0] >> 4;
        let header = match (ether_type(bytes), version) {
            (IPV4, 4) => Self::read_v4(ip)?,
            (IPV6, 6) => Self::read_v6(bytes)?,
            _ => return None,
        };
        let fits_frame = (header.payload..=bytes.len()).contains(&header.end);
        fits_frame.then_some(header)
    }

    /// Reads the fixed part of an IPv4 header (RFC 791, section 3.1).
    fn read_v4(ip: &[u8]) -> Option<Self> {
        let header_bytes = usize::from(ip[0] & 0x0f) * 4;
        if header_bytes < IPV4_HEADER_BYTES {
            return None;
        }
        let fragmentation = big_endian(ip, 6);
        let is_first = fragmentation & FRAGMENT_OFFSET == 0;
        let is_last = fragmentation & MORE_FRAGMENTS == 0;
        let fragment = if is_first && is_last {
            None
        } else {
            Some(Fragment { datagram: big_endian(ip, 4).into(), is_first })
        };
        let end = IP + usize::from(big_endian(ip, 2));
        Some(Self { protocol: ip[9], payload: IP + header_bytes, end, fragment })
    }

    /// Reads the IPv6 header of a frame, and at most one extension header (RFC 8200).
    fn read_v6(bytes: &[u8]) -> Option<Self> {
        let ip = &bytes[IP..];
        let payload = IP + IPV6_HEADER_BYTES;
        let end = payload + usize::from(big_endian(ip, 4));
        let mut header = Self { protocol: ip[6], payload, end, fragment: None };

        if matches!(header.protocol, HOP_BY_HOP | FRAGMENT) {
            let extension = bytes.get(payload..payload + 8)?;
            if header.protocol == FRAGMENT {
                let datagram = u32::from_be_bytes(*extension.last_chunk()?);
                let is_first = big_endian(extension, 2) >> 3 == 0;
                header.fragment = Some(Fragment { datagram, is_first });
            }
            header.protocol = extension[0];
            header.payload += 8 + usize::from(extension[1]) * 8;
        }
        Some(header)
    }
}

impl<'a> Packets<'a> {
    /// Reads a received frame. Returns `None` if it lacks the header of Ethernet.
    pub(super) fn read(bytes: &'a [u8]) -> Option<Self> {
        let stride = bytes.get(IP..)?.len().max(1);
        let opaque = Self { bytes, ip: None, transport: IP, data: IP, stride, ports: None };
        Some(Self::read_ip(bytes).unwrap_or(opaque))
    }

    fn read_ip(bytes: &'a [u8]) -> Option<Self> {
        let ip = IpHeader::read(bytes)?;
        // Ethernet pads short frames.
        let bytes = &bytes[..ip.end];
        let transport = ip.payload;
        let header = match (ip.protocol, ip.fragment) {
            (TCP, None) => {
                let header = usize::from(bytes.get(transport + TCP_DATA_OFFSET)? >> 4) * 4;
                if header < TCP_HEADER_BYTES {
                    return None;
                }
                header
            }
            (UDP, None) => UDP_HEADER_BYTES,
            _ => 0,
        };
        let data = transport + header;
        let length = ip.end.checked_sub(data)?;
        let is_segmented = bytes[SEGMENTATION] != 0 && header > 0;
        let stride = if is_segmented { number(bytes, SEGMENT_BYTES).into() } else { length };
        let begins_datagram = ip.fragment.is_none_or(|fragment| fragment.is_first);
        let has_ports = matches!(ip.protocol, TCP | UDP) && begins_datagram;
        let ports = match bytes.get(transport..transport + 4) {
            Some(ports) if has_ports => Some([big_endian(ports, 0), big_endian(ports, 2)]),
            _ => None,
        };
        Some(Self { bytes, ip: Some(ip), transport, data, stride: stride.max(1), ports })
    }

    /// Gives a fragment the ports of its datagram, which only the first one carries.
    pub(super) fn inherit_ports(&mut self, fragmented: &mut Fragmented) {
        let Fragmented(known) = fragmented;
        let Some(Fragment { datagram, .. }) = self.ip.and_then(|ip| ip.fragment) else { return };
        match self.ports {
            Some(ports) => {
                known.truncate(FRAGMENTED_MAX - 1);
                known.push_front((datagram, ports));
            }
            None => {
                let first = known.iter().find(|(number, _)| *number == datagram);
                self.ports = first.map(|(_, ports)| *ports);
            }
        }
    }

    pub(super) fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// Returns the link-layer address of the receiver.
    pub(super) fn destination(&self) -> &'a [u8] {
        &self.bytes[ETHERNET..ETHERNET + 6]
    }

    /// Returns the addresses of the sender and the target, if this is ARP.
    pub(super) fn arp(&self) -> Option<(Ipv4Addr, Ipv4Addr)> {
        let arp = self.bytes.get(IP..IP + 28)?;
        if ether_type(self.bytes) != ARP {
            return None;
        }
        Some((address(&arp[14..]), address(&arp[24..])))
    }

    /// Whether a kernel sent this for switches and routers, and not for programs: it reports its
    /// multicast groups, looks for routers, or checks that its IPv6 address is unique.
    pub(super) fn is_chatter(&self) -> bool {
        match (self.protocol(), self.bytes.get(self.transport)) {
            // 130 to 132 and 143 are multicast listener messages, 133 is a router solicitation.
            (Some(IGMP), _) | (Some(ICMPV6), Some(130..=133 | 143)) => true,
            // A neighbour solicitation without a source address detects duplicate addresses.
            (Some(ICMPV6), Some(135)) => self.bytes.get(IP + 8..IP + 24) == Some(&[0; 16]),
            _ => false,
        }
    }

    /// Whether the frame stands for several packets within a tunnel. The offload header cannot
    /// describe that, so the kernel does not take the frame back.
    pub(super) fn is_segmented_in_tunnel(&self) -> bool {
        let segmented = ETHERNET + usize::from(number(self.bytes, CHECKSUM_START));
        self.bytes[SEGMENTATION] != 0 && self.ip.is_some() && segmented > self.transport
    }

    /// Returns how many packets the frame stands for.
    pub(super) fn count(&self) -> usize {
        (self.bytes.len() - self.data).div_ceil(self.stride).max(1)
    }

    /// Describes one of the packets to the engine. Its size is that of the IP packet.
    pub(super) fn item(&self, packet: usize) -> Item {
        let data = self.data_of(&(packet..packet + 1)).len();
        Item {
            bytes: self.data - IP + data,
            // The checksum of a fragmented packet cannot be made to fit.
            data: if self.data > self.transport { data } else { 0 },
            ecn: if self.is_ipv4() { self.bytes[IP + 1] & 0b11 } else { 0 },
            class: self.class(packet, data),
            single: false,
            ports: self.ports,
        }
    }

    /// Classifies one of the packets, which carries `data` bytes.
    fn class(&self, packet: usize, data: usize) -> Class {
        let is_control = match self.protocol() {
            Some(protocol) => matches!(protocol, ICMP | ICMPV6),
            None => self.arp().is_some(),
        };
        if is_control {
            return BARE;
        }

        let flags = if self.is_tcp() { self.tcp_flags() } else { 0 };
        // The FIN of a frame belongs to its last packet.
        let closes = flags & FIN != 0 && packet + 1 == self.count();
        if flags & RST != 0 || closes {
            CLOSING
        } else if data > 0 || flags & SYN != 0 {
            DATA
        } else {
            BARE
        }
    }

    /// Returns what concerns the connection, if these are packets of TCP over IPv4.
    pub(super) fn segment(&self) -> Option<Segment> {
        let [from, to] = self.ports?;
        if !self.is_tcp() || !self.is_ipv4() {
            return None;
        }
        Some(Segment {
            from: SocketAddrV4::new(address(&self.bytes[IPV4_SOURCE..]), from),
            to: SocketAddrV4::new(address(&self.bytes[IPV4_DESTINATION..]), to),
            opens: self.tcp_flags() & (SYN | ACK) == SYN,
            resets: self.tcp_flags() & RST != 0,
            bytes: (self.bytes.len() - self.data) as u64,
        })
    }

    /// Returns what a node sent on a TCP connection. None if that is neither data nor the
    /// beginning.
    pub(super) fn sent(&self) -> Option<protocols::Segment> {
        let Segment { from, to, .. } = self.segment()?;
        let flags = self.tcp_flags();
        let data = self.bytes[self.data..].to_vec();
        let opens = flags & SYN != 0;
        let acknowledges = flags & ACK != 0;
        if !opens && data.is_empty() {
            return None;
        }
        let number = self.tcp_number(TCP_SEQUENCE);
        Some(protocols::Segment { from, to, opens, acknowledges, number, data })
    }

    /// Writes a frame with only these packets to `frame`.
    pub(super) fn cut_out(&self, packets: Range<usize>, frame: &mut Vec<u8>) {
        frame.clear();
        frame.extend_from_slice(&self.bytes[..self.data]);
        frame.extend_from_slice(self.data_of(&packets));
        if packets.len() == self.count() {
            return;
        }

        // The copied headers describe the whole frame. Correct the offload header first.
        set_number(frame, HEADER_BYTES, (self.data - ETHERNET) as u16);
        if packets.len() == 1 {
            frame[SEGMENTATION] = 0;
            set_number(frame, SEGMENT_BYTES, 0);
        }

        // Correct the IP header.
        let length = (frame.len() - IP) as u16;
        if self.is_ipv4() {
            let identification = big_endian(frame, IP + 4).wrapping_add(packets.start as u16);
            frame[IP + 4..IP + 6].copy_from_slice(&identification.to_be_bytes());
            frame[IP + 2..IP + 4].copy_from_slice(&length.to_be_bytes());
            checksum::write_ip(&mut frame[IP..self.transport]);
        } else {
            let payload_length = length - IPV6_HEADER_BYTES as u16;
            frame[IP + 4..IP + 6].copy_from_slice(&payload_length.to_be_bytes());
        }

        // Correct the TCP or UDP header.
        if self.is_tcp() {
            self.renumber(&packets, &mut frame[self.transport..]);
        } else {
            let length = (frame.len() - self.transport) as u16;
            frame[self.transport + 4..self.transport + 6].copy_from_slice(&length.to_be_bytes());
        }
        expect_checksum(frame, self.transport, self.is_tcp());
    }

    /// Corrects the TCP header of packets that were cut out.
    fn renumber(&self, packets: &Range<usize>, tcp: &mut [u8]) {
        let skipped = (packets.start * self.stride) as u32;
        let sequence = self.tcp_number(TCP_SEQUENCE).wrapping_add(skipped);
        tcp[4..8].copy_from_slice(&sequence.to_be_bytes());
        if packets.start > 0 {
            tcp[TCP_FLAGS] &= !CWR;
        }
        if packets.end < self.count() {
            tcp[TCP_FLAGS] &= !(FIN | PSH);
        }
    }

    /// Returns the data of some of the packets.
    fn data_of(&self, packets: &Range<usize>) -> &'a [u8] {
        let place = |packet: usize| (self.data + packet * self.stride).min(self.bytes.len());
        &self.bytes[place(packets.start)..place(packets.end)]
    }

    fn protocol(&self) -> Option<u8> {
        Some(self.ip?.protocol)
    }

    fn is_ipv4(&self) -> bool {
        self.ip.is_some() && ether_type(self.bytes) == IPV4
    }

    fn is_tcp(&self) -> bool {
        self.protocol() == Some(TCP) && self.data > self.transport
    }

    fn tcp_flags(&self) -> u8 {
        self.bytes[self.transport + TCP_FLAGS]
    }

    /// Returns a number of four bytes from the TCP header.
    fn tcp_number(&self, offset: usize) -> u32 {
        let place = self.transport + offset;
        u32::from_be_bytes(self.bytes[place..place + 4].try_into().expect("four bytes"))
    }

    /// Returns the frame with which a host responds if nothing listens there: a TCP reset, or ICMP
    /// port unreachable for UDP. `None` if no response is due, as for multicast, and for IPv6.
    pub(super) fn refusal(&self) -> Option<Vec<u8>> {
        let is_unicast = self.destination()[0] & 1 == 0;
        let protocol = self.protocol()?;
        if !is_unicast || !self.is_ipv4() {
            return None;
        }
        match protocol {
            TCP if self.is_tcp() => self.reset(),
            UDP if self.data > self.transport => Some(self.port_unreachable()),
            _ => None,
        }
    }

    /// Builds a reset as in RFC 9293, section 3.10.7.1. The sender accepts it for a connection that
    /// it opens, and for one that is open.
    fn reset(&self) -> Option<Vec<u8>> {
        let flags = self.tcp_flags();
        if flags & RST != 0 {
            return None;
        }
        let tcp = &self.bytes[self.transport..];
        let mut reset = [0; TCP_HEADER_BYTES];
        // Swap the ports.
        reset[0..2].copy_from_slice(&tcp[2..4]);
        reset[2..4].copy_from_slice(&tcp[0..2]);
        if flags & ACK != 0 {
            // The sequence number is the one that the sender expects next.
            reset[4..8].copy_from_slice(&tcp[8..12]);
            reset[TCP_FLAGS] = RST;
        } else {
            // Acknowledge the whole segment. SYN and FIN each take one sequence number.
            let length = self.bytes.len() - self.data;
            let counted = length as u32 + u32::from(flags & SYN != 0) + u32::from(flags & FIN != 0);
            let acknowledged = self.tcp_number(TCP_SEQUENCE).wrapping_add(counted);
            reset[8..12].copy_from_slice(&acknowledged.to_be_bytes());
            reset[TCP_FLAGS] = RST | ACK;
        }
        reset[TCP_DATA_OFFSET] = TCP_NO_OPTIONS;
        let mut frame = self.response(TCP, &reset);
        let sum = checksum::of_transport(&frame[IP..]);
        frame[TCP_CHECKSUM..TCP_CHECKSUM + 2].copy_from_slice(&sum.to_be_bytes());
        Some(frame)
    }

    /// Builds the reset that the receiver of this segment would see if the sender gave up the
    /// connection now.
    pub(super) fn onward_reset(&self) -> Vec<u8> {
        let mut reset = [0; TCP_HEADER_BYTES];
        reset[..12].copy_from_slice(&self.bytes[self.transport..self.transport + 12]);
        reset[TCP_DATA_OFFSET] = TCP_NO_OPTIONS;
        reset[TCP_FLAGS] = RST | ACK;
        let mut frame = self.response(TCP, &reset);
        // A response goes back. This one goes on.
        frame[ETHERNET..ETHERNET + 12].copy_from_slice(&self.bytes[ETHERNET..ETHERNET + 12]);
        frame[IPV4_SOURCE..IPV4_SOURCE + 8]
            .copy_from_slice(&self.bytes[IPV4_SOURCE..IPV4_SOURCE + 8]);
        let sum = checksum::of_transport(&frame[IP..]);
        frame[TCP_CHECKSUM..TCP_CHECKSUM + 2].copy_from_slice(&sum.to_be_bytes());
        frame
    }

    /// Builds ICMP port unreachable, which carries the IP header and the first eight bytes after it
    /// (RFC 792).
    fn port_unreachable(&self) -> Vec<u8> {
        // Type 3 is destination unreachable, and code 3 is port unreachable.
        let mut message = vec![3, 3, 0, 0, 0, 0, 0, 0];
        message.extend_from_slice(&self.bytes[IP..self.transport + 8]);
        let sum = checksum::of(&message);
        message[2..4].copy_from_slice(&sum.to_be_bytes());
        self.response(ICMP, &message)
    }

    /// Builds a frame from the receiver of these packets to their sender.
    fn response(&self, protocol: u8, content: &[u8]) -> Vec<u8> {
        let swapped = |at: usize, length: usize| {
            let (first, second) = self.bytes[at..at + 2 * length].split_at(length);
            [second, first].concat()
        };
        ipv4_frame(&swapped(ETHERNET, 6), &swapped(IPV4_SOURCE, 4), protocol, content)
    }
}

/// Builds a frame. The addresses of both layers are in the order of their headers.
fn ipv4_frame(link_layer: &[u8], addresses: &[u8], protocol: u8, content: &[u8]) -> Vec<u8> {
    let [high, low] = ((IPV4_HEADER_BYTES + content.len()) as u16).to_be_bytes();
    // Version 4 without options (0x45), don't fragment (0x40), and a time to live of 64.
    let header = [0x45, 0, high, low, 0, 0, 0x40, 0, 64, protocol, 0, 0];
    let mut frame = [&[0; ETHERNET], link_layer, &IPV4, &header, addresses].concat();
    checksum::write_ip(&mut frame[IP..]);
    frame.extend_from_slice(content);
    frame
}

/// Changes the ECN mark of the IPv4 packets in a frame.
pub(super) fn mark(frame: &mut [u8], ecn: u8) {
    let Some(packets) = Packets::read(frame).filter(Packets::is_ipv4) else { return };
    let transport = packets.transport;
    frame[IP + 1] = frame[IP + 1] & !0b11 | ecn;
    checksum::write_ip(&mut frame[IP..transport]);
}

/// Flips a bit in the data of a frame with one packet. The checksum fits, so that the program gets
/// the wrong data.
pub(super) fn corrupt_unnoticed(frame: &mut [u8], bit: usize) {
    let Some(packets) = Packets::read(frame) else { return };
    let transport = packets.transport;
    let data = packets.data;
    let is_tcp = packets.is_tcp();
    frame[data + bit / 8] ^= 1 << (bit % 8);
    expect_checksum(frame, transport, is_tcp);
}

/// Leaves the checksum of TCP or UDP to the receiver's card, which trusts the switch.
fn expect_checksum(frame: &mut [u8], transport: usize, is_tcp: bool) {
    let (protocol, offset) = if is_tcp { (TCP, 16) } else { (UDP, 6) };
    frame[FLAGS] = NEEDS_CHECKSUM;
    set_number(frame, CHECKSUM_START, (transport - ETHERNET) as u16);
    set_number(frame, CHECKSUM_OFFSET, offset as u16);
    let pseudo_header = checksum::of_pseudo_header(&frame[IP..], protocol, frame.len() - transport);
    let field = transport + offset;
    frame[field..field + 2].copy_from_slice(&pseudo_header.to_be_bytes());
}

/// Flips a bit of the IP packet in a frame, counted from its beginning. The receiver's kernel finds
/// that the checksum is wrong, and drops the packet.
pub(super) fn corrupt(frame: &mut [u8], bit: usize) {
    let has_checksum = |it: Packets<'_>| it.is_ipv4() || it.data > it.transport;
    if !Packets::read(frame).is_some_and(has_checksum) {
        // Virtual cables lack the checksum of Ethernet, but no host accepts this reserved type.
        frame[IP - 2..IP].fill(0xff);
        return;
    }
    if frame[FLAGS] & NEEDS_CHECKSUM != 0 {
        let start = ETHERNET + usize::from(number(frame, CHECKSUM_START));
        let field = start + usize::from(number(frame, CHECKSUM_OFFSET));
        // A checksum of 0 would tell UDP that there is none. Both forms of zero sum up the same.
        let sum = match checksum::of(&frame[start..]) {
            0 => u16::MAX,
            sum => sum,
        };
        frame[field..field + 2].copy_from_slice(&sum.to_be_bytes());
        frame[..ETHERNET].fill(0);
    }
    frame[IP + bit / 8] ^= 1 << (bit % 8);
}

fn ether_type(frame: &[u8]) -> [u8; 2] {
    [frame[IP - 2], frame[IP - 1]]
}

fn big_endian(bytes: &[u8], place: usize) -> u16 {
    u16::from_be_bytes([bytes[place], bytes[place + 1]])
}

fn address(bytes: &[u8]) -> Ipv4Addr {
    Ipv4Addr::new(bytes[0], bytes[1], bytes[2], bytes[3])
}

/// Reads a field of the offload header.
fn number(frame: &[u8], place: usize) -> u16 {
    u16::from_ne_bytes([frame[place], frame[place + 1]])
}

/// Writes a field of the offload header.
fn set_number(frame: &mut [u8], place: usize, number: u16) {
    frame[place..place + 2].copy_from_slice(&number.to_ne_bytes());
}
