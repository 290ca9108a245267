//! The key `stdio` of a client.

use faultline_spec::template::{Scope, Template, arguments};
use schemars::JsonSchema;
use serde::Deserialize;

/// The command of a client adapter.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AdapterSpec {
    /// The program of the adapter.
    pub(crate) program: Template,
    /// Its arguments.
    #[serde(default)]
    arguments: Vec<Template>,
    /// Whether the adapter's library finds the right node for each request. A client then starts
    /// one adapter for all nodes, instead of one for each. `routing` has no effect then, and an
    /// operation names a node only if its reply has `served_by`.
    #[serde(default)]
    pub(crate) all_nodes: bool,
}

impl AdapterSpec {
    /// Returns the program and its arguments.
    pub(crate) fn command(&self, scope: &Scope) -> Result<Vec<String>, String> {
        let mut command = vec![self.program.render(scope)?];
        command.extend(arguments(&self.arguments, scope)?);
        Ok(command)
    }
}
