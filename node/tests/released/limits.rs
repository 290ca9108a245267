//! Logs of aaf388e and 8c82c0e with a command that only the first of them executed.

use std::path::Path;

use node::client::{Client, Request};
use node::kv::{Answer, Command, OBJECT_BYTES_MAX, Object, Proposal, Query, Step};
use node::limits::LowerLimits;
use node::raft::{Entry, HardState, LogIndex, LogWrite, NodeId, Payload, Term};
use node::server::{Options, run};
use node::storage::Storage;

use crate::data::{ask, recorded};
use crate::support::{options, serve};

const N1: NodeId = NodeId(1);
/// Seven transactions of this size fit into one list.
const APPENDS: usize = OBJECT_BYTES_MAX / 8 / 7;

/// Writes eight such transactions as both releases did. Each also writes its index to `last`.
fn old_node(dir: &Path) -> Options {
    let options = options(dir, &dir.join("alone/certs"));
    let entry = |index: u64| {
        let mut steps = vec![Step::Append { key: "big".into(), element: 0 }; APPENDS];
        steps.push(Step::Write { key: "last".into(), value: index as i64 });
        let bytes = postcard::to_vec(&Proposal::Plain(Command::Transaction { steps })).unwrap();
        let payload = Payload::Command(bytes);
        LogWrite::Append(Entry { index: LogIndex(index), term: Term(1), payload })
    };
    let (mut storage, _) = Storage::open(options.data_dir.as_path(), N1).unwrap();
    let hard_state = HardState { term: Term(1), ..HardState::default() };
    storage.persist(Some(hard_state), &(1..=8).map(entry).collect::<Vec<_>>()).unwrap();
    options
}

#[test]
fn node_stops_instead_of_guessing_and_names_the_flag() {
    let dir = recorded("8c82c0e");
    let ended = run(old_node(dir.path()), LowerLimits::default(), None, |_| ());
    let error = ended.unwrap_err().to_string();
    assert!(error.contains("entry 8 ") && error.contains("--upgrade-from 8c82c0e"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn node_does_as_the_release_that_the_operator_names() {
    for (commit, last) in [("aaf388e", 8), ("8c82c0e", 7)] {
        let dir = recorded("8c82c0e");
        let options = old_node(dir.path());
        let client = Client::open(&options.certs, "client").unwrap();
        let address = serve(options, Some(commit.parse().unwrap()));
        let client = client.connect(address, N1).await.unwrap();
        let read = ask(&client, &Request::Query(Query::Read { key: "last".into() })).await;
        assert_eq!(read, Answer::Object(Some(Object::Register(last))), "{commit}");
    }
}
