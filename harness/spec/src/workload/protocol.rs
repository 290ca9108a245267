//! The protocols between nodes that Faultline can read on the wire.

use schemars::JsonSchema;
use serde::Deserialize;

use super::message_kind::MessageKind;

/// The message types of etcd's peer protocol.
const ETCD_KINDS: [MessageKind; 13] = [
    MessageKind::PRE_VOTE,
    MessageKind::PRE_VOTE_REPLY,
    MessageKind::REQUEST_VOTE,
    MessageKind::REQUEST_VOTE_REPLY,
    MessageKind::APPEND_ENTRIES,
    MessageKind::HEARTBEAT,
    MessageKind::APPEND_REPLY,
    MessageKind::READ_INDEX,
    MessageKind::READ_INDEX_REPLY,
    MessageKind::INSTALL_SNAPSHOT,
    MessageKind::TIMEOUT_NOW,
    MessageKind::PROPOSE,
    MessageKind::TRANSFER_LEADER,
];

/// The message types of hashicorp/raft.
const HASHICORP_KINDS: [MessageKind; 10] = [
    MessageKind::PRE_VOTE,
    MessageKind::PRE_VOTE_REPLY,
    MessageKind::REQUEST_VOTE,
    MessageKind::REQUEST_VOTE_REPLY,
    MessageKind::APPEND_ENTRIES,
    MessageKind::HEARTBEAT,
    MessageKind::APPEND_REPLY,
    MessageKind::INSTALL_SNAPSHOT,
    MessageKind::SNAPSHOT_REPLY,
    MessageKind::TIMEOUT_NOW,
];

/// The messages of etcd that are not idempotent. For example, the leader appends another entry for
/// each copy of a proposal.
const ETCD_REQUESTS: [MessageKind; 2] = [MessageKind::PROPOSE, MessageKind::INSTALL_SNAPSHOT];

/// The protocols that Faultline can decode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Protocol {
    /// The peer protocol of etcd, without TLS.
    EtcdRaft,
    /// The protocol of the hashicorp/raft library, which Consul and Nomad use, without TLS.
    HashicorpRaft,
}

impl Protocol {
    /// Returns the port at which nodes listen for each other by default.
    pub fn port(self) -> u16 {
        match self {
            Self::EtcdRaft => 2380,
            Self::HashicorpRaft => 8300,
        }
    }

    /// Returns the types of messages that the protocol has.
    pub fn message_kinds(self) -> &'static [MessageKind] {
        match self {
            Self::EtcdRaft => &ETCD_KINDS,
            Self::HashicorpRaft => &HASHICORP_KINDS,
        }
    }

    /// Whether every message is a request, or the response to one. A copy of a request would have
    /// a response, too, for which no node waits.
    pub fn has_only_requests(self) -> bool {
        self == Self::HashicorpRaft
    }

    /// Whether a copy of such a message would count as another request. TCP never repeats a
    /// message, so nodes do not look for copies.
    pub fn is_request(self, kind: MessageKind) -> bool {
        self.has_only_requests() || ETCD_REQUESTS.contains(&kind)
    }
}
