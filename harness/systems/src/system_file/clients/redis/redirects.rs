//! Follows the redirects of Redis Cluster.
//!
//! No slots are cached: each operation starts at the node that the workload's routing chose, and
//! so tests that node's view of the cluster.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use faultline_spec::plan::Operation;
use faultline_spec::template::NODE_ADDRESS;
use tokio::time::Instant;

use super::super::ClientContext;
use super::super::session::SessionClient;
use super::{RedisSession, RedisSpec};
use crate::{Client, Outcome};

/// The most redirects of one operation. During a failover, nodes may redirect to each other.
const REDIRECTS_MAX: usize = 5;

/// A client process of Redis.
pub(in super::super) struct RedisClient {
    sessions: SessionClient<RedisSession>,
    spec: Arc<RedisSpec>,
    context: ClientContext,
}

impl RedisClient {
    pub(in super::super) fn new(spec: Arc<RedisSpec>, context: &ClientContext) -> Self {
        Self { sessions: SessionClient::new(spec.clone(), context), spec, context: context.clone() }
    }

    /// Returns the node at `host:port`. An empty host is that of the node that redirects.
    fn node_at(&self, endpoint: &str, from: &str) -> Option<String> {
        let (host, port) = endpoint.rsplit_once(':')?;
        let own = NODE_ADDRESS.render(&self.context.scopes[from]).ok()?;
        let mut nodes = self.context.nodes_at(if host.is_empty() { &own } else { host });
        let port = port.parse().ok()?;
        nodes.find(|(_, scope)| self.spec.port(scope) == Ok(port)).map(|(node, _)| node.clone())
    }
}

#[async_trait]
impl Client for RedisClient {
    fn disconnect(&mut self) {
        self.sessions.disconnect();
    }

    async fn attempt(
        &mut self,
        node: &str,
        operation: &Operation,
        _once: Option<u64>,
        limit: Duration,
    ) -> Outcome {
        let deadline = Instant::now() + limit;
        let mut outcome = self.sessions.attempt(node, operation, None, limit).await;
        for _ in 0..REDIRECTS_MAX {
            let Some(error) = &mut outcome.error else { break };
            let [code @ ("MOVED" | "ASK"), _slot, endpoint] = Vec::from_iter(error.split(' '))[..]
            else {
                break;
            };
            let Some(next) = self.node_at(endpoint, outcome.node.as_deref().unwrap_or(node)) else {
                error.push_str(", which is no node of the cluster");
                break;
            };
            let adjust = |session: &mut RedisSession| session.is_asking = code == "ASK";
            outcome = self.sessions.attempt_with(&next, operation, deadline, adjust).await;
            outcome.node = Some(next);
        }
        outcome
    }
}
