//! PostgreSQL, as the section "Message Flow" of its manual describes it.
//!
//! Each statement ends with one message. After an error, the server skips the rest of the request,
//! and then says that it is ready.

use std::collections::BTreeMap;

use super::queue::{Queue, Step, sql_error};
use super::{Matcher, Outcome, Statement};
use crate::protocols::messages::NoMessage;
use crate::protocols::postgres::GRAMMAR;

/// The most portals that are remembered for one connection.
const PORTALS_MAX: usize = 1_000;
/// The SQLSTATE of a statement that was not executed, because its transaction had failed.
const IN_FAILED_TRANSACTION: &[u8] = b"25P02";

#[derive(Debug, Default)]
pub(super) struct Postgres {
    /// The statements that are bound to values, by the names of their portals.
    portals: BTreeMap<Vec<u8>, Statement>,
    /// Whether the client has asked for encryption, to which the server responds with one byte.
    awaits_encryption: bool,
}

impl Matcher for Postgres {
    fn read_request(&mut self, bytes: &[u8], queue: &mut Queue) -> Result<usize, NoMessage> {
        let (message, mut verbs) = queue.read(&GRAMMAR, bytes)?;
        let content = message.get(5..).unwrap_or_default();
        let portal = content.split(|byte| *byte == 0).next().unwrap_or_default();
        match message {
            [0, 0, 0, 8, ..] => {
                self.awaits_encryption = true;
                queue.push(Step::Prepare, queue.sql(verbs.pop(), b""));
            }
            // StartupMessage, Query and FunctionCall.
            [0, _, _, _, 0, 3, ..] | [b'Q' | b'F', ..] => queue.push_text(verbs, message),
            [b'P', ..] => queue.push(Step::Prepare, queue.sql(verbs.pop(), message)),
            [b'B', ..] => {
                if self.portals.len() == PORTALS_MAX {
                    self.portals.clear();
                }
                self.portals.insert(portal.into(), queue.sql(verbs.pop(), message));
            }
            [b'E', ..] => {
                let bound = self.portals.get(portal).cloned().unwrap_or_default();
                queue.push(Step::Execute, Statement { began: queue.now, ..bound });
            }
            [b'S', ..] => queue.push(Step::Sync, queue.sql(None, b"")),
            [b'X', ..] => queue.has_session = false,
            _ => {}
        }
        Ok(message.len())
    }

    fn read_response(&mut self, bytes: &[u8], queue: &mut Queue) -> Result<usize, NoMessage> {
        if std::mem::take(&mut self.awaits_encryption) {
            queue.skip(Step::Prepare);
            queue.session.is_opaque = bytes[0] != b'N';
            return if queue.session.is_opaque { Err(NoMessage::Malformed) } else { Ok(1) };
        }
        let [letter, size @ ..] = *bytes.first_chunk::<5>().ok_or(NoMessage::Unfinished)?;
        let length = 1 + u32::from_be_bytes(size) as usize;
        if length < 5 || !letter.is_ascii_alphanumeric() {
            return Err(NoMessage::Malformed);
        }
        // Rows may be large, so they are skipped as they arrive.
        if matches!(letter, b'D' | b'd') {
            return Ok(length);
        }
        read_message(letter, bytes.get(5..length).ok_or(NoMessage::Unfinished)?, queue);
        Ok(length)
    }
}

fn read_message(letter: u8, content: &[u8], queue: &mut Queue) {
    match (letter, content) {
        // ParseComplete.
        (b'1', _) => queue.skip(Step::Prepare),
        // CommandComplete, EmptyQueryResponse and PortalSuspended.
        (b'C' | b'I' | b's', _) => {
            if content == b"ROLLBACK\0" {
                queue.roll_back();
            }
            queue.answer(Outcome::Ok);
        }
        (b'E', _) => read_error(content, queue),
        // CopyInResponse. The server ignores each Sync until the data has ended.
        (b'G', _) => queue.remove_all(Step::Sync),
        // ReadyForQuery, which says whether the session is idle or in a transaction.
        (b'Z', _) => {
            if queue.is_next("login") {
                queue.answer(Outcome::Ok);
            }
            queue.end_request();
            if content == b"I" {
                queue.commit();
            }
        }
        _ => {}
    }
}

/// Reads an ErrorResponse, which has the SQLSTATE in its field `C`.
fn read_error(fields: &[u8], queue: &mut Queue) {
    let mut fields = fields.split(|byte| *byte == 0);
    let state = fields.find_map(|field| field.strip_prefix(b"C")).unwrap_or_default();
    queue.roll_back();
    if state != IN_FAILED_TRANSACTION {
        let code = String::from_utf8_lossy(&state[..state.len().min(5)]);
        queue.answer(sql_error(code.into(), state));
    }
}
