//! Finds out whether the disks that lose power hold the state of the system.
//!
//! They do not if no node writes to one while it serves: what it writes during its start, such as a
//! lock file, shows nothing. Nor do they if a node reads a file again that a power loss has spared.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use checker::nemesis::{FaultLine, Note};
use faultline_base::recorder::{Line, Recorder, WriteCount};
use faultline_spec::workload::Fault;

use super::system::TestedSystem;

/// The most files that are named.
const FILES_MAX: usize = 5;

/// What nodes have written since clients began.
#[derive(Default)]
pub(super) struct DiskUse {
    /// The writes of clients, while the disks are observed.
    writes: Option<Arc<WriteCount>>,
    /// The number of these writes when the observation ended.
    acknowledged: u64,
    /// By node: its incarnation, and the writes that its disk had seen at the last look.
    when_ready: BTreeMap<String, (u64, u64)>,
    has_written: bool,
    has_lost_power: bool,
}

impl DiskUse {
    pub(super) fn start(recorder: &Recorder) -> Self {
        Self { writes: Some(recorder.count_writes(None)), ..Self::default() }
    }

    pub(super) fn note_fault(&mut self, fault: &Fault) {
        self.has_lost_power |= matches!(fault, Fault::PowerLoss(_));
    }

    /// Looks at the disks. Must be called after each start of a node, and after its end.
    pub(super) fn observe(&mut self, system: &TestedSystem) {
        let cluster = &system.cluster;
        for node in &system.layout().nodes {
            if self.writes.is_none() || cluster.starting().is_unready(node) {
                continue;
            }
            let Some(writes) = cluster.disk_writes(node) else { continue };
            let incarnation = cluster.incarnation(node);
            let last_look = self.when_ready.insert(node.clone(), (incarnation, writes));
            if let Some((last_incarnation, last_writes)) = last_look
                && last_incarnation == incarnation
            {
                self.has_written |= last_writes < writes;
            } else if let Some(calls) = cluster.intercepted.get(node) {
                // This incarnation is ready for the first time.
                calls.note_serving();
            }
        }
    }

    /// Stops observing. After the heal, it is no longer known which nodes are still starting.
    pub(super) fn finish(&mut self, system: &TestedSystem) {
        self.observe(system);
        self.acknowledged = self.writes.take().map_or(0, |count| count.get());
    }

    /// Records it if a power loss has missed the state. Nodes must have restarted since.
    pub(super) fn record(&self, system: &TestedSystem) {
        // A gateway has no state.
        let has_voter = self.when_ready.keys().any(|node| system.layout().votes(node));
        if self.acknowledged == 0 || !self.has_lost_power {
            return;
        }
        let spared = system.cluster.intercepted.values().map(|calls| calls.spared_files());
        let (changed, read): (Vec<_>, Vec<_>) = spared.map(|it| (it.changed, it.read)).unzip();
        // The success of a test command does not show that it has written anything.
        let is_test = system.system.suite().is_some_and(|suite| suite.spec.test.is_some());
        let has_unused_disks = has_voter && !self.has_written && !is_test;
        let read = names(read);
        let value = if has_unused_disks {
            FaultLine::default().acknowledged(self.acknowledged).files(&names(changed))
        } else if !read.is_empty() {
            FaultLine::default().files(&read)
        } else {
            return;
        };
        system.recorder.record(Line::note(Note::StateElsewhere, value));
    }
}

fn names(files: Vec<BTreeSet<PathBuf>>) -> Vec<String> {
    let files: BTreeSet<_> = files.into_iter().flatten().collect();
    files.iter().take(FILES_MAX).map(|file| file.display().to_string()).collect()
}
