//! MySQL and MariaDB, as "Client/Server Protocol" in MySQL's source documentation describes them.
//!
//! A statement gets an OK, an error, or a result set. Flags in its last packet say whether the
//! result of another statement follows, and whether a transaction is open.

use super::queue::{Queue, Step, sql_error};
use super::{Matcher, Outcome};
use crate::protocols::messages::NoMessage;
use crate::protocols::mysql::{
    BULK_EXECUTE, CLOSE, EXECUTE, FULL_PACKET_BYTES, GRAMMAR, HEADER_BYTES, LAST_PREPARED, PREPARE,
    QUERY, capabilities_of_login,
};
use crate::protocols::request::LOGIN;

/// The first bytes of `COM_QUIT`, `COM_CHANGE_USER`, `COM_STMT_SEND_LONG_DATA` and `…_FETCH`.
const QUIT: u8 = 0x01;
const CHANGE_USER: u8 = 0x11;
const SEND_LONG_DATA: u8 = 0x18;
const FETCH: u8 = 0x1c;
/// The first bytes of the server's packets.
const OK: u8 = 0x00;
const LOCAL_INFILE: u8 = 0xfb;
const EOF: u8 = 0xfe;
const ERROR: u8 = 0xff;
/// The flags of the server's status.
const IN_TRANSACTION: u16 = 0x01;
const MORE_RESULTS: u16 = 0x08;
const CURSOR_EXISTS: u16 = 0x40;
/// So much of a packet has all that is read of it.
const PREFIX_BYTES: usize = 24;

#[derive(Debug, Default)]
pub(super) struct MySql {
    place: Place,
    /// Whether the last packet was full, so that the next one goes on with it.
    is_continued: bool,
}

/// Where the server is in its response.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Place {
    #[default]
    Start,
    /// In the columns of a result set. A server that does not mark their end stays here.
    Columns,
    Rows,
    /// So many definitions of a prepared statement are left.
    Definitions(u32),
}

impl Matcher for MySql {
    fn read_request(&mut self, bytes: &[u8], queue: &mut Queue) -> Result<usize, NoMessage> {
        let (message, mut verbs) = queue.read(&GRAMMAR, bytes)?;
        match message[3..] {
            _ if capabilities_of_login(message).is_some() => {
                queue.push_text(vec![LOGIN.into()], b"");
            }
            [0, CHANGE_USER, ..] => queue.push_text(vec![LOGIN.into()], b""),
            [0, QUERY | EXECUTE | BULK_EXECUTE, ..] => queue.push_text(verbs, message),
            [0, PREPARE, ..] => {
                queue.push(Step::Prepare, queue.sql(verbs.pop(), message));
                queue.push_text(Vec::new(), b"");
            }
            [0, QUIT, ..] => queue.has_session = false,
            [0, CLOSE | SEND_LONG_DATA, ..] => {}
            [0, command, ..] => {
                if command == FETCH {
                    self.place = Place::Rows;
                }
                queue.push_text(Vec::new(), b"");
            }
            // The further packets of a login, and those of a file.
            _ => {}
        }
        Ok(message.len())
    }

    fn read_response(&mut self, bytes: &[u8], queue: &mut Queue) -> Result<usize, NoMessage> {
        let [low, middle, high, _] = *bytes.first_chunk().ok_or(NoMessage::Unfinished)?;
        let length = HEADER_BYTES + u32::from_le_bytes([low, middle, high, 0]) as usize;
        let end = length.min(HEADER_BYTES + PREFIX_BYTES);
        let prefix = bytes.get(HEADER_BYTES..end).ok_or(NoMessage::Unfinished)?;
        let is_full = length == FULL_PACKET_BYTES;
        // Only a row is that long, and it may begin with any byte.
        if !std::mem::replace(&mut self.is_continued, is_full) && !is_full {
            self.read_packet(prefix, queue);
        }
        Ok(length)
    }
}

impl MySql {
    fn read_packet(&mut self, packet: &[u8], queue: &mut Queue) {
        self.place = match (self.place, packet) {
            // MariaDB reports progress as an error.
            (place, [ERROR, 0xff, 0xff, ..]) => place,
            (_, [ERROR, low, high, rest @ ..]) => fail([*low, *high], rest, queue),
            (Place::Start, [OK, rest @ ..]) if queue.next() == Some(Step::Prepare) => {
                end_preparation(rest, queue)
            }
            (Place::Start, [OK, rest @ ..]) => succeed(status_of_ok(rest), queue),
            // The steps of a login, a request for a file, or the end of definitions.
            (Place::Start, _) if queue.is_next(LOGIN) => Place::Start,
            (Place::Start, [LOCAL_INFILE | EOF, ..]) => Place::Start,
            (Place::Start, _) => Place::Columns,
            (place @ Place::Definitions(_), [EOF, ..]) => place,
            (Place::Definitions(..=1), _) => Place::Start,
            (Place::Definitions(left), _) => Place::Definitions(left - 1),
            (place, &[EOF, _, _, low, high]) => {
                let status = u16::from_le_bytes([low, high]);
                let has_rows = place == Place::Columns && status & CURSOR_EXISTS == 0;
                if has_rows { Place::Rows } else { succeed(status, queue) }
            }
            // With `CLIENT_DEPRECATE_EOF`, rows end with an OK that begins like an EOF.
            (_, [EOF, rest @ ..]) => succeed(status_of_ok(rest), queue),
            (place, _) => place,
        };
    }
}

fn succeed(status: u16, queue: &mut Queue) -> Place {
    if queue.is_next("ROLLBACK") {
        queue.roll_back();
    }
    queue.answer(Outcome::Ok);
    if status & IN_TRANSACTION == 0 {
        queue.commit();
    }
    if status & MORE_RESULTS == 0 {
        queue.end_request();
    }
    Place::Start
}

fn fail(code: [u8; 2], rest: &[u8], queue: &mut Queue) -> Place {
    let state = rest.strip_prefix(b"#").unwrap_or(b"HY000");
    queue.answer(sql_error(u16::from_le_bytes(code).to_string(), state));
    queue.end_request();
    Place::Start
}

/// Reads the number of a prepared statement, and how many columns and parameters it has.
fn end_preparation(response: &[u8], queue: &mut Queue) -> Place {
    queue.end_request();
    let Some((number, &[a, b, c, d, ..])) = response.split_at_checked(4) else {
        return Place::Start;
    };
    queue.session.prepared.copy(&LAST_PREPARED, number);
    match u32::from(u16::from_le_bytes([a, b])) + u32::from(u16::from_le_bytes([c, d])) {
        0 => Place::Start,
        count => Place::Definitions(count),
    }
}

/// The status follows the number of changed rows, and the last id.
fn status_of_ok(packet: &[u8]) -> u16 {
    after_number(after_number(packet)).first_chunk().map_or(0, |it| u16::from_le_bytes(*it))
}

fn after_number(bytes: &[u8]) -> &[u8] {
    let length = match bytes.first() {
        Some(0xfc) => 3,
        Some(0xfd) => 4,
        Some(0xfe) => 9,
        _ => 1,
    };
    bytes.get(length..).unwrap_or_default()
}
