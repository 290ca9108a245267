//! The name of a request must not depend on its length, on the number of its parts, or on where TCP
//! splits it. These tests vary the requests of real clients in each way.

mod samples;

use faultline_base::random::{Random, stream};
use faultline_net::Turn;

pub(super) use self::samples::unescape;
use self::samples::{Connection, Sample, connections};
use super::{Request, RequestReader};

/// Parts of values that look like commands, or like the end of one.
const DECOYS: [&str; 6] = ["x", "; COMMIT", "*1\r\n$4\r\nEXEC\r\n", " HTTP/1.1\r\n", "-- ", "/*"];

const REQUESTS: [(&[u8], &str, &str); 18] = [
    (
        b"PUT /b/k0/07.json?sig=secret HTTP/1.1\r\nIf-None-Match: *\r\nKey: secret\r\n\r\nsecret",
        "PUT /b/k0/07.json (if-none-match)",
        "PUT /b/*/*.json (if-none-match): Commit",
    ),
    (
        b"GET /b/a.json;secret HTTP/1.1\r\nIf-Match: 1\r\n\r\n",
        "GET /b/a.json",
        "GET /b/a.json: Read",
    ),
    (b"POST http://u:secret@n1/a+b HTTP/1.1\r\n\r\n", "POST /a+b", "POST /a+b: Write"),
    (b"*2\r\n$4\r\nauth\r\n$6\r\nsecret\r\n", "AUTH", "AUTH: Write"),
    (
        b"*1\r\n$5\r\nMULTI\r\n*2\r\n$4\r\nINCR\r\n$1\r\na\r\n*1\r\n$4\r\nEXEC\r\n",
        "MULTI INCR EXEC",
        "MULTI: Write, INCR: Write, EXEC: Commit",
    ),
    (b"secret\r\n", "an unreadable request", "unreadable requests: Write"),
    (b"Q\0\0\0\x1bDELETE 'secret';commit\0", "DELETE COMMIT", "DELETE: Write, COMMIT: Commit"),
    (b"P\0\0\0\x0cs\0DROP\0\0B\0\0\0\x07\0s\0S\0\0\0\x04", "DROP", "DROP: Write"),
    (b"B\0\0\0\x07\0s\0S\0\0\0\x04", "EXECUTE", "EXECUTE: Write"),
    (b"p\0\0\0\x0bsecret\0", "login", "login: Read"),
    (b"\x07\0\0\0\x03UPDATE", "UPDATE", "UPDATE: Write"),
    (b"\x05\0\0\0\x17\x02\0\0\0", "EXECUTE", "EXECUTE: Write"),
    (b"\0\0\0\x17\0\0\0\x0a\0\0\0\x05\0\x07rdkafkasecret", "Produce", "Produce: Commit"),
    (b"\0\0\0\x11\0\x1a\0\x01\0\0\0\x06\0\x07rdkafka", "EndTxn", "EndTxn: Commit"),
    (b"\0\0\0\x0b\0\x38\0\x03\0\0\0\x06\0\x011", "AlterPartition", "AlterPartition: Write"),
    // ZooKeeper also begins with a length.
    (b"\0\0\0\x0f\0\x01\0\x02\0\0\0\x04\0\0\0\x02/a\0", "getData", "getData: Read"),
    (b"\x17\x03\x03\0\x20secret", "an encrypted request", "encrypted requests: Write"),
    (b"Q\0\0\0\x1dINSERT VALUES ('commit')\0", "INSERT", "INSERT: Write"),
];

fn read(reader: &mut RequestReader, request: &[u8], response: &[u8]) -> Request {
    reader.read(Turn { request, is_truncated: false, response })
}

pub(super) fn cases(default: u64) -> u64 {
    std::env::var("FAULTLINE_CASES").map_or(default, |count| count.parse().unwrap())
}

/// Sends a request in pieces, and asserts that they have its names and no others.
fn assert_named(reader: &mut RequestReader, pieces: &[&[u8]], sample: &Sample, expected: &[&str]) {
    let requests = Vec::from_iter(pieces.iter().map(|it| read(reader, it, &sample.response)));
    let kinds = requests.iter().flat_map(|request| &request.kinds);
    let mut names = Vec::from_iter(kinds.filter_map(|kind| kind.pattern.as_deref()));
    names.dedup();
    let lengths = Vec::from_iter(pieces.iter().map(|piece| piece.len()));
    assert_eq!(names, expected, "in pieces of {lengths:?} bytes");

    let last = requests.last().unwrap();
    assert!(last.is_complete, "{expected:?} in pieces of {lengths:?} bytes");
    if !expected.is_empty() {
        assert_eq!(last.name, expected[..expected.len().min(100)].join(" "), "{lengths:?}");
    }
}

/// Sends all requests from the one at `first` on, each in one piece.
fn assert_named_with_value(connection: &Connection, first: usize, length: usize) {
    let mut reader = RequestReader::default();
    let value = vec![b'x'; length];
    for sample in &connection.requests[first..] {
        let request = connection.with_value(sample, &value).concat();
        assert_named(&mut reader, &[&request], sample, &sample.names);
    }
}

fn random_value(random: &mut Random) -> Vec<u8> {
    let count = 1 << random.below(12);
    let decoys = (0..random.below(count)).map(|_| *random.pick(&DECOYS).unwrap());
    decoys.collect::<String>().into()
}

/// Splits messages at random places within them. A split between two makes two requests.
fn random_pieces(messages: &[Vec<u8>], random: &mut Random) -> Vec<Vec<u8>> {
    let chance = *random.pick(&[0.0, 0.02, 0.5, 1.0]).unwrap();
    let mut pieces = vec![Vec::new()];
    for message in messages {
        let mut rest = &message[..];
        if random.chance(chance) {
            let limit = *random.pick(&[rest.len().min(9), rest.len()]).unwrap();
            let (piece, later) = rest.split_at(1 + random.below(limit as u64 - 1) as usize);
            pieces.last_mut().unwrap().extend(piece);
            pieces.push(Vec::new());
            rest = later;
        }
        pieces.last_mut().unwrap().extend(rest);
    }
    pieces
}

#[test]
fn request_is_named_without_its_arguments() {
    for (request, name, kinds) in REQUESTS {
        let request = read(&mut RequestReader::default(), request, b"");
        let found = request.kinds.iter().map(|it| format!("{}: {:?}", it.name, it.purpose));
        assert_eq!((&*request.name, &*Vec::from_iter(found).join(", ")), (name, kinds));
    }
}

#[test]
fn name_does_not_depend_on_the_length_even_if_the_login_was_not_seen() {
    for connection in connections() {
        for length in (0..300).chain([65_500, 2_000_000]) {
            assert_named_with_value(&connection, 0, length);
            assert_named_with_value(&connection, 1, length);
        }
    }
}

#[test]
fn statement_of_mysql_goes_on_after_a_full_packet() {
    let connection = connections().into_iter().find(|it| it.title.contains("PyMySQL")).unwrap();
    // With this value, the statement fills a packet exactly, and an empty one follows.
    assert_named_with_value(&connection, 0, 0xff_ffff - 33);
    assert_named_with_value(&connection, 0, 0xff_ffff);
}

#[test]
fn name_does_not_depend_on_the_number_of_parts_or_on_splits() {
    for seed in 0..cases(40) {
        let random = &mut stream(seed, "requests");
        for connection in connections() {
            let mut reader = RequestReader::default();
            // A server responds to nothing before it has the first message.
            let (first, others) = connection.requests.split_first().unwrap();
            read(&mut reader, &connection.with_value(first, b"").concat(), b"");

            for sample in others {
                let parts = *random.pick(&[1, 1, 2, 120]).unwrap();
                let value = if parts > 2 { b"x".into() } else { random_value(random) };
                let messages = vec![connection.with_value(sample, &value); parts].concat();
                let pieces = random_pieces(&messages, random);
                let mut expected = sample.names.repeat(parts);
                expected.dedup();
                let pieces = Vec::from_iter(pieces.iter().map(Vec::as_slice));
                assert_named(&mut reader, &pieces, sample, &expected);
            }
        }
    }
}

#[test]
fn reader_finds_the_next_request_after_one_that_it_could_not_read() {
    let set = b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$9\r\n";
    let mut reader = RequestReader::default();
    assert!(!reader.read(Turn { request: set, is_truncated: true, response: b"" }).is_complete);
    assert!(!read(&mut reader, b"23456789\r\n", b"").is_complete);
    assert!(!read(&mut reader, b"*1\r\n$5\r\nMULTI\r\nEXEC\r\n", b"").is_complete);

    let exec = read(&mut reader, b"*1\r\n$4\r\nEXEC\r\n", b"");
    assert_eq!((&*exec.name, exec.is_complete), ("EXEC", true));
}

#[test]
fn compressed_session_of_mysql_is_not_read() {
    let login = [&b"\x20\0\0\x01\x20\x02\0\0"[..], &[0; 28]].concat();
    let mut reader = RequestReader::default();
    read(&mut reader, &login, b"");
    assert!(!read(&mut reader, b"\x07\0\0\0\x03COMMIT", b"").is_complete);
}

#[test]
fn closed_statement_is_forgotten() {
    let mut reader = RequestReader::default();
    assert_eq!(read(&mut reader, b"P\0\0\0\x0cs\0DROP\0\0B\0\0\0\x07\0s\0", b"").name, "DROP");
    let unknown = read(&mut reader, b"C\0\0\0\x07Ss\0B\0\0\0\x07\0s\0", b"");
    assert_eq!((&*unknown.name, unknown.is_complete), ("EXECUTE", false));
}
