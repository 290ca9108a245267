//! Messages of Maelstrom's protocol: one JSON object a line, with source, destination and body.

use std::collections::BTreeMap;
use std::time::Duration;

use faultline_base::sanitize::shortened;
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};

/// The most bytes of messages that wait at one place: in the network, or for a node to read them.
pub(super) const WAITING_BYTES_MAX: usize = 64 << 20;
/// The fields of a body that the harness reads in messages between nodes.
const HEAD: [&str; 4] = ["type", "msg_id", "in_reply_to", "term"];
/// How much of the output of a node an error quotes.
const QUOTED_CHARS_MAX: usize = 200;

/// A message between nodes, clients and services.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Message {
    pub(super) from: String,
    pub(super) to: String,
    pub(super) body: Map<String, Value>,
    /// When it was sent.
    pub(super) sent: Duration,
    /// The message as it is written, without `id`. The body that a node wrote passes unchanged.
    line: String,
}

impl Message {
    /// Creates a message of the harness, whose body is an object.
    pub(super) fn new(from: &str, to: &str, body: Value) -> Self {
        let line = envelope(from, to, &body.to_string());
        let Value::Object(body) = body else { unreachable!("the harness sends objects") };
        Self { from: from.into(), to: to.into(), body, sent: Duration::ZERO, line }
    }

    /// Parses a line that a node wrote, or says what is wrong with it.
    pub(super) fn parse(line: &str) -> Result<Self, String> {
        let mut fields = raw_fields(line).map_err(|error| {
            if error.is_data() {
                "it is no JSON object".to_string()
            } else {
                format!("it is no JSON ({error})")
            }
        })?;
        let mut take = |key: &str| {
            let raw = fields.remove(key).map(RawValue::get);
            raw.ok_or_else(|| format!("it has no `{key}`"))
        };
        let parse_name = |key: &str, raw: &str| {
            serde_json::from_str::<String>(raw).map_err(|_| format!("its `{key}` is no string"))
        };

        let from = parse_name("src", take("src")?)?;
        let to = parse_name("dest", take("dest")?)?;
        let raw_body = take("body")?;
        if take("id").is_ok_and(|id| id.parse::<i128>().is_err()) {
            return Err("its `id` is no integer".into());
        }
        // `take` has removed every known field, so any other is misplaced.
        if let Some(other) = fields.keys().next() {
            return Err(format!("{} belongs in its `body`", quoted(other)));
        }

        let body = parse_body(raw_body)?;
        let line = envelope(&from, &to, raw_body);
        Ok(Self { from, to, body, sent: Duration::ZERO, line })
    }

    /// Drops the parsed body except for the fields in [`HEAD`]. A parsed body takes many times the
    /// memory of its line.
    pub(super) fn keep_only_head(&mut self) {
        let head = |name: &str| self.body.remove_entry(name);
        let is_plain = |(_, value): &(String, Value)| value.is_string() || value.is_number();
        self.body = HEAD.into_iter().filter_map(head).filter(is_plain).collect();
    }

    /// Returns the message as a line, including the newline.
    pub(super) fn line(&self) -> &str {
        &self.line
    }

    /// Returns the line that a node reads, which has an `id` beside `src`.
    pub(super) fn numbered_line(&self, id: u64) -> String {
        // The slice skips the opening brace of the line.
        format!("{{\"id\":{id},{}", &self.line[1..])
    }

    /// Returns the number of the request that this message responds to.
    pub(super) fn reply_to(&self) -> Option<u64> {
        self.body.get("in_reply_to")?.as_u64()
    }
}

/// Formats a message, with the fields in Maelstrom's order.
fn envelope(from: &str, to: &str, body: &str) -> String {
    format!("{{\"src\":{},\"dest\":{},\"body\":{body}}}\n", json!(from), json!(to))
}

fn raw_fields(object: &str) -> serde_json::Result<BTreeMap<String, &RawValue>> {
    serde_json::from_str(object)
}

/// Parses a body. If parsing may have rounded its `id`, that is kept as the text that the node
/// wrote, so that distinct identifiers stay distinct.
fn parse_body(raw: &str) -> Result<Map<String, Value>, String> {
    let parsed =
        serde_json::from_str(raw).map_err(|error| format!("its `body` is no JSON ({error})"))?;
    let Value::Object(mut body) = parsed else { return Err("its `body` is no object".into()) };
    if let Some(id) = body.get_mut("id").filter(|id| has_float(id))
        && let Some(written) = raw_fields(raw).ok().and_then(|mut fields| fields.remove("id"))
    {
        *id = written.get().into();
    }
    Ok(body)
}

/// Whether parsing may have rounded a value: integers beyond 64 bits become floats.
fn has_float(value: &Value) -> bool {
    match value {
        Value::Array(values) => values.iter().any(has_float),
        Value::Object(fields) => fields.values().any(has_float),
        plain => plain.is_f64(),
    }
}

/// Quotes what a node wrote, for a message to the user.
pub(super) fn quoted(line: &str) -> String {
    format!("`{}`", shortened(line.trim(), QUOTED_CHARS_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn body_passes_unchanged_and_the_id_is_replaced() {
        let body = r#"{"x":1234567890123456789012345,"type":"go"}"#;
        let line = format!(r#"{{"body":{body}, "dest":"n2","id":3,"src":"n1"}}"#);
        let message = Message::parse(&format!("{line}\r\n")).unwrap();
        assert_eq!((message.from.as_str(), message.to.as_str()), ("n1", "n2"));
        let line = format!(r#"{{"id":8,"src":"n1","dest":"n2","body":{body}}}"#);
        assert_eq!(message.numbered_line(8), line + "\n");
    }

    #[test]
    fn identifiers_keep_all_their_digits() {
        for id in ["1234567890123456789012345", "[1234567890123456789012345,\"n1\"]"] {
            let line = format!(r#"{{"id":7,"src":"n1","dest":"c1","body":{{"id": {id}}}}}"#);
            assert_eq!(Message::parse(&line).unwrap().body["id"], id);
        }
    }

    #[test]
    fn nonsense_is_refused_with_its_reason() {
        for (line, reason) in [
            ("Listening…", "it is no JSON (expected value at line 1 column 1)"),
            ("5", "it is no JSON object"),
            (r#"{"dest":"n2","body":{}}"#, "it has no `src`"),
            (r#"{"src":"n1","dest":2,"body":{}}"#, "its `dest` is no string"),
            (r#"{"src":"n1","dest":"n2","body":[1]}"#, "its `body` is no object"),
            (r#"{"src":"n1","dest":"n2","body":{},"id":null}"#, "its `id` is no integer"),
            (r#"{"src":"n1","dest":"n2","body":{},"msg_id":1}"#, "`msg_id` belongs in its `body`"),
        ] {
            assert_eq!(Message::parse(line).unwrap_err(), reason);
        }
    }
}
