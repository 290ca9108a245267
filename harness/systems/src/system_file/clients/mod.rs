//! Clients of custom systems: how each operation is performed, and what its response means.
//!
//! An operation is recorded as *fail* only if it certainly had no effect. Whatever no rule explains
//! is *info*.

mod adapter;
pub(crate) mod bodies;
mod failed_starts;
mod mysql;
pub(super) mod own_keys;
mod postgres;
mod redis;
mod requests;
mod response;
mod session;
mod sql;
#[cfg(test)]
mod tests;
mod unframed;
mod wire;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use faultline_base::sanitize::secrets::MASK;
use faultline_spec::plan::Operation;
use faultline_spec::template::{NODE_ADDRESS, Scope};
use faultline_spec::workload::{ObjectKind, SystemSection};
use serde_json::json;

use self::adapter::AdapterClient;
use self::mysql::MysqlSession;
use self::postgres::PostgresSession;
use self::redis::RedisClient;
use self::requests::RequestClient;
use self::session::SessionClient;
use self::unframed::ValueBounds;
use super::file::SystemFile;
use super::file::clients::ClientSpec;
use super::file::clients::rules::example_scope;
use super::nodes::program::Launcher;
use super::nodes::requester::shown;
use crate::Client;

/// What clients know of the run.
#[derive(Clone, Debug)]
pub struct ClientContext {
    /// The kind of object that they use.
    pub kind: ObjectKind,
    /// The names for templates, by the node that they concern.
    pub scopes: Arc<BTreeMap<String, Scope>>,
    pub launcher: Launcher,
    /// The directory for what adapters print to their standard error.
    pub logs: PathBuf,
    /// The start of the run on the monotonic clock.
    pub epoch: u64,
    /// The largest value that each key can hold, to tell whether an unframed one is complete.
    pub bounds: ValueBounds,
    pub failed_starts: failed_starts::FailedStarts,
}

impl ClientContext {
    /// Lists the nodes that have this name or address.
    fn nodes_at(&self, host: &str) -> impl Iterator<Item = (&String, &Scope)> {
        self.scopes.iter().filter(move |(name, scope)| {
            *name == host || NODE_ADDRESS.render(scope).is_ok_and(|address| address == host)
        })
    }
}

impl ClientSpec {
    /// Returns examples of the requests that clients send, by the operation, as far as they are
    /// known.
    pub fn requests(&self, kind: ObjectKind, scope: &Scope) -> Vec<(&'static str, String)> {
        let show = |example: &Operation| match self {
            Self::Requests(operations) => {
                let scope = example_scope(operations, scope, example);
                shown(&operations.get(example.f())?.request, &scope)
            }
            Self::Redis(_) => Some(redis::shown(example)),
            Self::Adapter(_) | Self::Postgres(_) | Self::Mysql(_) => None,
        };
        let examples = kind.examples();
        let performed = examples.iter().filter(|example| self.performs(example.f()));
        performed.filter_map(|example| Some((example.f(), show(example)?))).collect()
    }

    /// Creates the client of one client process. `number` counts from 0.
    pub fn client(&self, number: usize, context: &ClientContext) -> Box<dyn Client> {
        match self {
            Self::Requests(operations) => {
                Box::new(RequestClient::new(operations.clone(), number, context))
            }
            Self::Adapter(spec) => Box::new(AdapterClient::new(spec.clone(), number, context)),
            Self::Redis(spec) => Box::new(RedisClient::new(spec.clone(), context)),
            Self::Postgres(spec) => {
                let spec = Arc::new((spec.clone(), context.kind));
                Box::new(SessionClient::<PostgresSession>::new(spec, context))
            }
            Self::Mysql(spec) => {
                let spec = Arc::new((spec.clone(), context.kind));
                Box::new(SessionClient::<MysqlSession>::new(spec, context))
            }
        }
    }
}

impl SystemFile {
    /// Returns each request of a client as the system gets it: `GET k0`. An adapter does not expose
    /// them.
    pub fn requests(
        &self,
        system: &SystemSection,
        kind: ObjectKind,
    ) -> Vec<(&'static str, String)> {
        let address = |name: &String| json!({ "name": name, "number": 1, "address": name });
        let nodes: Vec<_> = system.node_names().iter().map(address).collect();
        let scope =
            self.scope(system, &system.first_voter()).with("node", &nodes[0]).with("nodes", &nodes);
        let kept = BTreeMap::from_iter(self.kept_names().map(|name| (name, MASK)));
        let scope = scope.with("kept", kept);
        self.clients.get(&kind).map_or_else(Vec::new, |clients| clients.requests(kind, &scope))
    }
}
