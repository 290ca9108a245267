//! The client protocol and an async client.
//!
//! A request is one bidirectional stream with one frame in each direction. Commands, queries and
//! responses are defined by the store ([`crate::kv`]). The client never retries: a repeated write
//! is a second write unless it is sent within a session ([`Proposal::Once`]).

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

use quinn::{ClientConfig, Endpoint};
use serde::{Deserialize, Serialize};

use crate::id::NodeId;
use crate::kv::{Outcome, Proposal, Query};
use crate::raft::MemberChange;
use crate::storage::SyncFigures;
use crate::transport::{self, CLIENT_ALPN, FRAME_BYTES_MAX, Identity, decode, encode};

/// A request of a client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    /// A linearizable read, served by the leader.
    Query(Query),
    /// A command that is replicated through the log.
    Propose(Proposal),
    /// The status of the node. Every node responds to it at once.
    Status,
    /// A membership change through the log. Only the leader accepts it.
    ChangeMembers(MemberChange),
    /// A leadership transfer. Only the leader accepts it.
    TransferLeadership {
        /// The next leader.
        to: NodeId,
    },
    /// A linearizable read from the state of the receiving node. A follower asks the leader for the
    /// read index.
    QueryHere(Query),
}

impl Request {
    /// The number of steps of a transaction or of keys of a query, 1 for anything else.
    pub(crate) fn parts(&self) -> usize {
        match self {
            Self::Query(query) | Self::QueryHere(query) => query.keys(),
            Self::Propose(proposal) => proposal.steps(),
            _ => 1,
        }
    }
}

/// A node's response. Every response but [`Response::Unknown`] is definite.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Response {
    /// The response or refusal of the store. A refused request changed nothing. A refusal about the
    /// session says nothing of earlier requests with the same number
    /// ([`kv::Refusal::is_of_session`](crate::kv::Refusal::is_of_session)).
    Outcome(Outcome),
    /// This node is not the leader. The request had no effect.
    NotLeader {
        /// The leader and its address for clients, if known.
        leader: Option<(NodeId, SocketAddr)>,
    },
    /// The request had no effect.
    Refused {
        /// The reason.
        reason: String,
    },
    /// The request may take effect or not.
    Unknown {
        /// The reason.
        reason: String,
    },
    /// The status of the node.
    Status(Box<Status>),
    /// The request had no effect, and a retry is useless until something else changes.
    Declined {
        /// The reason.
        reason: String,
    },
    /// The new members, which are committed.
    Changed(Members),
    /// The requested node is the leader.
    Transferred {
        /// The term in which it leads.
        term: u64,
    },
}

/// The members of the cluster, as a node knows them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Members {
    /// The index of the log entry with these members; 0 for the initial members.
    pub index: u64,
    /// Whether this entry is known to be committed.
    pub committed: bool,
    /// The voters.
    pub voters: Vec<NodeId>,
    /// The previous voters during a joint change: a majority of both sets is needed.
    pub outgoing: Vec<NodeId>,
    /// The learners, which receive the log without a vote.
    pub learners: Vec<NodeId>,
    /// The removed members, whose names cannot be used again.
    pub removed: Vec<NodeId>,
}

impl Members {
    /// Whether a node receives the log.
    pub fn contains(&self, id: NodeId) -> bool {
        [&self.voters, &self.outgoing, &self.learners]
            .into_iter()
            .flatten()
            .any(|known| *known == id)
    }
}

/// The status of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The node's name.
    pub id: NodeId,
    /// The current term.
    pub term: u64,
    /// Whether it is the leader, as far as it knows.
    pub leads: bool,
    /// Whether it is a candidate or pre-candidate.
    pub campaigns: bool,
    /// The leader that it follows, or itself.
    pub leader: Option<NodeId>,
    /// Its commit index.
    pub commit: u64,
    /// The last entry that was applied to its state machine.
    pub applied: u64,
    /// The last index of its log.
    pub last_index: u64,
    /// The last index that its latest snapshot covers; 0 without one.
    pub snapshot_index: u64,
    /// The members of the cluster.
    pub members: Members,
    /// For a leader, the match index of each peer.
    pub matched: Vec<(NodeId, u64)>,
    /// The reads served under a lease or as a follower since the start.
    pub reads: ReadCounts,
    /// The latency of log syncs since the start.
    pub syncs: SyncFigures,
    /// The last index that the log may have had before it was damaged. Until the node has committed
    /// that index again, it neither votes nor campaigns.
    pub repairing: Option<u64>,
    /// Whether the disk is full. The node then takes no messages and no requests.
    pub disk_full: bool,
}

/// Counts of reads on the optional read paths.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadCounts {
    /// Served by the leader under its lease.
    pub leased: u64,
    /// Served by a follower at the leader's read index.
    pub followed: u64,
}

/// The error of a request without a response.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// The request was not sent. It certainly has no effect.
    #[error("not sent: {0}")]
    NotSent(quinn::ConnectionError),
    /// The request may have arrived.
    #[error("no response: {0}")]
    NoAnswer(String),
}

/// The client side: one endpoint that connects to any node.
#[derive(Clone, Debug)]
pub struct Client {
    endpoint: Endpoint,
    config: ClientConfig,
}

impl Client {
    /// Opens an endpoint with the identity `name` of a certificate directory. Must be called within
    /// a tokio runtime.
    pub fn open(certificates: &Path, name: &str) -> Result<Self, transport::Error> {
        let identity = Identity::load(certificates, name, [])?;
        let config = transport::client_config(&identity, CLIENT_ALPN)?;
        Ok(Self { endpoint: transport::dialing_from(Ipv4Addr::UNSPECIFIED.into())?, config })
    }

    /// The local port of all requests.
    pub fn port(&self) -> std::io::Result<u16> {
        Ok(self.endpoint.local_addr()?.port())
    }

    /// Connects to a node.
    pub async fn connect(
        &self,
        address: SocketAddr,
        node: NodeId,
    ) -> Result<Connection, transport::ConnectError> {
        let name = node.to_string();
        let quic = transport::connect(&self.endpoint, self.config.clone(), address, &name).await?;
        Ok(Connection { quic })
    }
}

/// A connection to one node.
#[derive(Clone, Debug)]
pub struct Connection {
    quic: quinn::Connection,
}

impl Connection {
    /// Whether the connection is known to be closed.
    pub fn is_closed(&self) -> bool {
        self.quic.close_reason().is_some()
    }

    /// Closes the connection. Pending requests get no response.
    pub fn close(&self) {
        self.quic.close(0u32.into(), b"client gone");
    }

    /// Sends a request and waits for the response, without a time limit.
    pub async fn call(&self, request: &Request) -> Result<Response, CallError> {
        let (mut send, mut receive) = self.quic.open_bi().await.map_err(CallError::NotSent)?;
        let no_response = |error: &dyn std::fmt::Display| CallError::NoAnswer(error.to_string());
        send.write_all(&encode(request)).await.map_err(|error| no_response(&error))?;
        let _ = send.finish(); // If the connection is lost, the read below fails.
        let bytes =
            receive.read_to_end(FRAME_BYTES_MAX).await.map_err(|error| no_response(&error))?;
        decode(&bytes).map_err(|error| no_response(&error))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kv::{Answer, Command, Object, Refusal, Step};

    fn check<T>(value: &T, bytes: &[u8])
    where
        T: Serialize + serde::de::DeserializeOwned + PartialEq + std::fmt::Debug,
    {
        assert_eq!(encode(value), bytes, "{value:?}");
        assert_eq!(decode::<T>(bytes).as_ref(), Ok(value));
    }

    /// The first byte is the frame version. The version of the content is part of the protocol's
    /// name.
    #[test]
    fn the_bytes_of_requests_and_responses_never_change_within_a_version() {
        assert_eq!(CLIENT_ALPN, b"faultline-kv/4");
        let key = || "k".to_string();
        check(&Request::Query(Query::Read { key: key() }), &[2, 0, 0, 1, b'k']);
        let contains = Query::Contains { key: key(), element: -1 };
        check(&Request::Query(contains), &[2, 0, 2, 1, b'k', 1]);
        let poll = Query::Poll { key: key(), from: 300, limit: 9 };
        check(&Request::Query(poll), &[2, 0, 3, 1, b'k', 172, 2, 9]);
        check(&Request::Propose(Proposal::Register), &[2, 1, 1]);
        let write = Command::Write { key: key(), value: 7 };
        check(&Request::Propose(Proposal::Plain(write)), &[2, 1, 0, 0, 1, b'k', 14]);
        let send = Command::Send { key: key(), element: 7 };
        check(&Request::Propose(Proposal::Plain(send)), &[2, 1, 0, 13, 1, b'k', 14]);
        let steps = vec![Step::Read { key: key() }, Step::Append { key: key(), element: 3 }];
        let command = Command::Transaction { steps };
        let once = Proposal::Once { session: 9, sequence: 300, answered: 2, command };
        let bytes = [2, 1, 2, 9, 172, 2, 2, 12, 2, 0, 1, b'k', 2, 1, b'k', 6];
        check(&Request::Propose(once), &bytes);
        check(&Request::Status, &[2, 2]);
        check(&Request::ChangeMembers(MemberChange::Promote(NodeId(4))), &[2, 3, 1, 4]);
        check(&Request::TransferLeadership { to: NodeId(2) }, &[2, 4, 2]);
        check(&Request::QueryHere(Query::Read { key: key() }), &[2, 5, 0, 1, b'k']);

        check(&Response::Outcome(Ok(Answer::Done)), &[2, 0, 0, 0]);
        let list = Answer::Objects(vec![Some(Object::List(vec![1])), None]);
        check(&Response::Outcome(Ok(list)), &[2, 0, 0, 6, 2, 1, 2, 1, 2, 0]);
        let entries = Answer::Entries(vec![(3, 7)]);
        check(&Response::Outcome(Ok(entries)), &[2, 0, 0, 8, 1, 3, 14]);
        check(&Response::Outcome(Err(Refusal::NoSession)), &[2, 0, 1, 6]);
        check(&Response::NotLeader { leader: None }, &[2, 1, 0]);
        check(&Response::Unknown { reason: "why".into() }, &[2, 3, 3, b'w', b'h', b'y']);
        check(&Response::Declined { reason: "no".into() }, &[2, 5, 2, b'n', b'o']);
        let voters = [1, 2].map(NodeId).to_vec();
        let members = Members { index: 300, committed: true, voters, ..Members::default() };
        check(&Response::Changed(members), &[2, 6, 172, 2, 1, 2, 1, 2, 0, 0, 0]);
        check(&Response::Transferred { term: 9 }, &[2, 7, 9]);
    }
}
