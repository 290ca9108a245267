//! Operations on PostgreSQL, each in a transaction of the isolation level under test.
//!
//! READ COMMITTED shows read skew (G-single) and lost updates, because a transaction reads a list
//! before it appends to it, and another may append in between. REPEATABLE READ aborts the second of
//! them, and leaves write skew (G2-item). SERIALIZABLE leaves nothing.

mod connection;
mod dialect;
#[cfg(test)]
mod integration;
mod login;

use async_trait::async_trait;
use checker::history::EventType;
use faultline_spec::plan::Operation;
use faultline_spec::template::{NODE_ADDRESS, Scope};
use faultline_spec::workload::ObjectKind;
use serde_json::Value;
use tokio::time::Instant;

use self::connection::{Connection, Response};
use self::login::log_in;
use super::response::{forbidden, succeeded};
use super::session::Session;
use super::sql::Done::{self, Forbidden, Returned};
use super::sql::{self, Failure, Transaction};
use crate::Outcome;
use crate::system_file::file::clients::postgres::PostgresSpec;

/// Creates the tables if they are missing. The advisory lock serializes clients that start at once.
const TABLES: &str = "begin; select pg_advisory_xact_lock(11); \
    create table if not exists faultline_registers (key text primary key, value bigint); \
    create table if not exists faultline_lists (key text primary key, elements text); \
    create table if not exists faultline_locks (key text primary key, owner text, token bigint); \
    create table if not exists faultline_queues (place bigserial primary key, key text, \
        element bigint); \
    create sequence if not exists faultline_ids; \
    create table if not exists faultline_elements (key text, element bigint, \
        primary key (key, element)); \
    create table if not exists faultline_messages (delivery bigserial primary key, key text, \
        message bigint, free timestamptz default now()); commit";

/// Disables sequential scans, which in a small table would make every transaction depend on every
/// other. Enables warnings, the only sign that a commit has not reached its synchronous standby.
///
/// Each transaction sets both, because a pooler refuses them at the login, and shares its sessions.
const SETTINGS: &str = "set local enable_seqscan = off; set local client_min_messages = warning";

/// A connection to PostgreSQL.
pub(super) struct PostgresSession {
    connection: Connection,
    /// The isolation level of every transaction, in SQL.
    isolation: &'static str,
    /// Whether transactions read lists, and not registers.
    has_lists: bool,
    /// Whether a COMMIT was sent and has no response yet. Everything before it is rolled back.
    is_committing: bool,
}

#[async_trait]
impl Session for PostgresSession {
    type Spec = (PostgresSpec, ObjectKind);

    async fn open(spec: &Self::Spec, scope: &Scope) -> Result<Self, String> {
        let (spec, kind) = spec;
        let address = format!("{}:{}", NODE_ADDRESS.render(scope)?, spec.port(scope)?);
        let account = spec.account(scope)?;
        let isolation = spec.isolation(scope)?;
        let opened = async {
            let mut connection = log_in(&address, &account).await?;
            // A standby refuses even CREATE IF NOT EXISTS, so first look for the table that
            // `TABLES` creates last.
            let last_table = connection.query("select to_regclass('faultline_messages')").await?;
            if text(&last_table).is_none() {
                connection.query(TABLES).await?;
            }
            Ok(Self {
                connection,
                isolation,
                has_lists: sql::has_lists(*kind),
                is_committing: false,
            })
        };
        opened.await.map_err(|failure: Failure| failure.to_string())
    }

    fn is_usable(&self) -> bool {
        self.connection.is_usable()
    }

    fn may_take_effect(&self) -> bool {
        self.is_committing
    }

    async fn perform(&mut self, operation: &Operation, _: Instant) -> Result<Outcome, String> {
        self.is_committing = false;
        match self.execute(operation).await {
            Ok(Returned(value)) => self.commit(operation, value).await,
            Ok(Forbidden(why)) => {
                self.roll_back().await?;
                Ok(forbidden(operation, why))
            }
            Err(failure @ Failure::Refused { .. }) => {
                self.roll_back().await?;
                Ok(Outcome::error(EventType::Fail, operation, failure.to_string()))
            }
            Err(Failure::Lost(error)) => Err(error),
        }
    }
}

impl PostgresSession {
    /// Commits, and classifies the response. Fails if the connection is lost.
    async fn commit(&mut self, operation: &Operation, value: Value) -> Result<Outcome, String> {
        self.is_committing = true;
        let response = self.connection.query("commit").await;
        let failed = |event_type, error| Ok(Outcome::error(event_type, operation, error));
        match response {
            // After a cancelled wait for a synchronous standby, only this node has the commit.
            Ok(Response { warning: Some(warning), .. }) => {
                failed(EventType::Info, format!("COMMIT with the warning {warning}"))
            }
            Ok(response) if response.tag == "COMMIT" => Ok(succeeded(operation, value)),
            Ok(response) if response.tag == "ROLLBACK" => {
                failed(EventType::Fail, "COMMIT returned ROLLBACK".into())
            }
            Ok(response) => failed(EventType::Info, format!("COMMIT returned {}", response.tag)),
            Err(Failure::Lost(error)) => Err(error),
            Err(ref failure @ Failure::Refused { ref code, .. }) => {
                let event_type = if is_rollback(code) { EventType::Fail } else { EventType::Info };
                failed(event_type, failure.to_string())
            }
        }
    }

    async fn roll_back(&mut self) -> Result<(), String> {
        let response = self.connection.query("rollback").await;
        response.map(drop).map_err(|failure| failure.to_string())
    }

    /// Executes the statements of an operation in a new transaction.
    async fn execute(&mut self, operation: &Operation) -> Result<Done, Failure> {
        self.connection
            .query(&format!("begin isolation level {}; {SETTINGS}", self.isolation))
            .await?;
        Transaction::new(&mut self.connection, self.has_lists).execute(operation).await
    }
}

/// Returns the only value of a response, unless it is null.
fn text(response: &Response) -> Option<&str> {
    response.rows.first()?.first()?.as_deref()
}

/// Whether an error of COMMIT says that the transaction was rolled back: an integrity constraint, a
/// serialization failure or a deadlock. Any other may come after it took effect.
fn is_rollback(code: &str) -> bool {
    ["40001", "40002", "40P01"].contains(&code)
}
