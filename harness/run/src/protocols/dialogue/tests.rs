//! The answers must be those that real clients and servers reported, wherever TCP splits the data.

use faultline_base::random::{Random, stream};
use faultline_net::Side;

use super::*;
use crate::protocols::tests::{cases, unescape};

/// A connection of `samples.txt`.
struct Sample {
    client: &'static str,
    says: Vec<&'static str>,
    stored: u64,
    packets: Vec<(Side, Vec<u8>)>,
}

fn samples() -> Vec<Sample> {
    include_str!("samples.txt").split("\nconnection ").skip(1).map(sample).collect()
}

fn sample(text: &'static str) -> Sample {
    let mut lines = text.lines();
    let client = lines.next().unwrap();
    let says = lines.next().unwrap().split(' ').skip(1).collect();
    let stored = lines.next().unwrap().strip_prefix("stored ").unwrap().parse().unwrap();
    Sample { client, says, stored, packets: lines.map(packet).collect() }
}

fn packet(line: &str) -> (Side, Vec<u8>) {
    let side = if line.starts_with('>') { Side::Client } else { Side::Server };
    (side, unescape(&line[1..]))
}

/// Plays packets in pieces of at most this size. The first request stays whole, because it shows
/// the protocol.
fn play(packets: &[(Side, Vec<u8>)], random: &mut Random, size: u64) -> Vec<Answer> {
    let mut dialogue = Dialogue::default();
    let first = packets.iter().position(|(side, _)| *side == Side::Client);
    for (place, (side, data)) in packets.iter().enumerate() {
        let mut rest = &data[..];
        while !rest.is_empty() {
            let length = if Some(place) == first { u64::MAX } else { 1 + random.below(size) };
            let (piece, later) = rest.split_at(rest.len().min(length as usize));
            match side {
                Side::Client => dialogue.send(piece, Duration::ZERO),
                Side::Server => dialogue.receive(piece),
            }
            rest = later;
        }
    }
    dialogue.end(&Outcome::Hanging);
    dialogue.answers()
}

/// `INSERT:` for a success, and `INSERT:25006` or `INSERT:Hanging` otherwise.
fn words(answers: &[Answer]) -> Vec<String> {
    let mut words = Vec::new();
    for Answer { statement, outcome, .. } in answers {
        let kind = statement.kinds.last().map_or("", String::as_str);
        match (outcome, outcome.code()) {
            (Outcome::Ok, _) if kind.is_empty() => {}
            (Outcome::Ok, _) => words.push(format!("{kind}:")),
            (_, Some(code)) => words.push(format!("{kind}:{code}")),
            _ => words.push(format!("{kind}:{outcome:?}")),
        }
    }
    words
}

fn acknowledged(answers: &[Answer]) -> u64 {
    answers.iter().map(|answer| answer.acknowledged).sum()
}

#[track_caller]
fn assert_read(lines: &[&str], expected: &str) -> Vec<Answer> {
    let packets = Vec::from_iter(lines.iter().copied().map(packet));
    let answers = play(&packets, &mut stream(0, "pieces"), 1 << 20);
    assert_eq!(words(&answers).join(" "), expected);
    answers
}

#[test]
fn answers_are_those_that_real_clients_and_servers_reported() {
    for Sample { client, says, stored, packets } in samples() {
        for seed in 0..cases(30) {
            let size = [1, 7, 100, 1 << 20][seed as usize % 4];
            let answers = play(&packets, &mut stream(seed, "pieces"), size);
            // A driver sends further statements by itself, such as `BEGIN`.
            let mut own = words(&answers);
            own.retain(|word| {
                let (kind, code) = word.split_once(':').unwrap();
                let is_reported = says.iter().any(|it| it.split(':').next() == Some(kind));
                is_reported || matches!(code, "Hanging" | "Unread")
            });
            assert_eq!(own, says, "{client}, seed {seed}");
            assert_eq!(acknowledged(&answers), stored, "{client}, seed {seed}");
        }
    }
}

#[test]
fn damaged_traffic_causes_no_panic() {
    for Sample { packets, .. } in samples() {
        for seed in 0..cases(100) {
            let random = &mut stream(seed, "damage");
            let mut packets = packets.clone();
            for (_, data) in &mut packets {
                if random.chance(0.2) {
                    let place = random.below(data.len() as u64) as usize;
                    data[place] = *random.pick(&[0, 1, 4, b'*', 0xfe, 0xff]).unwrap();
                }
            }
            play(&packets, random, 100);
        }
    }
}

/// A random statement: its request, its response, and what that means.
fn random_exchange(protocol: Protocol, random: &mut Random) -> (Vec<u8>, Vec<u8>, String) {
    let value =
        random.pick(&["", "x", "-ERR\r\n", "HTTP/1.1 500 X\r\n\r\n", "Z\0\0\0\x05I"]).unwrap();
    let value = value.repeat(1 << random.below(8));
    let length = value.len();
    let fails = random.chance(0.3);
    let (name, request, response, code) = match protocol {
        Protocol::Redis => {
            let name = *random.pick(&["GET", "JSON.SET", "EVAL_RO"]).unwrap();
            let request = format!("*2\r\n${}\r\n{name}\r\n${length}\r\n{value}\r\n", name.len());
            let aside = random.pick(&["", ">1\r\n+a\r\n", "|1\r\n+a\r\n-B\r\n"]).unwrap();
            let rows = format!("%1\r\n_\r\n*2\r\n-NESTED\r\n${length}\r\n{value}\r\n");
            (name, request, format!("{aside}{}", if fails { "-OOM a\r\n" } else { &rows }), "OOM")
        }
        Protocol::Http => {
            let name = *random.pick(&["PUT /a", "HEAD /b"]).unwrap();
            let body = format!("Content-Length: {length}\r\n\r\n");
            let hint = random.pick(&["", "HTTP/1.1 100 Continue\r\n\r\n"]).unwrap();
            let status = if fails { 503 } else { 200 };
            let content = if name == "HEAD /b" { "" } else { &value };
            let response = format!("{hint}HTTP/1.1 {status} X\r\n{body}{content}");
            (name, format!("{name} HTTP/1.1\r\n{body}{value}"), response, "503")
        }
        _ => return random_batch(&value, random),
    };
    (request.into(), response.into(), format!("{name}:{}", if fails { code } else { "" }))
}

/// Some statements of PostgreSQL before one Sync. The server skips those after an error.
fn random_batch(value: &str, random: &mut Random) -> (Vec<u8>, Vec<u8>, String) {
    let (mut request, mut response, mut words) = (Vec::new(), Vec::new(), Vec::<String>::new());
    for _ in 0..=random.below(4) {
        let verb = random.pick(&["BEGIN", "INSERT", "SELECT"]).unwrap();
        request.extend([message('P', &format!("\0{verb}\0\0\0")), message('B', "\0\0")].concat());
        request.extend(message('E', "\0"));
        if words.last().is_some_and(|word| !word.ends_with(':')) {
            continue;
        }
        let steps = [message('1', ""), message('2', ""), message('D', value), message('C', "X\0")];
        let done = random.below(12).min(4) as usize;
        response.extend(steps[..done].concat());
        if done < steps.len() {
            response.extend(message('E', "SERROR\0C25006\0\0"));
        }
        words.push(format!("{verb}:{}", if done < steps.len() { "25006" } else { "" }));
    }
    request.extend(message('S', ""));
    response.extend(message('Z', "I"));
    (request, response, words.join(" "))
}

fn message(letter: char, content: &str) -> Vec<u8> {
    [&[letter as u8][..], &(content.len() as u32 + 4).to_be_bytes(), content.as_bytes()].concat()
}

#[test]
fn each_response_of_a_random_pipeline_belongs_to_its_statement() {
    for protocol in [Protocol::Redis, Protocol::Http, Protocol::Postgres] {
        for seed in 0..cases(100) {
            let random = &mut stream(seed, "pipeline");
            let (mut packets, mut owed, mut expected) = (Vec::new(), Vec::new(), Vec::new());
            for _ in 0..=random.below(10) {
                let (request, response, words) = random_exchange(protocol, random);
                packets.push((Side::Client, request));
                owed.extend(response);
                expected.push(words);
                let sent = owed.drain(..random.below(owed.len() as u64) as usize);
                packets.push((Side::Server, sent.collect()));
            }
            packets.push((Side::Server, owed));
            let size = 1 << random.below(12);
            let found = words(&play(&packets, random, size));
            assert_eq!(found.join(" "), expected.join(" "), "{protocol:?}, seed {seed}");
        }
    }
}

#[test]
fn prepared_statement_of_mysql_is_known_by_its_number() {
    let lines = [
        r"> \x07\x00\x00\x00\x16INSERT",
        r"< \x0c\x00\x00\x01\x00\x02\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00",
        r"< \x04\x00\x00\x02\x03def\x05\x00\x00\x03\xfe\x00\x00\x02\x00",
        r"> \x05\x00\x00\x00\x17\x02\x00\x00\x00",
        r"< \x09\x00\x00\x01\xff\x0a\x05#HY000",
        r"> \x07\x00\x00\x00\x03SELECT",
        r"< \x01\x00\x00\x01\x01\x04\x00\x00\x02\x03def\x01\x00\x00\x03\x00",
        r"< \x07\x00\x00\x04\xfe\x00\x00\x02\x00\x00\x00",
    ];
    let answers = assert_read(&lines, "INSERT:1290 SELECT:");
    assert_eq!(answers[0].outcome, Outcome::ServerError("1290".into()));
}

#[test]
fn error_is_a_result_unless_it_is_about_the_server() {
    let get = r"> GET /a HTTP/1.1\x0d\x0a\x0d\x0a";
    let lines = [get, r"< HTTP/1.1 404 X\x0d\x0aContent-Length: 0\x0d\x0a\x0d\x0a", get];
    assert_eq!(
        assert_read(&lines, "GET /a:404 GET /a:Hanging")[0].outcome,
        Outcome::Result("404".into())
    );
    let inline = assert_read(&[r"> incr a\x0d\x0a", r"< -LOADING\x0d\x0a"], "INCR:LOADING");
    assert_eq!(inline[0].outcome, Outcome::ServerError("LOADING".into()));
}

#[test]
fn traffic_that_cannot_be_matched_is_unread_and_does_not_hang() {
    assert_read(&[r"> put a\x0a", r"< ERR read only\x0a"], ":Unread");
    assert_read(&[r"> \x00\x00\x00\x08\x04\xd2\x16/", "< S", r"> \x16\x03\x01"], ":Unread :Unread");
    assert_read(&[r"> *1\x0d\x0a$9\x0d\x0aSUBSCRIBE\x0d\x0a", r"< *0\x0d\x0a"], ":Unread");
}
