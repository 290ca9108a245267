//! A client of programs for Maelstrom.

use std::time::Duration;

use async_trait::async_trait;
use checker::history::Cause;
use faultline_spec::plan::Operation;
use serde_json::Value;
use tokio::time::timeout;

use super::bodies::Bodies;
use super::links::MaelstromLinks;
use crate::{Client, Outcome};

/// A client, which is an end of the network.
pub(super) struct MaelstromClient {
    /// Its name in messages: c0, c1, …
    pub(super) name: String,
    pub(super) links: MaelstromLinks,
    pub(super) bodies: Bodies,
}

#[async_trait]
impl Client for MaelstromClient {
    async fn attempt(
        &mut self,
        node: &str,
        operation: &Operation,
        _once: Option<u64>,
        limit: Duration,
    ) -> Outcome {
        let response = self.call(node, self.bodies.request(operation), limit).await;
        self.outcome(operation, response)
    }

    async fn attempt_together(
        &mut self,
        node: &str,
        operations: &[Operation],
        limit: Duration,
    ) -> Vec<Outcome> {
        let Some(request) = self.bodies.joint_request(operations) else { return Vec::new() };
        let response = self.call(node, request, limit).await;
        operations.iter().map(|operation| self.outcome(operation, response.clone())).collect()
    }
}

/// The body of a response, or what it means that there is none, and why.
type Response = Result<Value, (Cause, &'static str)>;

impl MaelstromClient {
    async fn call(&self, node: &str, request: Value, limit: Duration) -> Response {
        let sent = self.links.call(&self.name, node, request);
        let mut sent = sent.ok_or((Cause::NotSent, "not sent: the node does not run"))?;
        let why = match timeout(limit, sent.response()).await {
            Ok(Some(body)) => return Ok(body),
            Ok(None) => return Err((Cause::Disconnected, "the node ended")),
            Err(_) if sent.saw_stray() => {
                "timed out; a message to the client had no number `in_reply_to`"
            }
            Err(_) => "timed out",
        };
        Err((Cause::Timeout, why))
    }

    fn outcome(&self, operation: &Operation, response: Response) -> Outcome {
        match response {
            Ok(body) => self.bodies.outcome(operation, body),
            Err((cause, why)) => Outcome::no_response(operation, cause, why),
        }
    }
}
