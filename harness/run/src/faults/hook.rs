//! Carries out actions of the system file. Evidence: what the nodes answered.

use anyhow::anyhow;
use async_trait::async_trait;
use faultline_spec::plan::{self, ClusterView};
use faultline_spec::workload::Hook;
use serde_json::json;

use super::effect::Effect;
use super::in_force::{InForce, Injection};
use super::operator::OperatorActions;
use super::roles::Roles;
use super::system::TestedSystem;

/// What nodes answered to a hook, by node.
struct HookAnswers {
    name: String,
    answers: Vec<(String, String)>,
}

/// Carries out the action, node by node.
pub(super) async fn begin(
    hook: &Hook,
    operator: &OperatorActions,
    view: &ClusterView<'_>,
    roles: &Roles,
) -> anyhow::Result<Injection> {
    let nodes = plan::targets(&hook.node, view)?;
    let mut answers = Vec::new();
    for node in &nodes {
        let answer = operator.hook(&hook.name, node).await;
        let answer = answer.map_err(|why| anyhow!("{} on {node}: {why}", hook.name))?;
        answers.push((node.clone(), answer));
    }
    let action = format!("{} {}", hook.name, roles.describe_all(&nodes));
    let line = |(node, answer): &(String, String)| json!({ "node": node, "answer": answer });
    let lines = answers.iter().map(line).collect();
    Ok(Injection::on_nodes(action, lines, HookAnswers { name: hook.name.clone(), answers }))
}

#[async_trait]
impl InForce for HookAnswers {
    /// Says what was answered. There is nothing to undo.
    async fn heal(self: Box<Self>, _system: &mut TestedSystem) -> Effect {
        let words = |(node, answer): &(String, String)| format!("{node} answered {answer}");
        let answers = self.answers.iter().map(words).collect::<Vec<_>>().join("; ");
        let effect = format!("{}: {answers}", self.name);
        Effect { effective: true, healed: true, effect, evidence: json!({}) }
    }
}
