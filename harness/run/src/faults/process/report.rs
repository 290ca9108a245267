//! Reports the effects of process faults, node by node.

use checker::nemesis::{FaultLine, NodeLine, ProcessEnd};
use faultline_spec::workload::EndedBy;

use crate::cluster::{Cluster, Ended, Exit, StartError};
use crate::faults::effect::Effect;

/// The effect of a fault, collected node by node.
pub(super) struct Report {
    pub(super) effective: bool,
    pub(super) healed: bool,
    /// The parts of the description, which [`Self::effect`] joins.
    pub(super) words: Vec<String>,
    pub(super) nodes: Vec<NodeLine>,
}

impl Report {
    /// An empty report. It is effective and healed until a node shows otherwise.
    pub(super) fn new() -> Self {
        Self { effective: true, healed: true, words: Vec::new(), nodes: Vec::new() }
    }

    pub(super) fn effect(self) -> Effect {
        let Self { effective, healed, words, nodes } = self;
        Effect {
            effective,
            healed,
            effect: words.join("; "),
            evidence: FaultLine::default().nodes(nodes),
        }
    }

    /// Restarts a node, unless the run is over or the node has left the cluster. Reports this after
    /// `done`, which describes what the fault did to the node.
    pub(super) async fn bring_back(
        &mut self,
        cluster: &mut Cluster,
        node: &str,
        done: String,
        mut line: NodeLine,
    ) {
        if cluster.is_over() || cluster.stays_down(node) {
            self.words.push(format!("{done}, permanently"));
            self.nodes.push(line);
            return;
        }
        if let Ok(pid) = cluster.pid(node)
            && line.read().pid() != Some(pid.into())
        {
            // Another fault was injected in the moment in which the node exited, and ended first.
            self.words.push(format!("{done}, back already as pid {pid}"));
            line = line.new_pid(pid);
            self.nodes.push(line);
            return;
        }
        match cluster.restart(node).await {
            Ok((pid, incarnation)) => {
                self.words.push(format!("{done}, back as pid {pid}"));
                line = line.new_pid(pid).incarnation(incarnation);
            }
            Err(error) => {
                self.healed = false;
                self.words.push(format!("{done}, not back: {error:#}"));
                line = line.error(&format!("{error:#}"));
                let failed = error.downcast_ref::<StartError>();
                if let Some(evidence) = failed.and_then(StartError::evidence) {
                    line = line.did_not_start(evidence);
                }
            }
        }
        self.nodes.push(line);
    }

    /// Like [`Self::bring_back`], for a node that exited because of the fault.
    pub(super) async fn bring_back_after(
        &mut self,
        cluster: &mut Cluster,
        exit: &Exit,
        done: &str,
        line: NodeLine,
    ) {
        let line = exit.add_to(line);
        let done = format!("{done}, gave up ({})", exit.status);
        self.bring_back(cluster, &exit.node, done, line).await;
    }
}

/// Returns the evidence that a fault ended the process of a node.
pub(super) fn exit_line(node: &str, ended: &Ended) -> NodeLine {
    NodeLine::new(node).pid(ended.pid).end(&ended.status)
}

/// Whether a fault has ended a process in its own way. A crash during the shutdown is reported as a
/// death.
pub(super) fn is_wanted(how: EndedBy, status: &ProcessEnd) -> bool {
    match how {
        EndedBy::Kill => *status == ProcessEnd::KILLED,
        EndedBy::Terminate => *status != ProcessEnd::KILLED,
    }
}

/// Says how a fault has ended a process.
pub(super) fn describe_end(how: EndedBy, ended: &Ended) -> String {
    let Ended { pid, status } = ended;
    if how == EndedBy::Terminate && *status == ProcessEnd::KILLED {
        return format!("pid {pid} had to be killed (raise `node.stop.grace` in the system file)");
    }
    format!("pid {pid} {} ({status})", past(how))
}

/// The verb in the past tense, for descriptions.
pub(super) fn past(how: EndedBy) -> &'static str {
    match how {
        EndedBy::Kill => "killed",
        EndedBy::Terminate => "terminated",
    }
}
