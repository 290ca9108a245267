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
        if self.is_each() {
            return run_each(operator, &nodes).await;
        }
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

        Ok(HookResponses { name: self.name.clone(), responses }.injection(action, began))
    }
}

/// Runs each hook of the file on these nodes. One may work only on the leader, or only on a
/// follower, so each has to succeed on one node.
async fn run_each(operator: &OperatorActions, nodes: &[String]) -> anyhow::Result<Injection> {
    let hooks = operator.system_file().map(|it| it.file().maintenance_hooks()).unwrap_or_default();
    let began = operator.recorder.now();
    let action = format!("{} {}", hooks.join(", "), nodes.join(", "));
    let mut responses = Vec::new();
    for hook in &hooks {
        let mut failures = Vec::new();
        for node in nodes {
            match operator.hook(hook, node).await {
                Ok(response) => responses.push((node.clone(), response)),
                Err(failure) => failures.push((node, failure.to_string())),
            }
        }
        if let Some((node, why)) = failures.first().filter(|_| failures.len() == nodes.len()) {
            bail!(HookError {
                message: format!("{hook} on {node}: {why}"),
                hook: failed_hook(&format!("the hook `{hook}`"), node, why),
                possible: Some(PossibleFault { action, began }),
            });
        }
    }
    Ok(HookResponses { name: hooks.join(", "), responses }.injection(action, began))
}

impl HookResponses {
    fn injection(self, action: String, began: Duration) -> Injection {
        let lines =
            self.responses.iter().map(|(node, it)| NodeLine::new(node).detail("answer", it));
        let evidence = FaultLine::default().nodes(lines.collect()).began_ns(began);
        Injection::new(action, evidence, self)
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
