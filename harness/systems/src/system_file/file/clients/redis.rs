//! The key `redis` of a client.

use faultline_spec::template::{NODE_ADDRESS, Scope, Template, arguments};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::http::{Tls, TlsSpec};
use crate::system_file::file::request::port;

/// How clients use Redis. Errors that precede any effect, such as `READONLY` and `LOADING`, are
/// *fail*, and others are *info*. The client follows `MOVED` and `ASK` within the cluster. A
/// redirect to any other address is *fail*.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RedisSpec {
    /// The server's port; default 6379.
    port: Option<Template>,
    /// How many replicas must have a change before it counts as done (`WAIT`). Otherwise it is
    /// *info*. By default, the client does not wait.
    wait: Option<Template>,
    /// The ACL user. Default: the default user.
    user: Option<Template>,
    /// The password; default empty, for a server without authentication.
    password: Option<Template>,
    /// The settings for TLS. By default, the client uses none.
    pub(crate) tls: Option<Box<TlsSpec>>,
}

const DEFAULT_PORT: u16 = 6379;

impl RedisSpec {
    pub(crate) fn port(&self, scope: &Scope) -> Result<u16, String> {
        self.port.as_ref().map_or(Ok(DEFAULT_PORT), |template| port(template, scope))
    }

    pub(crate) fn check(&self, scope: &Scope) -> Result<(), String> {
        self.settings(scope)?;
        self.login(scope)?;
        Tls::to_node(self.tls.as_deref(), scope).map(drop)
    }

    /// Returns the arguments of `AUTH`, if a connection needs it.
    pub(crate) fn login(&self, scope: &Scope) -> Result<Option<Vec<String>>, String> {
        let user = arguments(self.user.as_slice(), scope)?;
        let password = arguments(self.password.as_slice(), scope)?.concat();
        let is_needed = !user.is_empty() || !password.is_empty();
        Ok(is_needed.then(|| [user, vec![password]].concat()))
    }

    /// Returns the address of a node, and for how many replicas to wait.
    pub(crate) fn settings(&self, scope: &Scope) -> Result<(String, u32), String> {
        let render = |template: &Option<Template>, default: &str| {
            template.as_ref().map_or_else(|| Ok(default.to_string()), |text| text.render(scope))
        };
        let address = format!("{}:{}", NODE_ADDRESS.render(scope)?, self.port(scope)?);
        let wait = render(&self.wait, "0")?;
        let wait = wait.parse().map_err(|_| format!("`wait: {wait}` is not a whole number"))?;
        Ok((address, wait))
    }
}
