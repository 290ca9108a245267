//! Fingerprints of violations: the same bug has the same one in runs of different seeds.
//!
//! A summary says what is wrong, and to which key, node, term and time it happened. The fingerprint
//! says only the first: `stale read`, or `… lost entry … which it had committed`. Users list
//! fingerprints in the file of `--allow-known`, so they must not change.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::check_of;
use super::outage::{BETWEEN_PARTS, Signature};

/// What stands for a number or a name.
pub(super) const MASK: &str = "…";
/// Longer fingerprints are cut.
const LENGTH_MAX: usize = 160;
/// Units after a number. Which one is used depends on the number.
const UNITS: [&str; 5] = ["ns", "µs", "ms", "s", "min"];

/// Separates the exit of a node from the signature of its crash.
const BEFORE_EXIT_SIGNATURE: &str = " with ";
/// Separates the pattern that a line of a log matches from the signature of the crash.
pub const BEFORE_LOG_SIGNATURE: &str = " and reports ";
/// Separates the signature of a crash from its detail, such as the last line of the process. Also
/// precedes the signature of an outage.
pub const BEFORE_DETAIL: &str = " -- ";
/// Separates the lines of a message in the detail of a crash.
pub const BETWEEN_LINES: &str = " ↵ ";
/// Separates the last line of standard error from that of standard output.
pub const BETWEEN_OUTPUTS: &str = " / ";
/// Separates a frame from its caller.
pub const BEFORE_CALLER: &str = " < ";

/// The checks whose violations may be outages.
const CHECKS_OF_OUTAGES: [&str; 3] = ["availability", "progress", "recovery"];

/// States a [`Fingerprint`] with the arguments of `format!`. `{N}` stands for any number.
#[macro_export]
macro_rules! fingerprint {
    ($($text:tt)*) => {{
        // Any number will do, because it is masked. The `let` avoids a warning if `N` is unused.
        const N: u8 = 0;
        let _ = N;
        $crate::report::Fingerprint::new(&format!($($text)*))
    }};
}

/// What violations of one kind have in common.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Fingerprint(String);

impl Fingerprint {
    /// Masks what differs between seeds in the values of a phrase: words with a digit, such as
    /// `n1`, text in parentheses, and everything from a time on.
    pub fn new(phrase: &str) -> Self {
        // The article depends on the operation, also in the message of a user's assertion.
        let phrase = before_time(phrase).replace(" served an ", " served a ");
        let mut words: Vec<String> = Vec::new();
        for word in without_parentheses(&phrase).split_whitespace() {
            let ends_with_number = words.last().is_some_and(|last| last == MASK);
            if ends_with_number && UNITS.contains(&word.trim_end_matches([',', ';', ':'])) {
                continue;
            }
            if word.contains(|letter: char| letter.is_ascii_digit()) {
                push_mask(&mut words);
            } else if word.contains(char::is_alphabetic) {
                words.push(word.into());
            }
        }
        Self(words.join(" ").chars().take(LENGTH_MAX).collect())
    }

    /// States a kind of violation of one object. A key differs between seeds, so only an object
    /// without one is named: `the queue: lost element`.
    pub fn of_object(kind: &str, has_key: bool, object: &str) -> Self {
        if has_key { Self::new(kind) } else { Self::new(&format!("{object}: {kind}")) }
    }

    /// Adds the signature of a crash. Its exit code stays, and the rest is masked already.
    pub fn with_signature(self, signature: &str) -> Self {
        Self(format!("{self}{BEFORE_EXIT_SIGNATURE}{signature}"))
    }

    /// Adds the signature of an outage.
    pub fn of_outage(&self, signature: &Signature) -> Self {
        Self(with_outage_signature(&self.0, signature))
    }

    /// Returns its text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Returns the fingerprint of an outage with its signature, if that says anything.
pub fn with_outage_signature(fingerprint: &str, signature: &Signature) -> String {
    match signature.text() {
        Some(text) => format!("{fingerprint}{BEFORE_DETAIL}{text}"),
        None => fingerprint.into(),
    }
}

/// Returns a fingerprint without the signature of its crash or outage. That covers every exit,
/// every match of a pattern, or every outage. Other fingerprints are returned unchanged.
pub fn without_signature(fingerprint: &str) -> &str {
    match check_of(fingerprint) {
        "node-logs" => before(fingerprint, BEFORE_LOG_SIGNATURE),
        "nodes-alive" => before(fingerprint, BEFORE_EXIT_SIGNATURE),
        _ => without_detail(fingerprint),
    }
}

/// Returns a fingerprint without the detail of its crash, or the signature of its outage.
pub fn without_detail(fingerprint: &str) -> &str {
    match fingerprint.rsplit_once(BEFORE_DETAIL) {
        Some((kind, _)) if is_crash(fingerprint) || is_outage(fingerprint) => kind,
        _ => fingerprint,
    }
}

/// Returns the fingerprint of a crash with only its signal or exit code.
pub fn status_only(fingerprint: &str) -> Option<&str> {
    if !is_crash(fingerprint) {
        return None;
    }
    Some(before(without_detail(fingerprint), ", "))
}

/// Whether a fingerprint is `name`, continues it at a separator, or is an outage with its parts.
///
/// The separators precede the signature, the detail, and the line of standard output. The same
/// characters within a message separate nothing.
pub fn is_named_by(fingerprint: &str, name: &str) -> bool {
    [fingerprint, without_detail(fingerprint), without_signature(fingerprint)].contains(&name)
        || adds_output(fingerprint, name)
        || is_outage_named_by(fingerprint, name)
}

/// Whether a crash is `name`, followed by the last line of standard output.
fn adds_output(fingerprint: &str, name: &str) -> bool {
    let rest = fingerprint.strip_prefix(name).unwrap_or_default();
    is_crash(fingerprint) && name.contains(BEFORE_DETAIL) && rest.starts_with(BETWEEN_OUTPUTS)
}

/// Whether both are the same kind of outage, and the fingerprint has each part of the signature in
/// `name`.
pub fn is_outage_named_by(fingerprint: &str, name: &str) -> bool {
    let Some((kind, signature)) = fingerprint.split_once(BEFORE_DETAIL) else { return false };
    let Some((named_kind, named)) = name.split_once(BEFORE_DETAIL) else { return false };
    let has_part = |part| signature.split(BETWEEN_PARTS).any(|own| own == part);
    is_outage(fingerprint) && kind == named_kind && named.split(BETWEEN_PARTS).all(has_part)
}

/// Whether a fingerprint is of a check that reports outages.
pub fn is_outage(fingerprint: &str) -> bool {
    CHECKS_OF_OUTAGES.contains(&check_of(fingerprint))
}

fn is_crash(fingerprint: &str) -> bool {
    check_of(fingerprint) == "nodes-alive" && fingerprint.contains(BEFORE_EXIT_SIGNATURE)
}

fn before<'a>(text: &'a str, separator: &str) -> &'a str {
    text.split_once(separator).map_or(text, |(first, _)| first)
}

/// Returns the part before ` at 2.891 s`. What follows says who saw it.
fn before_time(summary: &str) -> &str {
    let is_time = |rest: &str| {
        let number =
            rest.trim_start_matches(|letter: char| letter.is_ascii_digit() || letter == '.');
        number.len() < rest.len() && number.starts_with(" s")
    };
    let mut places = summary.match_indices(" at ");
    let place = places.find(|(place, at)| is_time(&summary[place + at.len()..]));
    place.map_or(summary, |(place, _)| &summary[..place])
}

/// Adds a mask. A list such as `n1, n2 and n3` gets one only, because its length varies.
fn push_mask(words: &mut Vec<String>) {
    let is_mask = |word: Option<&String>| word.is_some_and(|word| word == MASK);
    if is_mask(words.last()) {
        return;
    }
    if words.last().is_some_and(|word| word == "and") && is_mask(words.iter().rev().nth(1)) {
        words.pop();
        return;
    }
    words.push(MASK.into());
}

/// Removes text in parentheses, which adds details.
fn without_parentheses(text: &str) -> String {
    let mut depth = 0_usize;
    let mut kept = String::new();
    for letter in text.chars() {
        match letter {
            '(' => depth += 1,
            ')' => depth = depth.saturating_sub(1),
            _ if depth == 0 => kept.push(letter),
            _ => {}
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_that_differ_between_seeds_are_masked() {
        for [one, other, fingerprint] in [
            [
                "stale read at 2.891 s: process 10 on n2 got ok for read -> 53",
                "stale read at 12.001 s: process 3 on n1 got ok for read -> null",
                "stale read",
            ],
            [
                "term 4 had 2 leaders: n2 (incarnation 1) and n3 (incarnation 2)",
                "term 17 had 3 leaders: n1 (incarnation 1), n4 (incarnation 1) and n5",
                "term … had … leaders: …",
            ],
            [
                "after f1 (isolate leader n2 (term 4)) nothing succeeded; the limit is 2.000 s",
                "after f7 (kill n1) nothing succeeded; the limit is 900.00 ms",
                "after … nothing succeeded; the limit is …",
            ],
        ] {
            assert_eq!(Fingerprint::new(one).as_str(), fingerprint);
            assert_eq!(Fingerprint::new(other).as_str(), fingerprint);
        }
    }

    #[test]
    fn crash_is_named_by_exactly_the_beginnings_that_end_at_a_separator() {
        let exit = "nodes-alive: … terminated unexpectedly";
        let line = "node-logs: … printed a line that matches `with`";
        for parts in [
            &[exit, " with exit code 1", " -- left with no vote", " / shutting down"][..],
            &[exit, " with exit code 101", " -- panicked ↵ no vote ↵ Set RUST_BACKTRACE"],
            &[exit, " with SIGSEGV, in read < append < main"],
            &[line, " and reports KeyError in append"],
            &["commands: ended with a -- b / c and reports d"],
        ] {
            let fingerprint = parts.concat();
            let beginnings = (0..=fingerprint.len()).filter_map(|end| fingerprint.get(..end));
            let names = Vec::from_iter(beginnings.filter(|it| is_named_by(&fingerprint, it)));
            assert_eq!(names, Vec::from_iter((1..=parts.len()).map(|it| parts[..it].concat())));
        }
    }

    #[test]
    fn outage_is_named_by_its_kind_or_by_parts_of_its_signature() {
        let kind = "progress: no write succeeded";
        let outage = format!("{kind} -- without a leader / no lease / peer is down");
        let is_named = |rest: &str| is_named_by(&outage, &format!("{kind}{rest}"));
        assert_eq!(without_signature(&outage), kind);
        assert!(
            is_named("") && is_named(" -- no lease") && is_named(" -- peer is down / no lease")
        );
        assert!(!is_named(" -- no peers / peer is down") && !is_named(" -- with a leader"));
        assert_eq!(status_only(&outage), None);
    }

    #[test]
    fn name_without_a_digit_stays() {
        let lost = |node: &str| fingerprint!("{node} lost entry {N}").to_string();
        assert_eq!([lost("n1"), lost("db")], ["… lost entry …", "db lost entry …"]);
    }
}
