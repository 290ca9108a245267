//! ZooKeeper, which answers in order. Pings and notifications have negative numbers, and are left
//! out.

use super::queue::{Queue, Step};
use super::{Matcher, Outcome, Statement};
use crate::protocols::messages::{NoMessage, length_of_frame};
use crate::protocols::request::LOGIN;
use crate::protocols::zookeeper::{GRAMMAR, is_connect};

/// The opcodes that create, delete or change a node.
const WRITES: [u8; 7] = [1, 2, 5, 14, 15, 19, 21];
const CLOSE_SESSION: [u8; 4] = (-11_i32).to_be_bytes();

#[derive(Debug)]
pub(super) struct ZooKeeper;

impl Matcher for ZooKeeper {
    fn read_request(&mut self, bytes: &[u8], queue: &mut Queue) -> Result<usize, NoMessage> {
        let (message, names) = queue.read(&GRAMMAR, bytes)?;
        match message[4..] {
            _ if is_connect(message) => {
                queue.push(Step::Execute, queue.statement(vec![LOGIN.into()], b""));
            }
            [0..0x80, _, _, _, a, b, c, d, ref arguments @ ..] => {
                queue.has_session = [a, b, c, d] != CLOSE_SESSION;
                let statement = queue.statement(names, arguments);
                if queue.has_session {
                    let is_write = WRITES.contains(&d);
                    queue.push(Step::Execute, Statement { is_write, ..statement });
                }
            }
            _ => {}
        }
        Ok(message.len())
    }

    fn read_response(&mut self, bytes: &[u8], queue: &mut Queue) -> Result<usize, NoMessage> {
        let length = length_of_frame(bytes)?;
        // The header has the length, the number of the request, a zxid and the error.
        match *bytes.first_chunk::<20>().ok_or(NoMessage::Unfinished)? {
            _ if queue.is_next(LOGIN) => queue.answer(Outcome::Ok),
            [_, _, _, _, 0..0x80, .., a, b, c, d] => {
                queue.answer(outcome(i32::from_be_bytes([a, b, c, d])));
                queue.commit();
            }
            _ => {}
        }
        Ok(length)
    }
}

fn outcome(code: i32) -> Outcome {
    match code {
        0 => Outcome::Ok,
        // The errors of the system, an expired or moved session, and a server that only reads.
        -99..0 | -112 | -118 | -119 => Outcome::ServerError(code.to_string()),
        _ => Outcome::Result(code.to_string()),
    }
}
