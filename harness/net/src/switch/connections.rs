//! Connection faults: decides for each TCP segment whether it passes or causes a reset. No IO.
//!
//! A connection is known by the addresses and ports of its ends. Nothing is known of it before its
//! first segment during a fault. An idle connection is therefore not affected.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::net::SocketAddrV4;

/// The most connections that one fault remembers. Further ones are left alone.
const CONNECTIONS_MAX: usize = 100_000;

/// How a fault breaks connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Break {
    /// Resets both ends of connections that are open when the fault begins.
    Reset,
    /// Resets the end that sends first. The other end hears nothing of it.
    HalfOpen,
    /// Resets both ends of each connection that has carried more than so many bytes.
    After(u64),
}

/// A TCP segment, as far as these faults care.
#[derive(Clone, Copy, Debug)]
pub(super) struct Segment {
    pub(super) from: SocketAddrV4,
    pub(super) to: SocketAddrV4,
    /// Whether it asks for a new connection.
    pub(super) opens: bool,
    /// Whether it is a reset itself.
    pub(super) resets: bool,
    pub(super) bytes: u64,
}

/// What becomes of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    Pass,
    /// It is dropped.
    Drop,
    /// It is dropped, and its sender is reset.
    ResetSender,
    /// Both ends are reset.
    ResetBoth,
}

/// An active connection fault.
#[derive(Debug)]
pub(super) struct Breaker {
    how: Break,
    /// The connections by their ends, of which the lesser comes first.
    connections: BTreeMap<(SocketAddrV4, SocketAddrV4), Connection>,
    /// How many connections were broken.
    pub(super) broken: u64,
}

#[derive(Clone, Copy, Debug, Default)]
struct Connection {
    /// Whether it was opened while the fault was active.
    is_new: bool,
    is_broken: bool,
    bytes: u64,
}

impl Breaker {
    pub(super) fn new(how: Break) -> Self {
        Self { how, connections: BTreeMap::new(), broken: 0 }
    }

    /// Decides about a segment. `may_break` indicates whether it travels a link on which
    /// connections are to be broken, and not only one on which the other end responds.
    pub(super) fn decide(&mut self, segment: Segment, may_break: bool) -> Fate {
        let Segment { from, to, opens, resets, bytes } = segment;
        let is_full = self.connections.len() >= CONNECTIONS_MAX;
        let ends = (from.min(to), from.max(to));
        if is_full && !self.connections.contains_key(&ends) {
            return Fate::Pass;
        }
        let connection = self.connections.entry(ends).or_default();

        // A SYN starts a new connection on the same ports, unless the old one is half-open.
        let is_silent = self.how == Break::HalfOpen && connection.is_broken;
        if opens && !is_silent {
            *connection = Connection { is_new: true, ..Connection::default() };
            return Fate::Pass;
        }

        connection.bytes += bytes;
        if connection.is_broken {
            if self.how == Break::HalfOpen {
                return Fate::Drop;
            }
            // A sender that does not reset has not heard of the reset yet.
            return if resets { Fate::Pass } else { Fate::ResetSender };
        }

        let is_due = match self.how {
            Break::Reset | Break::HalfOpen => !connection.is_new,
            Break::After(limit) => connection.bytes > limit,
        };
        if !is_due || !may_break || resets {
            return Fate::Pass;
        }
        connection.is_broken = true;
        self.broken += 1;
        if self.how == Break::HalfOpen { Fate::ResetSender } else { Fate::ResetBoth }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    /// Checks segments of a connection: the sending end (1 or 2), its flags, its length.
    fn fates(how: Break, segments: &[(u8, &str, u64)]) -> (Vec<Fate>, u64) {
        let mut breaker = Breaker::new(how);
        let end = |number| SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, number), 1_000);
        let decide = |(from, flags, bytes): &(u8, &str, u64)| {
            let opens = *flags == "SYN";
            let resets = *flags == "RST";
            let segment =
                Segment { from: end(*from), to: end(3 - from), opens, resets, bytes: *bytes };
            breaker.decide(segment, *from == 1)
        };
        (segments.iter().map(decide).collect(), breaker.broken)
    }

    #[test]
    fn open_connections_are_reset_and_new_ones_work() {
        use Fate::{Pass, ResetBoth, ResetSender};
        let old = [(2, "", 5), (1, "", 5), (2, "", 5), (2, "RST", 0)];
        assert_eq!(fates(Break::Reset, &old), (vec![Pass, ResetBoth, ResetSender, Pass], 1));
        let new = [(1, "SYN", 0), (2, "", 0), (1, "", 5)];
        assert_eq!(fates(Break::Reset, &new), (vec![Pass; 3], 0));
        // The same ports may be used again after a reset.
        let again = [(1, "", 5), (1, "SYN", 0), (1, "", 5)];
        assert_eq!(fates(Break::Reset, &again).0, [ResetBoth, Pass, Pass]);
    }

    #[test]
    fn other_end_of_a_half_open_connection_hears_nothing() {
        use Fate::{Drop, Pass, ResetSender};
        let segments = [(1, "", 5), (2, "", 5), (1, "RST", 0), (1, "SYN", 0)];
        let fates_of = |how| fates(how, &segments);
        assert_eq!(fates_of(Break::HalfOpen), (vec![ResetSender, Drop, Drop, Drop], 1));
        assert_eq!(fates(Break::HalfOpen, &[(2, "", 5)]), (vec![Pass], 0));
    }

    #[test]
    fn connection_is_reset_once_it_has_carried_the_limit() {
        use Fate::{Pass, ResetBoth};
        let segments = [(1, "SYN", 0), (1, "", 60), (2, "", 40), (1, "", 0), (1, "", 1)];
        let (seen, broken) = fates(Break::After(100), &segments);
        assert_eq!((seen, broken), (vec![Pass, Pass, Pass, Pass, ResetBoth], 1));
    }
}
