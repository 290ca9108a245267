//! The key `mysql` of a client.

use faultline_spec::template::{Scope, Template, arguments};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::http::{Tls, TlsSpec};
use crate::system_file::file::request::port;

/// How clients use MySQL or MariaDB. An error before `COMMIT` is *fail*. Every error of `COMMIT` is
/// *info*, because during a partition Galera reports deadlocks for transactions that other nodes
/// commit.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MysqlSpec {
    /// The server's port; default 3306.
    port: Option<Template>,
    /// `read-uncommitted`, `read-committed`, `repeatable-read` or `serializable`.
    isolation: Template,
    /// An account that uses `mysql_native_password` or `caching_sha2_password`; default `root`.
    user: Option<Template>,
    /// Its password; default empty.
    password: Option<Template>,
    /// The settings for TLS, which the server must then offer. By default, the client uses none.
    /// The certificate that MySQL generates has no alternative name, so it needs `verify: false`.
    tls: Option<TlsSpec>,
    /// The database; default `faultline`. It is created if it is missing, with one InnoDB table.
    database: Option<Template>,
    /// Statements for each new connection, such as `SET wsrep_sync_wait = 1`. The client then sets
    /// `autocommit` and `sql_mode`.
    #[serde(default)]
    session: Vec<Template>,
}

/// A [`MysqlSpec`] with its values filled in.
pub(crate) struct Settings {
    pub(crate) port: u16,
    /// In SQL.
    pub(crate) isolation: String,
    pub(crate) account: Account,
    pub(crate) database: String,
    pub(crate) session: Vec<String>,
}

pub(crate) struct Account {
    pub(crate) user: String,
    pub(crate) password: String,
    pub(crate) tls: Option<Tls>,
}

const DEFAULT_PORT: u16 = 3306;

const ISOLATION_LEVELS: [&str; 4] =
    ["read-uncommitted", "read-committed", "repeatable-read", "serializable"];

impl MysqlSpec {
    pub(crate) fn port(&self, scope: &Scope) -> Result<u16, String> {
        self.port.as_ref().map_or(Ok(DEFAULT_PORT), |template| port(template, scope))
    }

    pub(crate) fn check(&self, scope: &Scope) -> Result<(), String> {
        self.settings(scope).map(drop)
    }

    pub(crate) fn settings(&self, scope: &Scope) -> Result<Settings, String> {
        let render_or = |template: &Option<Template>, default: &str| {
            template.as_ref().map_or_else(|| Ok(default.into()), |template| template.render(scope))
        };
        let isolation = self.isolation.render(scope)?;
        if !ISOLATION_LEVELS.contains(&isolation.as_str()) {
            let levels = ISOLATION_LEVELS.join(", ");
            return Err(format!("`isolation: {isolation}` is not one of {levels}"));
        }
        let user = render_or(&self.user, "root")?;
        let password = render_or(&self.password, "")?;
        Ok(Settings {
            port: self.port(scope)?,
            isolation: isolation.replace('-', " "),
            account: Account { user, password, tls: Tls::to_node(self.tls.as_ref(), scope)? },
            database: render_or(&self.database, "faultline")?,
            session: arguments(&self.session, scope)?,
        })
    }
}
