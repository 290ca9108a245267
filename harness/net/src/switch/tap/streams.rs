//! Puts the packets of TCP connections together again, as their client sees them. Pure.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use super::{TCP, transport};
use crate::switch::frame::{ACK, FIN, RST, SYN, Sequence};

/// The time to live of the packets from a published port. Its clients are one hop farther away than
/// the programs in the namespace, whose packets have 64.
pub(crate) const PUBLISHED_TTL: u8 = 63;
/// The most connections that are followed. Beyond that, the oldest is given up.
const CONNECTIONS_MAX: usize = 20_000;
/// The most data that waits for an earlier packet of its connection.
const EARLY_BYTES_MAX: usize = 8 << 20;

/// An end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Client,
    Server,
}

/// What happens on a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StreamEvent<'a> {
    /// The client asks for it. `ends` has the addresses of client and server.
    Opened {
        ends: [SocketAddr; 2],
        is_published: bool,
    },
    Accepted,
    /// The next bytes from a side.
    Data(Side, &'a [u8]),
    /// Some bytes have passed that the tap did not get.
    Gap,
    /// A side will send nothing more.
    Finished(Side),
    Reset(Side),
    /// Its last event.
    Gone,
}

/// Gets the number of a connection, and what has happened on it.
type Visit<'a> = &'a mut dyn FnMut(u64, StreamEvent<'_>);

/// The connections that are opened in one network namespace.
#[derive(Debug)]
pub struct Streams {
    address: Ipv4Addr,
    /// By the addresses of client and server.
    open: BTreeMap<[SocketAddr; 2], Stream>,
    /// The keys of those, by their numbers.
    numbers: BTreeMap<u64, [SocketAddr; 2]>,
    count: u64,
}

#[derive(Debug)]
struct Stream {
    number: u64,
    /// The sequence number of the client's first packet, which it repeats until it is accepted.
    start: Sequence,
    client: Direction,
    /// None until the server has accepted it.
    server: Option<Direction>,
}

/// What one side has sent.
#[derive(Debug)]
struct Direction {
    side: Side,
    next: Sequence,
    /// The packets that have overtaken another: their place, their data, and whether it is the end.
    early: Vec<(Sequence, Vec<u8>, bool)>,
    has_finished: bool,
}

struct Segment<'a> {
    from: SocketAddr,
    to: SocketAddr,
    time_to_live: u8,
    sequence: Sequence,
    acknowledged: Sequence,
    flags: u8,
    data: &'a [u8],
}

impl Streams {
    /// Follows the connections from this address, and those on the loopback interface.
    pub fn new(address: Ipv4Addr) -> Self {
        Self { address, open: BTreeMap::new(), numbers: BTreeMap::new(), count: 0 }
    }

    /// Reads an IP packet. One that is seen twice counts once.
    pub fn add(&mut self, packet: &[u8], visit: Visit<'_>) {
        let Some(segment) = Segment::read(packet) else { return };
        if segment.flags & (SYN | ACK) == SYN {
            return self.open(&segment, visit);
        }
        let forth = [segment.from, segment.to];
        let (ends, side) = match self.open.contains_key(&forth) {
            true => (forth, Side::Client),
            false => ([segment.to, segment.from], Side::Server),
        };
        let Some(stream) = self.open.get_mut(&ends) else { return };
        let number = stream.number;
        let goes_on = stream.add(side, &segment, &mut |event| visit(number, event));
        if !goes_on {
            self.remove(ends, visit);
        }
    }

    fn open(&mut self, segment: &Segment<'_>, visit: Visit<'_>) {
        let ends = [segment.from, segment.to];
        let is_own = segment.from.ip() == self.address || segment.from.ip().is_loopback();
        let is_repeated = self.open.get(&ends).is_some_and(|it| it.start == segment.sequence);
        if !is_own || is_repeated {
            return;
        }
        self.remove(ends, visit);
        if self.open.len() == CONNECTIONS_MAX
            && let Some((&number, &oldest)) = self.numbers.first_key_value()
        {
            visit(number, StreamEvent::Gap);
            self.remove(oldest, visit);
        }

        self.count += 1;
        let client = Direction::after(Side::Client, segment);
        let stream = Stream { number: self.count, start: segment.sequence, client, server: None };
        self.open.insert(ends, stream);
        self.numbers.insert(self.count, ends);
        let is_published = segment.time_to_live == PUBLISHED_TTL;
        visit(self.count, StreamEvent::Opened { ends, is_published });
    }

    fn remove(&mut self, ends: [SocketAddr; 2], visit: Visit<'_>) {
        if let Some(stream) = self.open.remove(&ends) {
            self.numbers.remove(&stream.number);
            visit(stream.number, StreamEvent::Gone);
        }
    }
}

impl Stream {
    /// Returns whether the connection goes on.
    fn add(
        &mut self,
        side: Side,
        segment: &Segment<'_>,
        visit: &mut dyn FnMut(StreamEvent<'_>),
    ) -> bool {
        if segment.flags & RST != 0 {
            visit(StreamEvent::Reset(side));
            return false;
        }
        let Some(server) = &mut self.server else {
            // Its first packet counts even if the tap has missed the one that accepts.
            if side == Side::Server {
                self.server = Some(Direction::after(side, segment));
                visit(StreamEvent::Accepted);
            }
            return true;
        };
        let (own, other) = match side {
            Side::Client => (&mut self.client, server),
            Side::Server => (server, &mut self.client),
        };
        if segment.flags & (SYN | ACK) == ACK {
            other.skip_to(segment.acknowledged, visit);
            own.add(segment, visit);
        }
        !(own.has_finished && other.has_finished)
    }
}

impl Direction {
    fn after(side: Side, first: &Segment<'_>) -> Self {
        let next = first.sequence.plus(usize::from(first.flags & SYN != 0));
        Self { side, next, early: Vec::new(), has_finished: false }
    }

    fn add(&mut self, segment: &Segment<'_>, visit: &mut dyn FnMut(StreamEvent<'_>)) {
        let is_end = segment.flags & FIN != 0;
        if self.next.has_reached(segment.sequence) {
            self.pass_on(segment.sequence, segment.data, is_end, visit);
            self.pass_on_early(visit);
        } else if is_end || !segment.data.is_empty() {
            let waiting: usize = self.early.iter().map(|(_, data, _)| data.len() + 100).sum();
            if waiting < EARLY_BYTES_MAX {
                self.early.push((segment.sequence, segment.data.into(), is_end));
            }
        }
    }

    /// Gives up on the data that the other side has acknowledged, because it is not sent again.
    fn skip_to(&mut self, acknowledged: Sequence, visit: &mut dyn FnMut(StreamEvent<'_>)) {
        if !self.has_finished && !self.next.has_reached(acknowledged) {
            visit(StreamEvent::Gap);
            self.next = acknowledged;
            self.pass_on_early(visit);
        }
    }

    fn pass_on_early(&mut self, visit: &mut dyn FnMut(StreamEvent<'_>)) {
        while let Some(place) = self.early.iter().position(|(at, ..)| self.next.has_reached(*at)) {
            let (start, data, is_end) = self.early.remove(place);
            self.pass_on(start, &data, is_end, visit);
        }
    }

    fn pass_on(
        &mut self,
        start: Sequence,
        data: &[u8],
        is_end: bool,
        visit: &mut dyn FnMut(StreamEvent<'_>),
    ) {
        if let Some(new @ [_, ..]) = data.get(self.next.beyond(start)..) {
            self.next = self.next.plus(new.len());
            visit(StreamEvent::Data(self.side, new));
        }
        if is_end && !self.has_finished {
            self.has_finished = true;
            visit(StreamEvent::Finished(self.side));
        }
    }
}

impl<'a> Segment<'a> {
    fn read(packet: &'a [u8]) -> Option<Self> {
        let (TCP, tcp) = transport(packet)? else { return None };
        let header: &[u8; 20] = tcp.first_chunk()?;
        let (from, to, time_to_live): (IpAddr, IpAddr, _) = if packet[0] >> 4 == 4 {
            (field::<4>(packet, 12)?.into(), field::<4>(packet, 16)?.into(), packet[8])
        } else {
            (field::<16>(packet, 8)?.into(), field::<16>(packet, 24)?.into(), packet[7])
        };
        Some(Self {
            from: (from, u16::from_be_bytes(field(header, 0)?)).into(),
            to: (to, u16::from_be_bytes(field(header, 2)?)).into(),
            time_to_live,
            sequence: Sequence(u32::from_be_bytes(field(header, 4)?)),
            acknowledged: Sequence(u32::from_be_bytes(field(header, 8)?)),
            flags: header[13],
            data: tcp.get(4 * usize::from(header[12] >> 4)..)?,
        })
    }
}

fn field<const BYTES: usize>(header: &[u8], start: usize) -> Option<[u8; BYTES]> {
    header.get(start..)?.first_chunk().copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each packet has its sender, flags, sequence number, acknowledgement and data.
    fn events(packets: &[(Side, u8, u32, u32, &str)]) -> String {
        let mut streams = Streams::new(Ipv4Addr::new(10, 0, 0, 1));
        let mut events = Vec::new();
        for (side, flags, sequence, acknowledged, data) in packets {
            let (from, to) = if *side == Side::Client { (1, 2) } else { (2, 1) };
            let ip = [0x45, 0, 0, 0, 0, 0, 0, 0, 64, TCP, 0, 0, 10, 0, 0, from, 10, 0, 0, to];
            let numbers = [sequence.to_be_bytes(), acknowledged.to_be_bytes()].concat();
            let rest = [0x50, *flags, 0, 0, 0, 0, 0, 0];
            let packet = [&ip[..], &[0, from, 0, to], &numbers, &rest, data.as_bytes()].concat();
            streams.add(&packet, &mut |_, event| {
                events.push(match event {
                    StreamEvent::Opened { .. } => "Opened".into(),
                    StreamEvent::Data(_, data) => data.escape_ascii().to_string(),
                    other => format!("{other:?}"),
                });
            });
        }
        events.join(" ")
    }

    #[test]
    fn packets_are_put_in_order_across_a_wrap_around() {
        let packets = [
            (Side::Client, SYN, 0, 0, ""),
            (Side::Client, SYN, 0, 0, ""),
            (Side::Server, SYN | ACK, u32::MAX - 1, 1, ""),
            (Side::Server, ACK | FIN, 1, 1, "cd"),
            (Side::Server, ACK, u32::MAX, 1, "abc"),
            (Side::Server, ACK, u32::MAX, 1, "ab"),
            (Side::Client, ACK | FIN, 1, 4, ""),
        ];
        assert_eq!(
            events(&packets),
            "Opened Accepted abc d Finished(Server) Finished(Client) Gone"
        );
    }

    #[test]
    fn acknowledged_data_that_was_not_seen_is_a_gap() {
        let packets = [
            (Side::Client, SYN, 0, 0, ""),
            (Side::Server, SYN | ACK, 0, 1, ""),
            (Side::Server, ACK, 1, 9, "ok"),
            (Side::Server, RST, 3, 0, ""),
        ];
        assert_eq!(events(&packets), "Opened Accepted Gap ok Reset(Server) Gone");
    }
}
