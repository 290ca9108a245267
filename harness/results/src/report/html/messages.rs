//! The messages between nodes, from `messages.jsonl`.

use std::path::Path;

use faultline_base::bounded_file::read_text;
use serde_json::{Map, Value};

/// A larger file is not shown. 200,000 messages take about 30 MiB.
const MIB_MAX: u64 = 128;

/// A message from one node to another.
#[derive(Clone, Debug)]
pub(super) struct Message {
    /// When it came by or arrived, in nanoseconds.
    pub(super) time: u64,
    /// When it was sent, if that was earlier.
    pub(super) sent: u64,
    pub(super) from: String,
    pub(super) to: String,
    /// `append_entries`, `request_vote`, …
    pub(super) kind: String,
    /// `dropped`, `held`, `delayed` or `duplicated`; empty if it passed at once.
    pub(super) fate: String,
    /// Its numbers: `term`, `commit`, … A truth is 0 or 1.
    pub(super) numbers: Vec<(String, u64)>,
}

/// Reads the messages of a run in their order. Most runs have none. Lines that are no message are
/// passed over, because nothing is checked by them.
pub(super) fn read(path: &Path) -> Vec<Message> {
    let text = read_text(path, MIB_MAX).unwrap_or_default();
    let mut messages: Vec<_> =
        text.lines().filter_map(|line| message(serde_json::from_str(line).ok()?)).collect();
    messages.sort_by_key(|message| message.time);
    messages
}

fn message(fields: Map<String, Value>) -> Option<Message> {
    let text = |name: &str| Some(fields.get(name)?.as_str()?.to_string());
    let number = |value: &Value| value.as_u64().or_else(|| value.as_bool().map(u64::from));
    let numbers = fields.iter().filter(|(name, _)| !["time", "sent"].contains(&name.as_str()));
    let time = fields.get("time")?.as_u64()?;
    Some(Message {
        time,
        sent: fields.get("sent").and_then(Value::as_u64).map_or(time, |sent| sent.min(time)),
        from: text("from")?,
        to: text("to")?,
        kind: text("type")?,
        fate: text("fate").unwrap_or_default(),
        numbers: numbers.filter_map(|(name, value)| Some((name.clone(), number(value)?))).collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_read_and_other_lines_passed_over() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("messages.jsonl");
        let text = r#"{"time":9,"from":"n1","to":"n2","type":"vote","granted":true,"term":3}
{"time":7,"sent":2,"from":"n2","to":"n1","type":"append_entries","fate":"held"}
{"not_shown":4}
{"time":8,"fr"#;
        std::fs::write(&path, text).unwrap();
        let messages = read(&path);
        let description: Vec<_> =
            messages.iter().map(|m| (m.sent, m.time, m.fate.as_str())).collect();
        assert_eq!(description, [(2, 7, "held"), (9, 9, "")]);
        let numbers = [("granted".to_string(), 1), ("term".to_string(), 3)];
        assert_eq!(messages[1].numbers, numbers);
        assert!(read(&dir.path().join("none")).is_empty());
    }
}
