//! What faults on single messages, and the record of a run, know of a message.

use std::collections::BTreeMap;

use faultline_net::Details;
use faultline_spec::workload::MessageKind;
use serde_json::Value;

use super::message::Message;

/// How many types of messages are distinguished. Their names are kept permanently.
const KINDS_MAX: usize = 1_000;
/// The longest name of a type, in bytes.
const KIND_BYTES_MAX: usize = 100;
/// The type of messages that have none, or one too many.
const OTHER: &str = "other";
/// The fields of a body that the record has, and their names there.
const DETAILS: [(&str, &str); 3] =
    [("msg_id", "id"), ("in_reply_to", "reply_to"), ("term", "term")];

/// The types of messages that programs have sent.
#[derive(Debug, Default)]
pub(super) struct MessageKinds(BTreeMap<String, MessageKind>);

impl MessageKinds {
    /// Describes a message.
    pub(super) fn describe(&mut self, message: &Message) -> faultline_net::Message {
        let detail = |(field, name)| {
            let number = message.body.get(field).filter(|value| value.is_u64())?;
            Some((name, number.clone()))
        };
        faultline_net::Message {
            kind: self.of(message.body.get("type").and_then(Value::as_str).unwrap_or(OTHER)),
            term: None,
            details: Details(DETAILS.into_iter().filter_map(detail).collect()),
            single: false,
        }
    }

    fn of(&mut self, name: &str) -> MessageKind {
        if let Some(kind) = self.0.get(name) {
            return *kind;
        }
        if self.0.len() >= KINDS_MAX || name.len() > KIND_BYTES_MAX {
            return MessageKind::named(OTHER);
        }
        let kind = MessageKind::named(name);
        self.0.insert(name.into(), kind);
        kind
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn types_that_a_program_invents_are_limited() {
        let mut kinds = MessageKinds::default();
        let mut kind = |name: &str| {
            let message = Message::new("n1", "n2", json!({ "type": name, "msg_id": 7 }));
            let described = kinds.describe(&message);
            assert_eq!(described.details, Details(vec![("id", json!(7))]));
            described.kind.name()
        };
        for number in 0..KINDS_MAX {
            let name = number.to_string();
            assert_eq!(kind(&name), name);
        }
        assert_eq!((kind("one more"), kind("5")), (OTHER, "5"));
    }
}
