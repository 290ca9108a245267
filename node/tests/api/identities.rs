//! A certificate speaks for one node only, whatever frames its holder sends.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{SocketAddr, UdpSocket};
use std::path::PathBuf;
use std::time::Duration;

use node::client::{Client, Connection, Request, Response, Status};
use node::kv::{Answer, Query};
use node::raft::{Body, LogIndex, Message, NodeId, RequestId, Term};
use node::server::Options;
use node::transport::{Authority, Identity, PEER_ALPN, client_config, connect, dialing, encode};

use crate::support::{options, serve};

const N1: NodeId = NodeId(1);

/// The node n1 of a cluster of five, whose other members are played by the test.
struct Node {
    address: SocketAddr,
    client: Connection,
    certs: PathBuf,
    _dir: tempfile::TempDir,
    /// The addresses of the other members, where nothing responds.
    _silent: Vec<UdpSocket>,
}

impl Node {
    async fn start() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let certs = dir.path().join("certs");
        std::fs::create_dir(&certs).unwrap();
        let names = ["n1", "n2", "n3", "n4", "n5", "n9", "client"].map(String::from);
        Authority::new().unwrap().write(&certs, &names).unwrap();
        let bind = |_| UdpSocket::bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
        let silent: Vec<_> = (2..=5).map(bind).collect();
        let addresses = silent.iter().map(|socket| socket.local_addr().unwrap());
        let peers: BTreeMap<_, _> = (2..=5).map(NodeId).zip(addresses).collect();
        let founders: BTreeSet<_> = (1..=5).map(NodeId).collect();
        let address = serve(Options { peers, founders, ..options(dir.path(), &certs) }, None);
        let client = Client::open(&certs, "client").unwrap().connect(address, N1).await.unwrap();
        Self { address, client, certs, _dir: dir, _silent: silent }
    }

    /// Connects to the protocol between nodes with the certificate of `name`.
    async fn connect_as(&self, name: &str) -> quinn::Connection {
        let identity = Identity::load(&self.certs, name, []).unwrap();
        let config = client_config(&identity, PEER_ALPN).unwrap();
        connect(&dialing().unwrap(), config, self.address, "n1").await.unwrap()
    }

    async fn status(&self) -> Status {
        match self.client.call(&Request::Status).await.unwrap() {
            Response::Status(status) => *status,
            other => panic!("a status was asked for: {other:?}"),
        }
    }
}

/// Sends a frame, unless the node has closed the connection.
async fn send(connection: &quinn::Connection, term: u64, body: &Body) {
    let frame = encode(&Message { term: Term(term), body: body.clone() });
    if let Ok(mut stream) = connection.open_uni().await {
        let _ = stream.write_all(&frame).await;
        let _ = stream.finish();
    }
}

fn heartbeat() -> Body {
    let prev_index = LogIndex(0);
    let commit = LogIndex(0);
    Body::AppendEntries { prev_index, prev_term: Term(0), entries: vec![], commit, round: 1 }
}

#[tokio::test(flavor = "multi_thread")]
async fn votes_sent_with_one_certificate_count_once() {
    let node = Node::start().await;
    let grant = Body::PreVoteReply { campaign: Term(1), granted: true };
    let connections = [node.connect_as("n2").await, node.connect_as("n2").await];
    for _ in 0..50 {
        for connection in &connections {
            send(connection, 0, &grant).await;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    assert_eq!(node.status().await.term, 0, "two of five are no majority");
    // The vote of another member makes one.
    let other = node.connect_as("n3").await;
    while node.status().await.term == 0 {
        send(&connections[0], 0, &grant).await;
        send(&other, 0, &grant).await;
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Reads from n1, which follows n3 and asks it for the read index, while the holder of a
/// certificate responds.
async fn read_confirmed_by(node: &Node, leader: &quinn::Connection, name: &str) -> Response {
    let responder = node.connect_as(name).await;
    let client = node.client.clone();
    send(leader, 500_000, &heartbeat()).await;
    while node.status().await.leader != Some(NodeId(3)) {
        send(leader, 500_000, &heartbeat()).await;
    }
    let query = Request::QueryHere(Query::Read { key: "k".into() });
    let reading = tokio::spawn(async move { client.call(&query).await.unwrap() });
    while !reading.is_finished() {
        // The numbers of a node's requests begin with its incarnation, which is 1.
        for request in 0..200 {
            let id = RequestId((1 << 32) + request);
            let reply = Body::ReadIndexReply { id, index: LogIndex(0) };
            send(&responder, 500_000, &reply).await;
        }
    }
    reading.await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn read_index_is_taken_from_the_leader_only() {
    let node = Node::start().await;
    let leader = node.connect_as("n3").await;
    for _ in 0..3 {
        let response = read_confirmed_by(&node, &leader, "n2").await;
        assert!(!matches!(response, Response::Outcome(_)), "n2 answered for n3: {response:?}");
    }
    let done = Response::Outcome(Ok(Answer::Object(None)));
    while read_confirmed_by(&node, &leader, "n3").await != done {}
}

#[tokio::test(flavor = "multi_thread")]
async fn only_certificates_of_other_members_are_accepted_between_nodes() {
    let node = Node::start().await;
    // A client's, that of a node which does not belong to the cluster, and the node's own.
    for name in ["client", "n9", "n1"] {
        let connection = node.connect_as(name).await;
        send(&connection, 900_000, &heartbeat()).await;
        let reason = connection.closed().await.to_string();
        assert!(reason.contains("not a peer's certificate"), "{name}: {reason}");
    }
    assert!(node.status().await.term < 900_000);
}
