//! Reads the responses of servers to a suite. They show the errors that a driver discards.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use faultline_base::sanitize::secrets::masked_bytes;
use faultline_net::{Exchange, Tap};
use faultline_systems::system_file::suite::InstalledSuite;
use regex::bytes::Regex;

use super::connections::in_networks;

const REQUESTS_MAX: usize = 10_000;
/// A request with so many different responses has no usual one.
const USUAL_MAX: usize = 64;
/// One of so many responses must be a success. A sample can miss the part with the error.
const RESPONSES_PER_SUCCESS: usize = 10;
/// The words of a status that are compared. Later ones are more often data.
const WORDS: usize = 6;
/// Clients send these on each start, and ignore their errors.
const OPTIONAL: [&str; 4] = ["client", "create", "quit", "xgroup"];

struct Patterns {
    /// A message of PostgreSQL or MySQL, whose group is its error or its count of rows.
    sql: Regex,
    /// An error of those, of HTTP or of Redis, or a word for one.
    error: Regex,
    /// A field that says that there is none.
    no_error: Regex,
}

static PATTERNS: LazyLock<Patterns> = LazyLock::new(|| {
    let compile = |it: &str| Regex::new(&format!("(?s-u){it}")).expect("it is well-formed");
    let postgres =
        r"^(?:[1-3n]\x00{3}\x04)*(?:C\x00{3}.([^\x00]*)|E\x00.*?\x00M([^\x00]*)|\w\x00{2})";
    let mysql = r"^..\x00[\x01-\x09](?:\xff.{8}(.*))?";
    let words = "(?i:err|errmsg|errors?|fail|failed)";
    let codes = r"S(ERROR|FATAL)\x00|^..\x00[\x01-\x09]\xff|(?m:^HTTP/\S+ [345]|^-[A-Z]{3})";
    Patterns {
        sql: compile(&format!("{postgres}|{mysql}")),
        error: compile(&format!(r"{codes}|(\b|_){words}\b")),
        no_error: compile(&format!(r#"{words}"?: ?(null|false|0\b|""|\[\])"#)),
    }
});

#[derive(Default)]
pub(super) struct Responses {
    tap: Tap,
    /// By the first word of a request, and by its first two.
    requests: BTreeMap<String, Request>,
    is_healed: bool,
    /// Whether errors may have been missed after the heal.
    pub(super) is_opaque: bool,
}

/// The responses to one kind of request.
#[derive(Default)]
struct Request {
    /// Those before the first fault.
    early: Counts,
    /// Those after the heal.
    late: Counts,
}

#[derive(Default)]
struct Counts {
    requests: usize,
    statuses: BTreeSet<String>,
    all: usize,
    successes: usize,
}

impl Responses {
    /// Starts to listen anew, because a node that lost power has another network namespace.
    pub(super) fn listen(&mut self, suite: &InstalledSuite, is_healed: bool) {
        self.tap.close();
        in_networks(suite, || self.tap.listen());
        self.is_healed = is_healed;
    }

    /// Reads the traffic since the last call, unless a fault may have affected it.
    pub(super) fn sample(&mut self, has_fault_begun: impl Fn() -> bool) {
        let exchanges = self.tap.sample();
        if !self.is_healed && has_fault_begun() {
            return self.close();
        }
        exchanges.iter().for_each(|exchange| self.add(exchange));
    }

    pub(super) fn close(&mut self) {
        self.tap.close();
    }

    /// Whether there were responses after the heal, and their errors would have been seen.
    pub(super) fn are_readable(&self) -> bool {
        !self.is_opaque && self.requests.values().any(|it| it.late.all > 0)
    }

    /// Describes a request that was sent at least so many `times`, and is rejected since the heal.
    /// A suite that `has_assertions` says itself what is work, so only a new error counts for it.
    pub(super) fn rejection(&self, times: usize, has_assertions: bool) -> Option<String> {
        let mut sent = self.requests.iter().filter(|(_, Request { early, late })| {
            late.requests > 0 && early.requests + late.requests >= times
        });
        sent.find_map(|(name, Request { early, late })| {
            let is_new = late.statuses.is_disjoint(&early.statuses);
            let is_usual = (1..USUAL_MAX).contains(&early.statuses.len())
                && early.all >= 2 * early.statuses.len();
            let fails = late.successes * RESPONSES_PER_SUCCESS < late.all;
            let what = match late.statuses.first() {
                Some(status) if fails && (!has_assertions || is_new && early.successes > 1) => {
                    format!("got errors, such as `{status}`")
                }
                _ if has_assertions || self.is_opaque => return None,
                Some(status) if is_new && is_usual => {
                    format!("got `{status}`, and never what they did before the first fault")
                }
                // A second word may be a key that is not used again.
                None if !name.is_empty() && !name.contains(' ') => "had no response".into(),
                _ => return None,
            };
            Some(format!("after the heal, the requests `{name} …` {what}"))
        })
    }

    fn add(&mut self, (request, response): &Exchange) {
        let request = masked_bytes(request);
        let names = BTreeSet::from([1, 2].map(|count| words(&request, count)));
        if names.iter().any(|name| OPTIONAL.contains(&&*name.to_lowercase())) {
            return;
        }
        let status = status(&masked_bytes(response));
        self.is_opaque |= self.is_healed && status.is_none();
        let is_error = PATTERNS.error.is_match(&PATTERNS.no_error.replace_all(response, b""));
        for name in names {
            if self.requests.len() == REQUESTS_MAX && !self.requests.contains_key(&name) {
                continue;
            }
            let Request { early, late } = self.requests.entry(name).or_default();
            let counts = if self.is_healed { late } else { early };
            if response.is_empty() {
                counts.requests += 1;
            } else if let Some(status) = &status {
                counts.all += 1;
                counts.successes += usize::from(!is_error);
                if counts.statuses.len() < USUAL_MAX {
                    counts.statuses.insert(status.clone());
                }
            }
        }
    }
}

/// Returns what a response says apart from its data. None if its protocol is not known.
fn status(response: &[u8]) -> Option<String> {
    if let Some(groups) = PATTERNS.sql.captures(response) {
        let text = groups.iter().skip(1).flatten().next().map_or(&[][..], |it| it.as_bytes());
        let zero = if text.ends_with(b" 0") { " 0" } else { "" };
        return Some(words(text, WORDS) + zero);
    }
    let mut lines = response.split(|byte| *byte == b'\n');
    let first = lines.clone().next().filter(|line| is_text(line))?;
    // The error of a pipeline of Redis may come later.
    Some(words(lines.find(|line| line.starts_with(b"-")).unwrap_or(first), WORDS))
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

#[cfg(test)]
mod tests {
    use super::*;

    fn responses(early: &[&str], late: &[&str]) -> Responses {
        let mut responses = Responses::default();
        for (is_healed, all) in [(false, early), (true, late)] {
            responses.is_healed = is_healed;
            for response in all.iter().flat_map(|it| ["", it]) {
                responses.add(&("put k1".into(), response.into()));
            }
        }
        responses
    }

    #[test]
    fn request_is_rejected_by_errors_a_new_status_or_no_response() {
        let (updated, unchanged) = ("C\0\0\0\x0dUPDATE 1\0", "C\0\0\0\x0dUPDATE 0\0");
        let denied = "E\0\0\0QSERROR\0C25006\0Mcannot execute\0";
        for (early, late, expected) in [
            (&[":1\r\n"][..], &["$1\r\na\r\n-READONLY You\r\n"][..], "such as `READONLY You`"),
            (&[], &[denied], "such as `cannot execute`"),
            (&[], &["HTTP/1.1 503 Busy\r\n"], "such as `HTTP Busy`"),
            (&[], &["HTTP/1.1 200 OK\r\n\r\n{\"errors\":[1],\"failed\":0}"], "got errors"),
            (&[updated; 2], &[unchanged], "got `UPDATE 0`"),
            (&["yes 1\n", "yes 2\n"], &["no\n"], "got `no`"),
            (&[], &[""], "had no response"),
        ] {
            let responses = responses(early, late);
            assert!(responses.rejection(1, false).unwrap().contains(expected), "{expected}");
            assert_eq!(responses.rejection(1, true), None);
        }
        assert!(responses(&[updated; 2], &[denied]).rejection(1, true).is_some());
    }

    #[test]
    fn data_and_passing_errors_are_no_rejection() {
        for (early, late) in [
            (&[":1\r\n"; 2][..], &["-LOADING\r\n", "", ":3\r\n"][..]),
            (&["anna\n", "bert\n"], &["carl\n"]),
            (&["T\0\0\0\x09anna"; 2], &["T\0\0\0\x09bert"]),
            (&[], &[r#"{"result":5,"error":null}"#]),
        ] {
            let responses = responses(early, late);
            assert_eq!(responses.rejection(1, false), None);
            assert!(responses.are_readable());
        }
        assert_eq!(responses(&[], &["-ERR\r\n"]).rejection(2, false), None);
        assert!(!responses(&[], &["+OK\r\n", "\x17\x03\x03\0\x20"]).are_readable());
    }
}
