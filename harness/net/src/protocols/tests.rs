//! Members of etcd that keep the rules, and some that break one.

mod etcd;
mod hashicorp;

use std::collections::{BTreeMap, HashMap};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::sync_channel;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use checker::history::History;
use checker::input::InputLimits;
use checker::report::CheckReport;
use checker::run_checks::consensus::{raft, wire_leaders};
use checker::verdict::Verdict;
use faultline_base::recorder::Recorder;
use faultline_spec::workload::{self, MessageKind};
use serde::{Deserialize, Deserializer};

use super::reader::Connections;
use super::tcp::Segment;
use super::{End, Message, Piece, Protocol, Reading};
use crate::{Journal, MessageLinks};

const PROPOSE: u64 = 2;
const APPEND: u64 = 3;
const APPENDED: u64 = 4;
const VOTE: u64 = 5;
const VOTED: u64 = 6;
const SNAPSHOT: u64 = 7;
const HEARTBEAT: u64 = 8;

fn varint(mut number: u64) -> Vec<u8> {
    let mut bytes = vec![];
    while number > 127 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
    bytes
}

fn field(number: u64, value: u64) -> Vec<u8> {
    [varint(number << 3), varint(value)].concat()
}

fn bytes(number: u64, value: &[u8]) -> Vec<u8> {
    [varint(number << 3 | 2), varint(value.len() as u64), value.to_vec()].concat()
}

/// An entry: term, index and data.
fn entry((term, index, data): (u64, u64, &str)) -> Vec<u8> {
    [field(2, term), field(3, index), bytes(4, data.as_bytes())].concat()
}

/// A message: type, term, index, commit, and an entry.
fn message(kind: u64, term: u64, index: u64, commit: u64, of: Option<(u64, u64, &str)>) -> Vec<u8> {
    let entries = of.map(|of| bytes(7, &entry(of))).unwrap_or_default();
    [field(1, kind), field(4, term), field(6, index), entries, field(8, commit)].concat()
}

/// Something that one end of a connection sent.
#[derive(Clone, Debug, Deserialize)]
struct Sent {
    connection: u16,
    dialer: u8,
    listener: u8,
    /// Whether the listener sent it.
    #[serde(rename = "answers")]
    responses: bool,
    #[serde(deserialize_with = "base64")]
    data: Vec<u8>,
}

fn base64<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    let text = String::deserialize(deserializer)?;
    STANDARD.decode(text).map_err(serde::de::Error::custom)
}

/// What three members of etcd 3.4.23 sent each other in an election, which n1 won in term 2, and
/// for the entries up to 15.
fn recorded() -> Vec<Sent> {
    let recorded = include_str!("../../../tests/samples/etcd-peers.jsonl");
    recorded.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// A message that one member posts to another.
type Post = (u8, u8, Vec<u8>);

/// A member posts a message to another. Each pair has a connection of its own.
fn post((dialer, listener, message): &Post) -> Sent {
    let head = format!("POST /raft HTTP/1.1\r\nContent-Length: {}\r\n\r\n", message.len());
    let connection = 100 + u16::from(*dialer) * 10 + u16::from(*listener);
    let data = [head.as_bytes(), message].concat();
    Sent { connection, dialer: *dialer, listener: *listener, responses: false, data }
}

/// Lets members post messages. Returns what the checks say.
fn checked(posts: &[Post]) -> Vec<CheckReport> {
    checked_bytes(posts.iter().map(post).collect())
}

fn address(node: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 0, node)
}

/// Has five nodes of etcd read, whose traces go to `wire` in a directory. Returns their links, too.
pub(super) fn reading(place: &Path) -> (Reading, Arc<MessageLinks>) {
    let recorder = Arc::new(Recorder::create(&place.join("history.jsonl")).unwrap());
    let nodes = BTreeMap::from_iter((1..=5).map(|node| (format!("n{node}"), address(node).into())));
    let names: Vec<_> = nodes.keys().cloned().collect();
    let messages = MessageLinks::new(&names, 1, Journal::without_file(recorder.clone()));
    let protocol = Protocol::EtcdRaft;
    let directory = place.join("wire");
    let reading = Reading { protocol, nodes, has_fixed_members: true, directory, recorder };
    (reading, Arc::new(messages))
}

fn checked_bytes(observed: Vec<Sent>) -> Vec<CheckReport> {
    checked_as(Protocol::EtcdRaft, observed)
}

/// Lets nodes send bytes. Returns the checks that decide something.
fn checked_as(protocol: Protocol, observed: Vec<Sent>) -> Vec<CheckReport> {
    let place = tempfile::tempdir().unwrap();
    let (reading, messages) = reading(place.path());
    let directory = reading.directory.clone();
    let reading = Reading { protocol, ..reading };
    let (segments, received) = sync_channel(observed.len() * 2 + 1);
    let mut sent: HashMap<(u16, bool), u32> = HashMap::new();
    for Sent { connection, dialer, listener, responses, data } in observed {
        let dialer = SocketAddrV4::new(address(dialer), 40_000 + connection);
        let listener = SocketAddrV4::new(address(listener), 2380);
        let (from, to) = if responses { (listener, dialer) } else { (dialer, listener) };
        let say = |number, opens: bool, data| {
            let acknowledges = responses || !opens;
            segments.send(Some(Segment { from, to, opens, acknowledges, number, data })).unwrap();
        };
        let next = sent.entry((connection, responses)).or_insert_with(|| {
            say(0, true, vec![]);
            1
        });
        let length = data.len() as u32;
        say(*next, false, data);
        *next += length;
    }
    segments.send(None).unwrap();
    Connections::new(reading, messages).read(&received, &AtomicBool::new(false));
    let observed = checker::trace::read_dir(&directory, &InputLimits::default()).unwrap();
    let history = History::read(&place.path().join("history.jsonl")).unwrap();
    let check = |name| raft::wire::check(name, &observed, &history);
    let reports =
        raft::OF_MESSAGES.into_iter().filter_map(check).chain(wire_leaders::check(&history, &[]));
    reports.filter(|report| report.verdict != Verdict::Unknown).collect()
}

fn invalid(reports: &[CheckReport]) -> Vec<&str> {
    names(reports, Verdict::Invalid)
}

fn valid(reports: &[CheckReport]) -> Vec<&str> {
    names(reports, Verdict::Valid)
}

fn names(reports: &[CheckReport], verdict: Verdict) -> Vec<&str> {
    let reports = reports.iter().filter(|report| report.verdict == verdict);
    reports.map(|report| report.name.as_str()).collect()
}

/// The checks that one election and its commits decide.
const DECIDED: [&str; 5] =
    ["election-quorum", "vote-once", "term-monotone", "commit-quorum", "wire-leaders"];

/// An election in term 2, and two entries that a majority has.
fn correct() -> Vec<Post> {
    vec![
        (1, 2, message(VOTE, 2, 0, 0, None)),
        (2, 1, message(VOTED, 2, 0, 0, None)),
        (1, 2, message(APPEND, 2, 0, 0, Some((2, 1, "a")))),
        (2, 1, message(APPENDED, 2, 1, 0, None)),
        (1, 2, message(APPEND, 2, 1, 1, Some((2, 2, "b")))),
        (1, 3, message(APPEND, 2, 1, 1, Some((2, 2, "b")))),
    ]
}

#[test]
fn members_that_keep_the_rules_pass() {
    let reports = checked(&correct());
    let names: Vec<_> = reports.iter().map(|report| report.name.as_str()).collect();
    assert_eq!(names, DECIDED);
    assert!(reports.iter().all(|report| report.verdict == Verdict::Valid), "{reports:#?}");
}

/// Messages that break a rule after an election that n1 won in term 2, by the check that finds
/// them. The last entry of the leader is `last`.
fn broken(last: u64) -> Vec<(&'static str, Post)> {
    vec![
        // A second leader of the term, with the vote of a node that had voted.
        ("election-quorum", (3, 1, message(APPEND, 2, 0, 0, None))),
        ("wire-leaders", (3, 1, message(HEARTBEAT, 2, 0, 0, None))),
        ("vote-once", (2, 3, message(VOTED, 2, 0, 0, None))),
        ("log-matching", (1, 3, message(APPEND, 2, last - 1, 1, Some((2, last, "other"))))),
        ("commit-quorum", (1, 2, message(APPEND, 2, last, last + 1, Some((2, last + 1, "new"))))),
    ]
}

#[test]
fn each_broken_rule_is_found() {
    for (check, broken) in broken(2) {
        let reports = checked(&[correct(), vec![broken]].concat());
        assert!(invalid(&reports).contains(&check), "{check}: {reports:#?}");
    }
}

#[test]
fn candidate_of_etcd_has_voted_for_itself() {
    let of_voter = (2, 3, message(VOTE, 2, 0, 0, None));
    assert_eq!(invalid(&checked(&[vec![of_voter], correct()].concat())), ["vote-once"]);
    let of_leader = (1, 3, message(VOTED, 2, 0, 0, None));
    assert_eq!(invalid(&checked(&[correct(), vec![of_leader]].concat())), ["vote-once"]);
}

#[test]
fn rules_are_checked_among_the_messages_of_a_real_cluster() {
    let reports = checked_bytes(recorded());
    let names: Vec<_> = reports.iter().map(|report| report.name.as_str()).collect();
    assert_eq!(names, DECIDED);
    assert!(reports.iter().all(|report| report.verdict == Verdict::Valid), "{reports:#?}");

    for (check, broken) in broken(15) {
        let reports = checked_bytes([recorded(), vec![post(&broken)]].concat());
        assert!(invalid(&reports).contains(&check), "{check}: {reports:#?}");
    }
    // On the stream of appends from n1 to n2, after those of term 2.
    let of_stream = |sent: &&Sent| sent.responses && (sent.dialer, sent.listener) == (2, 1);
    let stream = recorded().iter().find(of_stream).cloned().unwrap();
    let back = Sent { data: chunk(&append(1)), ..stream };
    let reports = checked_bytes([recorded(), vec![back]].concat());
    assert!(invalid(&reports).contains(&"term-monotone"), "{reports:#?}");
}

/// A message in the stream of appends.
fn append(term: u64) -> Vec<u8> {
    let message = message(APPEND, term, 0, 0, None);
    [&[2][..], &(message.len() as u64).to_be_bytes(), &message].concat()
}

fn chunk(data: &[u8]) -> Vec<u8> {
    [format!("{:x}\r\n", data.len()).as_bytes(), data, b"\r\n"].concat()
}

#[test]
fn term_that_goes_back_on_a_stream_is_found() {
    let asked = b"GET /raft/stream/msgapp/1 HTTP/1.1\r\n\r\n".to_vec();
    let response = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
    for (terms, verdict) in [([2, 3], Verdict::Valid), ([3, 2], Verdict::Invalid)] {
        let [first, second] = terms.map(|term| chunk(&append(term)));
        let asked =
            Sent { connection: 1, dialer: 1, listener: 2, responses: false, data: asked.clone() };
        let data = [&response[..], &first, &second].concat();
        let reports = checked_bytes(vec![asked.clone(), Sent { responses: true, data, ..asked }]);
        let report = reports.iter().find(|report| report.name == "term-monotone").unwrap();
        assert_eq!(report.verdict, verdict, "{report:?}");
    }
}

/// Reads what the ends of a connection sent, a few bytes at a time. Returns the messages, and what
/// the relay sends on for all of it.
fn relayed(observed: &[(End, Vec<u8>)]) -> (Vec<Message>, Vec<(End, Vec<u8>)>) {
    let mut decoder = super::decoder(Protocol::EtcdRaft);
    let mut messages = Vec::new();
    let mut sent = Vec::new();
    let parts =
        observed.iter().flat_map(|(end, data)| data.chunks(7).map(move |part| (*end, part)));
    for (end, piece) in parts.flat_map(|(end, part)| {
        decoder.read(end, part).into_iter().map(move |piece| (end, piece)).collect::<Vec<_>>()
    }) {
        match piece {
            Piece::Message(message, bytes) => {
                messages.push(message);
                sent.push((end, bytes));
            }
            Piece::Bytes(bytes) | Piece::End(bytes) => sent.push((end, bytes)),
            Piece::Unreadable => panic!("after {messages:?}"),
        }
    }
    (messages, sent)
}

#[test]
fn relay_says_the_same_as_the_members() {
    let recorded = recorded();
    let mut count = 0;
    for connection in 6..=17 {
        let of_connection = recorded.iter().filter(|sent| sent.connection == connection);
        let end = |responses| if responses { End::Listener } else { End::Dialer };
        let observed: Vec<_> =
            of_connection.map(|sent| (end(sent.responses), sent.data.clone())).collect();
        let (messages, sent) = relayed(&observed);
        let (again, twice) = relayed(&sent);
        assert_eq!(again, messages);
        let all = |observed: Vec<(End, Vec<u8>)>| observed.into_iter().map(|(_, data)| data);
        assert!(all(sent).collect::<Vec<_>>().concat() == all(twice).collect::<Vec<_>>().concat());
        count += messages.len();
    }
    assert!(count > 100, "{count}");
}

#[test]
fn snapshot_follows_its_message() {
    let message = message(SNAPSHOT, 2, 0, 0, None);
    let body = [&(message.len() as u64).to_be_bytes()[..], &message, b"everything"].concat();
    let head = b"POST /raft/snapshot HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
    let observed = [&head[..], &chunk(&body), b"0\r\n\r\n"].concat();
    let (messages, sent) = relayed(&[(End::Dialer, observed)]);
    let kinds: Vec<_> = messages.iter().map(|message| (message.kind, message.in_turn)).collect();
    assert_eq!(kinds, [(Some(MessageKind::INSTALL_SNAPSHOT), true)]);
    // What follows the message comes at once, and not only when the snapshot is complete.
    assert_eq!(sent.len(), 3, "{sent:?}");
    assert_eq!(relayed(&sent).0, messages);
}

#[test]
fn command_of_a_client_never_comes_twice() {
    let [command, heartbeat] = [PROPOSE, HEARTBEAT].map(|kind| {
        let message = message(kind, 2, 0, 0, None);
        chunk(&[&(message.len() as u64).to_be_bytes()[..], &message].concat())
    });
    let asked = b"GET /raft/stream/message/1 HTTP/1.1\r\n\r\n".to_vec();
    let response = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
    let stream = [&response[..], &command, &heartbeat].concat();
    let (observed, _) = relayed(&[(End::Dialer, asked), (End::Listener, stream)]);

    let place = tempfile::tempdir().unwrap();
    let (_, links) = reading(place.path());
    let link = ("n2".to_string(), "n1".to_string());
    let all = workload::Messages { duplicate: 1.0, ..Default::default() };
    links.begin("doubled", std::slice::from_ref(&link), &all);
    assert!(observed.iter().all(|message| links.offer(&link, &message.described().unwrap(), b"")));
    let ended = &links.end("doubled")[&link];
    assert_eq!(ended.counters.seen, 2);
    assert_eq!(ended.touched, BTreeMap::from([("heartbeat", 1)]));
}

#[test]
fn any_number_can_be_read_on_a_stream() {
    let asked = b"GET /raft/stream/msgapp/1 HTTP/1.1\r\n\r\n".to_vec();
    let response = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
    let last = message(APPEND, 2, u64::MAX - 1, 0, Some((2, u64::MAX, "a")));
    let last = [&[2][..], &(last.len() as u64).to_be_bytes(), &last].concat();
    // So many entries follow the last one, of which the first is empty.
    let more = |count: u64| [&[1][..], &count.to_be_bytes(), &[0; 16]].concat();
    let stream = [&response[..], &chunk(&last), &chunk(&more(1))].concat();
    let observed = [(End::Dialer, asked.clone()), (End::Listener, stream)];
    assert_eq!(relayed(&observed).0.len(), 2);

    let mut decoder = super::decoder(Protocol::EtcdRaft);
    decoder.read(End::Dialer, &asked);
    let endless = [&response[..], &chunk(&last), &chunk(&more(u64::MAX))].concat();
    assert!(decoder.read(End::Listener, &endless).contains(&Piece::Unreadable));
}

#[test]
fn beginning_of_a_message_is_handed_out() {
    let asked = b"GET /raft/stream/msgapp/1 HTTP/1.1\r\n\r\n";
    let response = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
    let half = chunk(&append(2)[..12]);
    for (protocol, observed, torn) in [
        (Protocol::EtcdRaft, vec![], b"GET /raft/str".to_vec()),
        (Protocol::EtcdRaft, vec![(End::Dialer, &asked[..]), (End::Listener, response)], half),
        (Protocol::HashicorpRaft, vec![], vec![0, 0x81]),
    ] {
        let end = observed.last().map_or(End::Dialer, |(end, _)| *end);
        let mut decoder = super::decoder(protocol);
        for (end, bytes) in observed {
            decoder.read(end, bytes);
        }
        assert_eq!(decoder.read(end, &torn), []);
        assert_eq!((decoder.rest(end), decoder.rest(end)), (torn, vec![]));
    }
}
