//! Matches the responses on one connection with the statements that they answer.
//!
//! For example, JDBC sends `BEGIN` and `INSERT` together, and only the second gets an error. Each
//! protocol has a [`Matcher`], which puts what the client sends into a [`Queue`], and takes it out
//! as the server answers. The result does not depend on where TCP splits the data.

mod http;
mod mysql;
mod postgres;
mod queue;
mod redis;
#[cfg(test)]
mod tests;
mod zookeeper;

use std::fmt::Debug;
use std::time::Duration;

use faultline_net::REQUEST_BYTES_MAX;
use faultline_net::http::RequestHead;

use self::queue::Queue;
use super::messages::NoMessage;
use super::reader::GRAMMARS;
use super::request::Protocol;

/// So much is kept of a request whose protocol is not known.
const UNREAD_BYTES_MAX: usize = 200;

/// One command, statement or request of HTTP.
#[derive(Clone, Debug, Default)]
pub(crate) struct Statement {
    /// `INSERT`, or `PUT` and `PUT /orders/*`. It has none if the server spoke unasked.
    pub(crate) kinds: Vec<String>,
    pub(crate) is_write: bool,
    /// Whether a healthy server may keep it waiting, as it does `BLPOP`.
    pub(crate) may_block: bool,
    /// The hash of its bytes.
    pub(crate) digest: u64,
    pub(crate) began: Duration,
}

/// What became of a statement.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Outcome {
    Ok,
    /// An error that is about the request or the data, such as 404 or a duplicate key.
    Result(String),
    /// An error with which the server says that it cannot serve, such as 503 or `READONLY`.
    ServerError(String),
    /// The server refused, reset or closed the connection.
    Broken,
    /// The client gave up.
    TimedOut,
    /// It still waits.
    Hanging,
    /// Its protocol cannot be read.
    Unread,
}

#[derive(Clone, Debug)]
pub(crate) struct Answer {
    pub(crate) statement: Statement,
    pub(crate) outcome: Outcome,
    /// How many writes it acknowledges. Those of a transaction count when that commits.
    pub(crate) acknowledged: u64,
}

/// The rules of one protocol. Each method reads the message with which the bytes begin, and returns
/// its length. That may exceed the bytes, and the rest is then skipped.
trait Matcher: Debug + Send {
    fn read_request(&mut self, bytes: &[u8], queue: &mut Queue) -> Result<usize, NoMessage>;
    fn read_response(&mut self, bytes: &[u8], queue: &mut Queue) -> Result<usize, NoMessage>;
}

#[derive(Debug, Default)]
pub(crate) struct Dialogue {
    /// None unless it is known where the next messages begin.
    matcher: Option<Box<dyn Matcher>>,
    queue: Queue,
    requests: Input,
    responses: Input,
    /// The beginning of what the client has sent without a matcher, since the last response.
    unread: Vec<u8>,
}

/// The data of one direction.
#[derive(Debug, Default)]
struct Input {
    unfinished: Vec<u8>,
    /// How many bytes are left of a message that has been read.
    skipped: usize,
}

impl Outcome {
    pub(crate) fn code(&self) -> Option<&str> {
        match self {
            Self::Result(code) | Self::ServerError(code) => Some(code),
            _ => None,
        }
    }
}

impl Answer {
    pub(crate) fn new(statement: Statement, outcome: Outcome) -> Self {
        Self { statement, outcome, acknowledged: 0 }
    }
}

impl Dialogue {
    /// Reads data of the client.
    pub(crate) fn send(&mut self, bytes: &[u8], now: Duration) {
        self.queue.now = now;
        if self.matcher.is_none() && !self.queue.session.is_opaque {
            self.matcher = protocol_of(bytes).and_then(matcher);
        }
        let Some(matcher) = &mut self.matcher else {
            let room = UNREAD_BYTES_MAX - self.unread.len();
            return self.unread.extend(bytes.iter().take(room));
        };
        let read = self.requests.add(bytes, |it| matcher.read_request(it, &mut self.queue));
        if read.is_err() || self.queue.is_full() || self.queue.session.is_opaque {
            self.lose_track();
        }
    }

    /// Reads data of the server.
    pub(crate) fn receive(&mut self, bytes: &[u8]) {
        let Some(matcher) = &mut self.matcher else { return self.answer_unread(bytes) };
        if self.responses.add(bytes, |it| matcher.read_response(it, &mut self.queue)).is_err() {
            self.lose_track();
        }
    }

    /// Forgets what waits for a response, until a request begins that can be recognised.
    pub(crate) fn lose_track(&mut self) {
        self.matcher = None;
        self.requests = Input::default();
        self.responses = Input::default();
        self.queue.clear();
        self.queue.report(Outcome::Unread);
    }

    /// Ends all statements that wait for a response.
    pub(crate) fn end(&mut self, outcome: &Outcome) {
        self.answer_unread(b"");
        self.queue.end_all(outcome);
    }

    /// Whether the server would surprise its client by closing the connection now.
    pub(crate) fn expects_connection(&self) -> bool {
        self.matcher.is_some() && self.queue.has_session
    }

    /// Returns when the oldest statement without a response began, unless that may block.
    pub(crate) fn waiting_since(&self) -> Option<Duration> {
        self.queue.oldest().filter(|it| !it.may_block).map(|it| it.began)
    }

    /// Takes the answers since the last call.
    pub(crate) fn answers(&mut self) -> Vec<Answer> {
        std::mem::take(&mut self.queue.answers)
    }

    fn answer_unread(&mut self, response: &[u8]) {
        let request = std::mem::take(&mut self.unread);
        if !request.is_empty() && !redis::read_inline(&request, response, &mut self.queue) {
            self.queue.report(Outcome::Unread);
        }
    }
}

impl Input {
    /// Reads all messages that are complete now. Fails if the data is not of the protocol.
    fn add(
        &mut self,
        bytes: &[u8],
        mut read: impl FnMut(&[u8]) -> Result<usize, NoMessage>,
    ) -> Result<(), NoMessage> {
        self.unfinished.extend(bytes);
        let mut start = self.skipped;
        while let Some(rest @ [_, ..]) = self.unfinished.get(start..) {
            match read(rest) {
                Ok(length) => start = start.saturating_add(length),
                Err(NoMessage::Unfinished) if rest.len() < REQUEST_BYTES_MAX => break,
                Err(error) => return Err(error),
            }
        }
        self.skipped = start.saturating_sub(self.unfinished.len());
        self.unfinished.drain(..start - self.skipped);
        self.unfinished.shrink_to(2 * self.unfinished.len());
        Ok(())
    }
}

/// Returns the code of the first error in the beginning of a response.
pub(super) fn first_error(protocol: Protocol, response: &[u8]) -> Option<String> {
    let mut dialogue = Dialogue { matcher: matcher(protocol), ..Dialogue::default() };
    dialogue.receive(response);
    dialogue.answers().iter().find_map(|answer| answer.outcome.code()).map(String::from)
}

fn protocol_of(request: &[u8]) -> Option<Protocol> {
    let grammar = GRAMMARS.into_iter().find(|grammar| (grammar.recognises)(request));
    grammar.map(|it| it.protocol).or_else(|| RequestHead::read(request).map(|_| Protocol::Http))
}

fn matcher(protocol: Protocol) -> Option<Box<dyn Matcher>> {
    match protocol {
        Protocol::Http => Some(Box::<http::Http>::default()),
        Protocol::Redis => Some(Box::<redis::Redis>::default()),
        Protocol::Postgres => Some(Box::<postgres::Postgres>::default()),
        Protocol::MySql => Some(Box::<mysql::MySql>::default()),
        Protocol::ZooKeeper => Some(Box::new(zookeeper::ZooKeeper)),
        Protocol::Kafka | Protocol::Tls | Protocol::Unknown => None,
    }
}
