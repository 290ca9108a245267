//! Checks for any bytes that arrive in a frame: nothing panics, and every value that is read can be
//! written and read again.

use std::fmt::Debug;

use node::client::{Request, Response};
use node::kv::{Proposal, Store};
use node::raft::{Config, Durable, Input, Limits, Message, NodeId, Raft};
use node::transport::{decode, encode};

/// Feeds frames of peers to a node. Each frame stands behind one byte for its sender and one for
/// its length.
pub fn peer_frames(mut bytes: &[u8]) {
    let (mut raft, _) = Raft::new(config(), Durable::default());
    while let Some(([from, length], rest)) = bytes.split_first_chunk() {
        let (frame, rest) = rest.split_at(usize::from(*length).min(rest.len()));
        bytes = rest;
        if let Some(message) = read::<Message>(frame) {
            let _ = raft.step(Input::Message { from: NodeId(u32::from(*from)), message });
        } else {
            let _ = raft.step(Input::Tick);
        }
    }
}

/// Feeds a client's request to a store, and decodes the response of a node.
pub fn client_frames(bytes: &[u8]) {
    let _ = read::<Response>(bytes);
    let mut store = Store::default();
    match read(bytes) {
        Some(Request::Propose(proposal)) => {
            let _ = store.apply(1, &Proposal::Register);
            let _ = store.apply(2, &proposal);
            let _ = store.apply(3, &proposal);
        }
        Some(Request::Query(query) | Request::QueryHere(query)) => drop(store.query(&query)),
        Some(Request::Status | Request::ChangeMembers(_) | Request::TransferLeadership { .. })
        | None => {}
    }
    assert_eq!(
        Store::restore(&store.snapshot()).map(|restored| restored.digest()),
        Ok(store.digest())
    );
}

fn read<T>(frame: &[u8]) -> Option<T>
where
    T: serde::Serialize + serde::de::DeserializeOwned + PartialEq + Debug,
{
    let value = decode::<T>(frame).ok()?;
    assert_eq!(decode::<T>(&encode(&value)).as_ref(), Ok(&value));
    Some(value)
}

fn config() -> Config {
    Config {
        id: NodeId(1),
        founders: (1..=3).map(NodeId).collect(),
        heartbeat_ticks: 2,
        election_timeout_ticks: 5..10,
        first_election_timeout_ticks: None,
        limits: Limits { retained_entries: 2, chunk_bytes_max: 2, ..Limits::default() },
        lease_ticks: None,
        is_traced: true,
        is_readable: |state| state.len() % 2 == 0,
        seed: 1,
        bug: None,
    }
}
