//! Finds the statements that a request of PostgreSQL or MySQL executes.
//!
//! A driver may send the text of a statement once for each connection, and later only its name or
//! number. JDBC does that even with `COMMIT`. So each connection remembers what it has prepared.

use std::collections::BTreeMap;

use super::requests::COMMIT;
use super::{PREPARED, sql_verb};

/// The name of a request that prepares a statement, and executes none.
pub(super) const PREPARE: &str = "PREPARE";
/// The name of the requests that open a session of PostgreSQL.
pub(super) const LOGIN: &str = "login";
/// The most statements that are remembered for one connection.
const STATEMENTS_MAX: usize = 10_000;
/// The first bytes of MySQL's `COM_QUERY`, `COM_STMT_PREPARE`, `…_EXECUTE` and `…_CLOSE`.
const MYSQL_QUERY: u8 = 0x03;
const MYSQL_PREPARE: u8 = 0x16;
const MYSQL_EXECUTE: u8 = 0x17;
const MYSQL_CLOSE: u8 = 0x19;

/// The verbs of the statements that a connection has prepared, by their names or numbers.
#[derive(Debug, Default)]
pub(crate) struct Prepared(BTreeMap<Vec<u8>, Vec<String>>);

impl Prepared {
    fn add(&mut self, name: &[u8], text: &[u8]) {
        if self.0.len() < STATEMENTS_MAX || self.0.contains_key(name) {
            self.0.insert(name.into(), verbs_of_text(text));
        }
    }

    fn verbs(&self, name: &[u8]) -> Vec<String> {
        self.0.get(name).cloned().unwrap_or_else(|| vec![PREPARED.into()])
    }
}

/// Returns the verbs of a request, unless it has another protocol.
pub(super) fn verbs(
    request: &[u8],
    response: &[u8],
    prepared: &mut Prepared,
) -> Option<Vec<String>> {
    // MySQL comes first, because the length of its packet can look like a letter of PostgreSQL.
    match mysql_packets(request) {
        Some(packets) => Some(mysql(&packets, response, prepared)),
        None if is_postgres_login(request) => Some(vec![LOGIN.into()]),
        None => postgres(request, prepared),
    }
}

/// Whether a request is the startup message of protocol 3, asks for encryption, or has a password.
fn is_postgres_login(request: &[u8]) -> bool {
    let has_length =
        |high: u8, low: u8, length: usize| usize::from(u16::from_be_bytes([high, low])) == length;
    match *request {
        [0, 0, high, low, 0, 3, 0, _, b'a'..=b'z', ..] => has_length(high, low, request.len()),
        [0, 0, 0, 8, 0x04, 0xd2, 0x16, _] => true,
        [b'p', 0, 0, high, low, ..] => has_length(high, low, request.len() - 1),
        _ => false,
    }
}

/// Splits a request into packets. Each has its length in three bytes, its number, and its content.
fn mysql_packets(mut request: &[u8]) -> Option<Vec<&[u8]>> {
    let mut packets = Vec::new();
    while let [low, middle, high, 0, rest @ ..] = request {
        let length = u32::from_le_bytes([*low, *middle, *high, 0]) as usize;
        let (packet, rest) = rest.split_at_checked(length)?;
        packets.push(packet);
        request = rest;
    }
    request.is_empty().then_some(packets)
}

fn mysql(packets: &[&[u8]], response: &[u8], prepared: &mut Prepared) -> Vec<String> {
    /// MariaDB's number for the statement that was prepared last, perhaps in the same request.
    const LAST_PREPARED: [u8; 4] = [0xff; 4];

    let mut verbs = Vec::new();
    let mut has_prepared = false;
    for packet in packets {
        match packet {
            [MYSQL_QUERY, text @ ..] => verbs.extend(verbs_of_text(text)),
            [MYSQL_PREPARE, text @ ..] => {
                has_prepared = true;
                prepared.add(&LAST_PREPARED, text);
                // The server chooses the number. Its response has that after a 0 for success.
                if let Some([0, number @ ..]) = response.get(4..9) {
                    prepared.add(number, text);
                }
            }
            [MYSQL_EXECUTE, rest @ ..] => {
                verbs.extend(prepared.verbs(rest.get(..4).unwrap_or_default()));
            }
            [MYSQL_CLOSE, number @ ..] => drop(prepared.0.remove(number)),
            _ => {}
        }
    }
    or_prepare(verbs, has_prepared)
}

/// Reads PostgreSQL messages. Each has a letter, its length in four bytes, and its content.
fn postgres(mut request: &[u8], prepared: &mut Prepared) -> Option<Vec<String>> {
    let mut verbs = Vec::new();
    let mut has_prepared = false;
    while let [letter @ b'A'..=b'Z', 0, rest @ ..] = request {
        let [high, middle, low] = *rest.first_chunk()?;
        let end = 1 + u32::from_be_bytes([0, high, middle, low]) as usize;
        let mut texts = request.get(5..end.min(request.len()))?.split(|byte| *byte == 0);
        // `Q` is a simple query. `P` parses a statement, `B` binds values to one, `C` closes it.
        match letter {
            b'Q' => verbs.extend(verbs_of_text(texts.next()?)),
            b'P' => {
                has_prepared = true;
                prepared.add(texts.next()?, texts.next()?);
            }
            b'B' => verbs.extend(prepared.verbs(texts.nth(1)?)),
            b'C' => {
                if let [b'S', name @ ..] = texts.next()? {
                    prepared.0.remove(name);
                }
            }
            _ => {}
        }
        request = request.get(end..).unwrap_or_default();
    }
    request.is_empty().then(|| or_prepare(verbs, has_prepared))
}

/// A statement that is only prepared must not be named as if it ran.
fn or_prepare(verbs: Vec<String>, has_prepared: bool) -> Vec<String> {
    if verbs.is_empty() && has_prepared { vec![PREPARE.into()] } else { verbs }
}

/// Returns the first verb of a text, and `COMMIT` if any of its statements commits. A semicolon may
/// also be part of a password with unusual quoting, so no other word after one is taken.
fn verbs_of_text(text: &[u8]) -> Vec<String> {
    let mut verbs = vec![sql_verb(text)];
    let unquoted = text.split(|byte| *byte == b'\'').step_by(2);
    let unquoted = Vec::from_iter(unquoted).join(&b'?');
    if unquoted.split(|byte| *byte == b';').any(is_commit) {
        verbs.push(COMMIT.into());
    }
    verbs.retain(|verb| !verb.is_empty());
    verbs.dedup();
    verbs
}

fn is_commit(statement: &[u8]) -> bool {
    match sql_verb(statement).as_str() {
        COMMIT => true,
        "XA" => {
            statement.split(u8::is_ascii_whitespace).any(|it| it.eq_ignore_ascii_case(b"commit"))
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(letter: u8, content: &[u8]) -> Vec<u8> {
        [&[letter], &(content.len() as u32 + 4).to_be_bytes()[..], content].concat()
    }

    #[test]
    fn postgres_statement_is_named_by_its_text_whenever_it_runs() {
        let mut prepared = Prepared::default();
        let mut named =
            |messages: &[Vec<u8>]| verbs(&messages.concat(), b"", &mut prepared).unwrap();
        let bind = |name: &str| message(b'B', format!("\0{name}\0").as_bytes());

        assert_eq!(named(&[message(b'P', b"s1\0commit\0"), message(b'S', b"")]), ["PREPARE"]);
        assert_eq!(named(&[bind("s1")]), ["COMMIT"]);
        assert_eq!(
            named(&[message(b'P', b"\0insert\0"), bind(""), bind("s1")]),
            ["INSERT", "COMMIT"]
        );
        assert_eq!(named(&[message(b'C', b"Ss1\0"), bind("s1")]), ["EXECUTE"]);
        assert_eq!(named(&[message(b'Q', b"BEGIN ISOLATION LEVEL READ COMMITTED\0")]), ["BEGIN"]);
    }

    #[test]
    fn mysql_statement_has_the_number_that_the_server_gave_it() {
        let mut prepared = Prepared::default();
        let mut named = |request, response| verbs(request, response, &mut prepared).unwrap();
        assert_eq!(named(b"\x07\0\0\0\x16insert", b"\x0c\0\0\x01\0\x02\0\0\0"), ["PREPARE"]);
        assert_eq!(named(b"\x05\0\0\0\x17\x02\0\0\0", b""), ["INSERT"]);
        assert_eq!(named(b"\x05\0\0\0\x17\x03\0\0\0", b""), ["EXECUTE"]);
    }

    #[test]
    fn commit_counts_only_as_a_statement() {
        for (text, expected) in [
            ("BEGIN; INSERT INTO t VALUES (1); commit;\n", "BEGIN COMMIT"),
            ("/* app */ COMMIT", "COMMIT"),
            ("INSERT INTO t VALUES ('a'); COMMIT; BEGIN", "INSERT COMMIT"),
            ("XA COMMIT 'x'", "XA COMMIT"),
            ("INSERT INTO t VALUES ('a; commit')", "INSERT"),
            ("CREATE TEMP TABLE t (v int) ON COMMIT DROP", "CREATE"),
        ] {
            assert_eq!(verbs_of_text(text.as_bytes()).join(" "), expected);
        }
    }
}
