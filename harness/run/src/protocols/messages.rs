//! What the protocols have in common whose requests are a stream of messages.

use faultline_spec::workload::RequestKind;

use super::request::Protocol;
use super::sql::Prepared;

/// The rules of one protocol.
#[derive(Debug)]
pub(super) struct Grammar {
    pub(super) protocol: Protocol,
    /// Whether a request that begins with these bytes has this protocol, and no other.
    pub(super) recognises: fn(&[u8]) -> bool,
    /// Returns the length of the first message, which may exceed the bytes that have arrived.
    pub(super) length: fn(&[u8]) -> Result<usize, NoMessage>,
    /// Notes what a whole message asks for.
    pub(super) read: fn(&[u8], &mut Reading<'_>),
}

/// Why some bytes do not begin with a whole message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NoMessage {
    Unfinished,
    Malformed,
}

/// What a connection remembers from one request to the next.
#[derive(Debug, Default)]
pub(super) struct Session {
    pub(super) prepared: Prepared,
    /// Whether the client has turned on encryption or compression.
    pub(super) is_opaque: bool,
    /// Whether the current request has prepared a statement.
    pub(super) has_prepared: bool,
}

/// What is known of a request while its messages are read.
pub(super) struct Reading<'a> {
    pub(super) session: &'a mut Session,
    /// The beginning of its response.
    pub(super) response: &'a [u8],
    pub(super) kinds: Vec<RequestKind>,
    /// The first word of each statement that its last text of SQL executes or prepares.
    pub(super) verbs: Vec<String>,
    /// Whether every message so far was understood.
    pub(super) is_complete: bool,
}

impl Grammar {
    /// Splits off the first message.
    pub(super) fn split<'a>(&self, bytes: &'a [u8]) -> Result<(&'a [u8], &'a [u8]), NoMessage> {
        bytes.split_at_checked((self.length)(bytes)?).ok_or(NoMessage::Unfinished)
    }

    pub(super) fn has_only_whole_messages(&self, mut bytes: &[u8]) -> bool {
        while let Ok((_, rest)) = self.split(bytes) {
            bytes = rest;
        }
        bytes.is_empty()
    }
}

impl<'a> Reading<'a> {
    pub(super) fn new(session: &'a mut Session, response: &'a [u8]) -> Self {
        Self { session, response, kinds: Vec::new(), verbs: Vec::new(), is_complete: true }
    }

    pub(super) fn add(&mut self, kind: RequestKind) {
        if self.kinds.last() != Some(&kind) {
            self.kinds.push(kind);
        }
    }
}

/// Returns the length of a message that begins with the length of its content, in four bytes.
pub(super) fn length_of_frame(bytes: &[u8]) -> Result<usize, NoMessage> {
    let header = bytes.first_chunk().ok_or(NoMessage::Unfinished)?;
    Ok(header.len() + u32::from_be_bytes(*header) as usize)
}
