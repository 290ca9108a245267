//! CPU starvation: stops and continues processes in turn.
//!
//! Evidence: how often they were stopped, how often the kernel reported them as stopped, and how
//! much CPU time they used.

use async_trait::async_trait;
use checker::nemesis::NodeLine;
use faultline_spec::workload::{Starve, percent_words};

use super::report::Report;
use crate::cluster::Starved;
use crate::faults::effect::Effect;
use crate::faults::injection::{Inject, Injected, Injection, InjectionContext};
use crate::faults::system::TestedSystem;

/// Nodes that are being starved, with their pids.
struct StarvedNodes {
    nodes: Vec<(String, u32)>,
}

#[async_trait]
impl Inject for Starve {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let (cluster, names, roles) = context.resolve(&self.node)?;
        cluster.ensure_running(&names)?;
        let mut nodes = Vec::new();
        for name in &names {
            nodes.push((name.clone(), cluster.starve(name, self.cpu, self.cycle)?));
        }
        let lines = nodes.iter().map(|(node, pid)| NodeLine::new(node).pid(*pid)).collect();
        let action =
            format!("starve {} to {}", roles.describe_all(&names), percent_words(self.cpu));
        Ok(Injection::on_nodes(action, lines, StarvedNodes { nodes }))
    }
}

#[async_trait]
impl Injected for StarvedNodes {
    /// Ends the starvation and lets the nodes run freely.
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let cluster = &mut system.cluster;
        let mut report = Report::new();
        for (node, pid) in self.nodes {
            let mut line = NodeLine::new(&node).pid(pid);
            match cluster.end_starvation(&node, pid).await {
                Ok(Some(Starved { stops, stops_seen, wall, cpu })) => {
                    report.effective &= stops_seen > 0;
                    report.words.push(format!(
                        "pid {pid} stopped {stops} times (seen {stops_seen}), {} ms of CPU time in {} ms",
                        cpu.as_millis(),
                        wall.as_millis()
                    ));
                    line = line.detail("stops", stops);
                    line = line.detail("stops_seen", stops_seen);
                    line = line.detail("wall_ns", wall.as_nanos() as u64);
                    line = line.detail("cpu_ns", cpu.as_nanos() as u64);
                }
                // Another fault ended the process. Nothing is left to resume, and the counts are
                // lost.
                Ok(None) => {
                    report.effective = false;
                    report.words.push(format!("pid {pid} ended while it was starved"));
                }
                Err(error) => {
                    report.healed = false;
                    report.words.push(format!("pid {pid} is not let go: {error:#}"));
                    line = line.error(&format!("{error:#}"));
                }
            }
            report.nodes.push(line);
        }
        report.effect()
    }
}
