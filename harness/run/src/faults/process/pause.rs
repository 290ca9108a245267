//! Pauses processes (SIGSTOP), which later continue as if nothing had happened.

use async_trait::async_trait;
use checker::nemesis::NodeLine;
use faultline_spec::workload::fault::Pause;

use super::one_process;
use super::report::Report;
use crate::faults::effect::Effect;
use crate::faults::injection::{Inject, Injected, Injection, InjectionContext};
use crate::faults::system::TestedSystem;

/// Nodes that were paused, with their pids and the process state that the kernel reported.
struct PausedNodes {
    nodes: Vec<(String, u32, char)>,
}

#[async_trait]
impl Inject for Pause {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        if let Some(process) = &self.process {
            return one_process::pause(context, &self.node, process).await;
        }

        let (cluster, names, roles) = context.resolve(&self.node)?;
        cluster.ensure_running(&names)?;
        let mut nodes = Vec::new();
        for name in &names {
            match cluster.pause(name).await {
                Ok((pid, state)) => nodes.push((name.clone(), pid, state)),
                Err(mut error) => {
                    // Resume the nodes paused so far, because the fault counts as not injected.
                    for (name, pid, _) in nodes {
                        if let Err(worse) = cluster.resume(&name, pid).await {
                            error = error.context(format!("{worse:#}"));
                        }
                    }
                    return Err(error);
                }
            }
        }
        let line = |(node, pid, state): &(String, u32, _)| {
            NodeLine::new(node).pid(*pid).detail("state", state)
        };
        let lines = nodes.iter().map(line).collect();
        let action = format!("pause {}", roles.describe_all(&names));
        Ok(Injection::on_nodes(action, lines, PausedNodes { nodes }))
    }
}

#[async_trait]
impl Injected for PausedNodes {
    /// Resumes the nodes (SIGCONT).
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let cluster = &mut system.cluster;
        let mut report = Report::new();
        for (node, pid, state) in self.nodes {
            report.effective &= state == 'T';
            let mut line = NodeLine::new(&node).pid(pid).detail("state", state);
            let done = format!("pid {pid} stopped (state {state})");
            match cluster.resume(&node, pid).await {
                Ok(resumed) => {
                    report.words.push(format!("{done}, then continued (state {resumed})"));
                    line = line.detail("resumed", resumed);
                }
                // Another fault has ended it. The node runs again, or will when that one ends.
                Err(_) if cluster.pid(&node).ok() != Some(pid) => {
                    report.words.push(format!("{done}, ended before it could continue"));
                }
                Err(error) => {
                    report.healed = false;
                    report.words.push(format!("{done}, not continued: {error:#}"));
                    line = line.error(&format!("{error:#}"));
                }
            }
            report.nodes.push(line);
        }
        report.effect()
    }
}
