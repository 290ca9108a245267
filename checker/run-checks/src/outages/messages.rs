//! Counts the log lines or the errors of an outage by their kind.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use checker_base::report::message::{for_known_line, masked, without_colours};
use serde_json::Value;

/// Something happened throughout an outage if it did in each of so many equal parts of it.
const PARTS: usize = 3;
/// The most characters of a kind.
const KIND_CHARS_MAX: usize = 120;
/// The fields in which a line of JSON may have its message.
const MESSAGE_FIELDS: [&str; 3] = ["msg", "message", "@message"];

/// The messages of one kind.
#[derive(Debug, Default)]
pub(super) struct Message {
    pub(super) kind: String,
    /// The first of them.
    pub(super) example: String,
    pub(super) first: u64,
    pub(super) count: usize,
    /// The nodes that logged them.
    pub(super) nodes: BTreeSet<String>,
    parts: Parts,
}

/// The parts of an outage in which something happened.
#[derive(Debug, Default)]
pub(super) struct Parts([bool; PARTS]);

impl Message {
    pub(super) fn is_throughout(&self) -> bool {
        self.parts.are_all_covered()
    }
}

impl Parts {
    pub(super) fn add(&mut self, time: u64, outage: &Range<u64>) {
        let length = outage.end.saturating_sub(outage.start) / PARTS as u64;
        let part = time.saturating_sub(outage.start) / length.max(1);
        self.0[(part as usize).min(PARTS - 1)] = true;
    }

    pub(super) fn are_all_covered(&self) -> bool {
        self.0 == [true; PARTS]
    }
}

pub(super) struct Tally {
    time: Range<u64>,
    messages: BTreeMap<String, Message>,
}

impl Tally {
    pub(super) fn during(time: &Range<u64>) -> Self {
        Self { time: time.clone(), messages: BTreeMap::new() }
    }

    /// Counts a message. They must be added in the order of their times.
    pub(super) fn add(&mut self, kind: &str, text: &str, node: Option<&str>, time: u64) {
        let new = || Message {
            kind: kind.into(),
            example: without_colours(text).trim().into(),
            first: time,
            ..Message::default()
        };
        let message = self.messages.entry(kind.into()).or_insert_with(new);
        message.count += 1;
        message.nodes.extend(node.map(String::from));
        message.parts.add(time, &self.time);
    }

    pub(super) fn commonest_first(self) -> Vec<Message> {
        let mut messages = Vec::from_iter(self.messages.into_values());
        messages.sort_by_key(|message| Reverse(message.count));
        messages
    }
}

/// Returns what a message has in common with its repetitions, in this run and in others.
pub(super) fn kind(text: &str) -> String {
    let text = message_of_json(text).unwrap_or_else(|| text.into());
    let text = for_known_line(&masked(&without_brackets(&without_colours(&text))));
    // A slash between blanks separates the parts of a signature, and a semicolon its faults.
    let text = text.replace(" / ", "/").replace(';', ",");
    let from_first_word = text.trim_start_matches(|it: char| !it.is_alphabetic());
    let printable = from_first_word.chars().filter(|it| !it.is_control());
    String::from_iter(printable.take(KIND_CHARS_MAX)).trim_end_matches([' ', '/', '-']).into()
}

/// In a line of JSON, timestamps and callers may come first, and push the message out of a kind.
fn message_of_json(line: &str) -> Option<String> {
    if !line.starts_with('{') {
        return None;
    }
    let fields: Value = serde_json::from_str(line).ok()?;
    MESSAGE_FIELDS.iter().find_map(|field| fields[field].as_str()).map(String::from)
}

/// Removes text in square brackets. Logs put the names of threads and groups there, which may be
/// random words. A line that has nothing else stays whole.
fn without_brackets(text: &str) -> String {
    let mut depth = 0_usize;
    let mut kept = String::new();
    for letter in text.chars() {
        match letter {
            '[' => depth += 1,
            ']' => depth = depth.saturating_sub(1),
            _ if depth == 0 => kept.push(letter),
            _ => {}
        }
    }
    if masked(&kept).contains(char::is_alphabetic) { kept } else { text.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kind_has_neither_time_nor_names_that_vary_between_runs() {
        for (line, expected) in [
            (
                "[71] 2026/12/17 15:12:27.4 [WRN] RAFT [yrzKKRBu - S-abcd] Truncating WAL to 7",
                "RAFT Truncating WAL to …",
            ),
            (r#"{"level":"warn","ts":1.5,"msg":"no \"lease\" on n2","id":"ab"}"#, "no lease on …"),
            ("12:00 [cannot join]", "cannot join]"),
            ("a / b -- c; needs: d # e", "a …/ b c, needs: d e"),
        ] {
            assert_eq!(kind(line), expected);
        }
    }
}
