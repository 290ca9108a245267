//! Terminates nodes and restarts them with another binary.
//!
//! Evidence: their exit status, and which binary the kernel reports for the new process.

use async_trait::async_trait;
use checker::nemesis::NodeLine;
use faultline_spec::workload::{EndedBy, Upgrade, Version};

use super::report::{Report, describe_end, exit_line, is_wanted};
use crate::cluster::{Ended, StartError};
use crate::faults::effect::Effect;
use crate::faults::injection::{Inject, Injected, Injection, InjectionContext};
use crate::faults::system::TestedSystem;

/// Nodes that were upgraded.
struct UpgradedNodes {
    to: Version,
    nodes: Vec<Node>,
}

struct Node {
    name: String,
    ended: Ended,
    started: anyhow::Result<Started>,
}

/// The new process of a node.
struct Started {
    pid: u32,
    incarnation: u64,
    /// Whether it runs the requested version, which is the original one after a downgrade.
    runs_next: bool,
}

#[async_trait]
impl Inject for Upgrade {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let (cluster, names, roles) = context.resolve(&self.node)?;
        cluster.ensure_running(&names)?;
        let mut nodes = Vec::new();
        for name in &names {
            let ended = cluster.terminate(name).await?;
            cluster.set_addresses(std::slice::from_ref(name), self.address).await;
            cluster.set_upgraded(name, self.to == Version::Next);
            let started = cluster.restart(name).await.map(|(pid, incarnation)| Started {
                pid,
                incarnation,
                runs_next: cluster.runs_its_program(name),
            });
            nodes.push(Node { name: name.clone(), ended, started });
        }
        let verb = match self.to {
            Version::Next => "upgrade",
            Version::Original => "downgrade",
        };
        let action = format!("{verb} {}", roles.describe_all(&names));
        let lines = nodes.iter().map(Node::line).collect();
        Ok(Injection::on_nodes(action, lines, UpgradedNodes { to: self.to, nodes }))
    }
}

impl Node {
    fn line(&self) -> NodeLine {
        let mut line = exit_line(&self.name, &self.ended);
        match &self.started {
            Ok(Started { pid, incarnation, runs_next }) => {
                line = line.new_pid(*pid);
                line = line.incarnation(*incarnation);
                line = line.detail("runs_next", runs_next);
            }
            Err(why) => line = line.error(&format!("{why:#}")),
        }
        line
    }
}

#[async_trait]
impl Injected for UpgradedNodes {
    /// Reports the upgrades, which are permanent. A node that did not start with the new binary is
    /// restarted with the old one.
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let cluster = &mut system.cluster;
        let mut report = Report::new();
        for node in self.nodes {
            let status = &node.ended.status;
            let done = describe_end(EndedBy::Terminate, &node.ended);
            match &node.started {
                Ok(Started { pid: new, runs_next, .. }) => {
                    report.effective &= is_wanted(EndedBy::Terminate, status) && *runs_next;
                    let what = match (*runs_next, self.to) {
                        (true, Version::Next) => "the next version",
                        (true, Version::Original) => "the original version",
                        (false, _) => "something else",
                    };
                    report.words.push(format!("{done}, pid {new} runs {what}, permanently"));
                    report.nodes.push(node.line());
                }
                Err(why) => {
                    report.effective = false;
                    // The start that follows has an entry of its own.
                    let failed = why.downcast_ref().and_then(StartError::evidence);
                    report.nodes.extend(failed.map(|failed| node.line().did_not_start(failed)));
                    // Go back to the version that the fault tried to replace.
                    cluster.set_upgraded(&node.name, self.to == Version::Original);
                    let which = match self.to {
                        Version::Next => "next",
                        Version::Original => "original",
                    };
                    let done = format!("{done}, the {which} version did not start ({why:#})");
                    report.bring_back(cluster, &node.name, done, node.line()).await;
                }
            }
        }
        report.effect()
    }
}
