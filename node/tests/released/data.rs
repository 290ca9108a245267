//! Data directories and certificates that released versions wrote (`record.sh`).

use std::collections::BTreeMap;
use std::net::UdpSocket;
use std::path::Path;
use std::time::Duration;

use node::client::{Client, Connection, Request, Response};
use node::kv::{Answer, Command, Lock, Object, Predecessor, Proposal, Query, Store};
use node::raft::{NodeId, Payload};
use node::server::Options;
use node::storage::Storage;
use tempfile::TempDir;
use test_support::{RELEASES, unpack};

use crate::support::{options, serve};

const N1: NodeId = NodeId(1);

/// Unpacks the directories `alone` and `member` of a release.
pub(crate) fn recorded(commit: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    unpack(&format!("node/tests/released/{commit}.tar.gz"), dir.path());
    dir
}

/// The last entry of a data directory, and the digest of the state after it.
fn replay(data: &Path) -> (u64, String) {
    let (_, recovered) = Storage::open(data, N1).unwrap();
    let snapshot = recovered.snapshot.expect("the node took a snapshot");
    let mut last = snapshot.index.0;
    let mut store = Store::restore(&snapshot.data).unwrap();
    for entry in recovered.entries.into_iter().filter(|entry| entry.index > snapshot.index) {
        last = entry.index.0;
        if let Payload::Command(bytes) = entry.payload {
            let (proposal, limits) = Proposal::from_entry(&bytes).unwrap();
            let _ = store.apply_within(&limits, last, &proposal);
        }
    }
    (last, store.digest().to_string())
}

/// Asks until the node leads.
pub(crate) async fn ask(client: &Connection, request: &Request) -> Answer {
    loop {
        match client.call(request).await.unwrap() {
            Response::Outcome(outcome) => return outcome.unwrap(),
            Response::NotLeader { .. } => tokio::time::sleep(Duration::from_millis(10)).await,
            other => panic!("{other:?}"),
        }
    }
}

async fn read(client: &Connection, key: &str) -> Option<Object> {
    match ask(client, &Request::Query(Query::Read { key: key.into() })).await {
        Answer::Object(object) => object,
        other => panic!("{other:?}"),
    }
}

#[test]
fn replay_comes_to_the_state_that_the_old_node_had() {
    for commit in RELEASES {
        let recorded = recorded(commit);
        for name in ["alone", "member"] {
            let dir = recorded.path().join(name);
            let (last, digest) = replay(&dir.join("data"));
            let expected = std::fs::read_to_string(dir.join("digest")).unwrap();
            assert_eq!(format!("{last} {digest}"), expected.trim(), "{commit}/{name}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn node_continues_with_old_data_and_old_certificates() {
    for commit in RELEASES {
        let recorded = recorded(commit);
        let dir = recorded.path().join("alone");
        let certs = dir.join("certs");
        let learner = UdpSocket::bind("127.0.0.1:0").unwrap(); // It never responds.
        let peers = BTreeMap::from([(NodeId(2), learner.local_addr().unwrap())]);
        let options = Options { incarnation: 3, peers, ..options(&dir, &certs) };
        // Only the sample of aaf388e has a command beyond the limits after its snapshot.
        let address = serve(options, (commit == "aaf388e").then_some(Predecessor::WithoutLimits));
        let client = Client::open(&certs, "client").unwrap().connect(address, N1).await.unwrap();

        let append = Command::Append { key: "list".into(), element: 4 };
        ask(&client, &Request::Propose(Proposal::Plain(append))).await;
        // The token is the index of the entry, which differs between the samples.
        let token = if ["aaf388e", "8c82c0e"].contains(&commit) { 19 } else { 18 };
        let lock = Lock { holder: Some("anna".into()), token };
        let expected = [
            ("register", Some(Object::Register(-2))),
            ("gone", None),
            ("counter", Some(Object::Counter(-3))),
            ("list", Some(Object::List(vec![3, 1, 4]))),
            ("set", Some(Object::Set([4].into()))),
            ("queue", Some(Object::Queue([2].into()))),
            ("lock", Some(Object::Lock(lock))),
            ("long", Some(Object::List((1..=1_000).collect()))),
            ("last", Some(Object::Register(7))),
        ];
        for (key, object) in expected {
            assert_eq!(read(&client, key).await, object, "{commit}: {key}");
        }
        // aaf388e acknowledged a transaction that exceeds today's limits.
        let large = (commit == "aaf388e").then_some(Object::Register(1));
        assert_eq!(read(&client, "early").await, large, "{commit}");
        assert_eq!(read(&client, "late").await, large, "{commit}");
    }
}
