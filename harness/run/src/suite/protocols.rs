//! Reads the status of a response of PostgreSQL, MySQL, Redis, HTTP/1 or another protocol of text.

use std::sync::LazyLock;

use faultline_base::sanitize::secrets::masked_bytes;
use faultline_net::{Exchange, Tap};
use regex::bytes::Regex;

use super::acknowledgement::{is_success, is_successful_body};
use super::requests::{find, is_text, words};

/// The words of a status. Later ones are more often data.
const WORDS: usize = 6;
/// The bytes in which a word for an error is not taken for data.
const START: usize = 1_024;
/// Clients try to create things or to use new features on each start, and ignore these errors.
const HARMLESS: [&str; 3] = ["already exists", "BUSYGROUP", "unknown subcommand"];

struct Patterns {
    /// For PostgreSQL and MySQL: a request, and a response whose group is its error or command.
    sql: [(Regex, Regex); 2],
    /// The tag of a write of PostgreSQL that changed rows.
    postgres_rows: Regex,
    /// An error of those, of HTTP or of Redis.
    code: Regex,
    /// A word for an error.
    error: Regex,
    /// A field that says that there is none.
    no_error: Regex,
    /// A response of HTTP with status 200, and its body or first chunk.
    http_body: Regex,
    /// One that ends before the body that it announces.
    http_head: Regex,
    /// A write of Redis that can decline without an error.
    redis_write: Regex,
    /// The group is the result of a command or a transaction.
    redis_result: Regex,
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
        postgres_rows: compile(r"C\x00{3}.(?:INSERT 0|UPDATE|DELETE|MERGE|COPY) [1-9]\d*\x00"),
        code: compile(codes),
        error: compile(&format!(r"(\b|_){words}\b")),
        no_error: compile(&format!(r#"{words}"?\s*:\s*(null|false|0\b|""|\[\])"#)),
        http_body: compile(
            r"^HTTP/\S+ 200(?:.*?(?i:chunked).*?\r\n\r\n\w+\r\n([^\r]*)|.*?\n\r?\n(.*))",
        ),
        http_head: compile(
            r"(?i)\n(content-length: *[1-9]|transfer-encoding:)([^\r]*\r\n[^\r])*[^\r]*\r\n\r\n$",
        ),
        redis_write: compile(r"(?i)^\S+\r\n\S+\r\n(?:set|\w?setnx|eval|evalsha|fcall)\r|\nexec\r"),
        redis_result: compile(r"^(?:.*\+QUEUED\r\n)?(?:\$\d+\r\n)?([^\r]+)"),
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
    /// A success of SQL that reports changed rows.
    Rows,
    /// Any other success of SQL.
    NoRows,
    Success,
    /// Text that may be a success or a rejection.
    Unknown,
    Error,
}

impl Status {
    /// None if the protocol is not known, or an error may follow what was read.
    pub(super) fn of((request, response): &Exchange) -> Option<Self> {
        let is_pipeline = || find(request, b"\r\n*").is_some();
        let is_cut = request.len() >= Tap::REQUEST_BYTES || response.len() >= Tap::RESPONSE_BYTES;
        if is_cut && request.starts_with(b"*") && is_pipeline() {
            return None;
        }
        let response = masked_bytes(response);
        let mut status =
            Self::of_sql(request, &response).or_else(|| Self::of_text(request, &response))?;
        let start = PATTERNS.no_error.replace_all(&response[..response.len().min(START)], b"");
        let is_error = PATTERNS.code.is_match(&response) || PATTERNS.error.is_match(&start);
        if is_error && !is_harmless(status.words.as_bytes()) {
            status.meaning = Meaning::Error;
        }
        Some(status)
    }

    /// Whether it is an error, or says that a statement of SQL met no row.
    pub(super) fn is_negative(&self) -> bool {
        self.meaning == Meaning::Error || self.words.ends_with(" 0")
    }

    fn of_sql(request: &[u8], response: &[u8]) -> Option<Self> {
        let mut protocols = PATTERNS.sql.iter().filter(|it| it.0.is_match(request));
        let groups = protocols.find_map(|it| it.1.captures(response))?;
        let text = groups.iter().skip(1).flatten().next().map_or(&[][..], |it| it.as_bytes());
        let (has_rows, text) = match (request.get(4), response) {
            // A query or an execution of MySQL, and its OK packet.
            (Some(0x03 | 0x17), [_, _, 0, 1, 0, 0, ..]) => (false, &b"OK 0"[..]),
            (Some(0x03 | 0x17), [_, _, 0, 1, 0, ..]) => (true, &b"OK"[..]),
            _ => (PATTERNS.postgres_rows.is_match(response), text),
        };
        let meaning = if has_rows { Meaning::Rows } else { Meaning::NoRows };
        let count = if text.ends_with(b" 0") { " 0" } else { "" };
        Some(Self { meaning, words: words(text, WORDS) + count })
    }

    fn of_text(request: &[u8], response: &[u8]) -> Option<Self> {
        let lines = response.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii);
        let first = lines.clone().next();
        let first = first.filter(|it| is_text(it) && !it.starts_with(b"HTTP/1.1 100"))?;
        // The error of a pipeline of Redis may come later.
        let errors = lines.filter(|line| matches!(line, [b'-', b'A'..=b'Z', ..]));
        let line = errors.min_by_key(|it| is_harmless(it)).unwrap_or(first);
        let unknown = match (request, first) {
            (_, [b'H', b'T', b'T', b'P', b'/', ..]) => {
                group(&PATTERNS.http_body, response).filter(|body| {
                    let is_cut =
                        PATTERNS.http_head.is_match(response) && !request.starts_with(b"HEAD");
                    is_cut || !is_successful_body(body, request.starts_with(b"GET"))
                })
            }
            ([b'*', ..], _) => group(&PATTERNS.redis_result, response).filter(|result| {
                line == first && PATTERNS.redis_write.is_match(request) && !is_success(result)
            }),
            _ => Some(line).filter(|it| !is_success(it)),
        };
        let meaning = if unknown.is_some() { Meaning::Unknown } else { Meaning::Success };
        Some(Self { meaning, words: words(unknown.unwrap_or(line), WORDS) })
    }
}

fn is_harmless(error: &[u8]) -> bool {
    HARMLESS.iter().any(|it| find(error, it.as_bytes()).is_some())
}

/// Returns the first group that a pattern matches.
fn group<'a>(pattern: &Regex, text: &'a [u8]) -> Option<&'a [u8]> {
    Some(pattern.captures(text)?.iter().skip(1).flatten().next()?.as_bytes().trim_ascii())
}
