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
use crate::cluster::{Cluster, Exit};
use crate::faults::effect::Effect;
use crate::faults::injection::{Inject, Injected, Injection, InjectionContext, Threat};
use crate::faults::system::TestedSystem;

// Remarks that explain why a fault had no effect.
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

/// What a fault did to the operations of one node.
struct Disturbed {
    counts: Counts,
    /// The files that the node could write through shared mappings, unseen.
    mapped: Vec<String>,
}

#[async_trait]
impl Inject for Disk {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let id = context.planned.id.as_str();
        let seed = context.planned.seed;
        let (cluster, names, roles) = context.resolve(&self.node)?;
        let mut nodes = Vec::new();
        for name in &names {
            let pid = cluster.pid(name)?;
            let calls = cluster.file_calls(name)?;
            nodes.push(Node { name: name.clone(), pid, calls, gave_up: None });
        }
        for (number, node) in nodes.iter().enumerate() {
            node.calls.begin(id, self, seed.wrapping_add(number as u64));
        }
        let on = self.on.name();
        let what = self.disturbance().describe();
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

    /// Ends the fault `id` on this node, which may have restarted since it began.
    fn end(&mut self, id: &str, cluster: &Cluster) -> Disturbed {
        if self.gave_up.is_none() && self.calls.is_active(id) {
            self.pid = cluster.pid(&self.name).unwrap_or(self.pid);
        }
        let mapped = self.calls.mapped(id, self.pid);
        Disturbed { counts: self.calls.end(id).unwrap_or_default(), mapped }
    }

    /// Names the mechanism that injects a fault on this node.
    fn mechanism(&self, fault: &Disk) -> &'static str {
        let needs_seccomp_only =
            fault.short || matches!(fault.on, FileOperation::Open | FileOperation::Rename);
        if !self.calls.has_fuse_disk() || needs_seccomp_only {
            "seccomp"
        } else if fault.needs_no_seccomp() {
            "FUSE"
        } else {
            "FUSE and seccomp"
        }
    }
}

impl Disturbed {
    fn has_effect(&self) -> bool {
        self.counts.disturbed > 0 && !self.has_lost_nothing()
    }

    /// Whether syncs failed that should have lost writes, and none did.
    fn has_lost_nothing(&self) -> bool {
        self.counts.not_lost > 0 && self.counts.lost == 0
    }

    /// Adds the evidence to the line of the node. A simulation has no `mechanism`.
    fn add_to(&self, mut line: NodeLine, mechanism: Option<&str>) -> NodeLine {
        line = line.operations(&self.counts);
        if !self.mapped.is_empty() {
            line = line.detail("written_out_of_sight", &self.mapped);
        }
        match mechanism {
            Some(mechanism) => line.detail("injected_by", mechanism),
            None => line,
        }
    }

    /// `12 matching operations on n1, 3 disturbed by FUSE`, with any remarks.
    fn describe(&self, node: &str, fault: &Disk, mechanism: Option<&str>) -> String {
        let Counts { matched, disturbed, asynchronous_refused, not_shortened, .. } = self.counts;
        let operations = counted(matched, "matching operation");
        let mut words = format!("{operations} on {node}, {disturbed} disturbed");
        if let Some(mechanism) = mechanism {
            words += &format!(" by {mechanism}");
        }

        if asynchronous_refused > 0 {
            words += ", with asynchronous I/O turned off";
        }
        if disturbed == 0 {
            if matched > 0 && fault.is_full_disk() {
                words += NO_SPACE_NEEDED;
            }
            if not_shortened > 0 {
                words += NOT_SHORTENED;
            }
        }
        if self.has_lost_nothing() {
            words += NOTHING_LOST;
        }
        words
    }
}

impl DisturbedNodes {
    /// Whether the fault had an effect on every node. After an error or an exit of one, the others
    /// may have had nothing to write.
    fn had_effect(&self, ended: &[Disturbed]) -> bool {
        self.nodes.iter().any(|node| node.gave_up.is_some())
            || self.fault.error.is_some() && ended.iter().any(Disturbed::has_effect)
            || ended.iter().all(Disturbed::has_effect)
    }

    /// Whether a node may still exit because of an operation that failed. It may not once another
    /// process has taken its place.
    fn may_end_yet(&self) -> bool {
        let may_end = |node: &Node| {
            node.calls.is_active(&self.id) && node.calls.counts(&self.id).disturbed_since_start > 0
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
    /// Only the reference node guarantees an exit status.
    fn explains(&mut self, exit: &Exit, follows_contract: bool) -> bool {
        let id = &self.id;
        let affected = |node: &&mut Node| {
            // A simulated restart ends the fault.
            let is_affected = node.pid == exit.pid || node.calls.is_active(id);
            node.name == exit.node && is_affected && node.calls.counts(id).disturbed_since_start > 0
        };
        match self.nodes.iter_mut().find(affected) {
            Some(node) if exit.status == ProcessEnd::COULD_NOT_GO_ON || !follows_contract => {
                node.pid = exit.pid;
                node.gave_up = Some(exit.clone());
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
        let ended = Vec::from_iter(self.nodes.iter_mut().map(|node| node.end(&self.id, cluster)));
        let mut report = Report::new();
        report.effective = self.had_effect(&ended);
        for (node, ended) in self.nodes.iter().zip(&ended) {
            let mechanism =
                if cluster.is_simulated() { None } else { Some(node.mechanism(&self.fault)) };
            let line = ended.add_to(node.line(), mechanism);
            let done = ended.describe(&node.name, &self.fault, mechanism);
            if let Some(exit) = &node.gave_up {
                report.bring_back_after(cluster, exit, &done, line).await;
                continue;
            }
            if ended.counts.disturbed_since_start > 0 {
                cluster.note_errors(node.pid);
            }
            report.words.push(done);
            report.nodes.push(line);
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
            let node = "n1".to_string();
            let status = ProcessEnd::Signaled(6);
            let exit = Exit {
                is_supervised: false,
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

    #[test]
    fn write_that_was_not_shortened_has_no_effect_and_says_why() {
        let fault = serde_json::from_str(r#"{"node":"n1","on":"write","short":true}"#).unwrap();
        let mut disturbed = Disturbed { counts: Counts::default(), mapped: Vec::new() };
        disturbed.counts.matched = 2;
        disturbed.counts.not_shortened = 2;
        assert!(!disturbed.has_effect());
        let words = format!("2 matching operations on n1, 0 disturbed by seccomp{NOT_SHORTENED}");
        assert_eq!(disturbed.describe("n1", &fault, Some("seccomp")), words);
    }
}
