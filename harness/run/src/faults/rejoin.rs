//! Waits between two rules until every node is really back.
//!
//! For example, a replica opens its port at once after a restart, and copies the log 12 s later. A
//! fault in that time would hit a cluster without a spare copy, and a disk fault would miss it.

use std::sync::Arc;
use std::time::Duration;

use checker::timeline::service::Leaders;
use faultline_os::disk::Sighting;
use faultline_spec::plan::Occurrence;
use faultline_spec::workload::{Fault, FileOperation, Target};
use tokio::time::sleep;

use super::events::Events;

const PAUSE: Duration = Duration::from_millis(20);
/// The pause between two probes of a node that has not rejoined.
const PROBE_PAUSE: Duration = Duration::from_millis(200);

/// What a node that is back must show.
#[derive(Debug)]
pub(crate) enum Return {
    /// It passes the probe `rejoined` of its system file.
    Probe,
    /// It serves again, if it has served what needs no leader.
    Service(Leaders),
    /// It is ready. The reference node may have left the cluster, and then serves nothing.
    Readiness,
}

/// A node that is not back.
pub(super) enum Absent {
    /// Its probe says so, with this response.
    Probed {
        node: String,
        response: String,
    },
    Silent {
        node: String,
    },
}

impl Events {
    /// Waits until all nodes are back. `absent` has the one that it waits for meanwhile.
    pub(super) async fn rejoined(&self, sign: &Return, absent: &mut Option<Absent>) {
        let since = self.recorder.now();
        self.ready(&Target::All, 0).await;
        for node in self.nodes(&Target::All, 0) {
            match sign {
                Return::Probe => {
                    while let Err(response) = self.system.has_rejoined(&node).await {
                        *absent = Some(Absent::Probed { node: node.clone(), response });
                        sleep(PROBE_PAUSE).await;
                    }
                }
                Return::Service(leaders)
                    if !self.recorder.owed_kinds(&node, *leaders).is_empty() =>
                {
                    *absent = Some(Absent::Silent { node: node.clone() });
                    while !self.recorder.service(&node, since).served {
                        sleep(PAUSE).await;
                    }
                }
                Return::Service(_) | Return::Readiness => {}
            }
        }
    }

    /// Waits until the voters that the disk faults of a rule aim at have written. Only the
    /// processes of a system file can lag like that unseen.
    pub(super) async fn targets_write(&self, occurrence: &Occurrence) {
        if self.system.system_file().is_none() {
            return;
        }
        for sightings in self.watch_targets(occurrence) {
            while !sightings.iter().any(|sighting| sighting.has_happened()) {
                sleep(PAUSE).await;
            }
        }
    }

    /// Returns groups of nodes, in each of which one must write for the faults to have an effect.
    fn watch_targets(&self, occurrence: &Occurrence) -> Vec<Vec<Arc<Sighting>>> {
        let mut groups = Vec::new();
        for step in occurrence.rounds.iter().flatten() {
            for planned in &step.faults {
                let Fault::Disk(disk) = &planned.fault else { continue };
                if !matches!(disk.on, FileOperation::Write | FileOperation::Fsync) {
                    continue;
                }
                let target = match &disk.node {
                    Target::Variable(name) => step.names.get(name).unwrap_or(&Target::All),
                    target => target,
                };
                let mut nodes = self.nodes(target, planned.seed);
                let layout = self.membership.layout();
                nodes.retain(|node| layout.votes(node));
                let calls = nodes.iter().filter_map(|node| self.file_calls.get(node));
                let sightings = Vec::from_iter(calls.map(|calls| calls.watch_for(disk.on)));
                let size = if disk.error.is_some() { sightings.len().max(1) } else { 1 };
                groups.extend(sightings.chunks(size).map(<[_]>::to_vec));
            }
        }
        groups
    }
}
