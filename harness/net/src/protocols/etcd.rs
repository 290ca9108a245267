//! The protocol between members of etcd (`server/etcdserver/api/rafthttp`). A member asks another
//! for two streams, whose responses never end: one of appended entries, one of all other messages.
//! A message that has no stream is posted. TLS cannot be read.

use std::collections::VecDeque;
use std::hash::{DefaultHasher, Hash, Hasher};

use faultline_spec::workload::MessageKind;

use super::http::{Messages, Part};
use super::protobuf::{Value, fields, put_bytes, put_number};
use super::{Content, Decoder, End, Entry, Message, Order, Piece, Unreadable};

/// The longest message, and the most bytes that wait for the rest of one.
const MESSAGE_BYTES_MAX: u64 = 16 << 20;
/// The types of messages (`raftpb.MessageType`).
const PROPOSE: u64 = 2;
const APPEND: u64 = 3;
const APPEND_REPLY: u64 = 4;
const VOTE: u64 = 5;
const VOTE_REPLY: u64 = 6;
const SNAPSHOT: u64 = 7;
const HEARTBEAT: u64 = 8;
const HEARTBEAT_REPLY: u64 = 9;
const TRANSFER_LEADER: u64 = 13;
const TIMEOUT_NOW: u64 = 14;
const READ_INDEX: u64 = 15;
const READ_INDEX_REPLY: u64 = 16;
const PRE_VOTE: u64 = 17;
const PRE_VOTE_REPLY: u64 = 18;

/// The numbers of the fields of `raftpb.Message`.
const FIELD_TYPE: u64 = 1;
const FIELD_TO: u64 = 2;
const FIELD_FROM: u64 = 3;
const FIELD_TERM: u64 = 4;
const FIELD_LOG_TERM: u64 = 5;
const FIELD_INDEX: u64 = 6;
const FIELD_ENTRIES: u64 = 7;
const FIELD_COMMIT: u64 = 8;
const FIELD_REJECT: u64 = 10;

/// The first byte of a frame in the stream of appends. A keep-alive has no content.
const FRAME_KEEP_ALIVE: u8 = 0;
/// Entries that follow the last ones, in the same term.
const FRAME_ENTRIES: u8 = 1;
/// A complete message.
const FRAME_MESSAGE: u8 = 2;

/// What a request asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Asked {
    Stream(Stream),
    /// To take a message.
    Posted,
    /// To take a message with its length in front, and a snapshot behind it.
    Snapshot,
    Other,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stream {
    Appends,
    Messages,
}

/// A connection between two members.
#[derive(Debug)]
pub(super) struct Etcd {
    requests: Messages,
    responses: Messages,
    /// The requests without a response.
    asked: VecDeque<Asked>,
    /// The stream that is the body of the current response.
    stream: Option<Stream>,
    /// The bytes to forward of a request whose message is not complete yet.
    request: Vec<u8>,
    /// The body of that request so far.
    posted: Vec<u8>,
    /// The unread bytes of the stream, which end in the middle of a message.
    rest: Vec<u8>,
    /// How long that has to be before it is worth reading again.
    wanted: usize,
    /// The last message in the stream of appends, without its entries. The next may continue it.
    last: RaftMessage,
}

impl Default for Etcd {
    fn default() -> Self {
        Self {
            requests: Messages::new(false),
            responses: Messages::new(true),
            asked: VecDeque::new(),
            stream: None,
            request: Vec::new(),
            posted: Vec::new(),
            rest: Vec::new(),
            wanted: 0,
            last: RaftMessage::default(),
        }
    }
}

impl Decoder for Etcd {
    fn read(&mut self, from: End, bytes: &[u8]) -> Vec<Piece> {
        let mut pieces = Vec::new();
        let sent = |etcd: &mut Self| match from {
            End::Dialer => etcd.requests.next(),
            End::Listener => etcd.responses.next(),
        };
        match from {
            End::Dialer => self.requests.push(bytes),
            End::Listener => self.responses.push(bytes),
        }
        loop {
            match (sent(self), from) {
                (Ok(None), _) => return pieces,
                (Ok(Some(part)), End::Dialer) => self.request(part, &mut pieces),
                (Ok(Some(part)), End::Listener) => self.response(part, &mut pieces),
                (Err(Unreadable), _) => self.give_up(from, &mut pieces),
            }
        }
    }

    fn rest(&mut self, from: End) -> Vec<u8> {
        let begun = self.take_incomplete(from);
        let unread = match from {
            End::Dialer => self.requests.rest(),
            End::Listener => self.responses.rest(),
        };
        [begun, unread].concat()
    }
}

impl Etcd {
    /// Takes a part of a request. One that posts a message is complete when the message is.
    fn request(&mut self, part: Part, pieces: &mut Vec<Piece>) {
        self.request.extend(self.requests.bytes(&part));
        let is_end = part == Part::End;
        match part {
            Part::Request(method, path) => self.asked.push_back(asked(&method, &path)),
            Part::Data(data) if self.posts() => self.posted.extend(data),
            _ => {}
        }
        let message = match self.asked.back() {
            Some(Asked::Posted) if is_end => RaftMessage::read(&self.posted).map(Some),
            Some(Asked::Snapshot) => Bytes { bytes: &self.posted, wanted: 0 }.message(),
            _ => Ok(None),
        };
        let is_long = self.posted.len() as u64 > MESSAGE_BYTES_MAX;
        let is_incomplete = matches!(message, Ok(None)) && self.posts();
        let may_grow = !is_end && !is_long;
        if is_incomplete && may_grow {
            return;
        }

        if self.posts()
            && let Some(asked) = self.asked.back_mut()
        {
            *asked = Asked::Other;
        }
        self.posted.clear();
        let bytes = std::mem::take(&mut self.request);
        match message {
            Ok(Some(message)) => {
                let message = Message { order: Order::None, in_turn: true, ..message.into() };
                pieces.push(Piece::Message(message, bytes));
            }
            Ok(None) if !is_long => pieces.push(Piece::Bytes(bytes)),
            Ok(None) | Err(Unreadable) => {
                pieces.extend([Piece::Unreadable, Piece::Bytes(bytes)]);
            }
        }
    }

    /// Passes on what waits for more, because what follows cannot be decoded.
    fn give_up(&mut self, end: End, pieces: &mut Vec<Piece>) {
        let bytes = self.take_incomplete(end);
        match end {
            End::Dialer => self.asked.clear(),
            End::Listener => self.stream = None,
        }
        pieces.extend([Piece::Unreadable, Piece::Bytes(bytes)]);
    }

    /// Takes what came of a message that is not complete.
    fn take_incomplete(&mut self, end: End) -> Vec<u8> {
        match end {
            End::Dialer => std::mem::take(&mut self.request),
            End::Listener => self.responses.data_bytes(&std::mem::take(&mut self.rest)),
        }
    }

    /// Whether the current request brings a message that is not complete.
    fn posts(&self) -> bool {
        matches!(self.asked.back(), Some(Asked::Posted | Asked::Snapshot))
    }

    fn response(&mut self, part: Part, pieces: &mut Vec<Piece>) {
        match &part {
            Part::Response(status) => {
                let asked = self.asked.pop_front();
                if asked.is_none() {
                    pieces.push(Piece::Unreadable);
                }
                self.stream = match asked {
                    Some(Asked::Stream(stream)) if *status == 200 => Some(stream),
                    _ => None,
                };
            }
            Part::Data(data) => {
                if let Some(stream) = self.stream {
                    self.rest.extend(data);
                    return self.stream(stream, pieces);
                }
            }
            Part::End if self.stream.is_some() => {
                self.stream = None;
                let rest = self.responses.data_bytes(&std::mem::take(&mut self.rest));
                let end = self.responses.bytes(&part);
                return pieces.push(Piece::End([rest, end].concat()));
            }
            Part::End | Part::Request(..) => {}
        }
        pieces.push(Piece::Bytes(self.responses.bytes(&part)));
    }

    /// Takes all whole messages from the stream. Each becomes a chunk of its own.
    fn stream(&mut self, stream: Stream, pieces: &mut Vec<Piece>) {
        if self.rest.len() < self.wanted {
            return;
        }
        let rest = std::mem::take(&mut self.rest);
        let mut left = Bytes { bytes: &rest, wanted: 0 };
        loop {
            let before = left.bytes;
            let next = match stream {
                Stream::Appends => self.append(&mut left),
                Stream::Messages => left.message().map(|message| Some((message?, None))),
            };
            let wanted = before.len().saturating_add(left.wanted);
            match next {
                Ok(Some((message, whole))) => {
                    let bytes = &before[..before.len() - left.bytes.len()];
                    let bytes = self.responses.data_bytes(whole.as_deref().unwrap_or(bytes));
                    pieces.push(Piece::Message(message.into(), bytes));
                }
                Ok(None) if wanted as u64 <= MESSAGE_BYTES_MAX => {
                    self.rest = before.to_vec();
                    self.wanted = wanted;
                    return;
                }
                Ok(None) | Err(Unreadable) => {
                    self.stream = None;
                    let bytes = self.responses.data_bytes(before);
                    return pieces.extend([Piece::Unreadable, Piece::Bytes(bytes)]);
                }
            }
        }
    }

    /// Reads a message from the stream of appends. None until it is there as a whole.
    fn append(&mut self, bytes: &mut Bytes<'_>) -> Result<Option<Streamed>, Unreadable> {
        match bytes.take(1) {
            None => Ok(None),
            Some(&[FRAME_KEEP_ALIVE]) => Ok(Some((RaftMessage::default(), None))),
            Some(&[FRAME_ENTRIES]) => {
                let Some(count) = bytes.number() else { return Ok(None) };
                let mut entries = Vec::new();
                for left in (1..=count).rev() {
                    let Some(entry) = bytes.sized()? else {
                        // The lengths of those behind it, and how far the leader has committed.
                        let numbers = usize::try_from(left).unwrap_or(usize::MAX);
                        bytes.wanted = bytes.wanted.saturating_add(numbers.saturating_mul(8));
                        return Ok(None);
                    };
                    entries.push(entry);
                }
                let Some(commit) = bytes.number() else { return Ok(None) };
                // A fault may drop or reorder this frame, so it is forwarded as a complete message.
                let whole = self.last.continued(&entries, commit);
                let message = RaftMessage::read(&whole)?;
                self.last.index = self.last.index.wrapping_add(count);
                let length = (whole.len() as u64).to_be_bytes();
                Ok(Some((message, Some([&[FRAME_MESSAGE][..], &length, &whole].concat()))))
            }
            Some(&[FRAME_MESSAGE]) => {
                let Some(message) = bytes.message()? else { return Ok(None) };
                let index = message.entries.last().map_or(message.index, |entry| entry.index);
                self.last = RaftMessage { index, entries: Vec::new(), ..message };
                Ok(Some((message, None)))
            }
            Some(_) => Err(Unreadable),
        }
    }
}

fn asked(method: &str, path: &str) -> Asked {
    match (method, path) {
        ("GET", path) if path.starts_with("/raft/stream/msgapp/") => Asked::Stream(Stream::Appends),
        ("GET", path) if path.starts_with("/raft/stream/message/") => {
            Asked::Stream(Stream::Messages)
        }
        ("POST", "/raft") => Asked::Posted,
        ("POST", "/raft/snapshot") => Asked::Snapshot,
        _ => Asked::Other,
    }
}

/// A message of a stream. If its frame only continues the previous one, it comes with a
/// self-contained frame to forward instead.
type Streamed = (RaftMessage, Option<Vec<u8>>);

/// The unread bytes of a stream.
struct Bytes<'a> {
    bytes: &'a [u8],
    /// How many more bytes the last attempt to take some had needed.
    wanted: usize,
}

impl<'a> Bytes<'a> {
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        let Some((taken, rest)) = self.bytes.split_at_checked(length) else {
            self.wanted = length - self.bytes.len();
            return None;
        };
        self.bytes = rest;
        Some(taken)
    }

    fn number(&mut self) -> Option<u64> {
        let bytes = self.take(8)?.try_into().expect("eight bytes");
        Some(u64::from_be_bytes(bytes))
    }

    /// Takes something that begins with its length.
    fn sized(&mut self) -> Result<Option<&'a [u8]>, Unreadable> {
        match self.number() {
            None => Ok(None),
            Some(length) if length > MESSAGE_BYTES_MAX => Err(Unreadable),
            Some(length) => Ok(self.take(length as usize)),
        }
    }

    /// Takes a message that begins with its length.
    fn message(&mut self) -> Result<Option<RaftMessage>, Unreadable> {
        self.sized()?.map(RaftMessage::read).transpose()
    }
}

/// A `raftpb.Message`, as far as it is read. Without a type it only keeps a connection alive.
#[derive(Clone, Debug, Default)]
struct RaftMessage {
    kind: u64,
    to: u64,
    from: u64,
    term: u64,
    index: u64,
    entries: Vec<Entry>,
    commit: u64,
    rejects: bool,
}

impl RaftMessage {
    fn read(bytes: &[u8]) -> Result<Self, Unreadable> {
        let mut message = Self::default();
        for (number, value) in fields(bytes)? {
            match (number, value) {
                (FIELD_TYPE, value) => message.kind = value.number(),
                (FIELD_TO, value) => message.to = value.number(),
                (FIELD_FROM, value) => message.from = value.number(),
                (FIELD_TERM, value) => message.term = value.number(),
                (FIELD_INDEX, value) => message.index = value.number(),
                (FIELD_ENTRIES, Value::Bytes(bytes)) => message.entries.push(entry(bytes)?),
                (FIELD_COMMIT, value) => message.commit = value.number(),
                (FIELD_REJECT, value) => message.rejects = value.number() > 0,
                _ => {}
            }
        }
        Ok(message)
    }

    /// Encodes a message with the entries that follow this one in the same term.
    fn continued(&self, entries: &[&[u8]], commit: u64) -> Vec<u8> {
        let mut message = Vec::new();
        put_number(&mut message, FIELD_TYPE, APPEND);
        put_number(&mut message, FIELD_TO, self.to);
        put_number(&mut message, FIELD_FROM, self.from);
        put_number(&mut message, FIELD_TERM, self.term);
        // The entry before these has the same term.
        put_number(&mut message, FIELD_LOG_TERM, self.term);
        put_number(&mut message, FIELD_INDEX, self.index);
        for entry in entries {
            put_bytes(&mut message, FIELD_ENTRIES, entry);
        }
        put_number(&mut message, FIELD_COMMIT, commit);
        message
    }

    fn message_kind(&self) -> Option<MessageKind> {
        Some(match self.kind {
            PROPOSE => MessageKind::PROPOSE,
            APPEND if !self.entries.is_empty() => MessageKind::APPEND_ENTRIES,
            // A heartbeat without a sender keeps the connection alive.
            HEARTBEAT if self.from == 0 && self.term == 0 => return None,
            APPEND | HEARTBEAT => MessageKind::HEARTBEAT,
            APPEND_REPLY | HEARTBEAT_REPLY => MessageKind::APPEND_REPLY,
            VOTE => MessageKind::REQUEST_VOTE,
            VOTE_REPLY => MessageKind::REQUEST_VOTE_REPLY,
            SNAPSHOT => MessageKind::INSTALL_SNAPSHOT,
            TRANSFER_LEADER => MessageKind::TRANSFER_LEADER,
            TIMEOUT_NOW => MessageKind::TIMEOUT_NOW,
            READ_INDEX => MessageKind::READ_INDEX,
            READ_INDEX_REPLY => MessageKind::READ_INDEX_REPLY,
            PRE_VOTE => MessageKind::PRE_VOTE,
            PRE_VOTE_REPLY => MessageKind::PRE_VOTE_REPLY,
            _ => return None,
        })
    }
}

impl From<RaftMessage> for Message {
    fn from(message: RaftMessage) -> Self {
        let kind = message.message_kind();
        let RaftMessage { kind: number, term, index, entries, commit, rejects, .. } = message;
        let (term, content) = match number {
            PRE_VOTE | PRE_VOTE_REPLY => (0, Content::Nothing), // They name a term to come.
            _ if term == 0 => (0, Content::Nothing),            // It is forwarded.
            APPEND | SNAPSHOT | HEARTBEAT => (term, Content::Leads { entries, commit }),
            APPEND_REPLY if !rejects => (term, Content::Has(index)),
            VOTE => (term, Content::Stands),
            VOTE_REPLY if !rejects => (term, Content::Votes),
            _ => (term, Content::Nothing),
        };
        let is_deferred = matches!(number, APPEND_REPLY | VOTE_REPLY);
        let order = if is_deferred { Order::Deferred } else { Order::Immediate };
        Self { kind, term, content, order, in_turn: false }
    }
}

/// Reads a `raftpb.Entry`.
fn entry(bytes: &[u8]) -> Result<Entry, Unreadable> {
    let mut index = 0;
    let mut term = 0;
    let mut kind = 0;
    let mut content = DefaultHasher::new();
    for (number, value) in fields(bytes)? {
        match (number, value) {
            (2, value) => term = value.number(),
            (3, value) => index = value.number(),
            (1, value) => kind = value.number(),
            (number, Value::Bytes(bytes)) => (number, bytes).hash(&mut content),
            (number, Value::Number(value)) => (number, value).hash(&mut content),
        }
    }
    kind.hash(&mut content);
    // Members list each other in term 1, and the first election is that of term 2.
    let is_bootstrap = kind > 0 && term == 1;
    let changes_members = kind > 0 && term != 1;
    Ok(Entry { index, term, content: content.finish(), is_bootstrap, changes_members })
}
