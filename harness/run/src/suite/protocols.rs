//! Names requests and responses of PostgreSQL, MySQL and protocols of text, from their beginnings.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use faultline_base::sanitize::secrets::masked_bytes;
use faultline_net::{Exchange, Tap};
use regex::bytes::Regex;

/// The words of a status. Later ones are more often data.
const WORDS: usize = 6;
/// The bytes in which a word for an error is not taken for data.
const START: usize = 1_024;
/// Clients try to create things or to use new features on each start, and ignore these errors.
const HARMLESS: [&str; 3] = ["already exists", "BUSYGROUP", "unknown subcommand"];

struct Patterns {
    /// A message of PostgreSQL or MySQL, whose group is its error or its count of rows.
    sql: Regex,
    /// An error of those, of HTTP or of Redis.
    code: Regex,
    /// A word for an error.
    error: Regex,
    /// A field that says that there is none.
    no_error: Regex,
}

static PATTERNS: LazyLock<Patterns> = LazyLock::new(|| {
    let compile = |it: &str| Regex::new(&format!("(?s-u){it}")).expect("it is well-formed");
    let postgres = r"^(?:[1-3n]\x00{3}\x04)*(?:C\x00{3}.([^\x00]*)|E\x00.*?\x00M([^\x00]*))";
    let mysql = r"^..\x00[\x01-\x09](?:\xff.{8}(.*))?";
    let words = "(?i:err|errmsg|errors?|fail|failed)";
    let codes = r"S(ERROR|FATAL)\x00|^..\x00[\x01-\x09]\xff|(?m:^HTTP/\S+ [345]|^-[A-Z]{3})";
    Patterns {
        sql: compile(&format!(r"{postgres}|{mysql}|^\w\x00\x00")),
        code: compile(codes),
        error: compile(&format!(r"(\b|_){words}\b")),
        no_error: compile(&format!(r#"{words}"?: ?(null|false|0\b|""|\[\])"#)),
    }
});

/// What a response says apart from its data.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Status {
    pub(super) is_error: bool,
    pub(super) words: String,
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
        let words = if let Some(groups) = PATTERNS.sql.captures(&response) {
            let text = groups.iter().skip(1).flatten().next().map_or(&[][..], |it| it.as_bytes());
            words(text, WORDS) + if text.ends_with(b" 0") { " 0" } else { "" }
        } else {
            let mut lines = response.split(|byte| *byte == b'\n');
            let first = lines.clone().next();
            let first = first.filter(|it| is_text(it) && !it.starts_with(b"HTTP/1.1 100"))?;
            // The error of a pipeline of Redis may come later.
            words(lines.find(|line| line.starts_with(b"-")).unwrap_or(first), WORDS)
        };
        let start = PATTERNS.no_error.replace_all(&response[..response.len().min(START)], b"");
        let is_error = (PATTERNS.code.is_match(&response) || PATTERNS.error.is_match(&start))
            && !HARMLESS.iter().any(|it| words.contains(it));
        Some(Self { is_error, words })
    }

    pub(super) fn has_no_rows(&self) -> bool {
        self.words.ends_with(" 0")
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
