//! Operations on MySQL and MariaDB, each in a transaction of the isolation level under test.
//!
//! Only a COMMIT can make an operation take effect: autocommit is off, and a connection is used
//! again only after its transaction has certainly ended. That matters because many errors undo just
//! their own statement, and the next START TRANSACTION would commit the rest.

mod connection;
mod dialect;
#[cfg(test)]
mod integration;
mod login;
mod schema;

use std::sync::Arc;

use async_trait::async_trait;
use checker::history::EventType;
use faultline_spec::plan::Operation;
use faultline_spec::template::{NODE_ADDRESS, Scope};
use faultline_spec::workload::ObjectKind;
use tokio::time::Instant;

use self::connection::Connection;
use self::login::log_in;
use super::response::{forbidden, succeeded};
use super::session::Session;
use super::sql::{self, Done, Failure, Transaction};
use crate::Outcome;
use crate::system_file::file::clients::mysql::{MysqlSpec, Settings};

/// Without these modes, a server would truncate values, use an engine without transactions, and
/// read the backslashes in keys as escapes.
const MODES: &str = "set autocommit = 0, \
    sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION,NO_BACKSLASH_ESCAPES'";

/// The only error of COMMIT after which the connection is kept. Not even this one guarantees a
/// rollback: Galera also reports it for a transaction that its peers commit during a partition.
const DEADLOCK: &str = "1213";

/// A connection to MySQL that has no open transaction between operations.
pub(super) struct MysqlSession {
    connection: Connection,
    /// Whether transactions read lists, and not registers.
    has_lists: bool,
    /// Whether the COMMIT of the current operation was sent.
    is_committing: bool,
}

#[async_trait]
impl Session for MysqlSession {
    type Spec = (Arc<MysqlSpec>, ObjectKind);

    async fn open(spec: &Self::Spec, scope: &Scope) -> Result<Self, String> {
        let (spec, kind) = spec;
        let settings = spec.settings(scope)?;
        let address = format!("{}:{}", NODE_ADDRESS.render(scope)?, settings.port);
        let connection = connect(&address, &settings, *kind).await;
        let connection = connection.map_err(|failure| failure.to_string())?;
        Ok(Self { connection, has_lists: sql::has_lists(*kind), is_committing: false })
    }

    fn is_usable(&self) -> bool {
        self.connection.is_usable()
    }

    fn may_take_effect(&self) -> bool {
        self.is_committing
    }

    async fn perform(&mut self, operation: &Operation, _: Instant) -> Result<Outcome, String> {
        self.is_committing = false;
        let outcome = match self.execute(operation).await {
            Ok(Done::Returned(value)) => match self.commit().await {
                Ok(()) => return Ok(succeeded(operation, value)),
                Err(failure) if failure.has_code(DEADLOCK) => {
                    Outcome::error(EventType::Info, operation, format!("COMMIT: {failure}"))
                }
                Err(failure) => return Err(format!("COMMIT: {failure}")),
            },
            Ok(Done::Forbidden(why)) => forbidden(operation, why),
            Err(Failure::Lost(error)) => return Err(error),
            Err(failure) => aborted(operation, failure.to_string()),
        };

        // No commit was confirmed, so end the transaction. If the rollback fails, the
        // connection is closed, which rolls back as well.
        match self.connection.query("rollback").await {
            Ok(_) => Ok(outcome),
            Err(failure) => {
                Err(format!("{}; ROLLBACK: {failure}", outcome.error.unwrap_or_default()))
            }
        }
    }
}

impl MysqlSession {
    /// Executes the statements of an operation in a new transaction.
    async fn execute(&mut self, operation: &Operation) -> Result<Done, Failure> {
        self.connection.query("start transaction").await?;
        Transaction::new(&mut self.connection, self.has_lists).execute(operation).await
    }

    async fn commit(&mut self) -> Result<(), Failure> {
        self.is_committing = true;
        self.connection.query("commit").await.map(drop)
    }
}

/// Creates the outcome of an error before COMMIT, which certainly had no effect.
fn aborted(operation: &Operation, error: String) -> Outcome {
    Outcome::error(EventType::Fail, operation, error)
}

/// Logs in, creates the schema if needed, and configures the session.
async fn connect(
    address: &str,
    settings: &Settings,
    kind: ObjectKind,
) -> Result<Connection, Failure> {
    let mut connection = log_in(address, &settings.account).await?;
    schema::prepare(&mut connection, &settings.database, kind).await?;
    for statement in &settings.session {
        connection.query(statement).await.map_err(|failure| {
            Failure::Lost(format!("a statement of `session` failed: {failure}"))
        })?;
    }
    // These come last, so that the user's statements cannot override what the outcomes rely on.
    connection.query(MODES).await?;
    let level = format!("set session transaction isolation level {}", settings.isolation);
    connection.query(&level).await?;
    Ok(connection)
}
