//! The protocol of the library hashicorp/raft, which Consul and Nomad use without TLS unless they
//! are configured to. A request is a byte for its type and a map in MessagePack. The response to it
//! is the text of an error, which may be empty, and another map.

use std::collections::VecDeque;
use std::hash::{DefaultHasher, Hash, Hasher};

use faultline_spec::workload::MessageKind;
use rmpv::ValueRef;
use rmpv::decode::read_value_ref;

use super::message_pack::Pairs;
use super::{Content, Decoder, End, Entry, Message, Order, Piece, Unreadable};

/// The most bytes that wait for the rest of a request or a response.
const WAITING_MAX: usize = 16 << 20;
/// The most requests that wait for their responses.
const PENDING_MAX: usize = 1 << 16;
/// The types of entries that list the members. Protocol versions before 3 use the first two.
const CONFIGURATIONS: [u64; 3] = [2, 3, 5];

const APPEND_ENTRIES: u8 = 0;
const REQUEST_VOTE: u8 = 1;
const INSTALL_SNAPSHOT: u8 = 2;
const TIMEOUT_NOW: u8 = 3;
/// The last type of request.
const REQUEST_PRE_VOTE: u8 = 4;

/// A request without a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Asked {
    /// A leader wants a follower to have its log up to this index.
    Append {
        term: u64,
        last: u64,
    },
    Vote {
        term: u64,
    },
    PreVote,
    Snapshot,
    TimeoutNow,
}

/// A connection between two servers.
#[derive(Debug, Default)]
pub(super) struct Hashicorp {
    has_begun: bool,
    is_unreadable: bool,
    requests: Pairs,
    responses: Pairs,
    asked: VecDeque<Asked>,
    /// How many bytes of a snapshot are still to come.
    snapshot: u64,
}

impl Decoder for Hashicorp {
    fn read(&mut self, from: End, bytes: &[u8]) -> Vec<Piece> {
        let mut pieces = Vec::new();
        self.waiting(from).push(bytes);
        if !self.is_unreadable {
            let read = match from {
                End::Dialer => self.requests(&mut pieces),
                End::Listener => self.responses(&mut pieces),
            };
            self.is_unreadable = read.is_err()
                || self.waiting(from).bytes().len() > WAITING_MAX
                || self.asked.len() > PENDING_MAX;
            if self.is_unreadable {
                pieces.push(Piece::Unreadable);
            }
        }
        if self.is_unreadable {
            pieces.push(Piece::Bytes(self.rest(from)));
        }
        pieces
    }

    fn rest(&mut self, from: End) -> Vec<u8> {
        self.waiting(from).take(usize::MAX)
    }
}

impl Hashicorp {
    /// Returns what an end sent, as far as it was not read.
    fn waiting(&mut self, end: End) -> &mut Pairs {
        match end {
            End::Dialer => &mut self.requests,
            End::Listener => &mut self.responses,
        }
    }

    fn requests(&mut self, pieces: &mut Vec<Piece>) -> Result<(), Unreadable> {
        while self.read_prefix(pieces)? && !self.requests.bytes().is_empty() {
            if self.snapshot > 0 {
                let part = self.requests.take(self.snapshot.try_into().unwrap_or(usize::MAX));
                self.snapshot -= part.len() as u64;
                pieces.push(Piece::Bytes(part));
                continue;
            }
            let Some(bytes) = self.requests.take_pair() else { break };
            pass_on(self.request(&bytes), bytes, pieces)?;
        }
        Ok(())
    }

    fn responses(&mut self, pieces: &mut Vec<Piece>) -> Result<(), Unreadable> {
        while let Some(bytes) = self.responses.take_pair() {
            pass_on(self.response(&bytes), bytes, pieces)?;
        }
        Ok(())
    }

    /// Passes on the byte with which Consul and Nomad select Raft on their shared port, if there is
    /// one. Returns false until enough bytes have arrived to tell.
    fn read_prefix(&mut self, pieces: &mut Vec<Piece>) -> Result<bool, Unreadable> {
        if self.has_begun {
            return Ok(true);
        }
        let first = self.requests.bytes();
        if first.len() < 3 {
            return Ok(false);
        }

        // A request begins with its type and one of MessagePack's markers for a map.
        let is_request = |bytes: &[u8]| {
            bytes[0] <= REQUEST_PRE_VOTE && matches!(bytes[1], 0x80..=0x8f | 0xde | 0xdf)
        };
        let prefix_bytes = if is_request(first) { 0 } else { 1 };
        if !is_request(&first[prefix_bytes..]) {
            return Err(Unreadable);
        }
        pieces.push(Piece::Bytes(self.requests.take(prefix_bytes)));
        self.has_begun = true;
        Ok(true)
    }

    fn request(&mut self, bytes: &[u8]) -> Result<Message, Unreadable> {
        let (kind, mut rest) = bytes.split_first().ok_or(Unreadable)?;
        let request = value(&mut rest)?;
        let term = number(&request, "Term");
        let (kind, asked, content) = match *kind {
            APPEND_ENTRIES => {
                let entries = entries(&request);
                let before = number(&request, "PrevLogEntry");
                let last = entries.last().map_or(before, |entry| entry.index);
                let commit = number(&request, "LeaderCommitIndex");
                // The library handles heartbeats apart from all other requests, even empty ones.
                let is_heartbeat = entries.is_empty() && before == 0 && commit == 0;
                let kind =
                    if is_heartbeat { MessageKind::HEARTBEAT } else { MessageKind::APPEND_ENTRIES };
                (kind, Asked::Append { term, last }, Content::Leads { entries, commit })
            }
            REQUEST_VOTE => (MessageKind::REQUEST_VOTE, Asked::Vote { term }, Content::Stands),
            INSTALL_SNAPSHOT => {
                self.snapshot = number(&request, "Size");
                let content = Content::Leads { entries: vec![], commit: 0 };
                (MessageKind::INSTALL_SNAPSHOT, Asked::Snapshot, content)
            }
            TIMEOUT_NOW => (MessageKind::TIMEOUT_NOW, Asked::TimeoutNow, Content::Nothing),
            REQUEST_PRE_VOTE => (MessageKind::PRE_VOTE, Asked::PreVote, Content::Nothing),
            _ => return Err(Unreadable),
        };
        // A pre-vote names a term to come.
        let term = if content == Content::Nothing { 0 } else { term };
        self.asked.push_back(asked);
        Ok(Message { kind: Some(kind), term, content, order: Order::Request, in_turn: true })
    }

    fn response(&mut self, mut bytes: &[u8]) -> Result<Message, Unreadable> {
        let _error = value(&mut bytes)?;
        let response = value(&mut bytes)?;
        let agrees = |name| field(&response, name) == Some(&ValueRef::Boolean(true));
        let asked = self.asked.pop_front().ok_or(Unreadable)?;
        let (kind, term, content) = match asked {
            Asked::Append { term, last } if agrees("Success") => {
                (Some(MessageKind::APPEND_REPLY), term, Content::Has(last))
            }
            Asked::Append { .. } => (Some(MessageKind::APPEND_REPLY), 0, Content::Nothing),
            Asked::Vote { term } if agrees("Granted") => {
                (Some(MessageKind::REQUEST_VOTE_REPLY), term, Content::Votes)
            }
            Asked::Vote { .. } => (Some(MessageKind::REQUEST_VOTE_REPLY), 0, Content::Nothing),
            Asked::PreVote => (Some(MessageKind::PRE_VOTE_REPLY), 0, Content::Nothing),
            Asked::Snapshot => (Some(MessageKind::SNAPSHOT_REPLY), 0, Content::Nothing),
            Asked::TimeoutNow => (None, 0, Content::Nothing),
        };
        // The reply to a pre-vote repeats the term to come.
        let current = if asked == Asked::PreVote { 0 } else { number(&response, "Term") };
        Ok(Message { kind, term, content, order: Order::Reply { term: current }, in_turn: true })
    }
}

/// Passes on the bytes of a message, whether it could be read or not.
fn pass_on(
    message: Result<Message, Unreadable>,
    bytes: Vec<u8>,
    pieces: &mut Vec<Piece>,
) -> Result<(), Unreadable> {
    match message {
        Ok(message) => pieces.push(Piece::Message(message, bytes)),
        Err(Unreadable) => {
            pieces.push(Piece::Bytes(bytes));
            return Err(Unreadable);
        }
    }
    Ok(())
}

/// Takes a value from the beginning.
fn value<'a>(bytes: &mut &'a [u8]) -> Result<ValueRef<'a>, Unreadable> {
    read_value_ref(bytes).map_err(|_| Unreadable)
}

fn field<'v, 'a>(map: &'v ValueRef<'a>, name: &str) -> Option<&'v ValueRef<'a>> {
    let ValueRef::Map(fields) = map else { return None };
    let is_it = |key: &ValueRef<'_>| matches!(key, ValueRef::String(key) if key.as_bytes() == name.as_bytes());
    fields.iter().find(|(key, _)| is_it(key)).map(|(_, value)| value)
}

fn number(map: &ValueRef<'_>, name: &str) -> u64 {
    field(map, name).and_then(ValueRef::as_u64).unwrap_or_default()
}

fn entries(request: &ValueRef<'_>) -> Vec<Entry> {
    let Some(ValueRef::Array(entries)) = field(request, "Entries") else { return vec![] };
    let entry = |entry: &ValueRef<'_>| {
        let mut content = DefaultHasher::new();
        let data = match field(entry, "Data") {
            Some(ValueRef::String(data)) => data.as_bytes(),
            Some(ValueRef::Binary(data)) => data,
            _ => &[],
        };
        let kind = number(entry, "Type");
        (kind, data).hash(&mut content);
        let index = number(entry, "Index");
        let term = number(entry, "Term");
        let is_configuration = CONFIGURATIONS.contains(&kind);
        let is_bootstrap = is_configuration && index == 1 && term == 1;
        let changes_members = if is_bootstrap { has_non_voters(data) } else { is_configuration };
        Entry { index, term, content: content.finish(), is_bootstrap, changes_members }
    };
    entries.iter().map(entry).collect()
}

/// Whether an encoded configuration has a server without a vote.
fn has_non_voters(mut configuration: &[u8]) -> bool {
    let Ok(configuration) = value(&mut configuration) else { return false };
    let Some(ValueRef::Array(servers)) = field(&configuration, "Servers") else { return false };
    servers.iter().any(|server| number(server, "Suffrage") > 0)
}

#[cfg(test)]
mod tests {
    use rmpv::Value;
    use rmpv::encode::write_value;

    use super::*;

    fn map(fields: &[(&str, Value)]) -> Value {
        Value::Map(fields.iter().map(|(name, value)| ((*name).into(), value.clone())).collect())
    }

    fn bytes(values: &[Value]) -> Vec<u8> {
        let mut bytes = Vec::new();
        values.iter().for_each(|value| write_value(&mut bytes, value).unwrap());
        bytes
    }

    fn request(kind: u8, fields: &[(&str, Value)]) -> Vec<u8> {
        [vec![kind], bytes(&[map(fields)])].concat()
    }

    /// Returns what is read of bytes that come one by one. All of them are passed on.
    fn read(decoder: &mut Hashicorp, from: End, sent: &[u8]) -> Vec<Message> {
        let mut messages = Vec::new();
        let mut passed = Vec::new();
        for piece in sent.iter().flat_map(|byte| decoder.read(from, &[*byte])) {
            match piece {
                Piece::Message(message, bytes) => {
                    messages.push(message);
                    passed.extend(bytes);
                }
                Piece::Bytes(bytes) | Piece::End(bytes) => passed.extend(bytes),
                Piece::Unreadable => panic!("behind {messages:?}"),
            }
        }
        assert_eq!(passed, sent);
        messages
    }

    #[test]
    fn requests_and_their_responses_are_read() {
        let entry = map(&[("Index", 7.into()), ("Term", 3.into()), ("Data", "x".into())]);
        let append = [
            ("Term", 4.into()),
            ("PrevLogEntry", 6.into()),
            ("Entries", Value::Array(vec![entry])),
            ("LeaderCommitIndex", 5.into()),
        ];
        // The first byte says that what follows is Raft. Behind a request for it comes a snapshot.
        let sent = [
            vec![1],
            request(REQUEST_VOTE, &[("Term", 4.into())]),
            request(INSTALL_SNAPSHOT, &[("Term", 4.into()), ("Size", 3.into())]),
            b"\x00\x01\x02".to_vec(),
            request(APPEND_ENTRIES, &append),
            request(REQUEST_PRE_VOTE, &[("Term", 5.into())]),
        ];
        let mut decoder = Hashicorp::default();
        let asked = read(&mut decoder, End::Dialer, &sent.concat());
        let [vote, snapshot, append, pre_vote] = asked.as_slice() else { panic!("{asked:?}") };
        assert_eq!((vote.term, &vote.content), (4, &Content::Stands));
        assert_eq!(snapshot.content, Content::Leads { entries: vec![], commit: 0 });
        let Content::Leads { entries, commit: 5 } = &append.content else { panic!("{append:?}") };
        assert_eq!((entries[0].index, entries[0].term), (7, 3));
        assert_eq!((pre_vote.term, &pre_vote.content), (0, &Content::Nothing));

        let response = |name, agrees: bool| bytes(&["".into(), map(&[(name, agrees.into())])]);
        let responses =
            ["Granted", "Success", "Success", "Granted"].map(|name| response(name, true)).concat();
        let observed = read(&mut decoder, End::Listener, &responses);
        let observed: Vec<_> =
            observed.into_iter().map(|message| (message.term, message.content)).collect();
        let nothing = || (0, Content::Nothing);
        assert_eq!(observed, [(4, Content::Votes), nothing(), (4, Content::Has(7)), nothing()]);
    }

    #[test]
    fn empty_request_that_names_the_log_is_no_heartbeat() {
        for (name, kind) in [
            ("Term", MessageKind::HEARTBEAT),
            ("PrevLogEntry", MessageKind::APPEND_ENTRIES),
            ("LeaderCommitIndex", MessageKind::APPEND_ENTRIES),
        ] {
            let sent = request(APPEND_ENTRIES, &[(name, 4.into())]);
            assert_eq!(read(&mut Hashicorp::default(), End::Dialer, &sent)[0].kind, Some(kind));
        }
    }

    #[test]
    fn unknown_request_ends_the_reading_and_is_passed_on() {
        let known = request(REQUEST_VOTE, &[]);
        let unknown = request(9, &[]);
        let sent = [known.clone(), unknown.clone(), known.clone()].concat();
        let pieces = Hashicorp::default().read(End::Dialer, &sent);
        assert_eq!(pieces[2..], [Piece::Bytes(unknown), Piece::Unreadable, Piece::Bytes(known)]);
    }

    #[test]
    fn endless_requests_without_responses_end_the_reading() {
        let sent = request(REQUEST_VOTE, &[]).repeat(PENDING_MAX + 1);
        assert!(Hashicorp::default().read(End::Dialer, &sent).contains(&Piece::Unreadable));
    }

    #[test]
    fn other_conversations_are_left_alone() {
        let mut decoder = Hashicorp::default();
        let pieces = decoder.read(End::Dialer, &[4, 0, 1, 0]);
        assert_eq!(pieces, [Piece::Unreadable, Piece::Bytes(vec![4, 0, 1, 0])]);
        assert_eq!(decoder.read(End::Listener, &[7]), [Piece::Bytes(vec![7])]);
    }
}
