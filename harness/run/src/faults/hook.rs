//! Executes actions of the system file. Evidence: the nodes' responses.

use std::time::Duration;

use anyhow::bail;
use async_trait::async_trait;
use checker::nemesis::{FaultLine, NodeLine};
use faultline_spec::plan::{self, ClusterView};
use faultline_spec::workload::Hook;
use faultline_systems::HookFailure;

use super::effect::Effect;
use super::injection::{Injected, Injection, Request};
use super::operator::OperatorActions;
use super::roles::Roles;
use super::system::TestedSystem;

/// The hook of a fault has not succeeded on all of its nodes.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(super) struct HookError {
    pub(super) message: String,
    /// The first failure, as [`failed_hook`] records it.
    pub(super) hook: NodeLine,
    /// None if the hook has certainly had no effect.
    pub(super) possible: Option<PossibleFault>,
}

/// A fault that may have taken effect, although its hook has not succeeded. The hook got no
/// response, or failed only on some nodes.
#[derive(Debug)]
pub(super) struct PossibleFault {
    /// What was attempted, in words.
    pub(super) action: String,
    /// When the hook was sent, since the start of the run.
    pub(super) began: Duration,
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
        let action = format!("{} {}", self.name, roles.describe_all(&nodes));
        // The action may take effect long before its response.
        let began = operator.recorder.now();
        let mut responses = Vec::new();
        for node in &nodes {
            match operator.hook(&self.name, node).await {
                Ok(response) => responses.push((node.clone(), response)),
                Err(failure) => {
                    let is_unknown = matches!(failure, HookFailure::OutcomeUnknown(_));
                    let may_be_active = is_unknown || !responses.is_empty();
                    let what = format!("the hook `{}`", self.name);
                    bail!(HookError {
                        message: format!("{} on {node}: {failure}", self.name),
                        hook: failed_hook(&what, node, &failure.to_string()),
                        possible: may_be_active.then_some(PossibleFault { action, began }),
                    });
                }
            }
        }

        let line =
            |(node, response): &(String, String)| NodeLine::new(node).detail("answer", response);
        let lines = responses.iter().map(line).collect();
        let evidence = FaultLine::default().nodes(lines).began_ns(began);
        Ok(Injection::new(action, evidence, HookResponses { name: self.name.clone(), responses }))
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
