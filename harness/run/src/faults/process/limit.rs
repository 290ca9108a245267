//! Limits the file descriptors of processes.
//!
//! Evidence: the limit that the kernel reports before, during and after the fault, and the
//! complaints in the logs of the nodes.

use std::io::{Read, Seek, SeekFrom};
use std::path::PathBuf;

use async_trait::async_trait;
use checker::nemesis::{NodeLine, ProcessEnd};
use faultline_spec::workload::Limit;

use super::report::Report;
use crate::cluster::{Exit, Limited};
use crate::faults::effect::Effect;
use crate::faults::injection::{Inject, Injected, Injection, InjectionContext, Threat};
use crate::faults::system::TestedSystem;

/// The error message of a program that gets no file descriptor (EMFILE). The C libraries, Rust and
/// Go all use this text.
const COMPLAINT: &str = "too many open files";

/// Nodes that were limited.
struct LimitedNodes {
    nodes: Vec<Node>,
}

struct Node {
    name: String,
    limited: Limited,
    /// The exit of the node, if it could not continue.
    gave_up: Option<Exit>,
}

#[async_trait]
impl Inject for Limit {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let (cluster, names, roles) = context.resolve(&self.node)?;
        cluster.ensure_up(&names)?;
        let mut nodes = Vec::new();
        for name in &names {
            match cluster.limit_open_files(name, self.open_files) {
                Ok(limited) => nodes.push(Node { name: name.clone(), limited, gave_up: None }),
                Err(error) => {
                    // Undo the limits set so far, because the fault counts as not injected.
                    for Node { name, limited, .. } in &nodes {
                        let _ = cluster.lift_limit(name, limited);
                    }
                    return Err(error);
                }
            }
        }
        let action =
            format!("limit {} to {} open files", roles.describe_all(&names), self.open_files);
        let lines = nodes.iter().map(Node::line).collect();
        Ok(Injection::on_nodes(action, lines, LimitedNodes { nodes }))
    }
}

impl Node {
    fn line(&self) -> NodeLine {
        let Limited { pid, before, after, .. } = &self.limited;
        NodeLine::new(&self.name).pid(*pid).detail("before", before).detail("limit", after)
    }

    /// Counts the complaints in the logs of the node since the limit was set.
    fn complaints(&self) -> usize {
        // `offset` is the length of the log when the limit was set. An unreadable log counts as 0.
        let count = |(path, offset): &(PathBuf, u64)| -> std::io::Result<usize> {
            let mut log = std::fs::File::open(path)?;
            let mut text = Vec::new();
            log.seek(SeekFrom::Start(*offset))?;
            log.read_to_end(&mut text)?;
            let text = String::from_utf8_lossy(&text).to_lowercase();
            Ok(text.lines().filter(|line| line.contains(COMPLAINT)).count())
        };
        self.limited.logs.iter().flat_map(count).sum()
    }
}

#[async_trait]
impl Injected for LimitedNodes {
    /// Whether the fault explains the exit of a node. It does if the node reported that it could
    /// not continue, but not if it crashed.
    ///
    /// Only the reference node guarantees an exit status. Any other is tolerated if it has
    /// complained.
    fn explains(&mut self, exit: &Exit, follows_contract: bool) -> bool {
        let limited = |node: &&mut Node| node.name == exit.node && node.limited.pid == exit.pid;
        let Some(node) = self.nodes.iter_mut().find(limited) else { return false };
        let has_complained = || !follows_contract && node.complaints() > 0;
        let is_explained = exit.status == ProcessEnd::COULD_NOT_GO_ON || has_complained();
        if is_explained {
            node.gave_up = Some(exit.clone());
        }
        is_explained
    }

    /// A node that has complained may still exit because of the limit.
    fn threat(&self) -> Threat {
        let may_end = |node: &Node| node.gave_up.is_none() && node.complaints() > 0;
        if self.nodes.iter().any(may_end) { Threat::Shortage } else { Threat::None }
    }

    /// Lifts the limits, and restarts nodes that could not continue.
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let cluster = &mut system.cluster;
        let mut report = Report::new();
        for node in self.nodes {
            let complaints = node.complaints();
            let Limited { pid, after, .. } = &node.limited;
            report.effective &= complaints > 0;
            let mut line = node.line();
            line = line.complaints(complaints as u64);
            let done = format!("pid {pid} limited to {after} open files, {complaints} complaints");
            if let Some(exit) = &node.gave_up {
                report.bring_back_after(cluster, exit, &done, line).await;
                continue;
            }
            if complaints > 0 {
                cluster.note_errors(*pid);
            }
            match cluster.lift_limit(&node.name, &node.limited) {
                Ok(Some(now)) => {
                    report.healed &= now == node.limited.before;
                    report.words.push(format!("{done}, then {now}"));
                    line = line.detail("after", now);
                }
                Ok(None) => report.words.push(format!("{done}, ended meanwhile")),
                Err(error) => {
                    report.healed = false;
                    report.words.push(format!("{done}, not lifted: {error:#}"));
                }
            }
            report.nodes.push(line);
        }
        report.effect()
    }
}
