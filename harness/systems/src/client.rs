//! How clients perform operations.

use std::time::Duration;

use async_trait::async_trait;
use faultline_spec::plan::Operation;

use super::outcome::Outcome;

/// The connections of one client process to the nodes.
#[async_trait]
pub trait Client: Send + Sync {
    /// Connects to a node before the first operation, where that takes long.
    async fn connect(&mut self, _node: &str) {}

    /// Closes all connections, as the end of the client's program would.
    fn disconnect(&mut self) {}

    /// Gives up connections that work, so that the next operation on `node` needs a new one.
    /// `limit` is the time that such an operation has.
    async fn reconnect(&mut self, _node: &str, _limit: Duration) -> Reconnected {
        self.disconnect();
        Reconnected::SameProcess
    }

    /// Whether the client itself chooses the node for each request, whichever it is given.
    fn chooses_nodes(&self) -> bool {
        false
    }

    /// Makes one attempt at an operation on a node, which takes at most `limit`.
    ///
    /// The outcome is *fail* only if the operation certainly had no effect. Attempts with the same
    /// number `once` take effect at most once together, if the system can do that.
    async fn attempt(
        &mut self,
        node: &str,
        operation: &Operation,
        once: Option<u64>,
        limit: Duration,
    ) -> Outcome;

    /// Makes one attempt at several operations of one kind, in one request or one pipeline if the
    /// client can. Returns an outcome for each operation.
    async fn attempt_together(
        &mut self,
        node: &str,
        operations: &[Operation],
        limit: Duration,
    ) -> Vec<Outcome> {
        let mut outcomes = Vec::new();
        for operation in operations {
            outcomes.push(self.attempt(node, operation, None, limit).await);
        }
        outcomes
    }
}

/// What a client is in the history after it has reconnected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reconnected {
    SameProcess,
    /// It has lost its session, with guarantees such as monotonic reads.
    NewProcess,
}
