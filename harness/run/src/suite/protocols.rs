//! Names requests and responses of PostgreSQL, MySQL, Redis, HTTP/1 and other protocols of text,
//! from their beginnings.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use faultline_base::sanitize::secrets::masked_bytes;
use faultline_net::{Exchange, Tap};
use regex::bytes::Regex;

use super::acknowledgement::{is_success, is_successful_body};

/// The words of a status. Later ones are more often data.
const WORDS: usize = 6;
/// The bytes in which a word for an error is not taken for data.
const START: usize = 1_024;
/// Clients try to create things or to use new features on each start, and ignore these errors.
const HARMLESS: [&str; 3] = ["already exists", "BUSYGROUP", "unknown subcommand"];

struct Patterns {
    /// For PostgreSQL and MySQL: a request, and a response whose group is its error or command.
    sql: [(Regex, Regex); 2],
    /// A write of MySQL, if its request tells.
    mysql_write: Regex,
    /// The number of rows that a write of PostgreSQL changed.
    postgres_rows: Regex,
    /// An error of those, of HTTP or of Redis.
    code: Regex,
    /// A word for an error.
    error: Regex,
    /// A field that says that there is none.
    no_error: Regex,
    /// A response of HTTP with status 200, and its body or first chunk.
    http_body: Regex,
}

static PATTERNS: LazyLock<Patterns> = LazyLock::new(|| {
    let compile = |it: &str| Regex::new(&format!("(?s-u){it}")).expect("it is well-formed");
    let postgres = [
        r"^(?:[BCDEFHPQSXcdfp]\x00|\x00\x00..(?:\x00\x03|\x04\xd2))",
        r"^(?:[1-3n]\x00{3}\x04)*(?:C\x00{3}.([^\x00]*)|E\x00.*?\x00M([^\x00]*))|^\w(?:\x00\x00|$)",
    ];
    let packet = r"^(?:[^\x00].|.[^\x00])\x00";
    let mysql =
        [format!(r"{packet}[\x00-\x08]"), format!(r"{packet}[\x01-\x09](?:\xff.{{8}}(.*))?")];
    let words = "(?i:err|errmsg|errors?|fail|failed)";
    let codes = r"S(ERROR|FATAL)\x00|^..\x00[\x01-\x09]\xff|(?m:^HTTP/\S+ [345]|^-[A-Z]{3})";
    Patterns {
        sql: [postgres.map(compile).into(), mysql.map(|it| compile(&it)).into()],
        mysql_write: compile(r"^....\x03\W*(?i:insert|update|delete|replace)\b"),
        postgres_rows: compile(r"C\x00{3}.(?:INSERT 0|UPDATE|DELETE|MERGE|COPY) (\d+)\x00"),
        code: compile(codes),
        error: compile(&format!(r"(\b|_){words}\b")),
        no_error: compile(&format!(r#"{words}"?: ?(null|false|0\b|""|\[\])"#)),
        http_body: compile(
            r"^HTTP/\S+ 200(?:.*?(?i:chunked).*?\r\n\r\n\w+\r\n([^\r]*)|.*?\n\r?\n(.*))",
        ),
    }
});

/// What a response says apart from its data.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Status {
    pub(super) meaning: Meaning,
    pub(super) words: String,
}

/// From the best to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Meaning {
    /// A write of SQL changed rows.
    Rows,
    Success,
    /// A write of SQL changed none.
    NoRows,
    /// Text that may be a success or a rejection.
    Unknown,
    Error,
}

impl Status {
    /// None if the protocol is not known, or an error may follow what was read.
    pub(super) fn of((request, response): &Exchange) -> Option<Self> {
        let is_pipeline = || request.windows(3).any(|it| it == b"\r\n*");
        let is_cut = request.len() >= Tap::REQUEST_BYTES || response.len() >= Tap::RESPONSE_BYTES;
        if is_cut && request.starts_with(b"*") && is_pipeline() {
            return None;
        }
        let response = masked_bytes(response);
        let mut status =
            Self::of_sql(request, &response).or_else(|| Self::of_text(request, &response))?;
        let start = PATTERNS.no_error.replace_all(&response[..response.len().min(START)], b"");
        if HARMLESS.iter().any(|it| status.words.contains(it)) {
            status.meaning = Meaning::Success;
        } else if PATTERNS.code.is_match(&response) || PATTERNS.error.is_match(&start) {
            status.meaning = Meaning::Error;
        }
        Some(status)
    }

    fn of_sql(request: &[u8], response: &[u8]) -> Option<Self> {
        let mut protocols = PATTERNS.sql.iter().filter(|it| it.0.is_match(request));
        let groups = protocols.find_map(|it| it.1.captures(response))?;
        let text = groups.iter().skip(1).flatten().next().map_or(&[][..], |it| it.as_bytes());
        let has_rows = match (request.get(4), response) {
            // A query or an execution of MySQL, and its OK packet.
            (Some(0x03 | 0x17), [_, _, 0, 1, 0, rows, ..]) => {
                (*rows > 0 || PATTERNS.mysql_write.is_match(request)).then_some(*rows > 0)
            }
            _ => PATTERNS.postgres_rows.captures_iter(response).map(|it| &it[1] != b"0").max(),
        };
        let of_write = |has_rows| if has_rows { Meaning::Rows } else { Meaning::NoRows };
        Some(Self {
            meaning: has_rows.map_or(Meaning::Success, of_write),
            words: words(text, WORDS),
        })
    }

    fn of_text(request: &[u8], response: &[u8]) -> Option<Self> {
        let mut lines = response.split(|byte| *byte == b'\n');
        let first = lines.clone().next();
        let first = first.filter(|it| is_text(it) && !it.starts_with(b"HTTP/1.1 100"))?;
        // The error of a pipeline of Redis may come later.
        let line = lines.find(|line| line.starts_with(b"-")).unwrap_or(first).trim_ascii();
        let body = PATTERNS.http_body.captures(response).and_then(|it| it.get(1).or(it.get(2)));
        let unknown = match (request, first) {
            (_, [b'H', b'T', b'T', b'P', b'/', ..]) => {
                body.map(|it| it.as_bytes().trim_ascii()).filter(|it| !is_successful_body(it))
            }
            // A value of Redis, other than nil.
            ([b'*', ..], [b':' | b'$' | b'*' | b'%' | b'~' | b',' | b'=', b'0'..=b'9', ..])
            | ([b'*', ..], [b':' | b',', b'-', ..]) => None,
            _ => Some(line).filter(|it| !is_success(it)),
        };
        let meaning = if unknown.is_some() { Meaning::Unknown } else { Meaning::Success };
        Some(Self { meaning, words: words(unknown.unwrap_or(line), WORDS) })
    }
}

/// Returns the kinds of a request: its first word, and its first two.
pub(super) fn kinds(request: &[u8]) -> BTreeSet<String> {
    // The length in a message of PostgreSQL may look like a letter, and a Bind has only data.
    let request = masked_bytes(match request {
        [b'B', 0, 0, ..] => b"Bind",
        [b'P' | b'Q', 0, 0, _, _, text @ ..] => text,
        _ => request,
    });
    [1, 2].map(|count| words(&request, count)).into()
}

/// Returns the first words of a message. Those with a digit are values, and short ones occur by
/// chance in binary data.
fn words(message: &[u8], count: usize) -> String {
    let message = &message[..message.len().min(128)];
    let shortest = if is_text(message) { 2 } else { 4 };
    let words = message.split(|byte| !byte.is_ascii_alphanumeric());
    let words = words.filter(|it| it.len() >= shortest && it.iter().all(u8::is_ascii_alphabetic));
    Vec::from_iter(words.take(count).map(String::from_utf8_lossy)).join(" ")
}

fn is_text(message: &[u8]) -> bool {
    message.iter().all(|byte| !byte.is_ascii_control() || byte.is_ascii_whitespace())
}
