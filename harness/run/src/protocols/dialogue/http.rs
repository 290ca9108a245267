//! HTTP/1, whose responses come in the order of their requests (RFC 9112, section 9.3.2).

use faultline_net::http::{Framing, Message, RequestHead, status};

use super::queue::{Queue, Step};
use super::{Matcher, Outcome, Statement};
use crate::protocols::http;
use crate::protocols::messages::NoMessage;

/// The methods that change nothing (RFC 9110, section 9.2.1).
const SAFE_METHODS: [&str; 4] = ["GET", "HEAD", "OPTIONS", "TRACE"];

/// The messages that have begun, and not yet ended.
#[derive(Debug, Default)]
pub(super) struct Http {
    request: Option<Message>,
    response: Option<Message>,
}

impl Matcher for Http {
    fn read_request(&mut self, bytes: &[u8], queue: &mut Queue) -> Result<usize, NoMessage> {
        if self.request.is_none() {
            // Servers ignore empty lines before a request.
            if matches!(bytes[0], b'\r' | b'\n') {
                return Ok(1);
            }
            let statement = statement(head(bytes)?, queue).ok_or(NoMessage::Malformed)?;
            queue.push(Step::Execute, statement);
            self.request = Some(Message::new(Framing::Request));
        }
        go_on(&mut self.request, bytes)
    }

    fn read_response(&mut self, bytes: &[u8], queue: &mut Queue) -> Result<usize, NoMessage> {
        if self.response.is_none() {
            let status = status(head(bytes)?).ok_or(NoMessage::Malformed)?;
            let is_to_head = queue.is_next("HEAD");
            self.response = Some(Message::new(Framing::Response { is_to_head }));
            match status {
                // The connection goes on with another protocol.
                101 => return Err(NoMessage::Malformed),
                100..200 => {}
                _ => queue.answer(outcome(status)),
            }
            queue.commit();
        }
        go_on(&mut self.response, bytes)
    }
}

/// Returns the head of a message, up to its empty line.
fn head(bytes: &[u8]) -> Result<&[u8], NoMessage> {
    let mut length = 0;
    for line in bytes.split_inclusive(|byte| *byte == b'\n') {
        length += line.len();
        if matches!(line, b"\r\n" | b"\n") {
            return Ok(&bytes[..length]);
        }
    }
    Err(NoMessage::Unfinished)
}

/// `PUT /keys/k7` counts as `PUT` and as `PUT /keys/*`: the path may name either the operation or
/// a key that is never used again.
fn statement(head: &[u8], queue: &Queue) -> Option<Statement> {
    let method = RequestHead::read(head)?.method;
    let kinds = vec![method.into(), http::read(head)?.kinds.pop()?.name];
    Some(Statement { is_write: !SAFE_METHODS.contains(&method), ..queue.statement(kinds, head) })
}

fn outcome(status: u16) -> Outcome {
    match status {
        200..300 => Outcome::Ok,
        // Forbidden, Request Timeout, Misdirected Request and Too Many Requests refuse to serve.
        403 | 408 | 421 | 429 | 500.. => Outcome::ServerError(status.to_string()),
        _ => Outcome::Result(status.to_string()),
    }
}

fn go_on(message: &mut Option<Message>, bytes: &[u8]) -> Result<usize, NoMessage> {
    let length = message.as_mut().and_then(|it| it.read(bytes).ok());
    message.take_if(|it| it.has_ended());
    length.ok_or(NoMessage::Malformed)
}
