//! The nodes as hosts of test commands, which start while the fault injector owns the cluster.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use faultline_os::disk::FileCalls;
use faultline_os::processes::Family;
use rustix::process::Signal;

/// The latest start of each node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Hosts {
    starts: Arc<Mutex<BTreeMap<String, Host>>>,
    /// When the disk of a node came back from its last power loss. None while it is away.
    disks_back: Arc<Mutex<BTreeMap<String, Option<Instant>>>>,
}

/// What a command joins to share the faults of a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Host {
    pub(crate) family: Family,
    pub(crate) calls: Option<Arc<FileCalls>>,
    pub(super) incarnation: u64,
}

impl Hosts {
    /// Returns a node that is neither down nor paused.
    pub(crate) fn running(&self, node: &str) -> Option<Host> {
        self.lock().get(node).filter(|host| host.family.is_running()).cloned()
    }

    /// If all these nodes are killed, returns a number that changes when one of them restarts.
    pub(crate) fn outage(&self, nodes: &[String]) -> Option<u64> {
        let hosts = self.lock();
        let is_killed = |host: &&Host| host.family.ending() == Some(Signal::KILL);
        nodes.iter().map(|node| Some(hosts.get(node).filter(is_killed)?.incarnation)).sum()
    }

    /// Whether a power loss has kept the disk of a node away at any moment since then.
    pub(crate) fn lost_power_since(&self, node: &str, time: Instant) -> bool {
        let disks = self.disks_back.lock().unwrap_or_else(PoisonError::into_inner);
        disks.get(node).is_some_and(|back| back.is_none_or(|back| back >= time))
    }

    pub(super) fn note_power_loss(&self, nodes: &[String], end: Option<Instant>) {
        let mut disks = self.disks_back.lock().unwrap_or_else(PoisonError::into_inner);
        disks.extend(nodes.iter().map(|node| (node.clone(), end)));
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Host>> {
        self.starts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn power_loss_concerns_commands_that_began_before_its_end() {
        let (hosts, nodes, now) = (Hosts::default(), ["n1".to_string()], Instant::now());
        let later = now + Duration::from_secs(1);
        hosts.note_power_loss(&nodes, None);
        assert!(hosts.lost_power_since("n1", later) && !hosts.lost_power_since("n2", now));
        hosts.note_power_loss(&nodes, Some(now));
        assert!(hosts.lost_power_since("n1", now) && !hosts.lost_power_since("n1", later));
    }
}
