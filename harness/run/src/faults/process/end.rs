//! Kills or terminates processes, and restarts them when the fault ends.

use std::time::Duration;

use async_trait::async_trait;
use faultline_spec::workload::fault::{EndedBy, Kill, Terminate};
use serde_json::{Value, json};
use tokio_util::task::AbortOnDropHandle;

use super::one_process;
use super::report::{Report, describe_end, exit_line, is_wanted};
use crate::cluster::Ended;
use crate::faults::effect::Effect;
use crate::faults::injection::{Inject, Injected, Injection, InjectionContext};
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

#[async_trait]
impl Inject for Kill {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        if let Some(process) = &self.process {
            return one_process::kill(context, &self.node, process).await;
        }

        // `leader` means the node that the observer knew as the leader when the fault was due.
        let (cluster, names, roles) = context.resolve(&self.node)?;

        // No heal follows a failed injection, so refuse before the first node is killed.
        cluster.ensure_up(&names)?;
        let mut nodes = Vec::new();
        for name in &names {
            nodes.push((name.clone(), cluster.kill(name).await?));
        }
        cluster.set_addresses(&names, self.address).await;

        let action = format!("kill {}", roles.describe_all(&names));
        Ok(stopped(action, StoppedNodes { how: EndedBy::Kill, nodes, succession: None }))
    }
}

#[async_trait]
impl Inject for Terminate {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let observer = context.system.observer.clone();
        let (cluster, names, roles) = context.resolve(&self.node)?;
        cluster.ensure_running(&names)?;
        let mut nodes = Vec::new();
        for name in &names {
            nodes.push((name.clone(), cluster.terminate(name).await?));
        }
        cluster.set_addresses(&names, self.address).await;

        // A leader that shuts down in order may hand over, so note who leads next.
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
}

fn stopped(action: String, stopped: StoppedNodes) -> Injection {
    let lines = stopped.nodes.iter().map(|(node, ended)| exit_line(node, ended)).collect();
    Injection::on_nodes(action, lines, stopped)
}

fn leader_value(leader: &Leader) -> Value {
    json!({ "node": leader.node, "term": leader.term })
}

#[async_trait]
impl Injected for StoppedNodes {
    /// Restarts the nodes from their data on disk.
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let cluster = &mut system.cluster;
        let Self { how, nodes, succession } = *self;

        // The exit status is the evidence that the fault ended the process, and nothing else did.
        let mut report = Report::new();
        let mut ends = nodes.iter().map(|(_, ended)| ended);
        report.effective = match how {
            // A node whose disk has failed may be aborting already, which is a crash too.
            EndedBy::Kill => {
                ends.all(|it| is_wanted(how, &it.status) || cluster.had_errors(it.pid))
            }
            // The last nodes to shut down may wait for a majority that is gone.
            EndedBy::Terminate => ends.any(|it| is_wanted(how, &it.status)),
        };
        for (name, ended) in &nodes {
            let done = describe_end(how, ended);
            report.bring_back(cluster, name, done, exit_line(name, ended)).await;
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
        let led =
            json!({ "before": leader_value(&leader), "after": next.as_ref().map(leader_value) });
        effect.evidence = effect.evidence.detail("led", led);
        effect
    }
}
