//! A client of the reference node. Changes that are retried go through a session, so that each
//! takes effect once.

use std::time::Duration;

use async_trait::async_trait;
use faultline_spec::plan::Operation;

use super::connections::Connections;
use super::requests::{SessionPosition, is_change};
use crate::{Client, Ending, Outcome};

/// A client process, with its session.
pub struct RaftClient {
    connections: Connections,
    /// The session, once a change needs one.
    session: Option<u64>,
}

impl RaftClient {
    pub fn new(connections: Connections) -> Self {
        Self { connections, session: None }
    }

    /// Makes one attempt at a change within the session, which is opened if there is none.
    async fn change(
        &mut self,
        node: &str,
        operation: &Operation,
        sequence: u64,
        limit: Duration,
    ) -> Outcome {
        let session = match self.session {
            Some(session) => session,
            None => match self.connections.register(node, operation, limit).await {
                Ok(session) => *self.session.insert(session),
                Err(outcome) => return outcome,
            },
        };
        let position = Some(SessionPosition { session, sequence });
        let outcome = self.connections.attempt(node, operation, position, limit).await;
        if outcome.ending == Ending::NoSession {
            self.session = None;
        }
        outcome
    }
}

#[async_trait]
impl Client for RaftClient {
    fn disconnect(&mut self) {
        self.connections.disconnect();
    }

    async fn attempt(
        &mut self,
        node: &str,
        operation: &Operation,
        once: Option<u64>,
        limit: Duration,
    ) -> Outcome {
        match once {
            Some(sequence) if is_change(operation) => {
                self.change(node, operation, sequence, limit).await
            }
            _ => self.connections.attempt(node, operation, None, limit).await,
        }
    }
}
