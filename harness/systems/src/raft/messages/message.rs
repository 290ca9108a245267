//! Says what the messages of the reference node are, for faults and the journal.

use faultline_net::{Details, Message};
use faultline_spec::workload::MessageKind;
use node::raft::{Body, Message as RaftMessage};
use serde_json::Value;

/// Describes a message.
pub fn described(message: &RaftMessage) -> Message {
    let details = Details(details(&message.body));
    let term = Some(message.term.0);
    Message { kind: kind_of(&message.body), term, details, single: false }
}

fn kind_of(body: &Body) -> MessageKind {
    match body {
        Body::PreVote { .. } => MessageKind::PRE_VOTE,
        Body::PreVoteReply { .. } => MessageKind::PRE_VOTE_REPLY,
        Body::RequestVote { .. } => MessageKind::REQUEST_VOTE,
        Body::RequestVoteReply { .. } => MessageKind::REQUEST_VOTE_REPLY,
        Body::AppendEntries { entries, .. } if entries.is_empty() => MessageKind::HEARTBEAT,
        Body::AppendEntries { .. } => MessageKind::APPEND_ENTRIES,
        Body::AppendAccepted { .. } | Body::AppendRejected { .. } => MessageKind::APPEND_REPLY,
        Body::ReadIndex { .. } => MessageKind::READ_INDEX,
        Body::ReadIndexReply { .. } => MessageKind::READ_INDEX_REPLY,
        Body::InstallSnapshot { .. } => MessageKind::INSTALL_SNAPSHOT,
        Body::SnapshotReceived { .. } => MessageKind::SNAPSHOT_REPLY,
        Body::TimeoutNow { .. } => MessageKind::TIMEOUT_NOW,
    }
}

/// Returns the fields that help a reader of the journal, besides kind and term.
fn details(body: &Body) -> Vec<(&'static str, Value)> {
    match body {
        Body::PreVote { last_index, last_term }
        | Body::RequestVote { last_index, last_term, .. } => {
            vec![("last_index", last_index.0.into()), ("last_term", last_term.0.into())]
        }
        Body::PreVoteReply { campaign, granted } => {
            vec![("campaign", campaign.0.into()), ("granted", (*granted).into())]
        }
        Body::RequestVoteReply { granted } => vec![("granted", (*granted).into())],
        Body::AppendEntries { prev_index, prev_term, entries, commit, .. } => vec![
            ("prev_index", prev_index.0.into()),
            ("prev_term", prev_term.0.into()),
            ("entries", entries.len().into()),
            ("commit", commit.0.into()),
        ],
        Body::AppendAccepted { match_index, .. } => {
            vec![("accepted", true.into()), ("match_index", match_index.0.into())]
        }
        Body::AppendRejected { prev_index, .. } => {
            vec![("accepted", false.into()), ("prev_index", prev_index.0.into())]
        }
        Body::ReadIndexReply { index, .. } => vec![("index", index.0.into())],
        Body::InstallSnapshot { meta, offset, done, .. } => vec![
            ("last_index", meta.last_index.0.into()),
            ("offset", (*offset).into()),
            ("done", (*done).into()),
        ],
        Body::SnapshotReceived { last_index, offset, .. } => {
            vec![("last_index", last_index.0.into()), ("offset", (*offset).into())]
        }
        Body::ReadIndex { .. } | Body::TimeoutNow { .. } => Vec::new(),
    }
}
