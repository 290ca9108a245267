//! Kills nodes and moves their data aside.
//!
//! Evidence: their wait status, and the new location of their data.

use async_trait::async_trait;
use checker::nemesis::NodeLine;
use faultline_spec::workload::fault::{EndedBy, Wipe};

use super::report::{Report, exit_line, is_wanted};
use crate::cluster::Ended;
use crate::faults::effect::Effect;
use crate::faults::injection::{Inject, Injected, Injection, InjectionContext};
use crate::faults::system::TestedSystem;

/// Nodes that were killed and whose data was set aside.
struct WipedNodes {
    nodes: Vec<WipedNode>,
}

struct WipedNode {
    name: String,
    ended: Ended,
    /// Where its data is now, or why that could not be moved.
    aside: Result<String, String>,
}

#[async_trait]
impl Inject for Wipe {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let (cluster, names, roles) = context.resolve(&self.node)?;
        cluster.ensure_up(&names)?;
        let mut nodes = Vec::new();
        for name in &names {
            let ended = cluster.kill(name).await?;
            let aside = cluster.set_data_aside(name).map_err(|error| format!("{error:#}"));
            nodes.push(WipedNode { name: name.clone(), ended, aside });
        }
        cluster.set_addresses(&names, self.address).await;
        let lines = nodes.iter().map(line).collect();
        let action = format!("wipe {}", roles.describe_all(&names));
        Ok(Injection::on_nodes(action, lines, WipedNodes { nodes }))
    }
}

fn line(node: &WipedNode) -> NodeLine {
    let line = exit_line(&node.name, &node.ended);
    match &node.aside {
        Ok(aside) => line.aside(aside),
        Err(why) => line.error(why),
    }
}

#[async_trait]
impl Injected for WipedNodes {
    /// Restarts the nodes with an empty disk.
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let cluster = &mut system.cluster;
        let mut report = Report::new();
        for node in self.nodes {
            let WipedNode { name, ended: Ended { pid, status }, aside } = &node;
            report.effective &= is_wanted(EndedBy::Kill, status) && aside.is_ok();
            let aside = match aside {
                Ok(aside) => format!("its data set aside as {aside}"),
                Err(why) => why.clone(),
            };
            let done = format!("pid {pid} killed ({status}), {aside}");
            report.bring_back(cluster, name, done, line(&node)).await;
        }
        report.effect()
    }
}
