//! Reads the messages of Raft between nodes of unmodified programs, from their TCP connections.
//! What is observed on the wire is written like the trace of the reference node, and goes through
//! the same checks (`raft::wire` in the checker). Faults can wait for these messages.
//!
//! A [`Decoder`] finds the messages in a connection, one for each protocol, and `wire_trace`
//! records what they prove. The [`ProtocolReader`] only listens: `tcp` puts the segments that pass
//! the switch in order. If faults are to affect single messages, the [`ProtocolRelay`] stands
//! between the nodes, and forwards their connections message by message.

mod etcd;
mod hashicorp;
mod http;
mod message_pack;
mod protobuf;
mod reader;
mod relay;
mod tcp;
mod terms;
#[cfg(test)]
mod tests;
mod transcript;
mod voters;
mod wire_trace;

use faultline_spec::workload::{MessageKind, Protocol};
use serde_json::Value;

pub(super) use self::reader::ProtocolReader;
pub(super) use self::relay::{ProtocolRelay, Proxy};
pub(super) use self::tcp::Segment;
pub use self::transcript::Reading;
use super::messages::{self, Details};

/// Creates the decoder for a new connection.
fn decoder(protocol: Protocol) -> Box<dyn Decoder> {
    match protocol {
        Protocol::EtcdRaft => Box::<etcd::Etcd>::default(),
        Protocol::HashicorpRaft => Box::<hashicorp::Hashicorp>::default(),
    }
}

/// The end of a connection that sent something.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum End {
    Dialer,
    Listener,
}

/// Finds the messages in one connection.
trait Decoder: Send {
    /// Takes the next bytes that one end sent, and returns what they complete.
    fn read(&mut self, from: End, bytes: &[u8]) -> Vec<Piece>;

    /// Takes the bytes of one end that are in no piece yet, such as the beginning of a message.
    fn rest(&mut self, from: End) -> Vec<u8>;
}

/// A part of what one end of a connection sent. All parts together are equivalent to the original.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Piece {
    /// A message, and the bytes that carry it.
    Message(Message, Vec<u8>),
    /// What is between the messages.
    Bytes(Vec<u8>),
    /// The end of a stream. None of its messages may follow.
    End(Vec<u8>),
    /// The next bytes are not what the protocol allows. They follow unread, as does all that comes
    /// after them.
    Unreadable,
}

/// The bytes of a connection cannot be understood.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Unreadable;

/// A message between two nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Message {
    /// None if it only keeps the connection alive.
    kind: Option<MessageKind>,
    /// 0 if it names no term that anybody is in.
    term: u64,
    content: Content,
    order: Order,
    /// Whether it is a request or the response to one, so that the connection waits for it. Nodes
    /// make several requests at once, and their order means nothing.
    in_turn: bool,
}

impl Message {
    /// Describes the message for faults and the journal. None if it only keeps the connection
    /// alive.
    fn described(&self) -> Option<messages::Message> {
        let kind = self.kind?;
        let details: Vec<(_, Value)> = match &self.content {
            Content::Leads { entries, commit } if kind != MessageKind::INSTALL_SNAPSHOT => {
                vec![("entries", entries.len().into()), ("commit", (*commit).into())]
            }
            Content::Votes => vec![("granted", true.into())],
            Content::Has(index) => {
                vec![("accepted", true.into()), ("match_index", (*index).into())]
            }
            Content::Leads { .. } | Content::Stands | Content::Nothing => Vec::new(),
        };
        let term = if self.term > 0 { Some(self.term) } else { None };
        let single = self.in_turn || Protocol::EtcdRaft.is_request(kind);
        Some(messages::Message { kind, term, details: Details(details), single })
    }
}

/// What the protocol guarantees about when a message was created.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Order {
    /// Nothing. Several workers of etcd post messages at the same time.
    None,
    /// In a stream of etcd: after all that its sender had sent when the stream was opened, and
    /// after all that precedes it in the stream.
    Immediate,
    /// Like `Immediate`, but only among deferred messages. Since 3.6, etcd sends replies to vote
    /// requests and appends after the other messages of a batch, which may have a higher term.
    Deferred,
    /// No guarantee, but it has a reply. A deposed leader of hashicorp/raft may still send requests
    /// of its term, on connections that it also uses for later terms.
    Request,
    /// After its request was sent, and after the replies before it. `term` is the one that its
    /// sender was in, or 0 if it names none.
    Reply { term: u64 },
}

/// What a message says, as far as a rule of Raft can be checked by it.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Content {
    /// A leader sends entries of its log, reports how far it is committed, or both.
    Leads { entries: Vec<Entry>, commit: u64 },
    /// A candidate asks for votes.
    Stands,
    /// A node grants its vote.
    Votes,
    /// A follower has the log of the leader up to this index.
    Has(u64),
    /// Nothing that a rule can be checked by.
    Nothing,
}

/// An entry of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Entry {
    index: u64,
    term: u64,
    /// A hash of its content.
    content: u64,
    /// Whether servers write it themselves when they form a cluster. No leader created it, so its
    /// index and term do not determine its content.
    is_bootstrap: bool,
    /// Whether the voters after it may be others than the initial members.
    changes_members: bool,
}
