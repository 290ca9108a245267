//! Cuts a stream of MessagePack into pairs of values, and looks at each byte only once.

use bytes::BytesMut;
use rmp::Marker;
use rmp::decode::{read_array_len, read_map_len};
use rmpv::decode::read_value_ref;

/// Buffers the bytes of one direction of a connection.
#[derive(Debug, Default)]
pub(super) struct Pairs {
    bytes: BytesMut,
    /// How many bytes are known to belong to the next pair.
    measured: usize,
    /// How many values it lacks behind these, also in the lists and maps that have begun.
    missing: u64,
}

impl Pairs {
    pub(super) fn push(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Takes up to so many bytes, whatever they are.
    pub(super) fn take(&mut self, length: usize) -> Vec<u8> {
        self.measured = 0;
        self.missing = 0;
        self.bytes.split_to(length.min(self.bytes.len())).to_vec()
    }

    /// Takes the bytes of the next two values. None until they are there as a whole.
    pub(super) fn take_pair(&mut self) -> Option<Vec<u8>> {
        if self.measured == 0 {
            self.missing = 2;
        }
        while self.missing > 0 {
            let mut rest = &self.bytes[self.measured..];
            let parts = skip_head(&mut rest)?;
            self.missing = (self.missing - 1).saturating_add(parts);
            self.measured = self.bytes.len() - rest.len();
        }
        Some(self.take(self.measured))
    }
}

/// Skips a plain value, or the head of a list or map. Returns how many values belong to it.
fn skip_head(bytes: &mut &[u8]) -> Option<u64> {
    match Marker::from_u8(*bytes.first()?) {
        Marker::FixArray(_) | Marker::Array16 | Marker::Array32 => {
            read_array_len(bytes).ok().map(u64::from)
        }
        Marker::FixMap(_) | Marker::Map16 | Marker::Map32 => {
            read_map_len(bytes).ok().map(|fields| 2 * u64::from(fields))
        }
        _ => read_value_ref(bytes).ok().map(|_| 0),
    }
}

#[cfg(test)]
mod tests {
    use rmpv::Value;
    use rmpv::encode::write_value;

    use super::*;

    #[test]
    fn pair_is_taken_with_its_last_byte_and_not_measured_again() {
        let time = Value::Ext(-1, vec![0; 8]);
        let entries = Value::Array(vec![Value::Map(vec![("at".into(), time)]); 70_000]);
        let mut sent = vec![1];
        write_value(&mut sent, &Value::Map(vec![("entries".into(), entries)])).unwrap();
        let mut pairs = Pairs::default();
        let (last, before) = sent.split_last().unwrap();
        for byte in before {
            pairs.push(&[*byte]);
            assert_eq!(pairs.take_pair(), None);
            assert!(pairs.bytes.len() - pairs.measured < 10, "only a plain value may be unread");
        }
        pairs.push(&[*last, 2, 3, 4]);
        assert_eq!(pairs.take_pair(), Some(sent));
        assert_eq!((pairs.take_pair(), pairs.take_pair()), (Some(vec![2, 3]), None));
        assert_eq!(pairs.take(usize::MAX), [4]);
    }
}
