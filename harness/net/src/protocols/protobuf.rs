//! The fields of a message in Protocol Buffers.

use super::Unreadable;

/// A tag has the number of its field above these bits, and the wire type within them.
const WIRE_TYPE_BITS: u32 = 3;
const WIRE_TYPE_MASK: u64 = 0b111;

/// The wire types.
const VARINT: u64 = 0;
const FIXED_64: u64 = 1;
const LENGTH_DELIMITED: u64 = 2;
const FIXED_32: u64 = 5;

/// The value of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Value<'a> {
    Number(u64),
    Bytes(&'a [u8]),
}

impl Value<'_> {
    /// Returns the number, or 0 for bytes.
    pub(super) fn number(self) -> u64 {
        match self {
            Self::Number(number) => number,
            Self::Bytes(_) => 0,
        }
    }
}

/// Returns the fields of a message with their numbers.
pub(super) fn fields(mut bytes: &[u8]) -> Result<Vec<(u64, Value<'_>)>, Unreadable> {
    let mut fields = Vec::new();
    while !bytes.is_empty() {
        let tag = varint(&mut bytes)?;
        let value = match tag & WIRE_TYPE_MASK {
            VARINT => Value::Number(varint(&mut bytes)?),
            FIXED_64 => Value::Bytes(take(&mut bytes, 8)?),
            LENGTH_DELIMITED => {
                let length = varint(&mut bytes)?;
                Value::Bytes(take(&mut bytes, length)?)
            }
            FIXED_32 => Value::Bytes(take(&mut bytes, 4)?),
            _ => return Err(Unreadable),
        };
        fields.push((tag >> WIRE_TYPE_BITS, value));
    }
    Ok(fields)
}

/// Adds a field with a number to a message.
pub(super) fn put_number(message: &mut Vec<u8>, field: u64, number: u64) {
    put_varint(message, field << WIRE_TYPE_BITS);
    put_varint(message, number);
}

/// Adds a field with bytes to a message.
pub(super) fn put_bytes(message: &mut Vec<u8>, field: u64, bytes: &[u8]) {
    put_varint(message, (field << WIRE_TYPE_BITS) | LENGTH_DELIMITED);
    put_varint(message, bytes.len() as u64);
    message.extend(bytes);
}

fn put_varint(message: &mut Vec<u8>, mut number: u64) {
    while number > 0x7F {
        message.push(number as u8 | 0x80);
        number >>= 7;
    }
    message.push(number as u8);
}

/// Reads a varint: up to 10 groups of 7 bits, the lowest first. The top bit of a byte says that
/// another follows.
fn varint(bytes: &mut &[u8]) -> Result<u64, Unreadable> {
    let mut number = 0;
    for group in 0..10 {
        let (first, rest) = bytes.split_first().ok_or(Unreadable)?;
        *bytes = rest;
        number |= u64::from(first & 0x7F) << (7 * group);
        if first & 0x80 == 0 {
            return Ok(number);
        }
    }
    Err(Unreadable)
}

fn take<'a>(bytes: &mut &'a [u8], length: u64) -> Result<&'a [u8], Unreadable> {
    let length = usize::try_from(length).map_err(|_| Unreadable)?;
    let (taken, rest) = bytes.split_at_checked(length).ok_or(Unreadable)?;
    *bytes = rest;
    Ok(taken)
}
