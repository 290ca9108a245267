//! The key `postgres` of a client.

use faultline_spec::template::{Scope, Template, arguments};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::http::{Tls, TlsSpec};
use crate::system_file::file::request::port;

/// How clients use PostgreSQL. It may be behind PgBouncer, with session or transaction pooling. An
/// error before `COMMIT` is *fail*. A `COMMIT` with a warning is *info*, because it may not have
/// reached the synchronous standby.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PostgresSpec {
    /// The server's port; default 5432.
    port: Option<Template>,
    /// `read-committed`, `repeatable-read` or `serializable`.
    isolation: Template,
    /// The user; default `postgres`.
    #[serde(default = "postgres")]
    user: Template,
    /// The database; default `postgres`.
    #[serde(default = "postgres")]
    database: Template,
    /// The password for the methods `scram-sha-256`, `md5` and `password`; default empty.
    password: Option<Template>,
    /// The settings for TLS, which the server must then offer. By default, the client uses none.
    tls: Option<Box<TlsSpec>>,
}

pub(crate) struct Account {
    pub(crate) user: String,
    pub(crate) password: String,
    pub(crate) database: String,
    pub(crate) tls: Option<Tls>,
}

const DEFAULT_PORT: u16 = 5432;

/// Returns the default name of the user and of the database.
fn postgres() -> Template {
    Template::parse("postgres").expect("a plain text")
}

impl PostgresSpec {
    pub(crate) fn port(&self, scope: &Scope) -> Result<u16, String> {
        self.port.as_ref().map_or(Ok(DEFAULT_PORT), |template| port(template, scope))
    }

    pub(crate) fn check(&self, scope: &Scope) -> Result<(), String> {
        self.port(scope)?;
        self.isolation(scope)?;
        self.account(scope).map(drop)
    }

    pub(crate) fn account(&self, scope: &Scope) -> Result<Account, String> {
        Ok(Account {
            user: self.user.render(scope)?,
            password: arguments(self.password.as_slice(), scope)?.concat(),
            database: self.database.render(scope)?,
            tls: Tls::to_node(self.tls.as_deref(), scope)?,
        })
    }

    /// Returns the isolation level in SQL.
    pub(crate) fn isolation(&self, scope: &Scope) -> Result<&'static str, String> {
        match self.isolation.render(scope)?.as_str() {
            "read-committed" => Ok("read committed"),
            "repeatable-read" => Ok("repeatable read"),
            "serializable" => Ok("serializable"),
            other => Err(format!(
                "`isolation: {other}` is not one of read-committed, repeatable-read, \
                 serializable"
            )),
        }
    }
}
