//! Kills or terminates processes, and restarts them when the fault ends.

use std::time::Duration;

use async_trait::async_trait;
use faultline_spec::workload::fault::{EndedBy, Kill, Terminate};
use serde_json::{Value, json};
use tokio_util::task::AbortOnDropHandle;

use super::report::{Report, is_wanted, past};
use crate::cluster::Ended;
use crate::faults::effect::Effect;
use crate::faults::in_force::{InForce, Injection, Strike};
use crate::faults::system::TestedSystem;
use crate::observer::Leader;

/// How long to wait for a new leader after the old one was terminated.
const SUCCESSOR_LIMIT: Duration = Duration::from_secs(3);

/// Nodes that were killed or terminated.
struct StoppedNodes {
    how: EndedBy,
    nodes: Vec<(String, Ended)>,
    /// The leader that was terminated, and the search for the next one.
    succession: Option<(Leader, AbortOnDropHandle<Option<Leader>>)>,
}

pub(in super::super) async fn kill(kill: &Kill, strike: Strike<'_>) -> anyhow::Result<Injection> {
    let (cluster, names, roles) = strike.at(&kill.node)?;
    cluster.ensure_up(&names)?;
    let mut nodes = Vec::new();
    for name in &names {
        nodes.push((name.clone(), cluster.kill(name).await?));
    }
    let action = format!("kill {}", roles.describe_all(&names));
    Ok(stopped(action, StoppedNodes { how: EndedBy::Kill, nodes, succession: None }))
}

pub(in super::super) async fn terminate(
    terminate: &Terminate,
    strike: Strike<'_>,
) -> anyhow::Result<Injection> {
    let observer = strike.system.observer.clone();
    let (cluster, names, roles) = strike.at(&terminate.node)?;
    cluster.ensure_running(&names)?;
    let mut nodes = Vec::new();
    for name in &names {
        nodes.push((name.clone(), cluster.terminate(name).await?));
    }
    let terminated = roles.leader.clone().filter(|leader| names.contains(&leader.node));
    let succession = terminated.map(|leader| {
        let before = leader.clone();
        let next = async move {
            let next = observer.find_leader(SUCCESSOR_LIMIT).await;
            next.filter(|next| next.succeeds(&before))
        };
        (leader, AbortOnDropHandle::new(tokio::spawn(next)))
    });
    let action = format!("terminate {}", roles.describe_all(&names));
    Ok(stopped(action, StoppedNodes { how: EndedBy::Terminate, nodes, succession }))
}

fn stopped(action: String, stopped: StoppedNodes) -> Injection {
    let lines = stopped.nodes.iter().map(line).collect();
    Injection::on_nodes(action, lines, stopped)
}

fn line((node, ended): &(String, Ended)) -> Value {
    json!({ "node": node, "pid": ended.pid, "status": ended.status })
}

fn leader_value(leader: &Leader) -> Value {
    json!({ "node": leader.node, "term": leader.term })
}

#[async_trait]
impl InForce for StoppedNodes {
    /// Restarts the nodes from their data on disk.
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let cluster = &mut system.cluster;
        let Self { how, nodes, succession } = *self;
        let mut report = Report::new();
        for node in nodes {
            let (name, Ended { pid, status }) = &node;
            report.effective &= is_wanted(how, status);
            let done = format!("pid {pid} {} ({status})", past(how));
            report.bring_back(cluster, name, done, line(&node)).await;
        }
        let Some((leader, next)) = succession else { return report.effect() };
        let next = next.await.unwrap_or_default();
        report.words.push(match &next {
            Some(Leader { node, term: Some(term), .. }) => {
                format!("{node} led next, in term {term}")
            }
            Some(Leader { node, .. }) => format!("{node} led next"),
            None => "no later leader was seen".into(),
        });
        let mut effect = report.effect();
        effect.evidence["led"] =
            json!({ "before": leader_value(&leader), "after": next.as_ref().map(leader_value) });
        effect
    }
}
