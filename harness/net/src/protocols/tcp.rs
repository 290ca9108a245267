//! Puts the data of TCP connections in order.

use std::collections::BTreeMap;
use std::net::SocketAddrV4;

use super::Unreadable;

/// The most bytes of a connection that wait for earlier ones.
const EARLY_BYTES_MAX: usize = 16 << 20;

/// A segment as a node sent it, whatever became of it on the link.
#[derive(Clone, Debug)]
pub(crate) struct Segment {
    pub from: SocketAddrV4,
    pub to: SocketAddrV4,
    /// Whether it is the first from its end of the connection.
    pub(crate) opens: bool,
    /// Whether it acknowledges something, as all segments do but the first of a connection.
    pub acknowledges: bool,
    pub number: u32,
    pub data: Vec<u8>,
}

/// What one end of a connection has sent.
#[derive(Debug, Default)]
pub(super) struct Sent {
    /// The number of the next byte. None before the first segment.
    next: Option<u32>,
    /// What came before its time, by its distance from the first byte.
    early: BTreeMap<u64, Vec<u8>>,
    early_bytes: usize,
    /// How many bytes were in order so far.
    read: u64,
}

impl Sent {
    /// Takes a segment. Returns the bytes that are in order now. Fails if too many are missing.
    pub(super) fn take(&mut self, segment: Segment) -> Result<Vec<u8>, Unreadable> {
        let Segment { opens, number, data, .. } = segment;
        if opens {
            *self = Self { next: Some(number.wrapping_add(1)), ..Self::default() };
        }
        let next = self.next.ok_or(Unreadable)?;
        // Numbers wrap around. What lies less than half of them ahead is early, and the rest old.
        let ahead = number.wrapping_add(opens.into()).wrapping_sub(next) as i32;
        if data.is_empty() || i64::from(ahead) + data.len() as i64 <= 0 {
            return Ok(Vec::new());
        }
        self.early_bytes += data.len();
        let place = self.read + u64::try_from(ahead).unwrap_or(0);
        let data = if ahead < 0 { data[ahead.unsigned_abs() as usize..].to_vec() } else { data };
        let known = self.early.entry(place).or_default();
        if known.len() < data.len() {
            *known = data;
        }
        let mut ordered = Vec::new();
        while let Some(entry) = self.early.first_entry()
            && *entry.key() <= self.read
        {
            let (place, data) = entry.remove_entry();
            self.early_bytes = self.early_bytes.saturating_sub(data.len());
            let known = (self.read - place) as usize;
            if known < data.len() {
                ordered.extend_from_slice(&data[known..]);
                self.read += (data.len() - known) as u64;
            }
        }
        self.next = Some(next.wrapping_add(ordered.len() as u32));
        if self.early_bytes > EARLY_BYTES_MAX { Err(Unreadable) } else { Ok(ordered) }
    }

    /// Whether something is missing.
    pub(super) fn has_gap(&self) -> bool {
        !self.early.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    fn segment(number: u32, data: &str) -> Segment {
        let end = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 1);
        let data = data.as_bytes().to_vec();
        Segment { from: end, to: end, opens: false, acknowledges: true, number, data }
    }

    #[test]
    fn bytes_come_once_and_in_order() {
        let mut sent = Sent::default();
        // The numbers wrap around on the way.
        let first = u32::MAX - 2;
        sent.take(Segment { opens: true, ..segment(first, "") }).unwrap();
        let mut read = String::new();
        for (place, data) in [(1, "ab"), (5, "ef"), (1, "ab"), (4, "def"), (2, "bcd"), (7, "g")] {
            let ordered = sent.take(segment(first.wrapping_add(place), data)).unwrap();
            read += std::str::from_utf8(&ordered).unwrap();
        }
        assert_eq!((read.as_str(), sent.has_gap()), ("abcdefg", false));
        sent.take(segment(first.wrapping_add(9), "i")).unwrap();
        assert!(sent.has_gap());
    }
}
