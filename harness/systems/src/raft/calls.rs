//! The interface of a client's connections.

use std::time::Duration;

use async_trait::async_trait;
use checker::history::Cause;
use node::client::{Request, Response};

/// One client's way to the nodes.
#[async_trait]
pub trait Calls: Send + Sync {
    /// Sends a request and waits for the response. An error says why there is none.
    async fn call(
        &mut self,
        node: &str,
        request: &Request,
        limit: Duration,
    ) -> Result<Response, (Cause, String)>;

    /// Closes all connections.
    fn disconnect(&mut self);
}
