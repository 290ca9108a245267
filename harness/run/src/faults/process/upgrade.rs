//! Terminates nodes and restarts them with another binary.
//!
//! Evidence: their exit status, and which binary the kernel reports for the new process.

use async_trait::async_trait;
use faultline_spec::workload::{Upgrade, Version};
use serde_json::{Value, json};

use super::report::{Report, is_orderly};
use crate::cluster::Ended;
use crate::faults::effect::Effect;
use crate::faults::in_force::{InForce, Injection, Strike};
use crate::faults::system::TestedSystem;

/// Nodes that were upgraded.
struct UpgradedNodes {
    to: Version,
    nodes: Vec<Node>,
}

struct Node {
    name: String,
    ended: Ended,
    started: Result<Started, String>,
}

/// The new process of a node.
struct Started {
    pid: u32,
    incarnation: u64,
    /// Whether it runs the new program.
    runs_next: bool,
}

pub(in super::super) async fn begin(
    upgrade: &Upgrade,
    strike: Strike<'_>,
) -> anyhow::Result<Injection> {
    let (cluster, names, roles) = strike.at(&upgrade.node)?;
    cluster.ensure_running(&names)?;
    let mut nodes = Vec::new();
    for name in &names {
        let ended = cluster.terminate(name).await?;
        cluster.set_upgraded(name, upgrade.to == Version::Next);
        let started = match cluster.restart(name).await {
            Ok((pid, incarnation)) => {
                Ok(Started { pid, incarnation, runs_next: cluster.runs_its_program(name) })
            }
            Err(error) => Err(format!("{error:#}")),
        };
        nodes.push(Node { name: name.clone(), ended, started });
    }
    let verb = match upgrade.to {
        Version::Next => "upgrade",
        Version::Original => "downgrade",
    };
    let action = format!("{verb} {}", roles.describe_all(&names));
    let lines = nodes.iter().map(Node::line).collect();
    Ok(Injection::on_nodes(action, lines, UpgradedNodes { to: upgrade.to, nodes }))
}

impl Node {
    fn line(&self) -> Value {
        let Ended { pid, status } = &self.ended;
        let mut line = json!({ "node": self.name, "pid": pid, "status": status });
        match &self.started {
            Ok(Started { pid, incarnation, runs_next }) => {
                line["new_pid"] = json!(pid);
                line["incarnation"] = json!(incarnation);
                line["runs_next"] = json!(runs_next);
            }
            Err(why) => line["error"] = json!(why),
        }
        line
    }
}

#[async_trait]
impl InForce for UpgradedNodes {
    /// Reports the upgrades, which are permanent. A node that did not start with the new binary is
    /// restarted with the old one.
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let cluster = &mut system.cluster;
        let mut report = Report::new();
        for node in self.nodes {
            let Ended { pid, status } = &node.ended;
            let done = format!("pid {pid} terminated ({status})");
            match &node.started {
                Ok(Started { pid: new, runs_next, .. }) => {
                    report.effective &= is_orderly(status) && *runs_next;
                    let what = match (*runs_next, self.to) {
                        (true, Version::Next) => "the next version",
                        (true, Version::Original) => "the original version",
                        (false, _) => "something else",
                    };
                    report.words.push(format!("{done}, pid {new} runs {what}, for good"));
                    report.nodes.push(node.line());
                }
                Err(why) => {
                    report.effective = false;
                    cluster.set_upgraded(&node.name, self.to == Version::Original);
                    let which = match self.to {
                        Version::Next => "next",
                        Version::Original => "original",
                    };
                    let done = format!("{done}, the {which} version did not start ({why})");
                    report.bring_back(cluster, &node.name, done, node.line()).await;
                }
            }
        }
        report.effect()
    }
}
