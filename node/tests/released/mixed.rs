//! Entries that a leader of this version writes, as nodes of released versions execute them.

use std::path::Path;
use std::time::Duration;

use node::client::{Request, Response};
use node::kv::{Command, Digest, Limits, OBJECT_BYTES_MAX, Proposal, Step, Store};
use node::raft::{NodeId, Payload};
use node::server::Options;
use node::simulation::{SimulatedNode, VirtualClock};
use node::storage::Storage;

use crate::support::options;

const TICK: Duration = Duration::from_millis(10);

/// Sends requests at once and returns the responses.
fn ask(node: &mut SimulatedNode, requests: impl IntoIterator<Item = Request>) -> Vec<Response> {
    for (number, request) in requests.into_iter().enumerate() {
        node.request(number as u64, request);
    }
    let responses = node.carry_out().unwrap().answers;
    responses.into_iter().map(|(_, response)| response).collect()
}

fn is_leader(node: &mut SimulatedNode) -> bool {
    matches!(&ask(node, [Request::Status])[..], [Response::Status(status)] if status.leads)
}

/// Appends so many elements to one list.
fn appends(elements: usize) -> Request {
    let append = |element| Step::Append { key: "big".into(), element };
    let steps = (0..elements as i64).map(append).collect();
    Request::Propose(Proposal::Plain(Command::Transaction { steps }))
}

/// Executes the log of a data directory. Without a function every entry names its limits.
fn replay(data: &Path, limits: impl Fn(Limits) -> Limits) -> Digest {
    let (_, recovered) = Storage::open(data, NodeId(1)).unwrap();
    let mut store = Store::default();
    for entry in recovered.entries {
        if let Payload::Command(bytes) = entry.payload {
            let (proposal, named) = Proposal::from_entry(&bytes).unwrap();
            let _ = store.apply_within(&limits(named), entry.index.0, &proposal);
        }
    }
    store.digest()
}

#[test]
fn nodes_of_every_version_come_to_the_same_state_at_the_limits() {
    let dir = tempfile::tempdir().unwrap();
    let options = Options { snapshot_entries: 1_000, ..options(dir.path(), dir.path()) };
    let clock = VirtualClock::default();
    let data = options.data_dir.as_path();
    let trace = Box::new(std::io::sink());
    let mut node = SimulatedNode::start(&options, data.into(), &clock, trace).unwrap();
    for tick in 1.. {
        clock.set(tick * TICK);
        if is_leader(&mut node) {
            break;
        }
    }
    let full = OBJECT_BYTES_MAX / 8;
    let done = |response: &Response| matches!(response, Response::Outcome(Ok(_)));
    for _ in 0..6 {
        assert!(ask(&mut node, [appends(full / 7)]).iter().all(done));
    }
    let responses = ask(&mut node, (0..10).map(|_| appends(full / 28)));
    let accepted = responses.iter().filter(|response| done(response)).count();
    assert!((1..=4).contains(&accepted), "{accepted} of ten, where four have room");

    drop(node);

    // aaf388e executes without limits, 8c82c0e under those of today.
    let own = replay(data, |named| named);
    assert_eq!(replay(data, |_| Limits::UNNAMED), own);
    assert_eq!(replay(data, |_| Limits::CURRENT), own);
}
