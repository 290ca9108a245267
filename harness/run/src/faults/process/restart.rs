//! Ends processes and restarts them at once, once or periodically.

use std::time::Duration;

use async_trait::async_trait;
use checker::nemesis::NodeLine;
use faultline_spec::workload::fault::{EndedBy, Restart, ReturnAddress};
use tokio::time::Instant;

use super::report::{Report, is_wanted, past};
use crate::cluster::{Cluster, Ended};
use crate::faults::effect::Effect;
use crate::faults::injection::{Inject, Injected, Injection, InjectionContext};
use crate::faults::system::TestedSystem;

/// Nodes that are being restarted.
struct RestartedNodes {
    how: EndedBy,
    address: ReturnAddress,
    every: Option<Duration>,
    /// When the next restart is due.
    next: Instant,
    nodes: Vec<Restarted>,
}

/// The restarts of one node.
struct Restarted {
    node: String,
    rounds: Vec<Round>,
    /// The number of rounds skipped because another fault kept the node down, paused or starved.
    skipped: u64,
}

/// One exit and one restart.
struct Round {
    ended: Ended,
    /// The new pid and incarnation, or why the restart failed.
    started: Result<(u32, u64), String>,
}

#[async_trait]
impl Inject for Restart {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let (cluster, names, roles) = context.resolve(&self.node)?;
        cluster.ensure_running(&names)?;
        let not_yet_restarted =
            |node: &String| Restarted { node: node.clone(), rounds: Vec::new(), skipped: 0 };
        let Self { how, every, address, .. } = *self;
        let nodes = names.iter().map(not_yet_restarted).collect();
        let mut restarting = RestartedNodes { how, address, every, next: Instant::now(), nodes };
        restarting.round(cluster).await;

        let verb = match how {
            EndedBy::Kill => "kill",
            EndedBy::Terminate => "terminate",
        };
        let mut action = format!("{verb} and restart {}", roles.describe_all(&names));
        if let Some(every) = every {
            action += &format!(" every {}", faultline_spec::workload::duration_words(every));
        }
        let lines = restarting.nodes.iter().map(Restarted::line).collect();
        Ok(Injection::on_nodes(action, lines, restarting))
    }
}

impl RestartedNodes {
    /// Ends every node and restarts it.
    async fn round(&mut self, cluster: &mut Cluster) {
        for restarted in &mut self.nodes {
            let node = &restarted.node;
            if cluster.ensure_running(std::slice::from_ref(node)).is_err() {
                restarted.skipped += 1;
                continue;
            }
            let ended = match self.how {
                EndedBy::Kill => cluster.kill(node).await,
                EndedBy::Terminate => cluster.terminate(node).await,
            };
            let Ok(ended) = ended else { continue };
            cluster.set_addresses(std::slice::from_ref(node), self.address).await;
            let started = cluster.restart(node).await.map_err(|error| {
                // The node gets another start, which may succeed.
                cluster.report_failed_start(node, &error);
                format!("{error:#}")
            });
            restarted.rounds.push(Round { ended, started });
        }
        // Count from now. Otherwise, after a slow start, the next restarts would follow without a
        // pause.
        self.next = Instant::now() + self.every.unwrap_or_default();
    }
}

#[async_trait]
impl Injected for RestartedNodes {
    fn next_repeat(&self) -> Option<Instant> {
        self.every.map(|_| self.next)
    }

    async fn repeat(&mut self, cluster: &mut Cluster) {
        self.round(cluster).await;
    }

    /// Reports the restarts, and starts nodes that did not come up.
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let cluster = &mut system.cluster;
        let mut report = Report::new();
        for restarted in self.nodes {
            let ended_by_fault = |round: &Round| is_wanted(self.how, &round.ended.status);
            report.effective &=
                !restarted.rounds.is_empty() && restarted.rounds.iter().all(ended_by_fault);
            let Restarted { node, rounds, .. } = &restarted;
            let count = match rounds.len() {
                1 => "once".to_string(),
                times => format!("{times} times"),
            };
            let done = format!("{node} {} and restarted {count}", past(self.how));
            match rounds.last() {
                Some(Round { started: Ok((pid, _)), .. }) => {
                    report.words.push(format!("{done}, last as pid {pid}"));
                    report.nodes.push(restarted.line());
                }
                Some(Round { started: Err(why), .. }) => {
                    report.effective = false;
                    let done = format!("{done}, the last time without success ({why})");
                    report.bring_back(cluster, node, done, restarted.line()).await;
                }
                None => report.words.push(done),
            }
        }
        report.effect()
    }
}

impl Restarted {
    fn line(&self) -> NodeLine {
        let rounds = self.rounds.iter().map(|Round { ended, started }| {
            let mut line = NodeLine::default().pid(ended.pid).end(&ended.status);
            match started {
                Ok((pid, incarnation)) => {
                    line = line.new_pid(*pid);
                    line = line.incarnation(*incarnation);
                }
                Err(why) => line = line.error(why),
            }
            line
        });
        let rounds: Vec<_> = rounds.collect();
        let line = NodeLine::new(&self.node).detail("restarts", rounds.len());
        line.detail("skipped", self.skipped).rounds(rounds)
    }
}
