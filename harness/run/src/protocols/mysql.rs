//! The messages of MySQL's clients. A packet has its length in three bytes, its number within the
//! exchange, and its content. A command has number 0, and goes on after each packet that is full.

use super::messages::{Grammar, NoMessage, Reading};
use super::request::Protocol;
use super::sql::{Dialect, Text};

pub(super) const GRAMMAR: Grammar = Grammar { protocol: Protocol::MySql, recognises, length, read };

pub(super) const HEADER_BYTES: usize = 4;
pub(super) const FULL_PACKET_BYTES: usize = HEADER_BYTES + 0xff_ffff;
/// The first bytes of `COM_QUERY`, `COM_STMT_PREPARE`, `…_EXECUTE` and `…_CLOSE`.
pub(super) const QUERY: u8 = 0x03;
pub(super) const PREPARE: u8 = 0x16;
pub(super) const EXECUTE: u8 = 0x17;
pub(super) const CLOSE: u8 = 0x19;
/// MariaDB's command that executes a statement for many rows.
pub(super) const BULK_EXECUTE: u8 = 0xfa;
/// MariaDB's number for the statement that was prepared last, perhaps in the same request.
pub(super) const LAST_PREPARED: [u8; 4] = [0xff; 4];
/// The capabilities `CLIENT_COMPRESS`, `CLIENT_SSL` and `CLIENT_ZSTD_COMPRESSION_ALGORITHM`.
const OPAQUE_CAPABILITIES: u32 = 1 << 5 | 1 << 11 | 1 << 26;

fn recognises(bytes: &[u8]) -> bool {
    let is_command = matches!(bytes, [_, _, _, 0, QUERY | PREPARE | EXECUTE | CLOSE, ..]);
    capabilities_of_login(bytes).is_some() || is_command && GRAMMAR.has_only_whole_messages(bytes)
}

/// A login has the client's capabilities, its largest packet, its character set, and 19 zeros.
pub(super) fn capabilities_of_login(bytes: &[u8]) -> Option<u32> {
    let [_, _, 0, 1, content @ ..] = bytes else { return None };
    let capabilities = u32::from_le_bytes(*content.first_chunk()?);
    (content.get(9..28)? == [0; 19]).then_some(capabilities)
}

fn length(bytes: &[u8]) -> Result<usize, NoMessage> {
    let mut length = 0;
    loop {
        let Some(&[low, middle, high, ..]) = bytes.get(length..) else {
            return Err(NoMessage::Unfinished);
        };
        let packet = HEADER_BYTES + u32::from_le_bytes([low, middle, high, 0]) as usize;
        length += packet;
        if packet < FULL_PACKET_BYTES {
            return Ok(length);
        }
    }
}

fn read(message: &[u8], reading: &mut Reading<'_>) {
    if let Some(capabilities) = capabilities_of_login(message) {
        reading.session.is_opaque = capabilities & OPAQUE_CAPABILITIES != 0;
    }
    let is_command = message[3] == 0;
    if !is_command {
        return;
    }
    let contents = message.chunks(FULL_PACKET_BYTES).map(|packet| &packet[HEADER_BYTES..]);
    match &Vec::from_iter(contents).concat()[..] {
        // Attributes come before the text: their number, a 1, and then values of any type.
        [QUERY, 1..=255, 1, ..] => reading.is_complete = false,
        [QUERY, text @ ..] => reading.execute(&Text::read(text, Dialect::MySql)),
        [PREPARE, text @ ..] => prepare(Text::read(text, Dialect::MySql), reading),
        [EXECUTE | BULK_EXECUTE, rest @ ..] => {
            reading.execute_prepared(rest.get(..4).unwrap_or_default());
        }
        [CLOSE, number @ ..] => reading.session.prepared.remove(number),
        _ => {}
    }
}

fn prepare(text: Text, reading: &mut Reading<'_>) {
    // The server chooses the number. Its response has that after a 0 for success.
    if let Some([0, number @ ..]) = reading.response.get(4..9) {
        reading.prepare(number, text.clone());
    }
    reading.prepare(&LAST_PREPARED, text);
}
