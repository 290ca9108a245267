//! Kills or pauses one process of each node: a gray failure, which the rest of the node may hide.
//!
//! The node counts as down like any other that is killed or paused. Nothing says that it can serve
//! without the process, but the other nodes have to.

use async_trait::async_trait;
use checker::nemesis::{EndCause, NodeLine, ProcessEnd};
use faultline_spec::workload::Target;

use super::report::Report;
use crate::cluster::{Cluster, Exit, NamedProcess};
use crate::faults::effect::Effect;
use crate::faults::injection::{Injected, Injection, InjectionContext, Threat};
use crate::faults::system::TestedSystem;

/// The processes that were killed, one on each node.
struct KilledProcesses(Vec<Killed>);

struct Killed {
    process: NamedProcess,
    /// Whether it was seen to end.
    has_ended: bool,
    /// How the sidecar or the main process that it belongs to has ended since.
    program_end: Option<ProcessEnd>,
}

/// The processes that were paused, each with whether it was seen stopped.
struct PausedProcesses(Vec<(NamedProcess, bool)>);

pub(super) async fn kill(
    context: InjectionContext<'_>,
    target: &Target,
    name: &str,
) -> anyhow::Result<Injection> {
    let (cluster, nodes, roles) = context.resolve(target)?;
    let processes = find_all(cluster, &nodes, name)?;
    let lines = processes.iter().map(line).collect();
    let mut killed = Vec::new();
    for process in processes {
        let has_ended = cluster.kill_process(&process).await;
        killed.push(Killed { process, has_ended, program_end: None });
    }
    let action = format!("kill {name} on {}", roles.describe_all(&nodes));
    Ok(Injection::on_nodes(action, lines, KilledProcesses(killed)))
}

pub(super) async fn pause(
    context: InjectionContext<'_>,
    target: &Target,
    name: &str,
) -> anyhow::Result<Injection> {
    let (cluster, nodes, roles) = context.resolve(target)?;
    cluster.ensure_running(&nodes)?;
    let processes = find_all(cluster, &nodes, name)?;
    let lines = processes.iter().map(line).collect();
    let mut paused = Vec::new();
    for process in processes {
        let is_stopped = process.pause().await;
        paused.push((process, is_stopped));
    }
    let action = format!("pause {name} on {}", roles.describe_all(&nodes));
    Ok(Injection::on_nodes(action, lines, PausedProcesses(paused)))
}

/// Finds the process on all nodes before any is signalled, because no heal follows an error.
fn find_all(cluster: &Cluster, nodes: &[String], name: &str) -> anyhow::Result<Vec<NamedProcess>> {
    nodes.iter().map(|node| cluster.find_process(node, name)).collect()
}

/// Returns the evidence about a process. As in every fault, `pid` identifies the start of its node.
fn line(process: &NamedProcess) -> NodeLine {
    let NamedProcess { node, name, pids, main, .. } = process;
    NodeLine::new(node).pid(*main).process(name).detail("pids", pids)
}

#[async_trait]
impl Injected for KilledProcesses {
    /// A wrapper or a supervisor may exit with the process that it has started, but not crash.
    fn takes_over(&mut self, exit: &Exit) -> bool {
        let is_crash = exit.status.is_crash() || exit.cause() >= EndCause::Panic;
        let Some(killed) = self.0.iter_mut().find(|it| it.process.program == exit.pid) else {
            return false;
        };
        if is_crash && exit.status != ProcessEnd::KILLED {
            return false;
        }
        killed.program_end = Some(exit.status.clone());
        true
    }

    fn threat(&self) -> Threat {
        let may_end = self.0.iter().any(|killed| killed.program_end.is_none());
        if may_end { Threat::Shortage } else { Threat::None }
    }

    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let mut report = Report::new();
        for killed in self.0 {
            report.effective &= killed.has_ended;
            killed.bring_back(&mut system.cluster, &mut report).await;
        }
        report.effect()
    }
}

impl Killed {
    /// Restarts as little of the node as brings the process back.
    async fn bring_back(self, cluster: &mut Cluster, report: &mut Report) {
        let NamedProcess { node, pids, main, program, .. } = &self.process;
        let done = format!("pid {} killed", pids[0]);
        let mut line = line(&self.process);
        if let Some(end) = self.program_end.as_ref().filter(|_| program == main) {
            let done = format!("{done}, {node} ended ({end})");
            return report.bring_back(cluster, node, done, line.end(end)).await;
        }

        let outcome = if cluster.pid(node).ok() != Some(*main) {
            // Another fault or a crash has ended the node, and decides when it restarts.
            format!("then {node} ended")
        } else if self.program_end.is_none()
            && let Some(pid) = self.process.successor()
        {
            format!("restarted by its node as pid {pid}")
        } else if cluster.is_over() {
            "permanently".into()
        } else if self.program_end.is_some() {
            match cluster.restart_sidecar(node, *program) {
                Ok(pid) => format!("back as pid {pid}"),
                Err(error) => {
                    report.healed = false;
                    line = line.error(&format!("{error:#}"));
                    format!("not back: {error:#}")
                }
            }
        } else {
            // Only the node knows how to start it. If this kill fails, so does the restart.
            let _ = cluster.kill(node).await;
            let done = format!("{done}, not restarted by its node, so {node} was killed");
            return report.bring_back(cluster, node, done, line).await;
        };
        report.words.push(format!("{done}, {outcome}"));
        report.nodes.push(line);
    }
}

#[async_trait]
impl Injected for PausedProcesses {
    async fn heal(self: Box<Self>, _system: &mut TestedSystem) -> Effect {
        let mut report = Report::new();
        for (process, was_stopped) in self.0 {
            let done = if was_stopped { "stopped" } else { "not seen stopped" };
            let outcome = if process.has_ended() {
                "ended before it could continue"
            } else {
                "then continued"
            };
            process.resume();
            report.effective &= was_stopped;
            report.words.push(format!("pid {} {done}, {outcome}", process.pids[0]));
            report.nodes.push(line(&process));
        }
        report.effect()
    }
}
