//! The relay that affects single messages, with sockets of nodes on both sides of it.

use std::sync::Arc;

use faultline_base::recorder::Recorder;
use faultline_spec::workload::{MessageKind, Messages, Protocol};

use super::*;
use crate::Journal;

// Requests and responses of hashicorp/raft.
const VOTE: &[u8] = b"\x01\x81\xa4Term\x04";
const GRANTED: &[u8] = b"\xa0\x81\xa7Granted\xc3";
const HEARTBEAT: &[u8] = b"\x00\x81\xa4Term\x04";

/// Two nodes with a relay between them.
struct RelayedPair {
    switch: Switch,
    messages: Arc<MessageLinks>,
    port: u16,
    listener: TcpListener,
    directory: tempfile::TempDir,
    runtime: tokio::runtime::Runtime,
}

impl RelayedPair {
    fn open(protocol: Protocol) -> Self {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let _entered = runtime.enter();
        let names = names(2);
        let port = protocol.port();
        let mut switch = Switch::with_proxies(&names, Some(port), 1).unwrap();
        let directory = tempfile::tempdir().unwrap();
        let file = |name: &str| directory.path().join(name);
        let recorder = Arc::new(Recorder::create(&file("history.jsonl")).unwrap());
        let journal = Journal::create(&file("messages.jsonl"), recorder.clone()).unwrap();
        let messages = Arc::new(MessageLinks::new(&names, 1, journal));
        let nodes =
            names.into_iter().map(|name| (name.clone(), switch.current_address(&name))).collect();
        let reading =
            Reading { protocol, nodes, has_fixed_members: true, directory: file("wire"), recorder };
        switch.read(reading, messages.clone()).unwrap();
        let listen = || TcpListener::bind((switch.address("n2"), port));
        let listener = within(&switch, "n2", listen).unwrap();
        Self { switch, messages, port, listener, directory, runtime }
    }

    /// Connects n1 to n2.
    fn connect(&self) -> (TcpStream, TcpStream) {
        let address = SocketAddr::from((self.switch.address("n2"), self.port));
        let dial = || TcpStream::connect_timeout(&address, PATIENCE);
        let dialed = within(&self.switch, "n1", dial).unwrap();
        let (accepted, from) = self.listener.accept().unwrap();
        assert_eq!(from.ip(), self.switch.address("n1"), "the relay cannot be seen");
        for stream in [&dialed, &accepted] {
            stream.set_read_timeout(Some(PATIENCE)).unwrap();
        }
        (dialed, accepted)
    }

    fn begin(&self, fault: &str, (from, to): (&str, &str), rule: &Messages) {
        self.messages.begin(fault, &[link(from, to)], rule);
    }
}

fn only(kind: MessageKind) -> Messages {
    Messages { kinds: vec![kind], ..Messages::default() }
}

fn expect(stream: &mut TcpStream, expected: &[u8]) {
    let mut bytes = vec![0; expected.len()];
    stream.read_exact(&mut bytes).unwrap();
    assert_eq!(bytes, expected);
}

fn has_ended(stream: &mut TcpStream) -> bool {
    matches!(stream.read(&mut [0]), Ok(0) | Err(_))
}

#[test]
fn requests_wait_for_a_held_one_and_end_with_a_lost_one() {
    isolated("relay::requests_wait_for_a_held_one_and_end_with_a_lost_one", || {
        let pair = RelayedPair::open(Protocol::HashicorpRaft);
        let (mut n1, mut n2) = pair.connect();
        n1.write_all(VOTE).unwrap();
        expect(&mut n2, VOTE);
        n2.write_all(GRANTED).unwrap();
        expect(&mut n1, GRANTED);

        let hold = Messages { hold: true, ..only(MessageKind::REQUEST_VOTE) };
        pair.begin("held", ("n1", "n2"), &hold);
        n1.write_all(&[VOTE, HEARTBEAT].concat()).unwrap();
        let begun = Instant::now();
        while pair.messages.arrived(&[link("n1", "n2")])[&MessageKind::REQUEST_VOTE] < 2 {
            assert!(begun.elapsed() < PATIENCE, "the relay never read the second request");
            std::thread::yield_now();
        }
        // Other connections do not wait.
        let (mut beside, mut arrives) = pair.connect();
        beside.write_all(HEARTBEAT).unwrap();
        expect(&mut arrives, HEARTBEAT);
        n2.set_nonblocking(true).unwrap();
        assert!(n2.read(&mut [0]).is_err(), "the vote is held");
        n2.set_nonblocking(false).unwrap();
        let ended = pair.messages.end("held");
        assert_eq!(ended[&link("n1", "n2")].counters.held, 1);
        expect(&mut n2, &[VOTE, HEARTBEAT].concat());

        pair.begin("lost", ("n1", "n2"), &Messages { drop: 1.0, ..only(MessageKind::HEARTBEAT) });
        n1.write_all(HEARTBEAT).unwrap();
        assert!(has_ended(&mut n1) && has_ended(&mut n2));
        assert_eq!(pair.messages.end("lost")[&link("n1", "n2")].counters.dropped, 1);
        pair.messages.finish();
        let journal =
            std::fs::read_to_string(pair.directory.path().join("messages.jsonl")).unwrap();
        assert!(journal.contains(r#""type":"request_vote_reply","term":4,"granted":true"#));
    });
}

fn chunk(data: &[u8]) -> Vec<u8> {
    [format!("{:x}\r\n", data.len()).as_bytes(), data, b"\r\n"].concat()
}

/// A number in front of a message of etcd.
fn number(number: usize) -> [u8; 8] {
    (number as u64).to_be_bytes()
}

#[test]
fn message_of_a_stream_is_lost_without_those_that_follow() {
    isolated("relay::message_of_a_stream_is_lost_without_those_that_follow", || {
        let pair = RelayedPair::open(Protocol::EtcdRaft);
        let (mut n1, mut n2) = pair.connect();
        let asked = b"GET /raft/stream/msgapp/1 HTTP/1.1\r\nHost: n2\r\n\r\n";
        n1.write_all(asked).unwrap();
        expect(&mut n2, asked);
        let head = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";

        // An append in term 2 with entry 1, and one that only says which entry follows.
        let [first, second] = [1, 2].map(|index| [0x10, 2, 0x18, index]);
        let append = [&[8, 3, 0x10, 1, 0x18, 2, 0x20, 2, 0x3a, 4][..], &first].concat();
        let append = [&[2][..], &number(append.len()), &append].concat();
        let next = [&[1][..], &number(1), &number(4), &second, &number(0)].concat();
        let first_one = Messages { nth: Some(1), drop: 1.0, ..only(MessageKind::APPEND_ENTRIES) };
        pair.begin("lost", ("n2", "n1"), &first_one);
        n2.write_all(&[&head[..], &chunk(&append), &chunk(&next)].concat()).unwrap();

        // The second arrives with all that the first had sent for it.
        let whole = [8, 3, 0x10, 1, 0x18, 2, 0x20, 2, 0x28, 2, 0x30, 1, 0x3a, 4];
        let whole = [&whole[..], &second, &[0x40, 0]].concat();
        let whole = [&[2][..], &number(whole.len()), &whole].concat();
        expect(&mut n1, &[&head[..], &chunk(&whole)].concat());
        assert_eq!(pair.messages.end("lost")[&link("n2", "n1")].counters.dropped, 1);
    });
}

#[test]
fn other_conversations_pass_and_a_partition_stops_them() {
    isolated("relay::other_conversations_pass_and_a_partition_stops_them", || {
        let pair = RelayedPair::open(Protocol::EtcdRaft);
        pair.begin("lost", ("n1", "n2"), &Messages { drop: 1.0, ..Messages::default() });
        let (mut n1, mut n2) = pair.connect();
        let hello = [0x16, 3, 1, 2, 0, 1];
        n1.write_all(&hello).unwrap();
        expect(&mut n2, &hello);
        n2.write_all(b"\x15not HTTP").unwrap();
        expect(&mut n1, b"\x15not HTTP");

        pair.switch.begin("cut", &[(link("n1", "n2"), cut(CutMode::Drop))]);
        n1.write_all(b"late").unwrap();
        let deadline = Instant::now() + PATIENCE;
        while pair.switch.fabric.counters((0, 1), "cut").dropped == 0 {
            assert!(Instant::now() < deadline);
            std::thread::sleep(Duration::from_millis(1));
        }
        let tally = pair.switch.end("cut").remove(&link("n1", "n2")).unwrap();
        assert_eq!(tally.counters.leaked, 0);
        expect(&mut n2, b"late");
        drop(n1);
        assert!(has_ended(&mut n2));
    });
}

#[test]
fn relay_keeps_a_power_failure_silent() {
    isolated("relay::relay_keeps_a_power_failure_silent", || {
        for lost in ["n1", "n2"] {
            let mut pair = RelayedPair::open(Protocol::HashicorpRaft);
            let runtime = pair.runtime.handle().clone();
            let _entered = runtime.enter();
            let (n1, n2) = pair.connect();
            let (mut peer, closed) = if lost == "n1" { (n2, n1) } else { (n1, n2) };
            power::lose_power(&pair.switch, lost, closed);
            pair.switch.power_on(lost);
            if lost == "n2" {
                let listen = || TcpListener::bind((pair.switch.address("n2"), pair.port));
                pair.listener = within(&pair.switch, "n2", listen).unwrap();
            }
            let (mut n1, mut n2) = pair.connect();
            n1.write_all(VOTE).unwrap();
            expect(&mut n2, VOTE);
            assert!(hears_nothing(&mut peer), "{lost}");
            peer.write_all(b"x").unwrap();
            assert!(is_reset(&mut peer), "{lost}");
        }
    });
}
