//! The requests of clients that wait for a response.

use std::collections::BTreeMap;

use serde_json::{Map, Value};
use tokio::sync::oneshot;

use super::names::STARTER;

/// Identifies a request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CallId {
    /// The owner of the counter that gave the `msg_id`: the client, or the node for its start.
    counter: String,
    pub(super) msg_id: u64,
}

/// All open requests. As in Maelstrom, each client counts its `msg_id` from 1.
#[derive(Debug, Default)]
pub(super) struct Calls {
    last_msg_ids: BTreeMap<String, u64>,
    open: BTreeMap<CallId, Call>,
}

#[derive(Debug)]
struct Call {
    node: String,
    response: oneshot::Sender<Map<String, Value>>,
    /// Whether the client has meanwhile received a message that responds to nothing.
    saw_stray: bool,
}

impl CallId {
    /// Maelstrom starts each node with a client of its own, so every `init` has `msg_id` 1.
    pub(super) fn new(client: &str, node: &str, msg_id: u64) -> Self {
        let counter = if client == STARTER { node } else { client };
        Self { counter: counter.into(), msg_id }
    }
}

impl Calls {
    /// Numbers a request, and returns where its response arrives.
    pub(super) fn open(
        &mut self,
        client: &str,
        node: &str,
    ) -> (CallId, oneshot::Receiver<Map<String, Value>>) {
        let mut id = CallId::new(client, node, 0);
        let last = self.last_msg_ids.entry(id.counter.clone()).or_default();
        *last += 1;
        id.msg_id = *last;
        let (response, receiver) = oneshot::channel();
        self.open.insert(id.clone(), Call { node: node.into(), response, saw_stray: false });
        (id, receiver)
    }

    /// Whether a client has sent a request. No other one can receive messages.
    pub(super) fn knows(&self, client: &str) -> bool {
        client == STARTER || self.last_msg_ids.contains_key(client)
    }

    /// Completes a request. A late response is ignored.
    pub(super) fn complete(&mut self, id: &CallId, body: &Map<String, Value>) {
        if let Some(call) = self.open.remove(id) {
            // The client may have stopped waiting.
            let _ = call.response.send(body.clone());
        }
    }

    /// Notes that a client has received a message without `in_reply_to`.
    pub(super) fn note_stray(&mut self, client: &str) {
        for (_, call) in self.open.iter_mut().filter(|(id, _)| id.counter == client) {
            call.saw_stray = true;
        }
    }

    /// Whether a message without `in_reply_to` arrived while this request was open.
    pub(super) fn saw_stray(&self, id: &CallId) -> bool {
        self.open.get(id).is_some_and(|call| call.saw_stray)
    }

    /// Forgets a request whose receiver is closed. After a restart, a new one may have its number.
    pub(super) fn abandon(&mut self, id: &CallId) {
        if self.open.get(id).is_some_and(|call| call.response.is_closed()) {
            self.open.remove(id);
        }
    }

    /// Ends all requests to a node that has ended.
    pub(super) fn disconnect(&mut self, node: &str) {
        self.open.retain(|_, call| call.node != node);
        self.last_msg_ids.remove(node);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_client_and_each_start_of_a_node_counts_from_one() {
        let mut calls = Calls::default();
        let requests =
            [("c0", "n0"), ("c0", "n1"), ("c1", "n0"), ("c2", "n0"), ("c1", "n1"), ("c0", "n0")];
        let msg_ids = requests.map(|(client, node)| calls.open(client, node).0.msg_id);
        assert_eq!(msg_ids, [1, 1, 1, 1, 2, 2]);
        calls.disconnect("n0");
        assert_eq!(["c0", "c1"].map(|client| calls.open(client, "n0").0.msg_id), [1, 3]);
    }

    #[test]
    fn response_reaches_only_its_own_client() {
        let mut calls = Calls::default();
        let [(_, mut first), (_, mut second)] = ["c1", "c2"].map(|client| calls.open(client, "n0"));
        calls.complete(&CallId::new("c2", "n1", 1), &Map::new());
        assert!(first.try_recv().is_err() && second.try_recv().is_ok());
    }
}
