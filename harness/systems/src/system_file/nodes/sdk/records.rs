//! Parses the records of the Antithesis SDKs from the bytes of one writer.

use std::sync::LazyLock;

use checker::run_checks::commands::{Assertion, State};
use faultline_base::sanitize::secrets::masked;
use regex::{Captures, Regex};
use serde_json::{Deserializer, Value};

const RECORD_BYTES_MAX: usize = 4 << 20;
/// The most characters that are kept of a message or a location, and of details.
const TEXT_MAX: usize = 500;
const DETAILS_MAX: usize = 1_800;
/// An incomplete record of more bytes is parsed again only if it may have ended.
const LONG_RECORD_BYTES: usize = 64 * 1024;
/// A shorter piece that begins with an indentation is taken for an inner line of a record.
const INNER_LINE_BYTES_MAX: usize = 1024;
const ASSERT: &str = "antithesis_assert";

/// A JSON string, or a number that only Python or C++ writes.
static NOT_FINITE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#""(?:[^"\\]|\\.)*"|(-?(?i:nan|infinity|inf)|-?[0-9]{300,})"#).expect("it is valid")
});
/// Half of a character, as Python writes for bytes that it could not decode.
static SURROGATE: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\\ud[89a-f][0-9a-f]{2}").expect("it is valid"));
/// The beginning of a record, up to the end of its key.
static KEY: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r#"^\{\s*"[^"]*""#).expect("it is valid"));

#[derive(Debug, PartialEq)]
pub(super) enum Record {
    Setup,
    Assertion(Assertion),
    /// An event, or anything else that is no verdict.
    Other,
    /// The beginning of something that may have been a violation.
    Unreadable(String),
}

/// The bytes that are no complete record yet. Scripts also write records over several lines, or
/// without a newline.
#[derive(Debug, Default)]
pub(super) struct Parser {
    pending: Vec<u8>,
}

impl Parser {
    /// Returns the records that these bytes complete.
    pub(super) fn push(&mut self, bytes: &[u8]) -> Vec<Record> {
        self.pending.extend(bytes);
        let mut records = Vec::new();
        let mut rest = self.pending.trim_ascii_start();
        // Parsing a long record again for each of its pieces would take quadratic time.
        let is_indented_line = bytes.len() < INNER_LINE_BYTES_MAX && bytes.starts_with(b"  ");
        let is_within_line = !bytes.contains(&b'\n') && !bytes.ends_with(b"}}");
        let is_inner = is_indented_line || is_within_line;
        let continues_long_record = rest.len() > LONG_RECORD_BYTES && is_inner;
        let has_terminator = bytes.contains(&b'\n') || bytes.contains(&b'}');
        if has_terminator && !continues_long_record {
            while let Some((record, length)) = parse_first(rest) {
                records.push(record);
                rest = rest[length..].trim_ascii_start();
            }
        }

        self.pending.drain(..self.pending.len() - rest.len());
        if self.pending.len() > RECORD_BYTES_MAX {
            self.pending.clear();
            records.push(Record::Unreadable("it exceeds 4 MiB".into()));
        }
        records
    }

    pub(super) fn is_empty(&self) -> bool {
        self.pending.is_empty()
    }

    /// Returns what is left when the writer is gone.
    pub(super) fn finish(self) -> Vec<Record> {
        self.pending
            .trim_ascii()
            .split_inclusive(|byte| *byte == b'\n')
            .map(parse_leniently)
            .collect()
    }
}

/// Shortens a message as those of records are.
pub(crate) fn message(text: &str) -> String {
    shortened(text, TEXT_MAX)
}

/// Returns the first record and its length, if it is complete.
fn parse_first(bytes: &[u8]) -> Option<(Record, usize)> {
    let mut values = Deserializer::from_slice(bytes).into_iter();
    match values.next()? {
        Ok(value) => Some((record(&value), values.byte_offset())),
        Err(error) if error.is_eof() => None,
        Err(_) => {
            let end = bytes.iter().position(|byte| *byte == b'\n')?;
            Some((parse_leniently(&bytes[..end]), end))
        }
    }
}

/// Reads a line that is not valid JSON, after quoting numbers such as NaN and replacing surrogates.
/// What stays unreadable is ignored only if it is clearly not an assertion.
fn parse_leniently(line: &[u8]) -> Record {
    let line = String::from_utf8_lossy(line);
    // The pattern also matches whole strings, so that a NaN inside one stays as it is.
    let quote = |found: &Captures<'_>| match found.get(1) {
        Some(number) => format!("\"{}\"", number.as_str()),
        None => found[0].to_string(),
    };
    let text = NOT_FINITE.replace_all(line.trim_start_matches('\u{feff}'), quote);
    let without_surrogates = |_| serde_json::from_str(&SURROGATE.replace_all(&text, r"\ufffd"));
    match serde_json::from_str(&text).or_else(without_surrogates) {
        Ok(value) => record(&value),
        Err(_) if KEY.is_match(&line) && !line.contains(ASSERT) => Record::Other,
        Err(_) => Record::Unreadable(message(&line)),
    }
}

fn record(value: &Value) -> Record {
    let read = match value.get(ASSERT) {
        Some(fields) => assertion(fields),
        None if value["antithesis_setup"]["status"] == "complete" => Some(Record::Setup),
        // As the SDK for TypeScript writes it.
        None if value["antithesis_setup"] == "complete" => Some(Record::Setup),
        None if value.is_object() => Some(Record::Other),
        None => None,
    };
    read.unwrap_or_else(|| Record::Unreadable(message(&value.to_string())))
}

/// Reads the fields of an assertion. Returns None if they are malformed.
fn assertion(fields: &Value) -> Option<Record> {
    let must_hit = fields["must_hit"].as_bool();
    let by_condition = |if_true, if_false| {
        fields["condition"].as_bool().map(|holds| if holds { if_true } else { if_false })
    };
    let (kind, when_hit) = match (fields["assert_type"].as_str()?, must_hit) {
        ("always", Some(false)) => {
            ("AlwaysOrUnreachable", by_condition(State::Held, State::Violated))
        }
        ("always", _) => ("Always", by_condition(State::Held, State::Violated)),
        ("sometimes", _) => ("Sometimes", by_condition(State::Reached, State::Missed)),
        // SDKs disagree about the condition of these.
        ("reachability", Some(true)) => ("Reachable", Some(State::Reached)),
        ("reachability", Some(false)) => ("Unreachable", Some(State::Violated)),
        _ => return None,
    };
    let is_hit = fields["hit"].as_bool()?;
    if !is_hit && must_hit == Some(false) {
        return Some(Record::Other);
    }

    let mut assertion = Assertion::default();
    assertion.state = if is_hit { when_hit? } else { State::Declared };
    assertion.kind = kind.into();
    assertion.message = message(fields["message"].as_str().or_else(|| fields["id"].as_str())?);
    assertion.location = message(&location(&fields["location"]));
    if assertion.state == State::Violated && !fields["details"].is_null() {
        assertion.details = shortened(&fields["details"].to_string(), DETAILS_MAX);
    }
    Some(Record::Assertion(assertion))
}

/// Formats a location: `bank.py:4 in check`.
fn location(fields: &Value) -> String {
    let text = |name: &str| fields[name].as_str().filter(|text| !text.is_empty());
    let line = fields["begin_line"].as_u64().filter(|line| *line > 0);
    let line = line.map(|line| format!(":{line}"));
    let function = text("function").map(|function| format!(" in {function}"));
    [text("file").map(String::from), line, function].into_iter().flatten().collect()
}

fn shortened(text: &str, chars_max: usize) -> String {
    checker::text::shortened(&masked(text), chars_max)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(kind: &str, must_hit: bool, hit: bool, condition: bool) -> String {
        let flags = format!(r#""must_hit":{must_hit},"hit":{hit},"condition":{condition}"#);
        format!(r#"{{"{ASSERT}":{{"message":"NaN","details":7,"assert_type":"{kind}",{flags}}}}}"#)
    }

    /// Names the records of a text that arrives in pieces of a size.
    fn read(text: &str, size: usize) -> String {
        let mut parser = Parser::default();
        let records = Vec::from_iter(text.as_bytes().chunks(size).flat_map(|it| parser.push(it)));
        let name = |record| match record {
            Record::Assertion(assertion) => format!("{:?}", assertion.state),
            Record::Unreadable(_) => "?".into(),
            other => format!("{other:?}"),
        };
        Vec::from_iter(records.into_iter().chain(parser.finish()).map(name)).join(" ")
    }

    #[test]
    fn each_kind_of_assertion_has_its_states() {
        for (line, state) in [
            (line("always", true, true, true), "Held"),
            (line("always", false, true, false), "Violated"),
            (line("always", true, false, false), "Declared"),
            (line("sometimes", true, true, false), "Missed"),
            (line("sometimes", true, true, true), "Reached"),
            (line("reachability", true, true, false), "Reached"),
            (line("reachability", false, true, true), "Violated"),
            (line("reachability", false, false, false), "Other"),
            (line("never", true, true, false), "?"),
        ] {
            assert_eq!(read(&line, 999), state, "{line}");
        }
    }

    #[test]
    fn no_violation_is_dropped_however_it_is_written() {
        let bad = line("always", true, true, false);
        for (text, records) in [
            (format!("{bad}{bad}\r\n\n"), "Violated Violated"),
            (bad.replace(',', ",\n  "), "Violated"),
            (bad.replace('7', "[NaN,-Infinity,-nan,inf]") + "\n", "Violated"),
            (format!("{}\n{bad}\n", &bad[..40]), "? Violated"),
            (format!("{{\"event\":\n{bad}\n"), "Other Violated"),
            (bad.replace('7', &format!(r#"["\udc80",{}]"#, "9".repeat(400))), "Violated"),
            (bad[..9].into(), "?"),
            (r#"{"antithesis_setup":"complete"}"#.into(), "Setup"),
            (r#"{"antithesis_setup":{"status":"complete"}}{"event":{"a"#.into(), "Setup Other"),
        ] {
            assert_eq!([read(&text, 1), read(&text, 999)], [records; 2], "{text}");
        }
        let huge = bad.replace('7', &"7".repeat(2 * RECORD_BYTES_MAX));
        assert!(read(&huge, RECORD_BYTES_MAX).starts_with('?'));
    }
}
