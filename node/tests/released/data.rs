//! Data directories and certificates that released versions wrote (`record.sh`).

use std::collections::BTreeMap;
use std::net::{SocketAddr, UdpSocket};
use std::path::{Path, PathBuf};
use std::time::Duration;

use node::client::{Client, Connection, Request, Response};
use node::kv::{Answer, Command, Lock, Object, Proposal, Query, Store};
use node::limits::LowerLimits;
use node::raft::{NodeId, Payload};
use node::server::{Options, run_after};
use node::storage::Storage;

use crate::support::{options, serve};

const COMMITS: [&str; 7] =
    ["aaf388e", "8c82c0e", "144655a", "a79d9cbd", "fe4d92ec", "d54aa7dd", "2852b448"];
const N1: NodeId = NodeId(1);
/// The size that a node allocates for the first segment of its log.
const SEGMENT_BYTES: u64 = 64 << 10;

/// Copies a recorded directory, with the zeros that followed the log.
fn data(commit: &str, name: &str, to: &Path) -> PathBuf {
    let to = to.join("data");
    std::fs::create_dir(&to).unwrap();
    for entry in std::fs::read_dir(recorded(commit, name).join("data")).unwrap() {
        let from = entry.unwrap().path();
        let copy = to.join(from.file_name().unwrap());
        std::fs::copy(&from, &copy).unwrap();
        if copy.extension().is_some_and(|extension| extension == "wal") {
            let segment = std::fs::File::options().write(true).open(copy).unwrap();
            segment.set_len(SEGMENT_BYTES).unwrap();
        }
    }
    to
}

pub(crate) fn recorded(commit: &str, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(commit).join(name)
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

/// Starts a node in a thread, as with `--upgrade-from`. Returns its address.
pub(crate) fn serve_after(commit: &str, options: Options) -> SocketAddr {
    let (sender, address) = std::sync::mpsc::channel();
    let release = Some(commit.parse().unwrap());
    let limits = LowerLimits::default();
    let ready = move |address| sender.send(address).unwrap();
    std::thread::spawn(move || run_after(release, options, limits, ready).unwrap());
    address.recv().unwrap()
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
    for commit in COMMITS {
        for name in ["alone", "member"] {
            let dir = tempfile::tempdir().unwrap();
            let (last, digest) = replay(&data(commit, name, dir.path()));
            let expected = std::fs::read_to_string(recorded(commit, name).join("digest")).unwrap();
            assert_eq!(format!("{last} {digest}"), expected.trim(), "{commit}/{name}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn node_continues_with_old_data_and_old_certificates() {
    for commit in COMMITS {
        let dir = tempfile::tempdir().unwrap();
        data(commit, "alone", dir.path());
        let certs = recorded(commit, "alone").join("certs");
        let learner = UdpSocket::bind("127.0.0.1:0").unwrap(); // It never responds.
        let peers = BTreeMap::from([(NodeId(2), learner.local_addr().unwrap())]);
        let options = Options { incarnation: 3, peers, ..options(dir.path(), &certs) };
        // Only the sample of aaf388e has a command beyond the limits after its snapshot.
        let address = match commit {
            "aaf388e" => serve_after(commit, options),
            _ => serve(options),
        };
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
