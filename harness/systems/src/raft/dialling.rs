//! Connections to nodes that listen on a socket.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use async_trait::async_trait;
use checker::history::Cause;
use node::client::{CallError, Client, Connection, Request, Response};
use node::raft::NodeId;
use node::transport::ConnectError;
use tokio::task::JoinHandle;

use super::calls::Calls;

/// The connections of one client, opened when they are needed.
pub(super) struct DialledConnections {
    client: Client,
    addresses: BTreeMap<String, SocketAddr>,
    open: BTreeMap<String, Connection>,
    /// Handshakes in progress.
    dialling: BTreeMap<String, JoinHandle<Result<Connection, ConnectError>>>,
}

#[async_trait]
impl Calls for DialledConnections {
    async fn call(
        &mut self,
        node: &str,
        request: &Request,
        limit: Duration,
    ) -> Result<Response, (Cause, String)> {
        let deadline = tokio::time::Instant::now() + limit;
        let not_sent = |why: String| (Cause::NotSent, format!("not sent: {why}"));
        let connection = tokio::time::timeout_at(deadline, self.connection(node)).await;
        let connection = connection
            .map_err(|_| not_sent("no connection".into()))?
            .map_err(|error| not_sent(error.to_string()))?;

        let response = tokio::time::timeout_at(deadline, connection.call(request)).await;
        let (cause, error) = match response {
            Ok(Ok(response)) => return Ok(response),
            Ok(Err(error @ CallError::NotSent(_))) => (Cause::NotSent, error.to_string()),
            Ok(Err(error @ CallError::NoAnswer(_))) => (Cause::Disconnected, error.to_string()),
            Err(_) => (Cause::Timeout, "timed out".into()),
        };
        if let Some(connection) = self.open.remove(node) {
            connection.close();
        }
        Err((cause, error))
    }

    fn disconnect(&mut self) {
        std::mem::take(&mut self.open).values().for_each(Connection::close);
    }
}

impl DialledConnections {
    pub(super) fn new(client: Client, addresses: BTreeMap<String, SocketAddr>) -> Self {
        Self { client, addresses, open: BTreeMap::new(), dialling: BTreeMap::new() }
    }

    /// Returns the connection to a node, and opens it if needed. A handshake that outlasts its
    /// attempt continues for the next.
    async fn connection(&mut self, node: &str) -> Result<Connection, ConnectError> {
        if let Some(connection) = self.open.get(node).filter(|connection| !connection.is_closed()) {
            return Ok(connection.clone());
        }

        // The handshake runs in its own task, so it survives if a timeout drops this future.
        let dialling = self.dialling.entry(node.to_string()).or_insert_with(|| {
            let client = self.client.clone();
            let address = self.addresses[node];
            let id: NodeId = node.parse().expect("nodes are named by us");
            tokio::spawn(async move { client.connect(address, id).await })
        });
        let dialled = dialling.await.expect("no handshake panics");
        self.dialling.remove(node);
        let connection = dialled?;
        self.open.insert(node.to_string(), connection.clone());
        Ok(connection)
    }
}
