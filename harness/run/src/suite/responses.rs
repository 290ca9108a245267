//! Compares the responses of servers after the heal with those before the first fault. They show
//! the errors that a driver discards.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use faultline_base::sanitize::secrets;
use faultline_net::{Exchange, Tap};
use faultline_systems::system_file::suite::InstalledSuite;
use regex::bytes::Regex;

use super::connections::in_networks;

const REQUESTS_MAX: usize = 10_000;
/// A request with so many different responses has no usual one.
const USUAL_MAX: usize = 64;
/// How much of a response is compared. The rest is more often data.
const WORDS: usize = 6;
const COMPARED_BYTES: usize = 64;

struct Patterns {
    /// A message of PostgreSQL or MySQL.
    sql: Regex,
    /// An error of those, of HTTP or of Redis, or a word for one.
    error: Regex,
    /// What only looks like one. Clients of Redis try `CLIENT SETINFO` on each connection.
    harmless: Regex,
}

static PATTERNS: LazyLock<Patterns> = LazyLock::new(|| {
    let compile = |it: &str| Regex::new(&format!("(?s-u){it}")).expect("it is well-formed");
    let protocols = r"S(ERROR|FATAL)\x00|^..\x00[\x01-\x09]\xff|^HTTP/\S+ [45]|(^|\n)-[A-Z]";
    Patterns {
        sql: compile(r"^[A-Zn1-3]\x00\x00|^..\x00[\x01-\x09]"),
        error: compile(&format!(r"{protocols}|(?i:(\b|_)(err|errmsg|error|fail|failed)\b)")),
        harmless: compile(r#"-ERR unknown sub|(?i:(err|error|failed)": ?(null|false|0\b|""))"#),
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
    /// Those before the first fault, their number, and that of the successes.
    early: BTreeSet<String>,
    early_count: usize,
    early_successes: usize,
    /// The last one after the heal.
    last: Option<String>,
    /// Whether one after the heal was no error, and whether one was among the early ones.
    had_success: bool,
    had_known: bool,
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
        !self.is_opaque && self.requests.values().any(|it| it.last.is_some())
    }

    /// Describes a request that the servers reject since the heal. Suites provoke errors, and data
    /// changes. So a response must be both an error and new, unless the drivers `are_silent`.
    pub(super) fn rejection(&self, are_silent: bool) -> Option<String> {
        self.requests.values().find_map(|request| {
            let last = request.last.as_ref()?;
            let is_usual = (1..USUAL_MAX).contains(&request.early.len())
                && request.early_count >= 2 * request.early.len();
            // What succeeded only once may have created something.
            let has_broken = request.early_successes > 1 && !request.had_known;
            let what = if !request.had_success && (are_silent || has_broken) {
                "an error"
            } else if are_silent && is_usual && !request.had_known {
                "a different response than before the first fault"
            } else {
                return None;
            };
            Some(format!("after the heal, a request always got {what}: `{last}`"))
        })
    }

    fn add(&mut self, (request, response): &Exchange) {
        let line = response.split(|byte| *byte == b'\n').next().unwrap_or_default();
        // The first line of a pipeline of Redis says nothing about the rest.
        let status = if is_text(line) && !line.starts_with(b"+") { line } else { response };
        self.is_opaque |= self.is_healed && !is_text(line) && !PATTERNS.sql.is_match(response);
        let is_success = !PATTERNS.error.is_match(&PATTERNS.harmless.replace_all(status, b""));
        // Before it is split, and without the end, where a secret may have been cut.
        let status = secrets::masked_bytes(status);
        let wording = words(&status[..status.len().min(COMPARED_BYTES)], WORDS);
        for name in BTreeSet::from([words(request, 1), words(request, 2)]) {
            if self.requests.len() == REQUESTS_MAX && !self.requests.contains_key(&name) {
                continue;
            }
            let request = self.requests.entry(name).or_default();
            if self.is_healed {
                request.had_success |= is_success;
                request.had_known |= request.early.contains(&wording);
                request.last = Some(wording.clone());
            } else if request.early.len() < USUAL_MAX {
                request.early_successes += usize::from(is_success);
                request.early.insert(wording.clone());
                request.early_count += 1;
            }
        }
    }
}

/// Returns the first words of a message. Those with a digit are values, and short ones occur by
/// chance in binary data.
fn words(message: &[u8], count: usize) -> String {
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

    #[test]
    fn rejection_is_an_error_and_new_or_for_silent_drivers_either() {
        let (inserted, denied) = ("C\0\0\0\x0fINSERT 0 1\0", "E\0\0\0QSERROR\0VERROR\0C25006\0");
        for (early, late, of_silent, of_others) in [
            (&[":1\r\n", ":2\r\n"][..], &["-READONLY You can't write\r\n"][..], true, true),
            (&[":1\r\n", ":2\r\n"], &["-LOADING\r\n", ":3\r\n"], false, false),
            (&[inserted, inserted], &[denied], true, true),
            (&[inserted], &[denied], true, false),
            (&[denied, denied], &[denied], true, false),
            (&[], &["HTTP/1.1 503 Service Unavailable\r\n"], true, false),
            (&["yes 1\n", "yes 2\n"], &["no\n"], true, false),
            (&["anna\n", "bert\n"], &["carl\n"], false, false),
            (&["$1\r\na\r\n", "$1\r\na\r\n"], &["$5\r\nerror\r\n"], false, false),
            (&[], &[r#"{"result":5,"error":null}"#], false, false),
            (&[], &[r#"{"error":"denied","failed":0}"#], true, false),
            (&["+OK\r\n+QUEUED\r\n"; 2], &["+OK\r\n-OOM command\r\n"], true, true),
            (&[], &["-ERR unknown subcommand 'SETINFO'\r\n"], false, false),
        ] {
            let mut responses = Responses::default();
            for (is_healed, all) in [(false, early), (true, late)] {
                responses.is_healed = is_healed;
                all.iter().for_each(|it| responses.add(&("put k1".into(), (*it).into())));
            }
            let found = [true, false].map(|are_silent| responses.rejection(are_silent).is_some());
            assert_eq!(found, [of_silent, of_others], "{early:?} {late:?}");
            assert!(responses.are_readable());
            responses.add(&("\x17\x03\x03".into(), "\x17\x03\x03".into()));
            assert!(!responses.are_readable());
        }
    }
}
