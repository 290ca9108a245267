//! Makes file operations of nodes fail, wait, or write less than they should.
//!
//! Evidence: how many operations concerned the files of the fault, and how many it disturbed.

use std::sync::Arc;

use async_trait::async_trait;
use checker::nemesis::{NodeLine, ProcessEnd};
use faultline_base::console::counted;
use faultline_os::disk::{Counts, FileCalls};
use faultline_spec::workload::{Disk, DiskError, FileOperation};

use super::report::Report;
use crate::cluster::Exit;
use crate::faults::effect::Effect;
use crate::faults::injection::{Inject, Injected, Injection, InjectionContext, Threat};
use crate::faults::system::TestedSystem;

const NOTHING_LOST: &str = ", but no write could be discarded (without FUSE, `lose` only follows \
     plain writes through one descriptor; it never follows syncfs and sync_file_range)";
const NO_SPACE_NEEDED: &str =
    ", because it needed no new space (with `files: '**/*'`, overwrites fail too)";
const NOT_SHORTENED: &str = ", because no write could be shortened (that needs `pidfd_getfd`, \
     which Docker's default seccomp profile denies)";

/// Nodes with a bad disk.
struct DisturbedNodes {
    /// The id of the fault.
    id: String,
    fault: Disk,
    nodes: Vec<Node>,
}

struct Node {
    name: String,
    pid: u32,
    calls: Arc<FileCalls>,
    /// The exit of the node, if it could not continue.
    gave_up: Option<Exit>,
}

#[async_trait]
impl Inject for Disk {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let (id, seed) = (context.planned.id.as_str(), context.planned.seed);
        let (cluster, names, roles) = context.resolve(&self.node)?;
        let mut nodes = Vec::new();
        for name in &names {
            let (pid, calls) = (cluster.pid(name)?, cluster.file_calls(name)?);
            nodes.push(Node { name: name.clone(), pid, calls, gave_up: None });
        }
        for (number, node) in nodes.iter().enumerate() {
            node.calls.begin(id, self, seed.wrapping_add(number as u64));
        }
        let (on, what) = (self.on.name(), self.disturbance().describe());
        let action = format!("{on} of {} on {} {what}", self.files, roles.describe_all(&names));
        let lines = nodes.iter().map(Node::line).collect();
        let disturbed = DisturbedNodes { id: id.to_string(), fault: self.clone(), nodes };
        Ok(Injection::on_nodes(action, lines, disturbed))
    }
}

impl Node {
    fn line(&self) -> NodeLine {
        NodeLine::new(&self.name).pid(self.pid)
    }

    fn mechanism(&self, fault: &Disk) -> &'static str {
        let is_only_call =
            fault.short || matches!(fault.on, FileOperation::Open | FileOperation::Rename);
        match self.calls.has_fuse_disk() && !is_only_call {
            true if fault.needs_no_seccomp() => "FUSE",
            true => "FUSE and seccomp",
            false => "seccomp",
        }
    }
}

/// Whether syncs failed that should have lost writes, and none did.
fn has_lost_nothing(counts: &Counts) -> bool {
    counts.not_lost > 0 && counts.lost == 0
}

impl DisturbedNodes {
    /// Whether a node may still exit because of an operation that failed. It may not once another
    /// process has taken its place.
    fn may_end_yet(&self) -> bool {
        let may_end = |node: &Node| {
            node.calls.is_in_force(&self.id)
                && node.calls.counts(&self.id).disturbed_since_start > 0
        };
        // A disk that is only full need not end a node.
        self.fault.error == Some(DiskError::Io)
            && self.nodes.iter().any(|node| node.gave_up.is_none() && may_end(node))
    }
}

#[async_trait]
impl Injected for DisturbedNodes {
    /// Whether the fault explains the exit of a node. It does if an operation of this process was
    /// disturbed and the node reported that it could not continue, but not if it crashed.
    ///
    /// Only our own node promises an exit status.
    fn explains(&mut self, exit: &Exit, follows_contract: bool) -> bool {
        let id = &self.id;
        let struck = |node: &&mut Node| {
            // A simulated restart ends the fault.
            let is_affected = node.pid == exit.pid || node.calls.is_in_force(id);
            node.name == exit.node && is_affected && node.calls.counts(id).disturbed_since_start > 0
        };
        match self.nodes.iter_mut().find(struck) {
            Some(node) if exit.status == ProcessEnd::COULD_NOT_GO_ON || !follows_contract => {
                (node.pid, node.gave_up) = (exit.pid, Some(exit.clone()));
                true
            }
            _ => false,
        }
    }

    fn threat(&self) -> Threat {
        if self.may_end_yet() { Threat::BrokenDisk } else { Threat::None }
    }

    /// Lets all operations pass again, and restarts nodes that could not continue.
    async fn heal(mut self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let cluster = &mut system.cluster;
        let mut report = Report::new();
        for node in &mut self.nodes {
            if node.gave_up.is_none() && node.calls.is_in_force(&self.id) {
                node.pid = cluster.pid(&node.name).unwrap_or(node.pid);
            }
        }
        let end = |node: &Node| {
            let mapped = node.calls.mapped(&self.id, node.pid);
            (node.calls.end(&self.id).unwrap_or_default(), mapped)
        };
        let ended: Vec<_> = self.nodes.iter().map(end).collect();
        // Where a node gave up, the others may have had nothing to write.
        let gave_up = self.nodes.iter().any(|node| node.gave_up.is_some());
        let is_hit = |counts: &Counts| counts.disturbed > 0 && !has_lost_nothing(counts);
        report.effective = gave_up || ended.iter().all(|(counts, _)| is_hit(counts));
        for (node, (counts, mapped)) in self.nodes.iter().zip(ended) {
            let mut line = node.line();
            line = line.operations(&counts);
            if !mapped.is_empty() {
                line = line.detail("written_out_of_sight", &mapped);
            }
            let matched = counted(counts.matched, "matching operation");
            let mut done = format!("{} on {}, {} disturbed", matched, node.name, counts.disturbed);
            if !cluster.is_simulated() {
                let mechanism = node.mechanism(&self.fault);
                line = line.detail("injected_by", mechanism);
                done += &format!(" by {mechanism}");
            }
            if counts.asynchronous_refused > 0 {
                done += ", with asynchronous I/O turned off";
            }
            if counts.disturbed == 0 && counts.matched > 0 && self.fault.is_full_disk() {
                done += NO_SPACE_NEEDED;
            }
            if counts.disturbed == 0 && counts.not_shortened > 0 {
                done += NOT_SHORTENED;
            }
            if has_lost_nothing(&counts) {
                done += NOTHING_LOST;
            }
            let Some(exit) = &node.gave_up else {
                if counts.disturbed_since_start > 0 {
                    cluster.note_errors(node.pid);
                }
                report.words.push(done);
                report.nodes.push(line);
                continue;
            };
            report.bring_back_after(cluster, exit, &done, line).await;
        }
        report.effect()
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn disk_error_explains_the_end_of_a_process_only_if_that_process_saw_it() {
        let fault = r#"{"node":"n1","on":"fsync","error":"EIO"}"#;
        let calls = Arc::new(FileCalls::new(Path::new("data/n1"), vec![FileOperation::Fsync]));
        let fault = serde_json::from_str(fault).unwrap();
        calls.begin("f1", &fault, 7);
        let node = Node { name: "n1".into(), pid: 7, calls: calls.clone(), gave_up: None };
        let mut disturbed = DisturbedNodes { id: "f1".into(), fault, nodes: vec![node] };
        let mut explains = |pid| {
            let (node, status) = ("n1".to_string(), ProcessEnd::Signaled(6));
            let exit = Exit {
                node,
                sidecar_of: None,
                incarnation: 1,
                pid,
                status,
                output: Default::default(),
            };
            disturbed.explains(&exit, false)
        };
        assert!(!explains(7), "nothing was disturbed");
        assert!(calls.disturb(FileOperation::Fsync, "1.wal").is_some());
        calls.resume(2);
        assert!(!explains(8), "the next process has not met the error");
        assert!(calls.disturb(FileOperation::Fsync, "1.wal").is_some());
        assert!(explains(8));
        assert!(!disturbed.may_end_yet());
    }
}
