//! Decides when a cluster needs an operator.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use checker::history::Access;
use faultline_base::recorder::Recorder;
use faultline_systems::system_file::Runbook;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

use super::system::TestedSystem;
use crate::cluster::Cluster;

/// The pause between two rounds of probes.
const PROBE_PAUSE: Duration = Duration::from_millis(500);

/// The least time before a node that has exited is restarted. It may exit again at once.
const RESTART_PAUSE: Duration = Duration::from_secs(2);

/// What the operator knows of the cluster.
pub(super) struct OutageMonitor {
    pub(super) runbook: Arc<Runbook>,
    recorder: Arc<Recorder>,
    outage: watch::Receiver<Option<Outage>>,
    _probes: AbortOnDropHandle<()>,
    /// When a fault began or ended last, or the operator acted.
    changed: Instant,
    /// The nodes that exited while they waited for their peers.
    pub(super) exited: BTreeSet<String>,
    /// How many possible writes had succeeded at the last look.
    writes: u64,
    /// The latest incarnation of each node that was ready while a write succeeded.
    holders: BTreeMap<String, u64>,
}

/// A time in which no probe found a healthy node.
#[derive(Clone, Copy, Debug)]
struct Outage {
    from: Instant,
    to: Instant,
}

impl OutageMonitor {
    /// Begins to probe the nodes. None if the system has no runbook.
    pub(super) fn start(system: &TestedSystem) -> Option<Self> {
        let runbook = system.system.runbook()?.clone();
        let recorder = system.recorder.clone();
        let (sender, outage) = watch::channel(None);
        let probes = tokio::spawn(probe(runbook.clone(), recorder.clone(), sender));
        Some(Self {
            runbook,
            recorder,
            outage,
            _probes: AbortOnDropHandle::new(probes),
            changed: Instant::now(),
            exited: BTreeSet::new(),
            writes: 0,
            holders: BTreeMap::new(),
        })
    }

    /// Gives the cluster its full time again to recover by itself.
    pub(super) fn reset(&mut self) {
        self.changed = Instant::now();
    }

    /// Notes which processes may hold acknowledged writes, and which nodes are back.
    pub(super) fn look(&mut self, cluster: &Cluster) {
        self.exited.retain(|node| cluster.pid(node).is_err());

        let writes = successes(&self.recorder, |f| f != "read");
        let has_new_writes = writes > self.writes;
        self.writes = writes;
        let starting = cluster.starting().names();
        for node in self.runbook.nodes().iter().filter(|node| !starting.contains(*node)) {
            if has_new_writes {
                self.holders.insert(node.clone(), cluster.incarnation(node));
            }
        }
    }

    /// Whether the process of a node may hold acknowledged writes in memory.
    pub(super) fn holds_data(&self, cluster: &Cluster, node: &str) -> bool {
        self.holders.get(node) == Some(&cluster.incarnation(node))
    }

    /// Whether the latest probes found no healthy node.
    pub(super) fn is_out(&self) -> bool {
        self.outage.borrow().is_some()
    }

    /// Whether the cluster has been out for all the time that it has to recover by itself.
    pub(super) fn needs_bootstrap(&self) -> bool {
        // The time counts from the start of the outage or from the last change, whichever is later.
        let is_long = |it: Outage| it.to >= it.from.max(self.changed) + self.runbook.patience();
        self.outage.borrow().is_some_and(is_long)
    }

    /// Whether nodes have exited that could join a healthy cluster now.
    pub(super) fn needs_restarts(&self) -> bool {
        !self.exited.is_empty() && !self.is_out() && self.changed.elapsed() >= RESTART_PAUSE
    }
}

/// Probes the nodes for ever, unless writes show that the cluster works.
async fn probe(
    runbook: Arc<Runbook>,
    recorder: Arc<Recorder>,
    outage: watch::Sender<Option<Outage>>,
) {
    loop {
        // Some nodes serve reads without a cluster, and a `txn` may only read.
        let writes = || successes(&recorder, |f| Access::of(f).is_write());
        let before = writes();
        tokio::time::sleep(PROBE_PAUSE).await;
        let to = Instant::now();
        let has_written = || writes() > before;
        // A probe takes time, so look for writes again after it has failed.
        let works = has_written() || runbook.is_any_healthy().await || has_written();
        outage.send_modify(|outage| {
            let from = outage.map_or_else(Instant::now, |outage| outage.from);
            *outage = if works { None } else { Some(Outage { from, to }) };
        });
    }
}

/// Counts the successful operations of some kinds.
fn successes(recorder: &Recorder, is_counted: impl Fn(&str) -> bool) -> u64 {
    recorder.counts().iter().filter(|(f, _)| is_counted(f)).map(|(_, counts)| counts.ok).sum()
}
