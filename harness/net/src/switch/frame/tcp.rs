//! TCP segments over IPv4, as the fault of responses reads and forges them.

use std::borrow::Cow;
use std::net::SocketAddrV4;

use super::{
    IP, Packets, TCP, TCP_ACKNOWLEDGED, TCP_CHECKSUM, TCP_NO_OPTIONS, TCP_SEQUENCE, TCP_WINDOW,
    big_endian, checksum, ipv4_frame,
};

/// A TCP segment without its options.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Tcp<'a> {
    pub(crate) from: SocketAddrV4,
    pub(crate) to: SocketAddrV4,
    pub(crate) sequence: Sequence,
    pub(crate) acknowledged: Sequence,
    pub(crate) flags: u8,
    pub(crate) window: u16,
    pub(crate) data: Cow<'a, [u8]>,
}

/// A position in one direction of a connection. It wraps around, so it has no total order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Sequence(pub(in crate::switch) u32);

impl Sequence {
    pub(crate) fn plus(self, bytes: usize) -> Self {
        Self(self.0.wrapping_add(bytes as u32))
    }

    pub(crate) fn previous(self) -> Self {
        Self(self.0.wrapping_sub(1))
    }

    /// Returns by how many bytes it is ahead of the other, or 0.
    pub(crate) fn beyond(self, other: Self) -> usize {
        // Read as a signed number, the difference is right even across a wrap-around.
        self.0.wrapping_sub(other.0).cast_signed().max(0) as usize
    }

    pub(crate) fn has_reached(self, other: Self) -> bool {
        other.beyond(self) == 0
    }

    /// Moves forward to the other position, unless it is past it.
    pub(crate) fn advance(&mut self, other: Self) {
        *self = self.plus(other.beyond(*self));
    }
}

impl Tcp<'_> {
    pub(crate) fn has(&self, flags: u8) -> bool {
        self.flags & flags == flags
    }

    /// Returns the position after its data.
    pub(crate) fn end(&self) -> Sequence {
        self.sequence.plus(self.data.len())
    }

    /// Builds its frame, between the link-layer addresses of sender and receiver.
    pub(crate) fn frame(&self, [sender, receiver]: [[u8; 6]; 2]) -> Vec<u8> {
        let tcp = [
            &self.from.port().to_be_bytes()[..],
            &self.to.port().to_be_bytes(),
            &self.sequence.0.to_be_bytes(),
            &self.acknowledged.0.to_be_bytes(),
            &[TCP_NO_OPTIONS, self.flags],
            &self.window.to_be_bytes(),
            &[0; 4], // The checksum, which is filled in below, and the urgent pointer.
            &self.data,
        ];
        let addresses = [self.from.ip().octets(), self.to.ip().octets()].concat();
        let mut frame = ipv4_frame(&[receiver, sender].concat(), &addresses, TCP, &tcp.concat());
        let sum = checksum::of_transport(&frame[IP..]);
        frame[TCP_CHECKSUM..TCP_CHECKSUM + 2].copy_from_slice(&sum.to_be_bytes());
        frame
    }
}

impl<'a> Packets<'a> {
    /// Reads these packets as one segment, if they are TCP over IPv4.
    pub(crate) fn tcp(&self) -> Option<Tcp<'a>> {
        let segment = self.segment()?;
        Some(Tcp {
            from: segment.from,
            to: segment.to,
            sequence: Sequence(self.tcp_number(TCP_SEQUENCE)),
            acknowledged: Sequence(self.tcp_number(TCP_ACKNOWLEDGED)),
            flags: self.tcp_flags(),
            window: big_endian(self.bytes, self.transport + TCP_WINDOW),
            data: Cow::Borrowed(&self.bytes[self.data..]),
        })
    }
}
