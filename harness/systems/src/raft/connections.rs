//! The connections of one client, and single requests over them.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use checker::history::{Cause, EventType};
use faultline_spec::plan::Operation;
use node::client::{Client, Request, Response, Status};
use node::kv::{Answer, Proposal};

use super::calls::Calls;
use super::dialling::DialledConnections;
use super::requests::{SessionPosition, classify, request};
use crate::Outcome;

/// The connections of one client, at most one to each node.
pub struct Connections {
    calls: Box<dyn Calls>,
    /// Whether followers are asked to serve reads.
    follower_reads: bool,
}

impl Connections {
    /// Connects to nodes at these addresses.
    pub fn new(client: Client, addresses: BTreeMap<String, SocketAddr>) -> Self {
        Self::over(Box::new(DialledConnections::new(client, addresses)))
    }

    /// Sends requests through `calls`, which need not use sockets.
    pub fn over(calls: Box<dyn Calls>) -> Self {
        Self { calls, follower_reads: false }
    }

    /// Asks every node to serve reads, leader or not.
    pub fn with_follower_reads(self, follower_reads: bool) -> Self {
        Self { follower_reads, ..self }
    }

    /// Makes one attempt at an operation. `position` is the sequence number of a change within a
    /// session.
    pub(super) async fn attempt(
        &mut self,
        node: &str,
        operation: &Operation,
        position: Option<SessionPosition>,
        limit: Duration,
    ) -> Outcome {
        let request = match request(operation).request(position) {
            Request::Query(query) if self.follower_reads => Request::QueryHere(query),
            request => request,
        };
        match self.call(node, &request, limit).await {
            Ok(response) => classify(operation, response),
            Err((cause, error)) => Outcome::no_response(operation, cause, error),
        }
    }

    /// Opens a session. An error is the outcome of an attempt at `operation` without effect.
    pub(super) async fn register(
        &mut self,
        node: &str,
        operation: &Operation,
        limit: Duration,
    ) -> Result<u64, Outcome> {
        let response = self.call(node, &Request::Propose(Proposal::Register), limit).await;
        let (cause, error) = match response {
            Ok(Response::Outcome(Ok(Answer::Session(session)))) => return Ok(session),
            Ok(other @ Response::NotLeader { .. }) => return Err(classify(operation, other)),
            Ok(other) => (Cause::Error, format!("no session: {other:?}")),
            Err((cause, error)) => (cause, format!("no session: {error}")),
        };
        // The operation itself was never sent, so it has certainly failed.
        Err(Outcome::error(EventType::Fail, operation, error).because(cause))
    }

    /// Sends a request and waits for the response, as [`Calls::call`] does.
    pub(super) async fn call(
        &mut self,
        node: &str,
        request: &Request,
        limit: Duration,
    ) -> Result<Response, (Cause, String)> {
        self.calls.call(node, request, limit).await
    }

    pub(super) fn disconnect(&mut self) {
        self.calls.disconnect();
    }

    /// Asks a node for its status. Returns None if there is no response in time.
    pub(super) async fn status(&mut self, node: &str, limit: Duration) -> Option<Status> {
        match self.call(node, &Request::Status, limit).await {
            Ok(Response::Status(status)) => Some(*status),
            _ => None,
        }
    }
}
