//! Reads the status of a response of PostgreSQL, MySQL, Redis, HTTP/1 or another protocol of text.

mod acknowledgement;
mod requests;
mod sql;
mod text;

use std::fmt;
use std::sync::LazyLock;

use faultline_base::sanitize::secrets::masked_bytes;
use faultline_net::Exchange;
use regex::bytes::Regex;

pub(super) use self::requests::{NO_WORDS, kinds};
pub(super) use self::sql::Transactions;

/// The words of a status. Later ones are more often data.
const WORDS: usize = 6;
/// The bytes in which a word for an error is not taken for data.
const START: usize = 1_024;
/// Clients try to create things or to use new features on each start, and ignore these errors.
const HARMLESS: [&str; 3] = ["already exists", "BUSYGROUP", "unknown subcommand"];
const ERROR_WORDS: &str = "(?i:err|errmsg|errors?|fail|failed)";

/// An error of PostgreSQL, MySQL, HTTP or Redis.
static ERROR_CODE: LazyLock<Regex> = LazyLock::new(|| {
    compile(r"S(ERROR|FATAL)\x00|^..\x00[\x01-\x09]\xff|(?m:^HTTP/\S+ [345]|^-[A-Z]{3})")
});
static ERROR_WORD: LazyLock<Regex> = LazyLock::new(|| compile(&format!(r"(\b|_){ERROR_WORDS}\b")));
/// A field that says that there is none.
static NO_ERROR: LazyLock<Regex> =
    LazyLock::new(|| compile(&format!(r#"{ERROR_WORDS}"?\s*:\s*(null|false|0\b|""|\[\])"#)));

/// What a response says apart from its data.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Status {
    pub(super) meaning: Meaning,
    pub(super) words: String,
}

/// From the best to the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Meaning {
    /// A write took effect.
    Write,
    Success,
    /// It shows no write and may be a declined one, which is in order if another took effect.
    NoEffect,
    /// Text that may be a success or a rejection.
    Unknown,
    Error,
}

impl Status {
    /// None if the protocol is not known, or an error may follow what was read.
    pub(super) fn of(exchange: &Exchange, transactions: &mut Transactions) -> Option<Self> {
        let (request, response) =
            (requests::command(&exchange.request), masked_bytes(&exchange.response));
        let status = transactions.status(exchange.client, request, &response);
        let mut status = status.or_else(|| text::status(request, &response))?;
        let start = NO_ERROR.replace_all(&response[..response.len().min(START)], b"");
        let is_error = ERROR_CODE.is_match(&response) || ERROR_WORD.is_match(&start);
        if is_error && !status.is_harmless() {
            status.meaning = Meaning::Error;
        }
        Some(status)
    }

    /// Whether it is an error, or a count of 0.
    pub(super) fn is_negative(&self) -> bool {
        self.meaning == Meaning::Error || self.words.ends_with(" 0")
    }

    pub(super) fn is_harmless(&self) -> bool {
        is_harmless(self.words.as_bytes())
    }

    fn new(meaning: Meaning, text: &[u8]) -> Self {
        let count = if text.ends_with(b" 0") { " 0" } else { "" };
        Self { meaning, words: requests::words(text, WORDS) + count }
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.words.as_str() {
            "" => f.write_str("a response without words"),
            words => write!(f, "`{words}`"),
        }
    }
}

fn is_harmless(error: &[u8]) -> bool {
    HARMLESS.iter().any(|it| find(error, it.as_bytes()).is_some())
}

fn compile(pattern: &str) -> Regex {
    Regex::new(&format!("(?s-u){pattern}")).expect("it is well-formed")
}

/// Returns the first group that a pattern matches.
fn group<'a>(pattern: &Regex, text: &'a [u8]) -> Option<&'a [u8]> {
    Some(pattern.captures(text)?.iter().skip(1).flatten().next()?.as_bytes().trim_ascii())
}

fn find(message: &[u8], part: &[u8]) -> Option<usize> {
    message.windows(part.len()).position(|it| it == part)
}
