//! Executes actions of the system file. Evidence: the nodes' responses.

use async_trait::async_trait;
use checker::nemesis::{FaultLine, NodeLine};
use faultline_spec::plan::{self, ClusterView};
use faultline_spec::workload::Hook;

use super::effect::Effect;
use super::injection::{Injected, Injection, Request};
use super::operator::OperatorActions;
use super::roles::Roles;
use super::system::TestedSystem;

/// A fault could not begin, because its hook failed.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(super) struct HookError {
    pub(super) message: String,
    /// The first failure, as [`failed_hook`] records it.
    pub(super) hook: NodeLine,
}

/// Records that a hook failed for a node. `what` names the hook or its command.
pub(super) fn failed_hook(what: &str, node: &str, error: &str) -> NodeLine {
    NodeLine::new(node).what(what).error(error)
}

/// The responses to a hook, by node.
struct HookResponses {
    name: String,
    responses: Vec<(String, String)>,
}

#[async_trait]
impl Request for Hook {
    /// Executes the action, node by node.
    async fn request(
        &self,
        operator: &OperatorActions,
        view: &ClusterView<'_>,
        roles: &Roles,
    ) -> anyhow::Result<Injection> {
        let nodes = plan::targets(&self.node, view)?;
        let mut responses = Vec::new();
        for node in &nodes {
            let response = operator.hook(&self.name, node).await;
            let response = response.map_err(|why| HookError {
                message: format!("{} on {node}: {why}", self.name),
                hook: failed_hook(&format!("the hook `{}`", self.name), node, &why),
            })?;
            responses.push((node.clone(), response));
        }
        let action = format!("{} {}", self.name, roles.describe_all(&nodes));
        let line =
            |(node, response): &(String, String)| NodeLine::new(node).detail("answer", response);
        let lines = responses.iter().map(line).collect();
        Ok(Injection::on_nodes(action, lines, HookResponses { name: self.name.clone(), responses }))
    }
}

#[async_trait]
impl Injected for HookResponses {
    /// Reports the responses. There is nothing to undo.
    async fn heal(self: Box<Self>, _system: &mut TestedSystem) -> Effect {
        let words =
            |(node, response): &(String, String)| format!("{node} responded with {response}");
        let responses = self.responses.iter().map(words).collect::<Vec<_>>().join("; ");
        let effect = format!("{}: {responses}", self.name);
        Effect { effective: true, healed: true, effect, evidence: FaultLine::default() }
    }
}
