//! A real node on real sockets: access control and responses.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use node::client::{Client, ReadCounts, Request, Response};
use node::kv::{Answer, Command, Object, Proposal, Query, Refusal};
use node::raft::NodeId;
use node::reads::Reads;
use node::server::Options;
use node::transport::{Authority, Identity, Peers, dialing, listening};

use crate::support::{options, serve};

const N1: NodeId = NodeId(1);

/// Starts a single node with its own certificates. Returns its address.
fn start(dir: &Path) -> SocketAddr {
    start_with(dir, Reads::ReadIndex)
}

/// Starts a single node that confirms reads in a given way.
fn start_with(dir: &Path, reads: Reads) -> SocketAddr {
    let certs = dir.join("certs");
    std::fs::create_dir(&certs).unwrap();
    Authority::new().unwrap().write(&certs, &["n1".into(), "client".into()]).unwrap();
    serve(Options { reads, ..options(dir, &certs) }, None)
}

/// Waits until the trace contains a refused connection with these words in its reason.
async fn refusal(dir: &Path, words: &str) {
    let begin = Instant::now();
    loop {
        let trace = std::fs::read_to_string(dir.join("trace.jsonl")).unwrap();
        let mut lines = trace.lines().map(|line| serde_json::from_str(line).unwrap_or_default());
        let is_relevant = |line: serde_json::Value| {
            let reason = line["reason"].as_str().is_some_and(|reason| reason.contains(words));
            line["event"] == "connection_refused" && reason && line["dialled"].is_null()
        };
        if lines.any(is_relevant) {
            return;
        }
        assert!(begin.elapsed() < Duration::from_secs(60), "nothing of {words}: {trace}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_of_the_run_is_served() {
    let dir = tempfile::tempdir().unwrap();
    let address = start(dir.path());
    let client = Client::open(&dir.path().join("certs"), "client").unwrap();
    let connection = client.connect(address, N1).await.unwrap();
    let key = || "k".to_string();
    let plain = |command| Request::Propose(Proposal::Plain(command));
    // The node refuses requests until it has elected itself.
    let write = plain(Command::Write { key: key(), value: 5 });
    while connection.call(&write).await.unwrap() != Response::Outcome(Ok(Answer::Done)) {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    let ask = async |request| match connection.call(&request).await.unwrap() {
        Response::Outcome(outcome) => outcome,
        other => panic!("{other:?}"),
    };
    let cas = |old| plain(Command::Cas { key: key(), old: Some(old), new: 6 });
    assert_eq!(ask(cas(4)).await, Err(Refusal::Mismatch));
    assert_eq!(ask(cas(5)).await, Ok(Answer::Done));
    let read = ask(Request::Query(Query::Read { key: key() })).await;
    assert_eq!(read, Ok(Answer::Object(Some(Object::Register(6)))));
    let here = ask(Request::QueryHere(Query::Read { key: key() })).await;
    assert_eq!(here, read, "the leader is asked as any node is");
    let Ok(Answer::Session(session)) = ask(Request::Propose(Proposal::Register)).await else {
        panic!("a session was asked for");
    };
    let add = Command::Add { key: "sum".into(), amount: 2 };
    for _ in 0..2 {
        let sequence = 0;
        let answered = 0;
        let command = add.clone();
        let once = Proposal::Once { session, sequence, answered, command };
        assert_eq!(ask(Request::Propose(once)).await, Ok(Answer::Integer(2)));
    }
    let Response::Status(status) = connection.call(&Request::Status).await.unwrap() else {
        panic!("a status was asked for");
    };
    assert!(status.leads && status.leader == Some(N1) && status.commit == status.last_index);
    assert_eq!(status.reads, ReadCounts::default(), "as the leader, and it asked a majority");
    let trace = std::fs::read_to_string(dir.path().join("trace.jsonl")).unwrap();
    assert!(!trace.contains("connection_refused"));
}

#[tokio::test(flavor = "multi_thread")]
async fn leader_with_a_lease_responds_without_confirmation() {
    let dir = tempfile::tempdir().unwrap();
    let address = start_with(dir.path(), Reads::Lease);
    let client = Client::open(&dir.path().join("certs"), "client").unwrap();
    let connection = client.connect(address, N1).await.unwrap();
    let mut leased = 0;
    while leased == 0 {
        connection.call(&Request::Query(Query::Read { key: "k".into() })).await.unwrap();
        if let Response::Status(status) = connection.call(&Request::Status).await.unwrap() {
            leased = status.reads.leased;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn certificate_of_another_authority_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let address = start(dir.path());
    let certs = dir.path().join("certs");
    // Another run's authority, which n1 does not trust.
    let foreign = dir.path().join("foreign");
    std::fs::create_dir(&foreign).unwrap();
    let other = Authority::new().unwrap();
    other.write(&foreign, &["client".into()]).unwrap();
    let client = Client::open(&foreign, "client").unwrap();
    assert!(client.connect(address, N1).await.is_err(), "the client does not trust the node");
    // A client that trusts our authority is refused if its own certificate is of the other.
    std::fs::copy(certs.join("ca.pem"), foreign.join("ca.pem")).unwrap();
    let client = Client::open(&foreign, "client").unwrap();
    let refused = match client.connect(address, N1).await {
        Err(_) => true,
        // In TLS 1.3 the client notices the refusal only when it uses the connection.
        Ok(connection) => connection.call(&Request::Status).await.is_err(),
    };
    assert!(refused, "the node does not trust the client");
    refusal(dir.path(), "BadSignature").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn expired_certificate_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let certs = dir.path().join("certs");
    std::fs::create_dir(&certs).unwrap();
    // The directory keeps the authority's key, so that it can sign for another client.
    let authority = Authority::load_or_create(&certs).unwrap();
    authority.write(&certs, &["n1".into(), "client".into()]).unwrap();
    let address = serve(options(dir.path(), &certs), None);
    let call = async |name: &str| {
        let client = Client::open(&certs, name).unwrap();
        let session = client.connect(address, N1).await.ok()?;
        session.call(&Request::Status).await.ok()
    };
    assert!(call("client").await.is_some());
    let expired = Authority::load_or_create(&certs).unwrap().expiring(Duration::ZERO);
    expired.write(&certs, &["late".into()]).unwrap();
    tokio::time::sleep(Duration::from_millis(1_100)).await; // Certificates count in seconds.
    assert!(call("late").await.is_none());
    refusal(dir.path(), "expired").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn node_with_the_certificate_of_another_name_is_rejected() {
    let dir = tempfile::tempdir().unwrap();
    let address = start(dir.path());
    let client = Client::open(&dir.path().join("certs"), "client").unwrap();
    assert!(client.connect(address, NodeId(2)).await.is_err());
    assert!(client.connect(address, N1).await.is_ok());
    refusal(dir.path(), "not valid for name").await;
}

/// A leader that shuts down with its whole cluster must not wait for a successor that has left.
#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_has_left_is_not_connected() {
    let dir = tempfile::tempdir().unwrap();
    Authority::new().unwrap().write(dir.path(), &["n1".into(), "n2".into()]).unwrap();
    let n2 = NodeId(2);
    let identity = |name: &str, peer| Identity::load(dir.path(), name, vec![peer]).unwrap();
    let receiver = listening(SocketAddr::from(([127, 0, 0, 1], 0)), &identity("n2", N1)).unwrap();
    let addresses = BTreeMap::from([(n2, receiver.local_addr().unwrap())]);
    let dialer = dialing().unwrap();
    let peers = Peers::dial(&dialer, &identity("n1", n2), &addresses, |_| {}).unwrap();
    assert!(!peers.is_connected(n2), "nobody has accepted the connection");
    let connection = receiver.accept().await.unwrap().await.unwrap();
    let becomes = async |wanted| {
        let begin = Instant::now();
        while peers.is_connected(n2) != wanted {
            assert!(begin.elapsed() < Duration::from_secs(60), "never became {wanted}");
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    becomes(true).await;
    connection.close(0u32.into(), b"shut down");
    becomes(false).await;
}
