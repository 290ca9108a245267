//! The messages of PostgreSQL's clients. Each has a letter, its length in four bytes, and its
//! content. Only the first ones of a connection have no letter.

use super::messages::{Grammar, NoMessage, Reading};
use super::request::{LOGIN, Protocol, kind};
use super::sql::{Dialect, Text};

pub(super) const GRAMMAR: Grammar =
    Grammar { protocol: Protocol::Postgres, recognises, length, read };

/// The letters of all messages that a client sends.
const LETTERS: &[u8] = b"BCDEFHPQSXcdfp";
const QUERY: u8 = b'Q';
const PARSE: u8 = b'P';
const BIND: u8 = b'B';
const CLOSE: u8 = b'C';
const PASSWORD: u8 = b'p';

fn recognises(bytes: &[u8]) -> bool {
    let has_letter = matches!(bytes, [QUERY | PARSE | BIND | PASSWORD, ..]);
    (has_letter || is_startup(bytes)) && GRAMMAR.has_only_whole_messages(bytes)
}

/// Whether a message opens a session of protocol 3, or asks for encryption.
fn is_startup(bytes: &[u8]) -> bool {
    matches!(bytes, [0, 0, _, _, 0, 3, 0, _, b'a'..=b'z', ..] | [0, 0, 0, 8, 0x04, 0xd2, 0x16, _])
}

fn length(bytes: &[u8]) -> Result<usize, NoMessage> {
    let letters = match bytes.first() {
        None | Some(0) => 0,
        Some(letter) if LETTERS.contains(letter) => 1,
        Some(_) => return Err(NoMessage::Malformed),
    };
    let field = bytes[letters..].first_chunk().ok_or(NoMessage::Unfinished)?;
    // The length includes its own field.
    match u32::from_be_bytes(*field) as usize {
        length @ 4.. => Ok(letters + length),
        _ => Err(NoMessage::Malformed),
    }
}

fn read(message: &[u8], reading: &mut Reading<'_>) {
    if message[0] == PASSWORD || is_startup(message) {
        reading.add(kind(LOGIN));
        return;
    }
    let mut strings = message.get(5..).unwrap_or_default().split(|byte| *byte == 0);
    match (message[0], strings.next(), strings.next()) {
        (QUERY, Some(text), _) => reading.execute(&Text::read(text, Dialect::Postgres)),
        (PARSE, Some(name), Some(text)) => {
            reading.prepare(name, Text::read(text, Dialect::Postgres));
        }
        (BIND, _portal, Some(name)) => reading.execute_prepared(name),
        (CLOSE, Some([b'S', name @ ..]), _) => reading.session.prepared.remove(name),
        _ => {}
    }
}
