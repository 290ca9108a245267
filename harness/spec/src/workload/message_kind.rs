//! The types of messages between nodes, by their names in workloads and reports.

use std::borrow::Cow;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::SeqAccessDeserializer;
use serde::de::{self, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use crate::objects::{LastingName, lasting};

/// The type of a message between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "String")]
pub struct MessageKind(LastingName);

impl MessageKind {
    pub const PRE_VOTE: Self = Self("pre_vote");
    pub const PRE_VOTE_REPLY: Self = Self("pre_vote_reply");
    pub const REQUEST_VOTE: Self = Self("request_vote");
    pub const REQUEST_VOTE_REPLY: Self = Self("request_vote_reply");
    /// AppendEntries with entries.
    pub const APPEND_ENTRIES: Self = Self("append_entries");
    /// AppendEntries without entries.
    pub const HEARTBEAT: Self = Self("heartbeat");
    /// The reply to AppendEntries or a heartbeat.
    pub const APPEND_REPLY: Self = Self("append_reply");
    pub const READ_INDEX: Self = Self("read_index");
    pub const READ_INDEX_REPLY: Self = Self("read_index_reply");
    pub const INSTALL_SNAPSHOT: Self = Self("install_snapshot");
    pub const SNAPSHOT_REPLY: Self = Self("snapshot_reply");
    pub const TIMEOUT_NOW: Self = Self("timeout_now");
    /// A follower of etcd forwards the command of a client.
    pub const PROPOSE: Self = Self("propose");
    /// A follower of etcd forwards the wish to transfer the leadership.
    pub const TRANSFER_LEADER: Self = Self("transfer_leader");

    /// The types of the reference node. See figures 2 and 13 of the paper, and the dissertation for
    /// pre-votes, reads and leadership transfer.
    pub const RAFT: [Self; 12] = [
        Self::PRE_VOTE,
        Self::PRE_VOTE_REPLY,
        Self::REQUEST_VOTE,
        Self::REQUEST_VOTE_REPLY,
        Self::APPEND_ENTRIES,
        Self::HEARTBEAT,
        Self::APPEND_REPLY,
        Self::READ_INDEX,
        Self::READ_INDEX_REPLY,
        Self::INSTALL_SNAPSHOT,
        Self::SNAPSHOT_REPLY,
        Self::TIMEOUT_NOW,
    ];

    /// Returns the type with this name. The name is kept permanently, so callers limit how many
    /// different ones they take from outside.
    pub fn named(name: &str) -> Self {
        Self(lasting(name))
    }

    /// Returns the name in workloads.
    pub fn name(self) -> LastingName {
        self.0
    }

    /// Whether only the leader of a term sends such messages.
    pub fn is_of_leader(self) -> bool {
        [Self::APPEND_ENTRIES, Self::HEARTBEAT, Self::INSTALL_SNAPSHOT, Self::TIMEOUT_NOW]
            .contains(&self)
    }
}

impl From<String> for MessageKind {
    fn from(name: String) -> Self {
        Self::named(&name)
    }
}

impl fmt::Display for MessageKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl JsonSchema for MessageKind {
    fn schema_name() -> Cow<'static, str> {
        "MessageKind".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let known = [&Self::RAFT[..], &[Self::PROPOSE, Self::TRANSFER_LEADER]].concat();
        json_schema!({
            "description": "A message type. `heartbeat` is an AppendEntries without entries, and \
                 `append_reply` is the response to both. Only etcd has `propose` and \
                 `transfer_leader`. Maelstrom programs define their own types.",
            "anyOf": [{ "enum": known }, { "type": "string" }],
        })
    }
}

/// The schema of one message type or a list of them.
#[derive(JsonSchema)]
#[schemars(untagged, inline)]
#[expect(dead_code, reason = "only its schema is used")]
pub(crate) enum OneOrMore {
    One(MessageKind),
    More(Vec<MessageKind>),
}

/// Reads one message type or a list of them.
pub(crate) fn one_or_more<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<MessageKind>, D::Error> {
    struct Kinds;
    impl<'de> Visitor<'de> for Kinds {
        type Value = Vec<MessageKind>;
        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a message type, or a list of them")
        }
        fn visit_str<E: de::Error>(self, name: &str) -> Result<Self::Value, E> {
            Ok(vec![MessageKind::named(name)])
        }
        fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Self::Value, A::Error> {
            Vec::deserialize(SeqAccessDeserializer::new(list))
        }
    }
    deserializer.deserialize_any(Kinds)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_type_or_a_list_is_read_by_name() {
        #[derive(Deserialize)]
        struct Of(#[serde(deserialize_with = "one_or_more")] Vec<MessageKind>);
        let read = |text: &str| serde_json::from_str(text).map(|Of(kinds)| kinds);
        assert_eq!(read(r#""heartbeat""#).unwrap(), [MessageKind::HEARTBEAT]);
        let both = [MessageKind::REQUEST_VOTE, MessageKind::TIMEOUT_NOW];
        assert_eq!(read(&serde_json::to_string(&both).unwrap()).unwrap(), both);
        assert_eq!(both.map(MessageKind::name), ["request_vote", "timeout_now"]);
        assert!(read("[3]").is_err());
    }
}
