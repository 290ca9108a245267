//! A client that keeps a session with each node, over a protocol that is built in.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use checker::history::{Cause, EventType};
use faultline_spec::plan::Operation;
use faultline_spec::template::Scope;
use tokio::time::{Instant, timeout_at};

use super::ClientContext;
use crate::{Client, Outcome};

/// A session with a node.
#[async_trait]
pub(super) trait Session: Sized + Send + Sync {
    /// What the system file says of sessions.
    type Spec: Send + Sync;

    /// Opens a session. Nothing of an operation is sent.
    async fn open(spec: &Self::Spec, scope: &Scope) -> Result<Self, String>;

    /// Whether the session can be used for another operation.
    fn is_usable(&self) -> bool;

    /// Performs an operation. After an error the session must not be used again.
    async fn perform(
        &mut self,
        operation: &Operation,
        deadline: Instant,
    ) -> Result<Outcome, String>;

    /// Whether the operation that was begun last may take effect.
    fn may_take_effect(&self) -> bool;
}

/// A client process with at most one session with each node.
pub(super) struct SessionClient<S: Session> {
    spec: Arc<S::Spec>,
    scopes: Arc<BTreeMap<String, Scope>>,
    /// The idle sessions, by node. A session is put back only after it has delivered an outcome.
    open: BTreeMap<String, S>,
}

impl<S: Session> SessionClient<S> {
    pub(super) fn new(spec: Arc<S::Spec>, context: &ClientContext) -> Self {
        Self { spec, scopes: context.scopes.clone(), open: BTreeMap::new() }
    }

    /// Makes one attempt, in a session that `adjust` has changed.
    pub(super) async fn attempt_with(
        &mut self,
        node: &str,
        operation: &Operation,
        deadline: Instant,
        adjust: impl FnOnce(&mut S),
    ) -> Outcome {
        let not_sent =
            |error| Outcome::no_response(operation, Cause::NotSent, format!("not sent: {error}"));
        let mut session = match timeout_at(deadline, self.take_session(node)).await {
            Ok(Ok(session)) => session,
            Ok(Err(error)) => return not_sent(error),
            Err(_) => return not_sent("no connection in time".into()),
        };

        adjust(&mut session);
        let performed = timeout_at(deadline, session.perform(operation, deadline)).await;
        let cause = if Instant::now() < deadline { Cause::Disconnected } else { Cause::Timeout };
        let error = match performed.unwrap_or_else(|_| Err("timed out".into())) {
            Ok(outcome) => {
                self.open.insert(node.to_string(), session);
                return outcome;
            }
            Err(error) => error,
        };

        // The session is dropped here, so that a late response is never received.
        let event_type = if session.may_take_effect() { EventType::Info } else { EventType::Fail };
        Outcome::error(event_type, operation, error).because(cause)
    }

    /// Takes the session with a node, or opens one.
    async fn take_session(&mut self, node: &str) -> Result<S, String> {
        match self.open.remove(node).filter(Session::is_usable) {
            Some(session) => Ok(session),
            None => S::open(&self.spec, &self.scopes[node]).await,
        }
    }
}

#[async_trait]
impl<S: Session> Client for SessionClient<S> {
    fn disconnect(&mut self) {
        self.open.clear();
    }

    async fn attempt(
        &mut self,
        node: &str,
        operation: &Operation,
        _once: Option<u64>,
        limit: Duration,
    ) -> Outcome {
        self.attempt_with(node, operation, Instant::now() + limit, |_| ()).await
    }
}
